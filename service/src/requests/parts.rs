//! The components and the state for the rules of writes. Other features cannot reach them.

use actors::problems::ProblemLibrary;
use store::records::Records;

use super::quota::Quota;
use crate::Parts;

pub(crate) struct RequestParts {
    pub(super) records: Records,
    pub(super) library: ProblemLibrary,
    pub(super) quota: Quota,
}

impl RequestParts {
    pub(crate) fn new(parts: &Parts) -> Self {
        Self {
            records: parts.records.clone(),
            library: parts.problems.clone(),
            quota: Quota::default(),
        }
    }
}
