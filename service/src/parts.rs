//! The service and the components that it is built from. Its operations are in the other modules.

use std::sync::Arc;

use actors::admission::Reception;
use actors::contests::Registry;
use actors::problems::ProblemLibrary;
use actors::scoreboard::Boards;
use actors::sessions::Hub;
use judging::drafts::Bounds;
use sandboxes::languages::Catalogue;
use store::Store;
use store::event_log::EventLog;

use crate::access::Access;
use crate::contests::contest_api::Projections;
use crate::problems::statements;
use crate::{LanguageAvailability, Stop, contests, problems, webhooks, workspaces};

/// The components that the service uses to validate, store and read submissions.
pub struct Parts {
    pub access: Arc<Access>,
    /// Whether anonymous users may read problems that belong to no contest.
    pub public_problems: bool,
    /// The disk space for one tenant's problems, in bytes.
    pub problem_quota: u64,
    pub imports: problems::Imports,
    pub reception: Reception,
    pub store: Store,
    pub log: Arc<dyn EventLog>,
    pub boards: Arc<Boards>,
    pub hub: Arc<Hub>,
    pub problems: ProblemLibrary,
    pub catalogue: Catalogue,
    pub contests: Arc<Registry>,
    pub availability: LanguageAvailability,
    /// False if this server has sandboxes but was told not to judge.
    pub is_judging: bool,
    pub stop: Stop,
    /// The submission limits that apply unless a package raises them.
    pub usual: Bounds,
    /// The maximum limits of runs.
    pub ceilings: judging::snippets::MaxLimits,
    pub records: store::records::Records,
    pub webhooks: webhooks::Webhooks,
    pub workspaces: workspaces::Workspaces,
}

/// The service layer.
pub struct Service {
    pub(crate) parts: Parts,
    pub(crate) conversions: statements::Conversions,
    pub(crate) uploading: problems::Uploading,
    pub(crate) contest_turns: contests::Turns,
    pub(crate) projections: Projections,
    /// Makes the changes to rejudgings and decisions at this gateway take turns.
    pub(crate) amending: tokio::sync::Mutex<()>,
    /// Guards the daily totals of the files that are uploaded for runs.
    pub(crate) counting_uploads: tokio::sync::Mutex<()>,
}

impl Service {
    pub fn new(parts: Parts) -> Arc<Self> {
        Arc::new_cyclic(|service| Self {
            parts,
            conversions: statements::Conversions::new(service),
            uploading: problems::Uploading::default(),
            contest_turns: contests::Turns::default(),
            projections: Projections::default(),
            amending: tokio::sync::Mutex::default(),
            counting_uploads: tokio::sync::Mutex::default(),
        })
    }

    /// Returns the authentication and account service.
    pub fn access(&self) -> &Arc<Access> {
        &self.parts.access
    }

    /// Whether this process is a gateway in a cluster.
    pub(crate) fn is_replica(&self) -> bool {
        self.parts.availability.members.is_some()
    }
}
