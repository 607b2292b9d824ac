//! The components and the state for the data of users. Other features cannot reach them.

use std::sync::Arc;

use actors::contests::Registry;
use actors::problems::ProblemLibrary;
use actors::scoreboard::Boards;
use cluster::gateway::Members;
use cluster::stream_log::StreamLog;
use store::Store;
use store::records::Records;

use crate::ServiceDependencies;

pub(crate) struct UserParts {
    pub(super) store: Store,
    pub(super) library: ProblemLibrary,
    pub(super) boards: Arc<Boards>,
    pub(super) registry: Arc<Registry>,
    pub(super) records: Records,
    pub(super) members: Option<Arc<Members>>,
    pub(super) stream: Option<StreamLog>,
}

impl UserParts {
    pub(crate) fn new(parts: &ServiceDependencies) -> Self {
        Self {
            store: parts.store.clone(),
            library: parts.problems.clone(),
            boards: Arc::clone(&parts.boards),
            registry: Arc::clone(&parts.contests),
            records: parts.records.clone(),
            members: parts.availability.members.clone(),
            stream: parts.stream.clone(),
        }
    }
}
