//! The components and the state for the jury's work. Other features cannot reach them.

use std::sync::Arc;

use actors::admission::SubmissionAcceptor;
use actors::contests::Registry;
use actors::problems::ProblemLibrary;
use actors::scoreboard::Boards;
use sandboxes::languages::Catalogue;
use store::Store;
use store::event_log::EventLog;
use store::records::Records;

use crate::{LanguageAvailability, ServiceDependencies};

pub(crate) struct JuryParts {
    pub(super) reception: Arc<SubmissionAcceptor>,
    pub(super) store: Store,
    pub(super) log: Arc<dyn EventLog>,
    pub(super) boards: Arc<Boards>,
    pub(super) library: ProblemLibrary,
    pub(super) catalogue: Catalogue,
    pub(super) availability: Arc<LanguageAvailability>,
    pub(super) records: Records,
    pub(super) registry: Arc<Registry>,
}

impl JuryParts {
    pub(crate) fn new(parts: &ServiceDependencies) -> Self {
        Self {
            reception: Arc::clone(&parts.reception),
            store: parts.store.clone(),
            log: Arc::clone(&parts.log),
            boards: Arc::clone(&parts.boards),
            library: parts.problems.clone(),
            catalogue: parts.catalogue.clone(),
            availability: Arc::clone(&parts.availability),
            records: parts.records.clone(),
            registry: Arc::clone(&parts.contests),
        }
    }
}
