//! The components and the state for submissions. Other features cannot reach them.

use std::sync::Arc;

use actors::admission::SubmissionAcceptor;
use actors::contests::Registry;
use actors::problems::ProblemLibrary;
use actors::sessions::Hub;
use judging::drafts::SubmissionSizeLimits;
use sandboxes::languages::Catalogue;
use store::Store;
use store::event_log::EventLog;
use store::records::Records;

use crate::{CancelHook, LanguageAvailability, ServiceDependencies};

pub(crate) struct SubmissionParts {
    pub(super) reception: Arc<SubmissionAcceptor>,
    pub(super) store: Store,
    pub(super) log: Arc<dyn EventLog>,
    pub(super) hub: Arc<Hub>,
    pub(super) library: ProblemLibrary,
    pub(super) catalogue: Catalogue,
    pub(super) registry: Arc<Registry>,
    pub(super) availability: Arc<LanguageAvailability>,
    pub(super) stop: CancelHook,
    pub(super) default_bounds: SubmissionSizeLimits,
    pub(super) records: Records,
}

impl SubmissionParts {
    pub(crate) fn new(parts: &ServiceDependencies) -> Self {
        Self {
            reception: Arc::clone(&parts.reception),
            store: parts.store.clone(),
            log: Arc::clone(&parts.log),
            hub: Arc::clone(&parts.hub),
            library: parts.problems.clone(),
            catalogue: parts.catalogue.clone(),
            registry: Arc::clone(&parts.contests),
            availability: Arc::clone(&parts.availability),
            stop: parts.stop.clone(),
            default_bounds: parts.default_bounds,
            records: parts.records.clone(),
        }
    }
}
