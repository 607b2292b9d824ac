//! The errors that end a workspace.

use std::error::Error;
use std::io;

use sandboxes::sandbox::BackendError;

#[derive(Debug, thiserror::Error)]
pub(super) enum Failure {
    #[error(transparent)]
    Sandbox(#[from] BackendError),
    #[error("failed to {0}")]
    Step(&'static str, #[source] io::Error),
    #[error("{0}")]
    Described(String),
}

impl Failure {
    pub(super) fn step(name: &'static str) -> impl FnOnce(io::Error) -> Self {
        move |source| Self::Step(name, source)
    }

    /// Formats the error with its chain of causes.
    pub(super) fn full_message(&self) -> String {
        Vec::from_iter(
            std::iter::successors(Some(self as &dyn Error), |it| (*it).source())
                .map(ToString::to_string),
        )
        .join(": ")
    }
}
