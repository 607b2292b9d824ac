//! Import jobs, which build the tests of a converted problem, try the programs of a version, and
//! then store it like an upload.
//!
//! A job's files are in a directory of the gateway that received it, and only that gateway runs
//! it. Its status is a record, so every gateway can show it. A cancellation is a second record.
//!
//! **Invariants**: a job is durable before its client hears of it. It holds its owner's turn only
//! while it starts and while it stores the problem. It never replaces a later change.

mod building;
mod files;
mod running;
mod starting;
mod status;
mod untried;
mod waiting;

use files::ImportJob;
pub use files::ImportJobs;
pub use running::{ImportRunner, LostImportsJob};
pub use status::{ImportList, ImportView, JobError, Status as ImportStatus};
pub use waiting::StartedImport;
