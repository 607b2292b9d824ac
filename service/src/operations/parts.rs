//! The components and the state for operating a server. Other features cannot reach them.

use std::sync::Arc;

use actors::admission::SubmissionAcceptor;
use actors::problems::ProblemLibrary;
use store::Store;
use store::event_log::EventLog;
use store::records::Records;

use crate::{LanguageAvailability, ServiceDependencies};

pub(crate) struct OperationsParts {
    pub(super) reception: Arc<SubmissionAcceptor>,
    pub(super) store: Store,
    pub(super) log: Arc<dyn EventLog>,
    pub(super) library: ProblemLibrary,
    pub(super) availability: Arc<LanguageAvailability>,
    pub(super) is_judging: bool,
    pub(super) records: Records,
}

impl OperationsParts {
    pub(crate) fn new(parts: &ServiceDependencies) -> Self {
        Self {
            reception: Arc::clone(&parts.reception),
            store: parts.store.clone(),
            log: Arc::clone(&parts.log),
            library: parts.problems.clone(),
            availability: Arc::clone(&parts.availability),
            is_judging: parts.is_judging,
            records: parts.records.clone(),
        }
    }
}
