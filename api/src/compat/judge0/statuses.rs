//! Judge0's fourteen statuses and their messages.

use actix_web::web;
use gavel_service::RunState;
use gavel_service::submissions::views::shapes;
use judging::evidence::{Exit, Stop};
use judging::judgements::RunReport;
use judging::outputs::{OutputCompleteness, STDERR, STDOUT};
use judging::verdicts::Verdict;
use serde_json::{Value, json};

use super::PublicCall;

const DESCRIPTIONS: [&str; 14] = [
    "In Queue",
    "Processing",
    "Accepted",
    "Wrong Answer",
    "Time Limit Exceeded",
    "Compilation Error",
    "Runtime Error (SIGSEGV)",
    "Runtime Error (SIGXFSZ)",
    "Runtime Error (SIGFPE)",
    "Runtime Error (SIGABRT)",
    "Runtime Error (NZEC)",
    "Runtime Error (Other)",
    "Internal Error",
    "Exec Format Error",
];

/// `SIGXFSZ`. It has the same status as too much output, because one setting limits both.
const FILE_TOO_LARGE: Exit = Exit::Signal(25);

/// Returns how a run ended in Judge0's view. There a shell starts the program, and exits with 128
/// plus the signal after a crash.
pub(super) fn exit(run: &RunReport) -> Exit {
    match (run.verdict, run.evidence.exit) {
        (_, FILE_TOO_LARGE) => FILE_TOO_LARGE,
        (Verdict::Rte, Exit::Signal(signal)) => Exit::Code(128 + signal),
        (_, exit) => exit,
    }
}

/// A status id, from 1 to 14.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Status(pub(super) usize);

impl Status {
    /// Returns the status of a submission according to `run`.
    pub(super) fn of(ran: &RunState, run: Option<&RunReport>) -> Self {
        let Some(report) = &ran.report else {
            return Self(if ran.status == shapes::Status::Queued {
                1
            } else {
                2
            });
        };
        match run {
            Some(run) if run.output(STDOUT).is_none() => Self(14),
            Some(run) if (run.verdict, exit(run)) == (Verdict::Rte, FILE_TOO_LARGE) => Self(8),
            _ => Self::of_verdict(run.map_or(report.verdict, |it| it.verdict)),
        }
    }

    /// Returns the closest status when only the verdict is known.
    pub(super) fn of_verdict(verdict: Verdict) -> Self {
        Self(match verdict {
            Verdict::Ac => 3,
            Verdict::Wa => 4,
            Verdict::Tle => 5,
            Verdict::Ce => 6,
            Verdict::Ole => 8,
            Verdict::Rte => 11,
            Verdict::Mle => 12,
            Verdict::Je => 13,
        })
    }

    pub(super) fn description(self) -> &'static str {
        DESCRIPTIONS[self.0 - 1]
    }

    pub(super) fn view(self) -> Value {
        json!({"id": self.0, "description": self.description()})
    }
}

pub(super) fn message(ran: &RunState, run: Option<&RunReport>) -> Option<String> {
    let Some(run) = run else {
        return ran
            .report
            .as_ref()
            .filter(|it| it.verdict == Verdict::Je)
            .map(|it| it.message.clone());
    };
    let has = |kept| {
        [STDOUT, STDERR]
            .iter()
            .any(|name| run.output(name).is_some_and(|it| it.kept == kept))
    };
    Some(match (run.verdict, exit(run)) {
        _ if run.output(STDOUT).is_none() => run.message.clone(),
        (Verdict::Tle, _) if run.evidence.stop == Some(Stop::WallLimit) => {
            "Time limit exceeded (wall clock)".to_owned()
        }
        (Verdict::Tle, _) => "Time limit exceeded".to_owned(),
        (Verdict::Mle, _) => "Memory limit exceeded".to_owned(),
        (Verdict::Ole, _) => "Output limit exceeded".to_owned(),
        (Verdict::Rte, Exit::Code(code)) => format!("Exited with error status {code}"),
        (Verdict::Rte, Exit::Signal(signal)) => format!("Caught fatal signal {signal}"),
        _ if has(OutputCompleteness::Expired) => "Output is no longer kept".to_owned(),
        _ if has(OutputCompleteness::Cut) => "Output was truncated".to_owned(),
        _ => return None,
    })
}

pub(super) async fn list(_: PublicCall) -> web::Json<Value> {
    web::Json(
        (1..=DESCRIPTIONS.len())
            .map(|id| Status(id).view())
            .collect(),
    )
}
