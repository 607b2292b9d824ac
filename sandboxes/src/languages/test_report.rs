//! The part of a definition that makes it a test framework.

use serde::Deserialize;

use super::definition::Language;

/// Where and how a test framework reports its results.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReportRule {
    /// The report's format.
    pub format: ReportFormat,
    /// The report's path below `{work}`, whose last component may contain `*`. Without it, the
    /// report is the standard output.
    pub file: Option<String>,
    /// A file below `{work}` that the framework creates before its first test and removes after
    /// its last. A report alone does not show that the suite has ended.
    pub unfinished_file: Option<String>,
}

/// The format of a test report.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "kebab-case")]
pub enum ReportFormat {
    /// JUnit's XML, which most frameworks can write.
    JunitXml,
    /// The output of `jest --json`.
    JestJson,
    /// The output of `go test -v`.
    GoTest,
}

impl Language {
    /// Whether this is a test framework. It is then offered for runs, but not for submissions.
    #[must_use]
    pub fn runs_tests(&self) -> bool {
        self.run.test_report.is_some()
    }
}
