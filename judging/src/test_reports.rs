//! The results of unit tests, read from the reports of test frameworks.
//!
//! **Invariant**: a report is written inside the sandbox, so it is untrusted. Reading one takes
//! linear time, and what is kept of it is bounded.

mod go;
mod jest;
mod junit;
#[cfg(test)]
mod tests;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::evidence::Exit;
use crate::verdicts::Verdict;

/// The maximum number of tests that are listed. Further ones are only counted.
const MAX_TESTS: usize = 10_000;
/// The maximum size of a test's name, and of its suite's.
const MAX_NAME_BYTES: usize = 512;
/// The maximum size of a test's message.
const MAX_MESSAGE_BYTES: usize = 4096;

/// How a unit test ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = UnitTestStatus)]
pub enum TestStatus {
    /// It succeeded.
    Passed,
    /// An assertion failed, or the test could not be loaded, crashed or did not finish.
    #[default]
    Failed,
    /// It was disabled, or failed as expected.
    Skipped,
}

/// The result of one unit test.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = UnitTest)]
pub struct TestResult {
    /// The test's name.
    pub name: String,
    /// Its class, module, package or `describe` blocks. May be empty.
    pub suite: String,
    /// How it ended.
    pub status: TestStatus,
    /// Its duration according to the framework.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time_ms: Option<f64>,
    /// Why it failed or was skipped.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub message: String,
}

/// The number of unit tests with each status, including those that are not listed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = UnitTestCounts)]
pub struct TestCounts {
    /// Tests that passed.
    pub passed: u32,
    /// Tests that failed.
    pub failed: u32,
    /// Tests that were skipped.
    pub skipped: u32,
}

/// The unit tests of one run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct TestReport {
    /// The numbers of all tests.
    pub counts: TestCounts,
    /// The first tests, in the framework's order.
    pub tests: Vec<TestResult>,
    /// Whether a part of the suite did not report its end.
    #[serde(skip)]
    pub ended_early: bool,
}

impl TestReport {
    /// Returns the verdict and message that replace those of the framework's process, if any. A
    /// run succeeds only if a test has passed and the whole suite has ended.
    #[must_use]
    pub fn decide(&self, verdict: Verdict, exit: Exit) -> Option<(Verdict, String)> {
        let (Verdict::Ac | Verdict::Rte, Exit::Code(code)) = (verdict, exit) else {
            return None;
        };
        let counts = self.counts;
        let summary = self.counts.summary();
        let failure = if counts.failed > 0 {
            Verdict::Wa
        } else {
            Verdict::Rte
        };
        let message = if counts == TestCounts::default() {
            format!("no test results were reported (exit code {code})")
        } else if self.ended_early {
            format!("{summary}; the suite ended early (exit code {code})")
        } else if counts.failed > 0 || counts.passed == 0 {
            summary
        } else {
            return (verdict == Verdict::Ac).then_some((verdict, summary));
        };
        Some((failure, message))
    }

    /// Encodes the report in at most `remaining` bytes, by listing fewer tests if necessary.
    #[must_use]
    pub fn into_json(mut self, remaining: usize) -> Option<Vec<u8>> {
        loop {
            let json = serde_json::to_vec(&self).ok()?;
            if json.len() <= remaining || self.tests.is_empty() {
                return (json.len() <= remaining).then_some(json);
            }
            self.tests.truncate(self.tests.len() / 2);
        }
    }

    fn add(&mut self, test: &TestResult) {
        match test.status {
            TestStatus::Passed => self.counts.passed += 1,
            TestStatus::Failed => self.counts.failed += 1,
            TestStatus::Skipped => self.counts.skipped += 1,
        }
        if self.tests.len() < MAX_TESTS {
            let time_ms = test.time_ms.filter(|it| (0.0..1e9).contains(it));
            self.tests.push(TestResult {
                name: start(&test.name, MAX_NAME_BYTES),
                suite: start(&test.suite, MAX_NAME_BYTES),
                status: test.status,
                time_ms: time_ms.map(f64::round),
                message: both_ends(test.message.trim(), MAX_MESSAGE_BYTES),
            });
        }
    }
}

impl TestCounts {
    fn summary(self) -> String {
        let ran = self.passed + self.failed;
        let tests = if ran == 1 { "test" } else { "tests" };
        let results = match (ran, self.failed) {
            (0, _) => "no test ran".to_owned(),
            (_, 0) => format!("{ran} {tests} passed"),
            (_, failed) => format!("{failed} of {ran} {tests} failed"),
        };
        match self.skipped {
            0 => results,
            skipped => format!("{results}, {skipped} skipped"),
        }
    }
}

fn start(text: &str, bytes: usize) -> String {
    text[..text.floor_char_boundary(bytes)].to_owned()
}

/// Some frameworks print the failed assertion first, and others last.
fn both_ends(text: &str, bytes: usize) -> String {
    const GAP: &str = "\n[... left out ...]\n";
    if text.len() <= bytes {
        return text.to_owned();
    }
    let half = (bytes - GAP.len()) / 2;
    start(text, half) + GAP + &text[text.ceil_char_boundary(text.len() - half)..]
}

fn millis(seconds: &str) -> Option<f64> {
    seconds.parse::<f64>().ok().map(|it| it * 1000.0)
}
