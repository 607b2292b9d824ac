//! The background job that keeps the object store up to date: it probes it, deletes unreferenced
//! objects and moves files there.
//!
//! **Invariant**: uploads and deletions never overlap. If content gets a new reference while its
//! object is deleted, the commit writes a local file, which is uploaded again before its eviction.

use std::time::{Duration, Instant};

use super::uploading::Cursor;
use crate::{Store, StoreError};
use supervision::format_error_chain;
use supervision::jobs::{Job, Next, PassError, Schedule};

/// The pause between two rounds, unless more work is waiting.
const ROUND_INTERVAL: Duration = Duration::from_secs(1);
const PROBE_INTERVAL: Duration = Duration::from_secs(5);
/// One shard is listed in this interval, and so all of them in under two days.
const SWEEP_INTERVAL: Duration = Duration::from_mins(10);
const DELETIONS_PER_ROUND: usize = 1000;

#[derive(Clone)]
struct Tiering {
    store: Store,
    /// `None` before the first round.
    cursor: Option<Cursor>,
    next_probe: Instant,
    next_sweep: Instant,
    next_shard: u8,
    /// `None` before the first round.
    is_failing: Option<bool>,
}

/// Makes the metrics exist on every server that has a store.
pub(super) fn register_metrics() {
    metrics::gauge!("gavel_object_store_failing").set(0);
    metrics::gauge!("gavel_object_store_backlog_seconds").set(0);
    metrics::counter!("gavel_object_store_uploads_total").increment(0);
    metrics::counter!("gavel_object_store_downloads_total").increment(0);
    metrics::counter!("gavel_object_store_deletions_total").increment(0);
}

impl Store {
    /// Whether an object store is configured or has been used with this data directory.
    #[must_use]
    pub fn has_object_store(&self) -> bool {
        let remote = &self.shared.artifacts.remote;
        remote.tier.is_some() || remote.is_in_use()
    }

    /// Returns the job that moves files to the object store and deletes unreferenced objects. It
    /// must run only once for a store.
    pub fn object_store_job(self) -> impl Job + Clone + Send {
        Tiering {
            store: self,
            cursor: None,
            next_probe: Instant::now(),
            next_sweep: Instant::now(),
            next_shard: uuid::Uuid::new_v4().as_bytes()[0],
            is_failing: None,
        }
    }
}

impl Job for Tiering {
    fn schedule(&self) -> Schedule {
        Schedule::every(ROUND_INTERVAL)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        let mut own = self.clone();
        let result;
        (result, *self) = supervision::blocking(move || (own.round(), own)).await?;
        self.report(result.as_ref().err());
        match result? {
            true => Ok(Next::After(Duration::ZERO)),
            false => Ok(Next::Interval),
        }
    }
}

impl Tiering {
    /// Returns whether more work is waiting.
    fn round(&mut self) -> Result<bool, StoreError> {
        let store = self.store.clone();
        self.cursor = self.cursor.or_else(|| store.saved_upload_cursor());
        let remote = &store.shared.artifacts.remote;
        let age = remote
            .tier
            .as_ref()
            .map_or(Duration::MAX, |tier| tier.keep_local);
        let due = self.store.due_uploads(self.cursor, age)?;
        metrics::gauge!("gavel_object_store_backlog_seconds").set(due.waited.as_secs_f64());
        if due.files.is_empty() {
            self.advance(due.cursor);
        }
        if self.is_failing != Some(false) || self.next_probe <= Instant::now() {
            remote.probe()?;
            self.next_probe = Instant::now() + PROBE_INTERVAL;
        }
        // Deletions also run if uploads fail, because the bucket may be full.
        let moved = self.store.move_files(&due);
        if moved.is_ok() {
            self.advance(due.cursor);
        }
        self.store.delete_erased_objects()?;
        let has_more_deletions = self.delete_objects()?;
        moved?;
        self.sweep_if_due()?;
        Ok(due.has_more || has_more_deletions)
    }

    fn advance(&mut self, cursor: Cursor) {
        if self.cursor.replace(cursor) != Some(cursor) {
            self.store.save_upload_cursor(cursor);
        }
    }

    /// Deletes queued objects. Returns whether there may be more.
    fn delete_objects(&self) -> Result<bool, StoreError> {
        let shared = &self.store.shared;
        let artifacts = &self.store.shared.artifacts;
        let queued = artifacts
            .unused_objects
            .hashes()
            .filter(|hash| !shared.kept.was_noted(hash));
        let mut unused = Vec::new();
        for hash in queued.take(DELETIONS_PER_ROUND) {
            match shared.refers_to(&hash)? {
                true => artifacts.unused_objects.remove(&hash),
                false => unused.push(hash),
            }
        }
        // An export that starts after this check does not see any reference to them.
        if !artifacts.may_remove() {
            return Ok(false);
        }
        artifacts.remote.delete(&unused)?;
        for hash in &unused {
            artifacts.unused_objects.remove(hash);
        }
        Ok(unused.len() == DELETIONS_PER_ROUND)
    }

    /// Queues the unreferenced objects of one shard, which a crash or a replaced database has left.
    fn sweep_if_due(&mut self) -> Result<(), StoreError> {
        if Instant::now() < self.next_sweep {
            return Ok(());
        }
        let shared = &self.store.shared;
        for hash in shared.artifacts.remote.list(self.next_shard)? {
            if !shared.refers_to(&hash)? {
                shared.artifacts.unused_objects.add(&hash);
            }
        }
        self.next_shard = self.next_shard.wrapping_add(1);
        self.next_sweep = Instant::now() + SWEEP_INTERVAL;
        Ok(())
    }

    /// Updates the gauge, and logs the start and the end of an outage.
    fn report(&mut self, error: Option<&StoreError>) {
        let is_failing = error.is_some();
        if matches!(error, Some(StoreError::NotOpen))
            || self.is_failing.replace(is_failing) == Some(is_failing)
        {
            return;
        }
        let location = self.store.shared.artifacts.remote.url();
        match error {
            Some(error) => tracing::error!(
                location,
                error = format_error_chain(error),
                "cannot use the object store; files stay on disk until it works"
            ),
            None => tracing::info!(location, "the object store is available"),
        }
        metrics::gauge!("gavel_object_store_failing").set(u8::from(is_failing));
    }
}
