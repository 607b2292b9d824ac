//! The service layer. HTTP, WebSocket, RabbitMQ, `gavel judge` and `gavel verify` all call it with
//! a [`Caller`], the authenticated identity. It alone decides what is accepted and what is visible.
//! Every failure is a [`Refusal`].
//!
//! **Invariants**: interfaces only translate. They do not inspect a draft's files, look up its
//! problem, language or contest, or access the store. The views they receive are already filtered
//! for the caller's audience.

#![forbid(unsafe_code)]
#![expect(missing_docs, reason = "only this workspace uses the crate")]

pub mod access;
mod commands;
pub mod contests;
pub mod environments;
pub mod identities;
pub mod jury;
mod migrations;
pub mod operations;
pub mod paging;
mod parts;
pub mod problems;
mod refusal;
pub mod renewed;
pub mod requests;
pub mod runs;
pub mod submissions;
pub mod tls;
pub mod views;
pub mod webhooks;
pub mod workspaces;

pub use self::access::caller::{Caller, Rights, Role, Scope};
pub use self::jury::evidence::TestcaseFile;
pub use self::migrations::{MigrationsJob, StartupRecordsJob};
pub use self::operations::status::StoreView;
pub use self::parts::{Service, ServiceDependencies};
pub use self::problems::statements::{
    DownloadBody, FileDownload, RenderedStatement, StatementDownload,
};
pub use self::refusal::Refusal;
pub use self::runs::{RunDeadline, RunDraft, RunFile, RunState};
pub use self::submissions::cancelling::CancelHook;
pub use self::submissions::draft::Draft;
pub use self::submissions::languages::{
    LanguageAvailability, OfferedLanguage, language_disabled_error,
};
pub use self::submissions::reading::{SubmissionSelection, parse_submission_id};
pub use self::submissions::submitting::AcceptedSubmission;
pub use self::submissions::watching::Subscriptions;
