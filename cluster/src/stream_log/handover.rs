//! After a snapshot, publishes what the replaced store has and the history lacks.
//!
//! **Invariants**: the old store is deleted only after a whole pass has found nothing missing. What
//! the history does not take stays on disk, and is reported. A handover undoes no revocation,
//! deletion or erasure, and can be repeated after a crash.

mod commits;
mod records;
mod submissions;

use std::collections::HashSet;
use std::path::PathBuf;
use std::time::Duration;

use futures_util::future::{BoxFuture, try_join_all};
use judging::ids::Timestamp;
use judging::records::{PACKAGE, RecordSet};
use store::event_log::EventLog;
use store::{ReplicaState, Store, StoreError};
use tokio::sync::Semaphore;

use super::Shared;
use super::detached::Detached;
use crate::messages::{StreamMessage, publish_fitting};

/// The timeout for the confirm of a message, and again for reading it back.
const TIMEOUT: Duration = Duration::from_secs(30);
/// The number of changes that are published concurrently.
const IN_FLIGHT: usize = 32;
/// What is still missing after this many passes counts as a conflict.
const PASSES: usize = 5;
/// The number of changes that a report lists.
const MAX_LISTED: usize = 100_000;

/// Where a handover publishes.
pub(super) trait Outlet: Sync {
    /// Resolves when this replica has applied the message.
    fn send(&self, message: StreamMessage, at: Timestamp) -> BoxFuture<'_, Result<(), Detached>>;
}

/// Publishes to the stream, with at most a quarter of its size in flight. A larger burst could make
/// retention drop messages that no gateway has read, and so would each further attempt.
pub(super) struct StreamOutlet<'a> {
    shared: &'a Shared,
    max_bytes: u32,
    free_bytes: Semaphore,
}

impl<'a> StreamOutlet<'a> {
    pub(super) fn new(shared: &'a Shared) -> Self {
        let max_bytes = u32::try_from(shared.topology.stream_bytes() / 4).unwrap_or(u32::MAX);
        Self {
            shared,
            max_bytes,
            free_bytes: Semaphore::new(max_bytes as usize),
        }
    }
}

impl Outlet for StreamOutlet<'_> {
    fn send(&self, message: StreamMessage, at: Timestamp) -> BoxFuture<'_, Result<(), Detached>> {
        Box::pin(async move {
            let encoded = self.shared.stream_only(&message, at);
            // A larger message is published alone.
            let bytes = u32::try_from(encoded.body.len()).unwrap_or(u32::MAX);
            let _reserved = self
                .free_bytes
                .acquire_many(bytes.min(self.max_bytes))
                .await;
            let echo = self.shared.echoes.expect(message.id());
            let published = publish_fitting(&self.shared.publisher, encoded, TIMEOUT).await;
            published.map_err(|error| Detached::Publish(error.to_string()))?;
            let came = tokio::time::timeout(TIMEOUT, echo.came()).await;
            came.map(drop).map_err(|_| Detached::Silent)
        })
    }
}

/// Hands over all previous stores. The replica must be following the stream at its end.
pub(super) async fn run(shared: &Shared, outlet: &dyn Outlet) -> Result<(), Detached> {
    let store = &shared.store;
    for dir in store.previous_stores()? {
        let path = dir.clone();
        let kept = match blocking(store, move |it| it.open_previous(&path)).await {
            Ok(old) => {
                let kept = hand_over(&old, store, outlet).await;
                old.close();
                kept?
            }
            Err(error @ StoreError::Damaged { .. }) => Kept {
                count: 1,
                lines: vec![format!("everything: {error}")],
                ..Kept::default()
            },
            Err(error) => return Err(error.into()),
        };
        finish(store, dir, kept).await?;
    }
    Ok(())
}

async fn hand_over(old: &Store, new: &Store, outlet: &dyn Outlet) -> Result<Kept, Detached> {
    let (state, mut passes) = (old.replica_state()?, 0);
    let is_abandoned = new.replica_state()?.restored_at > state.restored_at;
    let is_rival = state.position.is_none() && records::have_conflict(old, new).await?;
    // Clients and the followers of this log have seen these numbers. Until a history starts, an
    // older gateway may run, which would not skip them.
    if state.seq > new.log().last_seq() && new.replica_state()?.history.is_some() {
        outlet
            .send(StreamMessage::Skip(state.seq), new.clock().now())
            .await?;
    }
    loop {
        passes += 1;
        let mut pass = Pass {
            old,
            new,
            outlet,
            state: &state,
            may_send: !is_abandoned && passes <= PASSES,
            is_rival,
            sent: 0,
            of_commits: HashSet::new(),
            kept: Kept {
                is_abandoned,
                ..Kept::default()
            },
        };
        // Records come first, because they control access to submissions.
        pass.commits().await?;
        pass.records().await?;
        pass.results().await?;
        pass.submissions().await?;
        if pass.sent == 0 || !pass.may_send {
            return Ok(pass.kept);
        }
        metrics::counter!("gavel_stream_repaired_total").increment(pass.sent);
        tracing::warn!(changes = pass.sent, "handed over what the history lacked");
    }
}

async fn finish(store: &Store, dir: PathBuf, kept: Kept) -> Result<(), Detached> {
    store.note_undone(kept.packages).await?;
    if kept.count == 0 {
        return Ok(blocking(store, move |it| it.discard_previous(&dir)).await?);
    }
    let cause = match kept.is_abandoned {
        true => "the cluster was restored from an older backup",
        false => "the cluster has conflicting changes",
    };
    let (count, lines) = (kept.count, kept.lines.join("\n"));
    let text = format!("{count} changes were not handed over, because {cause}.\n\n{lines}\n");
    let report = blocking(store, move |it| it.set_aside(&dir, &text)).await?;
    metrics::counter!("gavel_commits_undone_total").increment(kept.commits);
    tracing::error!(
        count,
        report = %report.display(),
        "a change was undone, because {cause}: repeat what you need of the report, and delete its \
         directory"
    );
    Ok(())
}

/// What only the old store has in the end.
#[derive(Default)]
struct Kept {
    /// Whether the operator has gone back to a backup since the old store's history.
    is_abandoned: bool,
    count: u64,
    commits: u64,
    lines: Vec<String>,
    /// The records of package versions, whose copies on disk must not be adopted.
    packages: Vec<RecordSet>,
}

impl Kept {
    fn add(&mut self, line: String) {
        self.count += 1;
        self.lines
            .extend((self.lines.len() < MAX_LISTED).then_some(line));
    }

    fn note_record(&mut self, set: RecordSet) {
        self.packages.extend((set.kind == PACKAGE).then_some(set));
    }
}

/// One comparison of the two stores.
struct Pass<'a> {
    old: &'a Store,
    new: &'a Store,
    /// The state of the old store.
    state: &'a ReplicaState,
    outlet: &'a dyn Outlet,
    /// Whether anything other than revocations and erasures is published.
    may_send: bool,
    /// Whether the old store never was a replica, and has other objects under the same names. It
    /// lists no commits, so none of its committed records can be taken without the others.
    is_rival: bool,
    sent: u64,
    /// The kinds and keys of the records that recent commits have written.
    of_commits: HashSet<(String, String)>,
    kept: Kept,
}

/// The messages of one change in their order, and its time.
type Parcel = (Vec<StreamMessage>, Timestamp);

impl Pass<'_> {
    /// Publishes changes that do not depend on each other.
    async fn send(&mut self, mut parcels: Vec<Parcel>) -> Result<(), Detached> {
        self.sent += parcels.len() as u64;
        while !parcels.is_empty() {
            let next = parcels.drain(..parcels.len().min(IN_FLIGHT));
            let sending = Vec::from_iter(next.map(|it| send_in_order(self.outlet, it)));
            try_join_all(sending).await?;
        }
        Ok(())
    }

    fn parcel(&self, message: StreamMessage) -> Parcel {
        (vec![message], self.new.clock().now())
    }

    /// Whether a record was written after the old store had last read the stream.
    fn is_after_parting(&self, set: &RecordSet) -> bool {
        self.state.read_at.is_some_and(|it| set.written_at() > it)
    }
}

async fn send_in_order(outlet: &dyn Outlet, (messages, at): Parcel) -> Result<(), Detached> {
    for message in messages {
        outlet.send(message, at).await?;
    }
    Ok(())
}

/// Uses a store on another thread, so that this one goes on reading the stream.
pub(super) async fn blocking<T: Send + 'static>(
    store: &Store,
    work: impl FnOnce(&Store) -> Result<T, StoreError> + Send + 'static,
) -> Result<T, StoreError> {
    let store = store.clone();
    let done = supervision::blocking(move || work(&store)).await;
    done.map_err(|error| StoreError::Broken(error.to_string()))?
}
