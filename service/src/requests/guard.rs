//! Applies the idempotency key and the `If-Match` of one request to its first commit.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use judging::records::commits::{AGGREGATE_REVISION_RECORDS, CommitId};
use store::records::{CommitHook, RecordError, Records, Transaction, with_hook};

use super::steps::KEY_ID;
use super::{IdempotencyKey, Resource};
use crate::commands::retrying;
use crate::{Caller, Refusal, Service};

/// The rules of one write.
pub struct WriteGuard {
    service: Arc<Service>,
    caller: Caller,
    resource: Resource,
    /// The entity tags of `If-Match`, without quotes. If there is none, everything matches.
    expected: Vec<String>,
    pub key: Option<IdempotencyKey>,
    has_mismatch: AtomicBool,
    /// Whether the caller could see the resource when the command began.
    was_visible: AtomicBool,
    /// Set by the first commit, to the entity tag that it gave to the resource.
    committed: OnceLock<Option<String>>,
}

impl WriteGuard {
    pub fn new(
        service: &Arc<Service>,
        caller: Caller,
        (resource, expected): (Resource, Vec<String>),
        key: Option<IdempotencyKey>,
    ) -> Arc<Self> {
        Arc::new(Self {
            service: Arc::clone(service),
            caller,
            resource,
            expected,
            key,
            has_mismatch: AtomicBool::new(false),
            was_visible: AtomicBool::new(false),
            committed: OnceLock::new(),
        })
    }

    /// Runs a command under these rules. Also returns the entity tag of its result, if it is known.
    pub async fn run<T>(
        self: &Arc<Self>,
        command: impl Future<Output = T>,
    ) -> Result<(T, Option<String>), Refusal> {
        // If the caller cannot see the resource, the command has the better error.
        let matches = self.matches(None);
        if matches == Some(false) {
            return Err(self.resource.changed());
        }
        self.was_visible.store(matches.is_some(), Ordering::Relaxed);

        self.key.as_ref().map_or(Ok(()), IdempotencyKey::charge)?;
        let before = self.current_tag();
        let command = KEY_ID.scope(self.key.as_ref().map(|it| it.id.clone()), command);
        let result = with_hook(Arc::<Self>::clone(self), command).await;
        if self.has_mismatch.load(Ordering::Relaxed) {
            return Err(self.resource.changed());
        }
        Ok((result, self.committed.get().cloned().unwrap_or(before)))
    }

    /// Whether the request has made a commit, and has thereby claimed its key.
    pub fn has_committed(&self) -> bool {
        self.committed.get().is_some()
    }

    /// Claims the key of a request that succeeded without a commit, so that a late retry does not
    /// act on a newer state.
    pub async fn claim_idempotency_key(self: &Arc<Self>) {
        let claim = claim_key(&self.service.requests().records);
        if let Err(error) = with_hook(Arc::<Self>::clone(self), claim).await {
            tracing::debug!(%error, "an idempotency key was not claimed");
        }
    }

    fn matches(&self, tx: Option<&Transaction>) -> Option<bool> {
        if self.expected.is_empty() {
            return Some(true);
        }
        self.resource
            .has_tag(&self.service, &self.caller, &self.expected, tx)
    }

    /// The change of a contest responds with its view, which gives the tag.
    fn current_tag(&self) -> Option<String> {
        match self.resource {
            Resource::Contest(_) => None,
            _ => self.resource.entity_tag(&self.service, &self.caller).ok(),
        }
    }
}

impl CommitHook for WriteGuard {
    fn wants_response(&self) -> bool {
        self.key.is_some() && !self.has_committed()
    }

    fn prepare(&self, tx: &mut Transaction, response: Option<String>) -> Result<(), RecordError> {
        if self.has_committed() {
            return Ok(());
        }
        if !self.expected.is_empty() {
            for aggregate in self.resource.aggregates(&self.service, &self.caller) {
                tx.add_read_dependency(aggregate)?;
            }
            let matches = self.matches(Some(&*tx));
            // If the resource was deleted after the command read it, a second attempt says so.
            if matches.is_none() && self.was_visible.swap(false, Ordering::Relaxed) {
                return Err(RecordError::Conflict);
            }
            if matches != Some(true) {
                self.has_mismatch.store(true, Ordering::Relaxed);
                return Err(RecordError::Prevented);
            }
        }
        if let Some(key) = &self.key {
            key.claim(tx)?;
            if let Some(body) = response {
                key.keep_provisional(tx, &body);
            }
        }
        Ok(())
    }

    fn committed(&self, id: CommitId) {
        let records = &self.service.requests().records;
        // The tag of a later commit would let the caller overwrite a change that it has not seen.
        let is_latest = || {
            let all = self.resource.aggregates(&self.service, &self.caller);
            all.iter().all(|it| {
                records
                    .get(&AGGREGATE_REVISION_RECORDS.key([it]))
                    .is_ok_and(|it| it == Some(id))
            })
        };
        self.committed
            .get_or_init(|| self.current_tag().filter(|_| is_latest()));
    }
}

/// Claims the idempotency key of the current request now. Call it before an action that is no
/// commit and must not be repeated.
pub(crate) async fn claim_key(records: &Records) -> Result<(), Refusal> {
    retrying(|| async { Ok(records.commit_only_writes_of_hook().await?) }).await
}
