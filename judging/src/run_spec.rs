//! Standalone runs: programs that run with their own inputs and limits instead of a problem.
//!
//! A standalone run is stored and transferred as the only file of a submission, so that a thousand
//! files need only one write and one message.

mod checks;
mod files;
mod launch;
#[cfg(test)]
mod tests;

use std::time::Duration;

use serde::{Deserialize, Serialize};

pub(crate) use self::checks::MAX_ITEMS;
pub use self::checks::MaxLimits;
pub use self::files::{File, MAX_TOTAL_FILE_BYTES, check_path, normalize_path};
pub use self::launch::{DefinitionChanges, LaunchOverrides, signal_description};
use crate::submissions::SourceFile;
use crate::verdicts::Verdict;

/// The maximum total output of one standalone run. In base64 it still fits into one RabbitMQ
/// message.
pub const MAX_OUTPUT_BYTES: u64 = 8 << 20;

/// The properties of a standalone run that are available without unpacking it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RunSummary {
    /// The memory limit, if the standalone run sets one.
    pub memory_bytes: Option<u64>,
    /// Whether a user is waiting for the result interactively.
    pub awaited: bool,
    /// Whether the standalone run has an expected output.
    pub expects: bool,
    /// Whether the inputs were given as a list, in which case the results are returned as a list.
    pub lists_inputs: bool,
    /// In a cluster, whether its party had other unfinished work when it was accepted. A judgehost
    /// may then stop it after a short turn, so that other runs go first.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_stop: bool,
}

impl RunSummary {
    /// Returns the code of a verdict, or `OK` for a successful run without an expected output.
    #[must_use]
    pub fn outcome_code(self, verdict: Verdict) -> &'static str {
        if verdict == Verdict::Ac && !self.expects {
            "OK"
        } else {
            verdict.code()
        }
    }
}

/// A program, and how it is run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct RunSpec {
    /// The source files and additional files.
    pub files: Vec<File>,
    /// A zip archive of more files, or empty. They are sources if none of `files` is a source.
    #[serde(skip)]
    pub archive: Vec<u8>,
    /// The inputs. The program is compiled once and run on each.
    pub inputs: Vec<Input>,
    /// Whether the inputs were given as a list.
    pub lists_inputs: bool,
    /// How often each run is repeated to average its times.
    pub repeats: u32,
    /// Arguments of the program.
    pub args: Vec<String>,
    /// Further arguments of the compiler.
    pub compiler_options: Vec<String>,
    /// Arguments of the interpreter or virtual machine, which precede all others.
    pub runtime_options: Vec<String>,
    /// How building and starting differ from the language's definition.
    #[serde(skip_serializing_if = "LaunchOverrides::is_default")]
    pub launch: LaunchOverrides,
    /// The limits of each run.
    pub limits: Limits,
    /// Whether standard error is redirected to standard output.
    pub joins_errors: bool,
    /// Whether a syntax error in a script is a compile error instead of a run-time error.
    pub checks_syntax: bool,
    /// Files to fetch from the working directory after the run. A `*` in the last component
    /// matches any text.
    pub fetch: Vec<String>,
    /// Whether a test framework is judged by its exit code alone, like any other program.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub ignores_test_report: bool,
    /// Data that the receiving API needs for its response to the client.
    pub notes: serde_json::Map<String, serde_json::Value>,
}

/// One input.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Input {
    /// Standard input.
    #[serde(skip)]
    pub stdin: Vec<u8>,
    /// The expected output, if any.
    pub expected: Option<Vec<u8>>,
}

/// The limits of a standalone run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Limits {
    /// CPU time.
    pub cpu: Duration,
    /// Additional CPU time before the program is stopped.
    pub grace: Duration,
    /// Wall-clock time. The program may sleep for all of it.
    pub wall: Duration,
    /// Resident memory, or `None` for the pool's default.
    pub memory_bytes: Option<u64>,
    /// The maximum size of standard output, and of the stored part of standard error.
    pub output_bytes: u64,
    /// The maximum size of any file that the program writes.
    pub file_bytes: u64,
    /// The maximum number of processes and threads, unless the language needs more.
    pub processes: u32,
    /// CPU time of the compiler.
    pub compile: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            cpu: Duration::from_secs(5),
            grace: Duration::ZERO,
            wall: Duration::from_secs(10),
            memory_bytes: None,
            output_bytes: MAX_OUTPUT_BYTES / 2,
            file_bytes: 64 << 20,
            processes: 128,
            compile: Duration::from_secs(30),
        }
    }
}

impl RunSpec {
    /// Returns the properties that are stored in its submission.
    #[must_use]
    pub fn summary(&self, awaited: bool) -> RunSummary {
        RunSummary {
            memory_bytes: self.limits.memory_bytes,
            awaited,
            expects: self.inputs.iter().any(|input| input.expected.is_some()),
            lists_inputs: self.lists_inputs,
            may_stop: false,
        }
    }

    /// Packs the standalone run into the single file of its submission. The first line is JSON with
    /// the lengths of all contents and the other fields. The contents follow.
    #[must_use]
    pub fn pack(mut self) -> Vec<SourceFile> {
        let contents: Vec<_> = self.contents().map(std::mem::take).collect();
        let lengths: Vec<_> = contents.iter().map(Vec::len).collect();
        let mut content =
            serde_json::to_vec(&(lengths, self)).expect("its only map has texts for keys");
        content.push(b'\n');
        contents.iter().for_each(|one| content.extend(one));
        vec![SourceFile {
            name: "run.1".to_owned(),
            content,
        }]
    }

    /// Reverses [`RunSpec::pack`]. Returns `None` for any other data.
    #[must_use]
    pub fn unpack(files: &[SourceFile]) -> Option<Self> {
        let mut parts = files.first()?.content.splitn(2, |byte| *byte == b'\n');
        let (lengths, mut spec): (Vec<usize>, Self) = serde_json::from_slice(parts.next()?).ok()?;
        let mut rest = parts.next()?;
        for (content, length) in spec.contents().zip(lengths) {
            *content = rest.split_off(..length)?.to_vec();
        }
        rest.is_empty().then_some(spec)
    }

    fn contents(&mut self) -> impl Iterator<Item = &mut Vec<u8>> {
        let files = self.files.iter_mut().map(|file| &mut file.content);
        let inputs = self
            .inputs
            .iter_mut()
            .flat_map(|it| it.expected.iter_mut().chain([&mut it.stdin]));
        files.chain(inputs).chain([&mut self.archive])
    }
}
