//! The reasons why a problem cannot be created, changed or deleted.

use std::time::Duration;

use actors::problems::{PackageUnavailable, UploadError};
use judging::codes::{Code, INVALID_PACKAGE_STATUS};
use judging::definitions::DefinitionError;
use judging::packages::archives::ArchiveError;

use super::EditConflict;
use crate::Refusal;

/// Why a request about a problem was refused.
#[derive(Debug, thiserror::Error)]
pub enum ProblemError {
    #[error("{0}")]
    InvalidId(&'static str),
    /// The package breaks a rule. The package loader has its own stable codes.
    #[error("{message}")]
    Package { code: &'static str, message: String },
    #[error("there is no such version of the problem")]
    NoVersion,
    #[error(
        "this problem is stored in a configured directory; only uploaded problems can be deleted"
    )]
    NotUploaded,
    /// `is_temporary` says that only unjudged submissions use it.
    #[error(
        "this {what} is used by {users}; if you force the deletion, ended contests keep their \
         results, and whatever still needs the {what} for a verdict gets a judge error"
    )]
    InUse {
        what: &'static str,
        users: String,
        is_temporary: bool,
    },
    /// Names the contests.
    #[error(
        "this problem is used by {0}, and cannot be deleted before the end; remove it from the \
         contest's problems first"
    )]
    InUnfinishedContest(String),
    #[error(
        "this version needs {needed} bytes, and the tenant's problems already use {used} of \
         {quota}; delete problems or old versions, or ask for a higher access.problem_quota"
    )]
    OverQuota { needed: u64, used: u64, quota: u64 },
    #[error("the problem has changed since the version in If-Match; read it again")]
    Changed,
    #[error("{0}; copy that into the files, or let them win with --force (replace=forced)")]
    Edited(EditConflict),
    #[error("other packages are being uploaded")]
    Busy,
    #[error("other exports are being downloaded")]
    Exporting,
    #[error("this problem's package is still being copied from another gateway")]
    Arriving,
    #[error("the files of this problem are missing or damaged; its owner can upload it again")]
    Lost,
    /// Another version came into use while an edit was applied.
    #[error("other requests keep changing this problem; retry")]
    Outdated,
    #[error("an earlier edit is still being tried; wait for the import job {0}, or cancel it")]
    EditIsBeingTried(String),
    #[error("too many problems wait to be built or tried; wait, or cancel some imports")]
    TooManyImports,
    #[error("the server's disk has no room for the tests of this problem")]
    NoSpace,
    #[error("{0}")]
    ImportCancelled(String),
    #[error("upload the problem again, because the import failed: {0}")]
    ImportLost(String),
}

impl ProblemError {
    /// Returns the error code's name and its HTTP status.
    pub(crate) fn name_and_status(&self) -> (&'static str, u16) {
        let code = match self {
            Self::InvalidId(_) => Code::InvalidProblemId,
            Self::Package { code, .. } => return (*code, INVALID_PACKAGE_STATUS),
            Self::NoVersion => Code::VersionNotFound,
            Self::NotUploaded => Code::ProblemNotUploaded,
            Self::InUse { .. } | Self::InUnfinishedContest(_) => Code::ProblemInUse,
            Self::OverQuota { .. } => Code::QuotaDisk,
            Self::Changed => Code::ProblemChanged,
            Self::Edited(_) => Code::ProblemEdited,
            Self::Lost => Code::ProblemUnavailable,
            Self::Busy
            | Self::Exporting
            | Self::Outdated
            | Self::Arriving
            | Self::EditIsBeingTried(_)
            | Self::TooManyImports => Code::Busy,
            Self::ImportCancelled(_) => Code::ImportCancelled,
            Self::NoSpace | Self::ImportLost(_) => Code::ImportFailed,
        };
        (code.name(), code.status())
    }

    pub(crate) fn retry_after(&self) -> Option<Duration> {
        match self {
            Self::InUse {
                is_temporary: true, ..
            }
            | Self::Busy
            | Self::EditIsBeingTried(_)
            | Self::Exporting => Some(Duration::from_secs(5)),
            Self::Arriving | Self::Outdated => Some(Duration::from_secs(1)),
            Self::TooManyImports | Self::Lost => Some(Duration::from_secs(30)),
            _ => None,
        }
    }
}

impl From<PackageUnavailable> for Refusal {
    fn from(why: PackageUnavailable) -> Self {
        Self::Problem(match why {
            PackageUnavailable::Arriving => ProblemError::Arriving,
            PackageUnavailable::Lost(_) => ProblemError::Lost,
        })
    }
}

impl From<UploadError> for Refusal {
    fn from(error: UploadError) -> Self {
        match error {
            UploadError::Package(broken) => {
                let code = broken.code;
                let message = broken.message;
                ProblemError::Package { code, message }.into()
            }
            UploadError::NoVersion => ProblemError::NoVersion.into(),
            UploadError::Off => Self::NoSuch("place for uploads on this server"),
            UploadError::Disk(error) => Self::internal("store a package", &error),
        }
    }
}

impl From<ArchiveError> for Refusal {
    fn from(error: ArchiveError) -> Self {
        if let ArchiveError::Disk { .. } = error {
            return Self::internal("unpack a package", &error);
        }
        let code = error.code();
        let message = error.to_string();
        ProblemError::Package { code, message }.into()
    }
}

impl From<DefinitionError> for Refusal {
    fn from(error: DefinitionError) -> Self {
        match error {
            DefinitionError::Field { .. } => Self::invalid(error.to_string()),
            DefinitionError::NoTestcase => Self::NoSuch("testcase"),
            DefinitionError::Disk(_) => Self::internal("write a package", &error),
        }
    }
}
