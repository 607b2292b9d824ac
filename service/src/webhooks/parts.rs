//! The components and the state for webhooks. Other features cannot reach them.

use std::sync::Arc;

use store::Store;
use store::event_log::EventLog;
use store::records::{Records, SortedKeys};

use super::Webhooks;
use super::keyring::StateAtStart;
use crate::Parts;

pub(crate) struct WebhookParts {
    pub(super) store: Store,
    pub(super) log: Arc<dyn EventLog>,
    pub(super) records: Records,
    pub(super) settings: Arc<Webhooks>,
    pub(super) dead_letter_ids: SortedKeys<u64>,
    pub(super) at_start: StateAtStart,
}

impl WebhookParts {
    pub(crate) fn new(parts: &Parts) -> Self {
        Self {
            store: parts.store.clone(),
            log: Arc::clone(&parts.log),
            records: parts.records.clone(),
            settings: Arc::clone(&parts.webhooks),
            at_start: StateAtStart::read(&parts.records),
            dead_letter_ids: SortedKeys::default(),
        }
    }
}
