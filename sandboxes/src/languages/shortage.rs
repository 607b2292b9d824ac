//! Detects that a language runtime ran out of memory or threads without being killed by the kernel.
//!
//! If a runtime reaches its own heap limit, or the kernel refuses its request, the only evidence is
//! a message on standard error. The runner searches the whole stream for the definition's texts.
//!
//! **Invariant:** this module only reports evidence. Callers never use it to fail a program whose
//! output was accepted, so faking a message can only turn one failure into another.

use runner::markers::MarkerSearch;
use serde::{Deserialize, Deserializer};

use super::definition::RunRule;
use crate::outcome::{Exit, Outcome};

/// The resource that a program ran out of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExhaustedResource {
    /// An allocation failed. The program may have handled that.
    Memory,
    /// An allocation failed and ended a thread, which the exit code need not show.
    MemoryEndedThread,
    /// A thread or process could not be started.
    Threads,
}

/// One way in which a runtime reports a failed allocation. All given conditions must hold.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(deny_unknown_fields, default)]
pub struct OutOfMemory {
    /// The program exits with this code.
    pub exit_code: Option<i32>,
    /// Alternatively, this signal kills the program. If neither is set, it may end in any way.
    pub signal: Option<i32>,
    /// Standard error contains this text, or all of these.
    #[serde(deserialize_with = "one_or_many")]
    pub says: Vec<String>,
    /// Standard error contains none of these.
    pub unless: Vec<String>,
    /// The message means that the error was not caught and ended a thread.
    pub ends_thread: bool,
}

impl OutOfMemory {
    /// Whether it has no condition, and would match every run.
    pub(super) fn is_unconditional(&self) -> bool {
        self.exit_code.is_none() && self.signal.is_none() && self.says.is_empty()
    }

    fn matches(&self, outcome: &Outcome, was_printed: impl Fn(&String) -> bool) -> bool {
        let ended_so = match outcome.exit {
            _ if self.exit_code.is_none() && self.signal.is_none() => true,
            _ if outcome.stop.is_some() => false,
            Exit::Code(code) => self.exit_code == Some(code),
            Exit::Signal(signal) => self.signal == Some(signal),
        };
        ended_so && self.says.iter().all(&was_printed) && !self.unless.iter().any(&was_printed)
    }
}

impl RunRule {
    /// Returns the texts that a run's standard error has to be searched for.
    #[must_use]
    pub fn stderr_markers(&self) -> Vec<String> {
        let rules = self.out_of_memory.iter();
        let texts = rules.flat_map(|rule| rule.says.iter().chain(&rule.unless));
        let mut markers: Vec<String> = texts.chain(&self.out_of_threads).cloned().collect();
        markers.sort();
        markers.dedup();
        markers
    }

    /// Searches `output` as the runner searches standard error, for [`Outcome::markers_found`].
    #[must_use]
    pub fn find_markers(&self, output: &[u8]) -> u64 {
        let mut search = MarkerSearch::new(self.stderr_markers());
        search.feed(output);
        search.found_bitmask()
    }

    /// Returns the resource that the runtime reported as exhausted. The run must have been searched
    /// for [`RunRule::stderr_markers`].
    #[must_use]
    pub fn exhausted_resource(&self, outcome: &Outcome) -> Option<ExhaustedResource> {
        let markers = self.stderr_markers();
        let was_printed = |text: &String| {
            let index = markers.binary_search(text);
            index.is_ok_and(|index| outcome.markers_found >> index & 1 == 1)
        };
        // Check threads first, because the JVM reports this as an `OutOfMemoryError` too.
        if self.out_of_threads.iter().any(was_printed) {
            return Some(ExhaustedResource::Threads);
        }
        let rules = self.out_of_memory.iter();
        let matching = rules.filter(|rule| rule.matches(outcome, was_printed));
        Some(match matching.map(|rule| rule.ends_thread).max()? {
            true => ExhaustedResource::MemoryEndedThread,
            false => ExhaustedResource::Memory,
        })
    }

    /// Whether the run failed, and its runtime reported a failed allocation.
    #[must_use]
    pub fn ran_out_of_memory(&self, outcome: &Outcome) -> bool {
        match self.exhausted_resource(outcome) {
            Some(ExhaustedResource::MemoryEndedThread) => true,
            Some(ExhaustedResource::Memory) => outcome.exit != Exit::Code(0),
            Some(ExhaustedResource::Threads) | None => false,
        }
    }
}

/// Reads a list, or a single value as a list of one.
pub(super) fn one_or_many<'de, D, T>(deserializer: D) -> Result<Vec<T>, D::Error>
where
    D: Deserializer<'de>,
    T: Deserialize<'de>,
{
    let values = match toml::Value::deserialize(deserializer)? {
        toml::Value::Array(values) => values,
        value => vec![value],
    };
    let read = |value| T::deserialize(value).map_err(serde::de::Error::custom);
    values.into_iter().map(read).collect()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::outcome::CapturedOutput;

    fn check(rules: &str, code: i32, stderr: &str, expected: Option<ExhaustedResource>) {
        let run: RunRule = toml::from_str(&format!("args = []\n{rules}")).unwrap();
        let outcome = Outcome {
            withheld: Duration::ZERO,
            may_be_starved: false,
            stolen: Duration::ZERO,
            exit: Exit::Code(code),
            stop: None,
            cpu: Duration::ZERO,
            wall: Duration::ZERO,
            memory_bytes: 0,
            oom_kills: 0,
            left_over_processes: 0,
            forked: false,
            not_forked: None,
            ended_at: Duration::ZERO,
            stdout: CapturedOutput::of_bytes(Vec::new()),
            piped_bytes: 0,
            stderr: Vec::new(),
            stderr_len: 0,
            markers_found: run.find_markers(stderr.as_bytes()),
        };
        assert_eq!(
            run.exhausted_resource(&outcome),
            expected,
            "{code} {stderr:?}"
        );
    }

    #[test]
    fn a_single_rule_with_an_exit_code_needs_that_code() {
        let rule = r#"out_of_memory = { exit_code = 1, says = "full" }"#;
        check(rule, 1, "heap full", Some(ExhaustedResource::Memory));
        check(rule, 2, "heap full", None);
        check(rule, 1, "other", None);
    }

    #[test]
    fn every_condition_of_a_rule_must_hold() {
        let rules = r#"
out_of_threads = ["no thread"]
out_of_memory = [
    { says = "full", unless = ["negative"] },
    { says = ["full", "uncaught"], ends_thread = true },
]"#;
        check(rules, 239, "full", Some(ExhaustedResource::Memory));
        check(rules, 1, "full: negative size", None);
        check(rules, 0, "uncaught", None);
        check(
            rules,
            0,
            "uncaught: full",
            Some(ExhaustedResource::MemoryEndedThread),
        );
        check(
            rules,
            1,
            "uncaught: full: no thread",
            Some(ExhaustedResource::Threads),
        );
    }
}
