//! The protocol of a custom output validator (legacy and 2025-09, "Output validator"): its
//! exit codes and feedback files.

mod scores;

use crate::evidence::{Evidence, Exit, Stop};
use crate::rules::SignalName;

pub use self::scores::{ScoreRule, ValidatorScores};

/// Exit code of a validator that accepts.
pub const ACCEPT_CODE: i32 = 42;
/// Exit code of a validator that rejects: wrong answer.
pub const REJECT_CODE: i32 = 43;

/// A file a validator may write into its feedback directory, and how much of it is kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FeedbackFile {
    /// Its name.
    pub name: &'static str,
    /// The maximum number of bytes that are kept.
    pub cap_bytes: u64,
}

/// The message for judges, which contestants never see.
pub const JUDGE_MESSAGE: FeedbackFile = FeedbackFile {
    name: "judgemessage.txt",
    cap_bytes: 64 << 10,
};
/// The message for the team.
pub const TEAM_MESSAGE: FeedbackFile = FeedbackFile {
    name: "teammessage.txt",
    cap_bytes: 8 << 10,
};
/// The score of the testcase: one number.
pub const SCORE_FILE: FeedbackFile = FeedbackFile {
    name: "score.txt",
    cap_bytes: 1 << 10,
};
/// The fraction of the testcase's maximum score: one number from 0 to 1 (2025-09).
pub const SCORE_MULTIPLIER: FeedbackFile = FeedbackFile {
    name: "score_multiplier.txt",
    cap_bytes: 1 << 10,
};
/// The position of the first difference, as written by the validator of problemtools and DOMjudge.
/// Only staff see it.
pub const DIFF_POSITION: FeedbackFile = FeedbackFile {
    name: "diffposition.txt",
    cap_bytes: 1 << 10,
};
/// The input of the next pass of a multi-pass problem. It is limited only by the validator's output
/// limit.
pub const NEXT_PASS_FILE: &str = "nextpass.in";

const fn image(name: &'static str) -> FeedbackFile {
    FeedbackFile {
        name,
        cap_bytes: 256 << 10,
    }
}

/// Images for judges and for the team (2025-09, "Reporting additional feedback").
pub const FEEDBACK_IMAGE_FILES: [FeedbackFile; 8] = [
    image("judgeimage.png"),
    image("judgeimage.jpg"),
    image("judgeimage.jpeg"),
    image("judgeimage.svg"),
    image("teamimage.png"),
    image("teamimage.jpg"),
    image("teamimage.jpeg"),
    image("teamimage.svg"),
];
/// All recognised feedback files except [`NEXT_PASS_FILE`].
pub const FEEDBACK_FILES: [FeedbackFile; 13] = {
    let [a, b, c, d, e, f, g, h] = FEEDBACK_IMAGE_FILES;
    [
        JUDGE_MESSAGE,
        TEAM_MESSAGE,
        SCORE_FILE,
        SCORE_MULTIPLIER,
        DIFF_POSITION,
        a,
        b,
        c,
        d,
        e,
        f,
        g,
        h,
    ]
};

/// The decision of a validator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    /// The output is right.
    Accept,
    /// The output is wrong (WA).
    Reject,
    /// The validator failed (JE). The reason is for staff.
    JudgeError(String),
}

/// Interprets the exit status of the validator `name`. Code 42 accepts and 43 rejects. Everything
/// else is a judge error, including code 0, signals and exceeded limits.
#[must_use]
pub fn decision_from_exit(name: &str, evidence: &Evidence) -> Decision {
    decision_from_exit_with_label(&format!("output validator {name}"), evidence)
}

/// Like [`decision_from_exit`], but messages call the program `who`, such as
/// `static validator check.py`.
#[must_use]
pub fn decision_from_exit_with_label(who: &str, evidence: &Evidence) -> Decision {
    let reason = match (evidence.stop, evidence.exit) {
        _ if evidence.oom_kills > 0 => "exceeded its memory limit".to_owned(),
        (Some(Stop::CpuLimit | Stop::WallLimit), _) => "exceeded its time limit".to_owned(),
        (Some(Stop::Idle), _) => "hung without using the CPU".to_owned(),
        (Some(Stop::OutputLimit), _) => "wrote too much output".to_owned(),
        (None, Exit::Code(ACCEPT_CODE)) => return Decision::Accept,
        (None, Exit::Code(REJECT_CODE)) => return Decision::Reject,
        (None, Exit::Code(code)) => format!("exited with code {code}, which is neither 42 nor 43"),
        (None, Exit::Signal(signal)) => format!("was killed by {}", SignalName(signal)),
    };
    Decision::JudgeError(format!("the {who} {reason}"))
}

/// The next step after one pass over a testcase (2025-09, "Multi-pass validation").
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MultiPassStep {
    /// That was the last pass.
    Done,
    /// Another pass with the new input.
    Again,
    /// The validator violated the protocol, which is a judge error.
    Fault(String),
}

/// Returns the next step after pass `number` (starting at 1) of at most `max`. `next_pass` says
/// whether the validator wrote `nextpass.in`, which is allowed only if it accepted. The file is
/// ignored if the problem is not multi-pass.
#[must_use]
pub fn next_multi_pass_step(
    decision: &Decision,
    next_pass: bool,
    number: u32,
    max: Option<u32>,
) -> MultiPassStep {
    let Some(max) = max.filter(|_| next_pass) else {
        return MultiPassStep::Done;
    };
    match decision {
        Decision::JudgeError(_) => MultiPassStep::Done,
        Decision::Reject => MultiPassStep::Fault(format!(
            "rejected the output and wrote {NEXT_PASS_FILE}, which is only allowed when accepting"
        )),
        Decision::Accept if number >= max => MultiPassStep::Fault(format!(
            "asked for another pass after {number}, the maximum number of passes (validation_passes)"
        )),
        Decision::Accept => MultiPassStep::Again,
    }
}

/// Combines the decisions of several validators. All must accept, and a judge error takes
/// precedence over a rejection.
#[must_use]
pub fn combine_decisions(decisions: impl IntoIterator<Item = Decision>) -> Decision {
    let mut joined = Decision::Accept;
    for decision in decisions {
        match decision {
            Decision::JudgeError(_) => return decision,
            Decision::Reject => joined = Decision::Reject,
            Decision::Accept => {}
        }
    }
    joined
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn check(exit: Exit, stop: Option<Stop>, oom_kills: u64, expected: &str) {
        let evidence = Evidence {
            exit,
            stop,
            cpu: Duration::ZERO,
            wall: Duration::ZERO,
            memory_bytes: 0,
            oom_kills,
            output_bytes: 0,
        };
        let found = match decision_from_exit("check", &evidence) {
            Decision::Accept => "accept".to_owned(),
            Decision::Reject => "reject".to_owned(),
            Decision::JudgeError(reason) => reason,
        };
        assert_eq!(found, expected);
    }

    #[test]
    fn exit_codes_other_than_42_and_43_are_judge_errors() {
        check(Exit::Code(42), None, 0, "accept");
        check(Exit::Code(43), None, 0, "reject");
        for code in [0, 1, 41, 44, 127] {
            let expected = format!(
                "the output validator check exited with code {code}, which is neither 42 nor 43"
            );
            check(Exit::Code(code), None, 0, &expected);
        }
        check(
            Exit::Signal(6),
            None,
            0,
            "the output validator check was killed by SIGABRT",
        );
        check(
            Exit::Code(42),
            None,
            1,
            "the output validator check exceeded its memory limit",
        );
        check(
            Exit::Signal(9),
            Some(Stop::CpuLimit),
            0,
            "the output validator check exceeded its time limit",
        );
        check(
            Exit::Code(43),
            Some(Stop::WallLimit),
            0,
            "the output validator check exceeded its time limit",
        );
    }

    #[test]
    fn another_pass_is_allowed_only_after_acceptance() {
        use Decision::{Accept, Reject};
        let fault = |after| matches!(after, MultiPassStep::Fault(_));
        assert_eq!(
            next_multi_pass_step(&Accept, true, 1, Some(2)),
            MultiPassStep::Again
        );
        assert_eq!(
            next_multi_pass_step(&Accept, false, 1, Some(2)),
            MultiPassStep::Done
        );
        assert_eq!(
            next_multi_pass_step(&Reject, false, 1, Some(2)),
            MultiPassStep::Done
        );
        assert_eq!(
            next_multi_pass_step(&Accept, true, 1, None),
            MultiPassStep::Done
        );
        assert!(fault(next_multi_pass_step(&Accept, true, 2, Some(2))));
        assert!(fault(next_multi_pass_step(&Reject, true, 1, Some(2))));
        let failed = Decision::JudgeError("x".to_owned());
        assert_eq!(
            next_multi_pass_step(&failed, true, 1, Some(2)),
            MultiPassStep::Done
        );
    }

    #[test]
    fn all_validators_must_accept() {
        let error = || Decision::JudgeError("x".to_owned());
        assert_eq!(combine_decisions([]), Decision::Accept);
        assert_eq!(
            combine_decisions([Decision::Accept, Decision::Reject, Decision::Accept]),
            Decision::Reject
        );
        assert_eq!(
            combine_decisions([Decision::Reject, error(), Decision::Accept]),
            error()
        );
    }
}
