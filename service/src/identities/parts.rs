//! The components and the state for identities. Other features cannot reach them.

use std::sync::Arc;

use actors::contests::Registry;
use actors::problems::ProblemLibrary;
use store::Store;
use store::records::Records;
use tokio::sync::OnceCell;

use crate::ServiceDependencies;

pub(crate) struct IdentityParts {
    pub(super) store: Store,
    pub(super) records: Records,
    pub(super) library: ProblemLibrary,
    pub(super) registry: Arc<Registry>,
    /// Set once this process has bound the references that it found at its start.
    pub(super) bound: OnceCell<()>,
}

impl IdentityParts {
    pub(crate) fn new(parts: &ServiceDependencies) -> Self {
        Self {
            store: parts.store.clone(),
            records: parts.records.clone(),
            library: parts.problems.clone(),
            registry: Arc::clone(&parts.contests),
            bound: OnceCell::new(),
        }
    }
}
