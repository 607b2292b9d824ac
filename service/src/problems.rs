//! Problems: who owns and sees them, and how they are listed, created, changed and deleted.
//!
//! **Invariants**: an uploaded problem is visible only by a decision: its visibility, or a contest
//! that shows it to its teams. A problem that the caller may not see is reported as not found. A
//! change that is refused leaves the previous version in use.

mod availability;
mod bundles;
mod committing;
mod deletion_marks;
mod directories;
mod directory_trials;
mod error;
mod exposure;
mod feedback;
mod footprint;
mod foreign;
pub(crate) mod functions;
mod imports;
mod listing;
mod memory;
pub(crate) mod narrowing;
pub(crate) mod parts;
mod quota;
mod replacing;
mod reporting;
mod scoring;
mod source_hashes;
mod sources;
pub(crate) mod statements;
mod taking;
mod trial;
mod upkeep;
mod uploading;
mod uses;
mod versions;
mod visibility;

pub(crate) use bundles::{Bundle, BundledProblem};
pub(crate) use committing::HeldVersion;
pub use committing::VersionPrecondition;
pub use directories::ChangedDirectoriesJob;
pub use error::ProblemError;
pub use exposure::SeenBy;
pub use foreign::{
    ArchiveContents, ConvertedProblem, ForeignFormatProblem, reject_free_problem_set_xml,
};
pub use imports::{
    ImportJobs, ImportList, ImportRunner, ImportStatus, ImportView, JobError, LostImportsJob,
    StartedImport,
};
pub(crate) use listing::title;
pub use listing::{ProblemList, ProblemQuery, ProblemView};
pub(crate) use quota::Uploading;
pub use replacing::{EditConflict, Replacement, UploadMode};
pub use reporting::ProblemImportOptions;
pub use scoring::ScoringRulesJob;
pub use sources::{ReceivedArchive, VersionSource};
pub use trial::{TRIAL_WAIT, Trial};
pub use upkeep::{UnusedVersionsJob, VersionFilesJob};
pub use uploading::{PendingVersion, UploadedView};
pub(crate) use uploading::{Turn, blocking};
pub use uses::ProblemUses;
pub(crate) use versions::Force;
pub use versions::VersionList;
