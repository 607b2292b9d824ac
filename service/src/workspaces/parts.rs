//! The components and the state for workspaces. Other features cannot reach them.

use std::sync::Arc;

use actors::admission::Reception;
use store::records::Records;

use super::Workspaces;
use crate::Parts;

pub(crate) struct WorkspaceParts {
    pub(super) reception: Arc<Reception>,
    pub(super) records: Records,
    pub(super) state: Arc<Workspaces>,
}

impl WorkspaceParts {
    pub(crate) fn new(parts: &Parts) -> Self {
        Self {
            reception: Arc::clone(&parts.reception),
            records: parts.records.clone(),
            state: Arc::clone(&parts.workspaces),
        }
    }
}
