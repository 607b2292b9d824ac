//! Calling conventions of output validators: the order of their arguments, and how they report.
//!
//! [`crate::validators`] has the package format's own convention. **Invariant:** an output is
//! accepted only if exit code and messages agree with the convention. Anything else that is not a
//! clear rejection is a judge error.

mod cms;
mod testlib;

use bincode::{Decode, Encode};

use crate::evidence::{Evidence, Exit};
use crate::validators::{self, Decision};

/// The calling convention of a program in a package: its arguments and how its result is read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub enum Convention {
    /// The package format's convention: the output is on standard input, exit code 42 accepts and
    /// 43 rejects.
    #[default]
    Kattis,
    /// testlib's convention: arguments `input output answer`, exit codes, and a status line on
    /// standard error.
    Testlib {
        /// The kind of program.
        role: TestlibRole,
        /// Whether the package declares the convention. Otherwise it was guessed from the sources.
        declared: bool,
    },
    /// The convention of CMS and TPS: arguments `input answer output`, and a score from 0 to 1 on
    /// standard output.
    Cms,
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
    /// A fraction of the testcase's score, above 0 and below 1.
    Fraction(f64),
}

/// The result of a checker or interactor.
#[derive(Clone, Debug, PartialEq)]
pub struct Checked {
    /// The decision.
    pub decision: Decision,
    /// Its points, if it gave any; only with [`Decision::Accept`].
    pub points: Option<Points>,
    /// Its message for staff.
    pub message: String,
}

/// The output of a checker or interactor.
#[derive(Clone, Copy, Debug)]
pub struct Printed<'a> {
    /// Standard output; empty for an interactor.
    pub stdout: &'a str,
    /// Standard error.
    pub stderr: &'a str,
}

impl Convention {
    /// Returns the program's role, if it follows testlib's convention.
    #[must_use]
    pub fn testlib_role(self) -> Option<TestlibRole> {
        match self {
            Self::Testlib { role, .. } => Some(role),
            Self::Kattis | Self::Cms => None,
        }
    }

    /// Returns whether the program reads the output from a file, and so cannot interact with a
    /// submission.
    #[must_use]
    pub fn is_checker(self) -> bool {
        self == Self::Cms || self.testlib_role() == Some(TestlibRole::Checker)
    }

    /// The files that a checker or interactor gets as arguments, in order. `None` for the package
    /// format's convention, which has [`validators::arguments`].
    #[must_use]
    pub fn files<T>(self, input: T, output: T, answer: T) -> Option<[T; 3]> {
        match self.testlib_role() {
            Some(TestlibRole::Checker | TestlibRole::Interactor) => Some([input, output, answer]),
            _ => (self == Self::Cms).then_some([input, answer, output]),
        }
    }

    /// Reads the result of the checker or interactor `name`. `None` for the package format's
    /// convention, which has [`validators::decide`].
    #[must_use]
    pub fn decide(self, name: &str, evidence: &Evidence, printed: Printed<'_>) -> Option<Checked> {
        self.files((), (), ())?;
        let who = format!("checker {name}");
        let (code, was_stopped) = match evidence.exit {
            Exit::Code(code) => (code, evidence.stop.is_some() || evidence.oom_kills > 0),
            Exit::Signal(_) => (0, true),
        };
        let checked = match self {
            _ if was_stopped => Ok(Checked {
                decision: validators::decide_as(&who, evidence),
                points: None,
                message: printed.stderr.trim().to_owned(),
            }),
            Self::Testlib { role, declared } => testlib::read(code, printed, role, declared),
            Self::Cms | Self::Kattis => cms::read(code, printed),
        };
        Some(checked.unwrap_or_else(|what| Checked {
            decision: Decision::JudgeError(format!("the {who} {what}")),
            points: None,
            message: printed.stderr.trim().to_owned(),
        }))
    }
}

#[cfg(test)]
mod tests;
