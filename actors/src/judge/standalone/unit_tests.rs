//! Reads the report that a test framework leaves, and applies it to the run.

use judging::judgements::RunReport;
use judging::outputs::{TEST_REPORT, output_attachment};
use judging::test_reports::TestReport;
use judging::verdicts::Verdict;
use sandboxes::languages::{ReportFormat, ReportRule};
use sandboxes::outcome::Outcome;
use sandboxes::sandbox::WORK_DIR;

use super::returned;
use crate::judge::errors::AttemptError;
use crate::sandbox::SandboxHandle;

/// The maximum size of a framework's own report files.
const MAX_REPORT_BYTES: u64 = 16 << 20;

/// Attaches the result of each test to `run`, in at most `remaining` bytes, and corrects its
/// verdict.
pub(super) async fn apply(
    rule: &ReportRule,
    sandbox: &mut SandboxHandle,
    outcome: &Outcome,
    run: &mut RunReport,
    remaining: u64,
) -> Result<(), AttemptError> {
    let texts: Option<Vec<_>> = match &rule.file {
        None => Some(vec![outcome.stdout.bytes().map_err(AttemptError::Output)?]),
        Some(file) => {
            let path = format!("{WORK_DIR}/{file}");
            let files = returned::read(sandbox, &path, MAX_REPORT_BYTES);
            files.await?.into_iter().map(|(_, text)| text).collect()
        }
    };
    let format = rule.format;
    let report = supervision::blocking(move || parse(format, &texts?)).await;
    let report = report.map_err(|error| AttemptError::Output(error.into()))?;
    let Some(mut report) = report else {
        if run.verdict == Verdict::Ac {
            run.verdict = Verdict::Rte;
            run.message = format!("the test report is damaged or exceeds {MAX_REPORT_BYTES} bytes");
        }
        return Ok(());
    };
    if let Some(file) = &rule.unfinished_file {
        let left = returned::read(sandbox, &format!("{WORK_DIR}/{file}"), 1).await?;
        report.ended_early |= !left.is_empty();
    }
    if let Some(decided) = report.decide(run.verdict, run.evidence.exit) {
        (run.verdict, run.message) = decided;
        run.details.is_unchecked = false;
    }
    let json = report.into_json(remaining as usize);
    run.attachments
        .extend(json.map(|json| output_attachment(TEST_REPORT, json, false)));
    Ok(())
}

fn parse(format: ReportFormat, texts: &[Vec<u8>]) -> Option<TestReport> {
    let mut report = TestReport::default();
    for text in texts {
        let text = String::from_utf8_lossy(text);
        match format {
            ReportFormat::JunitXml => report.read_junit(&text)?,
            ReportFormat::JestJson => report.read_jest(&text)?,
            ReportFormat::GoTest => report.read_go(&text),
        }
    }
    Some(report)
}
