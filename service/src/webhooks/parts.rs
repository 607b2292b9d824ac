//! The components and the state for webhooks. Other features cannot reach them.

use std::sync::Arc;

use store::Store;
use store::event_log::EventLog;
use store::records::{Records, SortedKeys};

use super::Webhooks;
use crate::Parts;

pub(crate) struct WebhookParts {
    pub(super) store: Store,
    pub(super) log: Arc<dyn EventLog>,
    pub(super) records: Records,
    pub(super) settings: Arc<Webhooks>,
    pub(super) dead_letter_ids: SortedKeys<u64>,
}

impl WebhookParts {
    pub(crate) fn new(parts: &Parts) -> Self {
        Self {
            store: parts.store.clone(),
            log: Arc::clone(&parts.log),
            records: parts.records.clone(),
            settings: Arc::clone(&parts.webhooks),
            dead_letter_ids: SortedKeys::default(),
        }
    }
}
