//! Extracts results from a finished run, for all compatible APIs.

use judging::judgements::{CompileReport, RunReport};
use judging::outputs::{STDERR, STDOUT};
use sandboxes::languages::CompileFailure;

/// Returns stdout and stderr, converted lossily to UTF-8.
pub(super) fn texts(run: &RunReport) -> [String; 2] {
    [STDOUT, STDERR].map(|name| {
        String::from_utf8_lossy(run.output(name).unwrap_or_default().content).into_owned()
    })
}

/// Returns the compiler's exit code (`None` after a timeout) and its output.
pub(super) fn compiler(report: &CompileReport) -> (Option<i32>, &str) {
    let (first, rest) = report
        .message
        .split_once('\n')
        .unwrap_or((&report.message, ""));
    match CompileFailure::from_message(first) {
        _ if report.success => (Some(0), &report.message),
        Some(CompileFailure::TimeLimit(_)) => (None, rest),
        Some(CompileFailure::Rejected(code)) => (Some(code), rest),
        _ => (Some(1), &report.message),
    }
}
