//! Why judging, or a step of it, came to no verdict about the program. Nothing that a submission does is an error.

use std::io;

use sandboxes::sandbox::{WallError, in_full};

use crate::compile_cache::BuildError;
use crate::toolchains::NoToolchain;

/// Why an attempt to judge ended without a verdict. Another attempt may fare better.
#[derive(Debug, thiserror::Error)]
pub(crate) enum AttemptError {
    /// Three sandboxes in a row failed.
    #[error("the wall failed: {}", in_full(.0))]
    Wall(WallError),
    /// A compiled program could not be kept.
    #[error("{}", in_full(.0))]
    Build(BuildError),
    /// A file of the package could not be read.
    #[error("failed to read the problem package: {0}")]
    Package(io::Error),
    /// The output of a run could not be read.
    #[error("failed to compare an output: {0}")]
    Output(io::Error),
    /// Sandboxes failed whenever a language was tried out.
    #[error(transparent)]
    Untried(NoToolchain),
    /// The pool gives out no more slots.
    #[error("the pool is closed")]
    Closed,
}

/// Why there is no verdict about the program, and whether to try again.
#[derive(Debug)]
pub(crate) enum Trouble {
    /// Another attempt may come to one.
    Attempt(AttemptError),
    /// No attempt will: the judgement ends as JE, with this reason for staff.
    Hopeless(String),
}

impl From<AttemptError> for Trouble {
    fn from(error: AttemptError) -> Self {
        Self::Attempt(error)
    }
}

impl From<NoToolchain> for Trouble {
    fn from(none: NoToolchain) -> Self {
        match none {
            NoToolchain::Untried { .. } => Self::Attempt(AttemptError::Untried(none)),
            NoToolchain::Unknown(_) | NoToolchain::Off { .. } => Self::Hopeless(none.to_string()),
        }
    }
}

/// Why running testcases on a slot stopped.
pub(super) enum RunError {
    /// The sandbox failed: the testcases are run again in a fresh one.
    Wall(WallError),
    /// A fresh sandbox would not help: the attempt has failed.
    Attempt(AttemptError),
}

impl From<WallError> for RunError {
    fn from(error: WallError) -> Self {
        Self::Wall(error)
    }
}
