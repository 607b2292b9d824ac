//! What all of these APIs read off a run that has ended.

use judging::judgements::{CompileReport, RunReport};
use judging::outputs::{STDERR, STDOUT};
use sandboxes::languages::CompileFailure;

/// Standard output and error, for APIs that know only texts.
pub(super) fn texts(run: &RunReport) -> [String; 2] {
    [STDOUT, STDERR].map(|name| {
        String::from_utf8_lossy(run.output(name).unwrap_or_default().content).into_owned()
    })
}

/// The compiler's exit code, `None` if its time was up; and its own words.
pub(super) fn compiler(report: &CompileReport) -> (Option<i32>, &str) {
    let (first, rest) = report
        .message
        .split_once('\n')
        .unwrap_or((&report.message, ""));
    match CompileFailure::read(first) {
        _ if report.success => (Some(0), &report.message),
        Some(CompileFailure::TimeLimit(_)) => (None, rest),
        Some(CompileFailure::Rejected(code)) => (Some(code), rest),
        _ => (Some(1), &report.message),
    }
}
