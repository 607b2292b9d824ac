//! Reads the output of `jest --json`.

use serde::Deserialize;

use super::{TestReport, TestResult, TestStatus};

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Report {
    test_results: Vec<File>,
    #[serde(default)]
    was_interrupted: bool,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct File {
    name: String,
    status: String,
    message: String,
    assertion_results: Vec<Test>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Test {
    title: String,
    ancestor_titles: Vec<String>,
    status: String,
    duration: Option<f64>,
    failure_messages: Option<Vec<String>>,
}

impl TestReport {
    /// Adds the tests of a report by Jest. Returns `None` if it is malformed.
    pub fn read_jest(&mut self, json: &str) -> Option<()> {
        // JavaScript strings can hold half of a surrogate pair, which Rust strings cannot. Jest
        // escapes no other character that begins like this.
        let parts = json
            .split(r"\\")
            .map(|it| it.replace(r"\ud", r"\\ud") + r"\\");
        let json = String::from_iter(parts);
        let report: Report = serde_json::from_str(json.strip_suffix(r"\\")?).ok()?;
        self.ended_early |= report.was_interrupted;
        for file in report.test_results {
            let failed_before = self.counts.failed;
            for test in file.assertion_results {
                self.add(&TestResult {
                    name: test.title,
                    suite: test.ancestor_titles.join(" > "),
                    status: match test.status.as_str() {
                        "passed" => TestStatus::Passed,
                        "pending" | "skipped" | "todo" | "disabled" => TestStatus::Skipped,
                        _ => TestStatus::Failed,
                    },
                    time_ms: test.duration,
                    message: test.failure_messages.unwrap_or_default().join("\n"),
                });
            }
            // A file that cannot be loaded fails without any test.
            if file.status == "failed" && self.counts.failed == failed_before {
                self.add(&TestResult {
                    name: file.name.rsplit('/').next().unwrap_or_default().to_owned(),
                    message: file.message,
                    ..TestResult::default()
                });
            }
        }
        Some(())
    }
}
