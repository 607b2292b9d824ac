//! Calling conventions of output validators: the order of their arguments, and how they report.
//!
//! [`crate::validators`] has the package format's own convention. **Invariant:** an output is
//! accepted only if exit code and messages agree with the convention. Anything else that is not a
//! rejection in that convention is a judge error.

mod cms;
mod dmoj;
mod hydro;
mod protocol;
mod testlib;

use bincode::{Decode, Encode};

pub use self::protocol::Protocol;
use crate::evidence::{Evidence, Exit};
use crate::validators::{self, Decision};

/// The full score that a checker is told for a testcase that has none.
pub const DEFAULT_FULL_SCORE: f64 = 100.0;

/// The calling convention of a program in a package: its arguments and how its result is read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub enum CallingConvention {
    /// The package format's convention: the output is on standard input, exit code 42 accepts and
    /// 43 rejects.
    #[default]
    Kattis,
    /// testlib's convention: arguments `input output answer`, exit codes, and a status line on
    /// standard error.
    Testlib {
        /// The kind of program.
        role: TestlibRole,
        /// Whether the package declares the convention. Otherwise it is assumed.
        declared: bool,
    },
    /// The convention of CMS and TPS: arguments `input answer output`, and a score from 0 to 1 on
    /// standard output.
    Cms,
    /// Any other convention, which the program has declared.
    Other {
        /// Its arguments and results.
        protocol: Protocol,
        /// Whether the program talks to the submission.
        is_interactor: bool,
    },
}

/// The role of a program written with testlib.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub enum TestlibRole {
    /// Judges output: calls `registerTestlibCmd`.
    Checker,
    /// Talks to the submission: calls `registerInteraction`. A checker judges the file it writes.
    Interactor,
    /// Checks inputs: calls `registerValidation`; exit code 0 accepts.
    Validator,
}

/// The points that a checker gave with its acceptance.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Points {
    /// An absolute number of points. The maximum for a correct output is unknown.
    Absolute(f64),
    /// A fraction of the testcase's score. Grading checks its range.
    Fraction(f64),
}

/// The result of a checker or interactor.
#[derive(Clone, Debug, PartialEq)]
pub struct CheckerResult {
    /// The decision.
    pub decision: Decision,
    /// Its points, if it gave any; only with [`Decision::Accept`].
    pub points: Option<Points>,
    /// Its message for staff.
    pub message: String,
}

/// The output of a checker or interactor.
#[derive(Clone, Copy, Debug)]
pub struct CheckerOutput<'a> {
    /// Standard output; empty for an interactor.
    pub stdout: &'a str,
    /// Standard error.
    pub stderr: &'a str,
}

impl CheckerResult {
    /// Creates the result of an output that earns this fraction of the score. 0 rejects it.
    #[must_use]
    pub fn fraction(part: f64, message: &str) -> Self {
        Self {
            decision: if part > 0.0 {
                Decision::Accept
            } else {
                Decision::Reject
            },
            points: (part > 0.0 && part != 1.0).then_some(Points::Fraction(part)),
            message: message.trim().to_owned(),
        }
    }

    /// Creates the result of an output that earns these points. 0 rejects it.
    fn absolute(points: f64, message: &str) -> Self {
        Self {
            points: (points > 0.0).then_some(Points::Absolute(points)),
            ..Self::fraction(points, message)
        }
    }
}

impl CheckerOutput<'_> {
    fn both(self) -> String {
        format!("{}\n{}", self.stdout.trim(), self.stderr)
            .trim()
            .to_owned()
    }
}

impl CallingConvention {
    /// Returns the convention of a program that declares `protocol`.
    #[must_use]
    pub fn from_protocol(protocol: Protocol, is_interactor: bool) -> Self {
        match protocol {
            Protocol::Kattis => Self::Kattis,
            Protocol::Cms => Self::Cms,
            Protocol::Testlib => Self::Testlib {
                role: match is_interactor {
                    true => TestlibRole::Interactor,
                    false => TestlibRole::Checker,
                },
                declared: true,
            },
            _ => Self::Other {
                protocol,
                is_interactor,
            },
        }
    }

    /// Returns the convention without the program's role.
    #[must_use]
    pub fn protocol(self) -> Protocol {
        match self {
            Self::Kattis
            | Self::Testlib {
                role: TestlibRole::Validator,
                ..
            } => Protocol::Kattis,
            Self::Testlib { .. } => Protocol::Testlib,
            Self::Cms => Protocol::Cms,
            Self::Other { protocol, .. } => protocol,
        }
    }

    /// Returns the program's role, if it follows testlib's convention.
    #[must_use]
    pub fn testlib_role(self) -> Option<TestlibRole> {
        match self {
            Self::Testlib { role, .. } => Some(role),
            Self::Kattis | Self::Cms | Self::Other { .. } => None,
        }
    }

    /// Returns whether the program reads the output from a file, and so cannot interact with a
    /// submission.
    #[must_use]
    pub fn is_checker(self) -> bool {
        self.protocol() != Protocol::Kattis && !self.is_interactor()
    }

    /// Returns whether the program is an interactor of another judge, which accepts with exit code
    /// 0.
    #[must_use]
    pub fn is_interactor(self) -> bool {
        match self {
            Self::Other { is_interactor, .. } => is_interactor,
            _ => self.testlib_role() == Some(TestlibRole::Interactor),
        }
    }

    /// Returns the usual arguments, with placeholders and separated by spaces.
    #[must_use]
    pub fn arguments(self) -> &'static str {
        let own = self.protocol().interactor_arguments();
        own.filter(|_| self.is_interactor())
            .unwrap_or(self.protocol().checker_arguments())
    }

    /// Returns whether the result is complete only after
    /// [`CallingConvention::result_from_score_file`].
    #[must_use]
    pub fn has_score_file(self) -> bool {
        matches!(self.protocol(), Protocol::Lemon | Protocol::HydroKattis)
    }

    /// Turns a rejection into the points that the checker wrote to its score file. `full` is the
    /// score of the testcase, if it has one.
    #[must_use]
    pub fn result_from_score_file(self, written: Option<&str>, full: Option<f64>) -> CheckerResult {
        let is_lemon = self.protocol() == Protocol::Lemon;
        match (written.and_then(number), full) {
            (None, _) => CheckerResult::fraction(0.0, ""),
            (Some(score), Some(full)) if is_lemon && score == full => {
                CheckerResult::fraction(1.0, "")
            }
            (Some(score), Some(_)) => CheckerResult::absolute(score, ""),
            (Some(score), None) if is_lemon => {
                CheckerResult::fraction(score / DEFAULT_FULL_SCORE, "")
            }
            (Some(_), None) => CheckerResult::fraction(0.0, ""),
        }
    }

    /// Reads the result of the checker or interactor `name`. `None` for the package format's
    /// convention, which has [`validators::decision_from_exit`].
    #[must_use]
    pub fn parse_result(
        self,
        name: &str,
        evidence: &Evidence,
        printed: CheckerOutput<'_>,
    ) -> Option<CheckerResult> {
        let protocol = Some(self.protocol()).filter(|it| *it != Protocol::Kattis)?;
        let who = format!("checker {name}");
        let is_over_limit = evidence.stop.is_some() || evidence.oom_kills > 0;
        let may_crash = match protocol {
            Protocol::Hustoj | Protocol::Qduoj => true,
            // Hydro reads the text of a failed assertion like any other message.
            Protocol::HydroTestlib => self.is_interactor() || !printed.stderr.trim().is_empty(),
            _ => false,
        };
        let (code, was_stopped) = match evidence.exit {
            Exit::Code(code) => (code, is_over_limit),
            Exit::Signal(_) => (1, is_over_limit || !may_crash),
        };
        let checked = match self {
            _ if was_stopped => Ok(CheckerResult {
                decision: validators::decision_from_exit_with_label(&who, evidence),
                points: None,
                message: printed.stderr.trim().to_owned(),
            }),
            Self::Testlib { role, declared } => testlib::read(code, printed, role, declared),
            Self::Cms | Self::Kattis => cms::read(code, printed),
            Self::Other { is_interactor, .. } => read(protocol, is_interactor, code, printed),
        };
        Some(checked.unwrap_or_else(|what| CheckerResult {
            decision: Decision::JudgeError(format!("the {who} {what}")),
            points: None,
            message: printed.stderr.trim().to_owned(),
        }))
    }
}

/// Reads the result of a program that exited with `code`. `Err` says what it did wrong.
fn read(
    protocol: Protocol,
    is_interactor: bool,
    code: i32,
    printed: CheckerOutput<'_>,
) -> Result<CheckerResult, String> {
    let all_or_nothing = |is_right: bool| CheckerResult::fraction(is_right.into(), &printed.both());
    Ok(match (protocol, code) {
        (Protocol::TestlibPercent, _) => {
            let checked = testlib::read(code, printed, TestlibRole::Checker, true)?;
            match checked.points {
                Some(Points::Absolute(it)) => {
                    CheckerResult::fraction(percentage(it), &checked.message)
                }
                _ => checked,
            }
        }
        (Protocol::Dmoj | Protocol::DmojTestlib | Protocol::Coci | Protocol::Peg, _) => {
            dmoj::read(protocol, code, printed)?
        }
        (Protocol::HydroTestlib, 1..) if !is_interactor && printed.stderr.trim().is_empty() => {
            return Err(format!("exited with code {code} without a message"));
        }
        (Protocol::HydroTestlib, _) => hydro::read_testlib(printed.stderr),
        (Protocol::Hustoj | Protocol::Qduoj, _) => all_or_nothing(code == 0),
        (Protocol::DomjudgeDiff, 0) => all_or_nothing(printed.stdout.is_empty()),
        (Protocol::HydroKattis, validators::ACCEPT_CODE) => all_or_nothing(true),
        (Protocol::HydroKattis, validators::REJECT_CODE) | (Protocol::Lemon, 0) => {
            all_or_nothing(false)
        }
        (Protocol::Syzoj, 0) if printed.stdout.trim().is_empty() => all_or_nothing(false),
        (Protocol::Syzoj, 0) => {
            let score = number(printed.stdout).filter(|it| (0.0..=100.0).contains(it));
            let score = score.ok_or("did not print a score from 0 to 100")?;
            CheckerResult::fraction(percentage(score), printed.stderr)
        }
        _ => return Err(undefined(protocol, code)),
    })
}

fn undefined(protocol: Protocol, code: i32) -> String {
    format!(
        "exited with code {code}, which the convention {} does not allow",
        protocol.name()
    )
}

fn number(text: &str) -> Option<f64> {
    text.trim().parse().ok().filter(|it: &f64| it.is_finite())
}

/// Moves the decimal point, because a division would turn 33.3 into 0.33299999999999996.
fn percentage(percent: f64) -> f64 {
    number(&format!("{percent}e-2")).unwrap_or(0.0)
}

#[cfg(test)]
mod tests;
