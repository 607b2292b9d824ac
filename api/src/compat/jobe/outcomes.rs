//! Renders a finished run as Jobe's result. Standard error decides the outcome, and the exit code
//! is ignored.

use gavel_service::RunState;
use judging::evidence::{Exit, Stop};
use judging::ids::SubmissionId;
use judging::judgements::RunReport;
use judging::outputs::{STDERR, STDOUT, output_attachment};
use judging::run_spec::signal_description;
use judging::verdicts::Verdict;
use sandboxes::sandbox::DIR_WITH_GIVEN_FILES;
use serde::Serialize;

use super::languages::Language;
use crate::compat::results;

const COMPILE_ERROR: u8 = 11;
const RUNTIME_ERROR: u8 = 12;
const TIME_LIMIT: u8 = 13;
const SUCCESS: u8 = 15;
const MEMORY_LIMIT: u8 = 17;
const INTERNAL_ERROR: u8 = 20;
const OVERLOAD: u8 = 21;

#[derive(Default, Serialize)]
pub(super) struct Outcome {
    run_id: Option<SubmissionId>,
    #[serde(rename = "outcome")]
    code: u8,
    cmpinfo: String,
    stdout: String,
    stderr: String,
}

impl Outcome {
    pub(super) fn overload() -> Self {
        Self {
            code: OVERLOAD,
            ..Self::default()
        }
    }

    pub(super) fn of(ran: &RunState, language: &Language, stream_bytes: usize) -> Self {
        let mut outcome = Self {
            run_id: Some(ran.id),
            code: INTERNAL_ERROR,
            ..Self::default()
        };
        if let Some(message) = compile_error(ran, language) {
            (outcome.code, outcome.cmpinfo) = (COMPILE_ERROR, message.to_owned());
        } else if let Some(run) = ran.deciding_run() {
            outcome.stdout = without_directory(&text(run, STDOUT, stream_bytes));
            (outcome.code, outcome.stderr) = ending(run, language, stream_bytes);
        }
        outcome
    }
}

/// The message is never empty, because clients recognise a compile error by it.
fn compile_error<'a>(ran: &'a RunState, language: &Language) -> Option<&'a str> {
    let report = ran.compile_report()?;
    match results::compiler(report) {
        (Some(0), output) => Some(output).filter(|it| language.rejects_warnings && !it.is_empty()),
        (None, _) | (_, "") => Some(&report.message),
        (_, output) => Some(output),
    }
}

/// Returns the outcome and standard error. The latter is empty after a limit, because CodeRunner
/// would turn the outcome into a run-time error.
fn ending(run: &RunReport, language: &Language, stream_bytes: usize) -> (u8, String) {
    if run.evidence.oom_kills > 0 {
        return (MEMORY_LIMIT, String::new());
    }
    // In Jobe, a program with endless output runs until its time is up.
    let is_late = matches!(run.evidence.stop, Some(Stop::CpuLimit | Stop::WallLimit));
    if is_late || matches!(run.verdict, Verdict::Tle | Verdict::Ole) {
        return (TIME_LIMIT, String::new());
    }
    if run.output(STDOUT).is_none() {
        return (RUNTIME_ERROR, run.message.clone());
    }
    let mut stderr = without_directory(&text(run, STDERR, stream_bytes));
    if language.id == "java" {
        stderr = stderr.replace("\n\t", "\n        ");
    }
    if let Exit::Signal(signal) = run.evidence.exit {
        stderr += &signal_description(signal);
        stderr.push('\n');
    }
    match stderr.is_empty() {
        true => (SUCCESS, stderr),
        false => (RUNTIME_ERROR, stderr),
    }
}

/// CodeRunner removes Jobe's working directory from both outputs, but does not know this one.
fn without_directory(output: &str) -> String {
    output.replace(&format!("{DIR_WITH_GIVEN_FILES}/"), "")
}

/// Returns the start of an output. If it is not UTF-8, unprintable bytes become `\xNN`.
fn text(run: &RunReport, name: &str, max: usize) -> String {
    let whole = run.output(name).unwrap_or_default().content;
    let start = whole[..whole.len().min(max)].to_vec();
    String::from_utf8(output_attachment(name, start, whole.len() > max).content).unwrap_or_else(
        |error| {
            let mut text = String::new();
            for byte in error.into_bytes() {
                match byte {
                    b'\n' | b'\r' | b'\t' | b' '..=b'~' => text.push(byte.into()),
                    _ => text.extend(byte.escape_ascii().map(char::from)),
                }
            }
            text
        },
    )
}
