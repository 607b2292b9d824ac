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
pub mod backup;
mod caller;
mod cancelling;
pub mod contest_files;
mod contests;
mod draft;
mod languages;
mod reading;
mod refusal;
pub mod renewed;
mod rights;
mod running;
mod statements;
mod status;
mod submitting;
pub mod tls;
pub mod views;
mod watching;
pub mod webhooks;
pub mod workspaces;

use std::sync::Arc;

use actors::admission::Reception;
use actors::event_log::EventLog;
use actors::problems::ProblemLibrary;
use actors::scoreboard::Boards;
use actors::sessions::Hub;
use actors::store::Store;
use judging::drafts::Bounds;
use sandboxes::languages::Catalogue;

use self::access::Access;
pub use self::caller::{Caller, Rights, Role, Scope};
pub use self::cancelling::Stop;
pub use self::draft::Draft;
pub use self::languages::{LanguageAvailability, Offered, off_here};
pub use self::reading::submission_id;
pub use self::refusal::Refusal;
pub use self::running::{RunState, SnippetDraft};
pub use self::statements::RenderedStatement;
pub use self::status::StoreView;
pub use self::submitting::AcceptedSubmission;
pub use self::watching::Watch;
use crate::contest_files::Contests;

/// The components that the service uses to validate, store and read submissions.
pub struct Parts {
    pub access: Arc<Access>,
    /// Whether anonymous users may read problems that belong to no contest.
    pub public_problems: bool,
    pub reception: Reception,
    pub store: Store,
    pub log: Arc<dyn EventLog>,
    pub boards: Arc<Boards>,
    pub hub: Arc<Hub>,
    pub problems: ProblemLibrary,
    pub catalogue: Catalogue,
    pub contests: Arc<Contests>,
    pub availability: LanguageAvailability,
    pub stop: Stop,
    /// The submission limits that apply unless a package raises them.
    pub usual: Bounds,
    /// The maximum limits of runs.
    pub ceilings: judging::snippets::MaxLimits,
    pub records: actors::records::Records,
    pub webhooks: webhooks::Webhooks,
    pub workspaces: workspaces::Workspaces,
}

/// The service layer.
pub struct Service {
    parts: Parts,
    converted: statements::Converted,
}

impl Service {
    pub fn new(parts: Parts) -> Arc<Self> {
        Arc::new(Self {
            parts,
            converted: statements::Converted::default(),
        })
    }

    /// Returns the authentication and account service.
    pub fn access(&self) -> &Arc<Access> {
        &self.parts.access
    }

    /// Whether this process is a gateway in a cluster.
    fn is_replica(&self) -> bool {
        self.parts.availability.members.is_some()
    }
}
