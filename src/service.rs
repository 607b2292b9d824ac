//! The service layer. HTTP, WebSocket, RabbitMQ, `gavel judge` and `gavel verify` all call it with
//! a [`Caller`], the authenticated identity. It alone decides what is accepted and what is visible.
//! Every failure is a [`Refusal`].
//!
//! **Invariants**: interfaces only translate. They do not inspect a draft's files, look up its
//! problem, language or contest, or access the store. The views they receive are already filtered
//! for the caller's audience.

pub(crate) mod access;
pub(crate) mod backup;
mod caller;
mod cancelling;
mod contests;
mod draft;
mod languages;
mod reading;
mod refusal;
mod rights;
mod running;
mod statements;
mod status;
mod submitting;
pub(crate) mod views;
mod watching;
pub(crate) mod webhooks;
pub(crate) mod workspaces;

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
pub(crate) use self::caller::{Caller, Rights, Role, Scope};
pub(crate) use self::cancelling::Stop;
pub(crate) use self::draft::Draft;
pub(crate) use self::languages::{Offered, LanguageAvailability, off_here};
pub(crate) use self::reading::submission_id;
pub(crate) use self::refusal::Refusal;
pub(crate) use self::running::{RunState, SnippetDraft};
pub(crate) use self::statements::RenderedStatement;
pub(crate) use self::status::StoreView;
pub(crate) use self::submitting::AcceptedSubmission;
pub(crate) use self::watching::Watch;
use crate::contests::Contests;

/// The components that the service uses to validate, store and read submissions.
pub(crate) struct Parts {
    pub(crate) access: Arc<Access>,
    /// Whether anonymous users may read problems that belong to no contest.
    pub(crate) public_problems: bool,
    pub(crate) reception: Reception,
    pub(crate) store: Store,
    pub(crate) log: Arc<dyn EventLog>,
    pub(crate) boards: Arc<Boards>,
    pub(crate) hub: Arc<Hub>,
    pub(crate) problems: ProblemLibrary,
    pub(crate) catalogue: Catalogue,
    pub(crate) contests: Arc<Contests>,
    pub(crate) availability: LanguageAvailability,
    pub(crate) stop: Stop,
    /// The submission limits that apply unless a package raises them.
    pub(crate) usual: Bounds,
    /// The maximum limits of runs.
    pub(crate) ceilings: judging::snippets::MaxLimits,
    pub(crate) records: actors::records::Records,
    pub(crate) webhooks: webhooks::Webhooks,
    pub(crate) workspaces: workspaces::Workspaces,
}

/// The service layer.
pub(crate) struct Service {
    parts: Parts,
    converted: statements::Converted,
}

impl Service {
    pub(crate) fn new(parts: Parts) -> Arc<Self> {
        Arc::new(Self {
            parts,
            converted: statements::Converted::default(),
        })
    }

    /// Returns the authentication and account service.
    pub(crate) fn access(&self) -> &Arc<Access> {
        &self.parts.access
    }

    /// Whether this process is a gateway in a cluster.
    fn is_replica(&self) -> bool {
        self.parts.availability.members.is_some()
    }
}
