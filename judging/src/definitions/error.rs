//! The error of a definition or an edit.

use std::io;

/// Why a definition or an edit was not applied.
#[derive(Debug, thiserror::Error)]
pub enum DefinitionError {
    /// A field of the request is wrong.
    #[error("{field}: {reason}")]
    Field {
        /// The path of the field, such as `testcases[2].input`.
        field: String,
        /// What is wrong with it.
        reason: String,
    },
    /// The problem has no testcase with the given number.
    #[error("there is no such testcase")]
    NoTestcase,
    /// The files of the package cannot be read or written.
    #[error("failed to write a problem package")]
    Disk(#[source] io::Error),
}

impl From<io::Error> for DefinitionError {
    /// An error that wraps a `DefinitionError` is a fault of the package, and not of the disk.
    fn from(error: io::Error) -> Self {
        error.downcast().unwrap_or_else(Self::Disk)
    }
}

pub(super) fn invalid(field: impl Into<String>, reason: impl Into<String>) -> DefinitionError {
    DefinitionError::Field {
        field: field.into(),
        reason: reason.into(),
    }
}
