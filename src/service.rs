//! The one door: HTTP, WebSocket, RabbitMQ, `gavel judge` and `gavel verify` say who asks, as a [`Caller`], and what is handed in or asked
//! for. Whether it is taken, and what is shown of it, is decided here and nowhere else. Whatever fails is a [`Refusal`].
//!
//! **Invariants**: an edge translates. It looks neither at a draft's files nor for its problem, language or contest, and it has no way to the
//! store; what it gets to show is made for its caller's audience.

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
pub(crate) use self::languages::{Offered, Speakers, off_here};
pub(crate) use self::reading::submission_id;
pub(crate) use self::refusal::Refusal;
pub(crate) use self::running::{Ran, SnippetDraft};
pub(crate) use self::statements::RenderedStatement;
pub(crate) use self::status::StoreView;
pub(crate) use self::submitting::Taken;
pub(crate) use self::watching::Watch;
use crate::contests::Contests;

/// What submissions are held against, where they go, and where they are read.
pub(crate) struct Parts {
    pub(crate) access: Arc<Access>,
    /// Whether the public may read problems that are in no contest.
    pub(crate) public_problems: bool,
    pub(crate) reception: Reception,
    pub(crate) store: Store,
    pub(crate) log: Arc<dyn EventLog>,
    pub(crate) boards: Arc<Boards>,
    pub(crate) hub: Arc<Hub>,
    pub(crate) problems: ProblemLibrary,
    pub(crate) catalogue: Catalogue,
    pub(crate) contests: Arc<Contests>,
    pub(crate) speakers: Speakers,
    pub(crate) stop: Stop,
    /// What may be handed in where a package does not ask for more.
    pub(crate) usual: Bounds,
    /// The largest limits of runs.
    pub(crate) ceilings: judging::snippets::Ceilings,
    pub(crate) records: actors::records::Records,
    pub(crate) webhooks: webhooks::Webhooks,
    pub(crate) workspaces: workspaces::Workspaces,
}

/// The service.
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

    /// Where callers are told apart.
    pub(crate) fn access(&self) -> &Arc<Access> {
        &self.parts.access
    }

    /// Whether other gateways take submissions, too.
    fn is_replica(&self) -> bool {
        self.parts.speakers.members.is_some()
    }
}
