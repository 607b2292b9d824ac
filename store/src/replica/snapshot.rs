//! Snapshots: all rows between two group commits and the artifacts they refer to. A new replica
//! starts from a peer's snapshot.
//!
//! **Invariants**: the rows are from a single point in time, and no commit waits for an export. An
//! import is atomic: the snapshot is loaded into a separate database on disk, which then replaces
//! the current one.

mod parts;
mod version_2;

use std::fs::{self, File};
use std::io::{self, BufReader, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::{BoxFuture, ready};
use supervision::Heartbeat;
use tokio::sync::oneshot;

use self::parts::{Part, invalid, read_array};
use crate::database::Database;
use crate::database::checkpoint::Checkpoint;
use crate::event_log::LogError;
use crate::writer::requests::{Request, SnapshotReply};
use crate::{DatabaseLoader, ExportSink, Shared, Store, StoreError};
use supervision::format_error_chain;

const TICK_INTERVAL: Duration = Duration::from_millis(50);

impl Store {
    /// Writes a snapshot to `out` while commits continue. Blocks.
    ///
    /// # Errors
    /// See [`Store::export_all`].
    pub fn write_snapshot(&self, out: &mut dyn Write) -> Result<(), StoreError> {
        version_2::write(self, out)
    }

    /// Exports the store, and the artifacts that arrived ahead of the events that refer to them.
    fn export_for_peer(&self, sink: &mut dyn ExportSink) -> Result<(), StoreError> {
        self.export_all(sink)?;
        for hash in self.shared.kept.hashes() {
            if let Some(content) = self.artifact(hash)? {
                sink.artifact(&hash, &content).map_err(StoreError::Export)?;
            }
        }
        Ok(())
    }

    /// Replaces this store's content with a snapshot. The old content becomes one of the
    /// [previous stores](Store::stores_awaiting_handover).
    pub fn import_snapshot(&self, from: &Path) -> BoxFuture<'static, Result<(), LogError>> {
        self.snapshot(from.to_owned())
    }

    /// Returns the data directory.
    #[must_use]
    pub fn directory(&self) -> &Path {
        &self.shared.config.dir
    }

    fn snapshot(&self, snapshot: PathBuf) -> BoxFuture<'static, Result<(), LogError>> {
        let (reply, answer) = oneshot::channel();
        let request = Request::Snapshot { snapshot, reply };
        if self.shared.intake.push(request, 0).is_err() {
            return ready(Err(LogError::Busy)).boxed();
        }
        let lost = || LogError::Failed("the store thread failed before it responded".to_owned());
        answer
            .map(move |answer| answer.unwrap_or_else(|_| Err(lost())))
            .boxed()
    }
}

fn at(path: &Path) -> impl Fn(io::Error) -> StoreError + '_ {
    move |source| StoreError::Artifact {
        path: path.to_owned(),
        source,
    }
}

/// Handles a snapshot request. An invalid snapshot fails the request but not the store. A large one
/// takes minutes, so the heartbeat is ticked meanwhile.
pub(crate) fn answer(shared: &Shared, snapshot: &Path, reply: SnapshotReply, beat: &Heartbeat) {
    let done = std::thread::scope(|scope| {
        let importing = scope.spawn(|| import(shared, snapshot));
        while !importing.is_finished() {
            beat.tick();
            std::thread::sleep(TICK_INTERVAL);
        }
        importing
            .join()
            .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    });
    let done = done.map_err(|error| LogError::Failed(format_error_chain(&error)));
    // The caller may have stopped waiting.
    drop(reply.send(done));
}

fn import(shared: &Shared, from: &Path) -> Result<(), StoreError> {
    let dir = shared.config.dir.join("store");
    let next = dir.with_extension("next");
    DatabaseLoader::discard(&next)?;
    if let Err(error) = fill(shared, from, &next) {
        DatabaseLoader::discard(&next)?;
        return Err(error);
    }
    let mut slot = shared.database.write();
    drop(slot.take());
    super::previous::retire(&shared.config.dir).map_err(at(&dir))?;
    shared.artifacts.protect_for_other_databases();
    fs::rename(&next, &dir).map_err(at(&next))?;
    fs::rename(Checkpoint::path(&next), Checkpoint::path(&dir)).map_err(at(&next))?;
    let opened = Database::open(&dir, shared.config.cache_bytes)?;
    let newest = crate::database::applied(&opened)?;
    *slot = Some(opened);
    drop(slot);
    shared.recent.clear();
    crate::writer::wakeups::records_changed(shared, None);
    crate::writer::wakeups::reach(shared, newest);
    crate::writer::wakeups::wake(shared);
    tracing::warn!(newest, "replaced this store with a peer's snapshot");

    Ok(())
}

/// Loads a snapshot into a new database and stores its artifacts.
fn fill(shared: &Shared, from: &Path, next: &Path) -> Result<(), StoreError> {
    let mut input = BufReader::new(File::open(from).map_err(at(from))?);
    if &read_array(&mut input)? != version_2::MAGIC {
        return Err(invalid("it has an unknown format"));
    }
    let mut loader = DatabaseLoader::create(next)?;
    version_2::read(&mut input, &mut |part| match part {
        Part::Rows(rows) => loader.add_exported_rows(&rows),
        Part::Artifact(hash, content) => shared.artifacts.write(std::iter::once((&hash, &content))),
    })?;
    loader.finish()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use judging::events::Event;
    use judging::ids::Timestamp;
    use judging::verdicts::Verdict;

    use super::*;
    use crate::event_log::EventLog;
    use crate::samples::{judged_event, nth_submission_id, submission, submission_accepted_event};
    use crate::{Position, ReplicatedEntry, StoreConfig};
    use supervision::clock::ManualClock;
    use supervision::{Faults, Supervision};

    fn open(dir: &Path) -> Store {
        let tree = Supervision::new(Faults::off(), |_| {});
        let clock = Arc::new(ManualClock::new(Timestamp(9)));
        Store::open(StoreConfig::new(dir), &tree, clock).expect("it opens")
    }

    fn entry(offset: u64, event: Event) -> ReplicatedEntry {
        let anchor = format!("m{offset}");
        ReplicatedEntry {
            position: Position { offset, anchor },
            at: Timestamp(1),
            events: vec![event],
            deferral: None,
            aside: None,
            restored: false,
            key_free_at: None,
        }
    }

    /// Commits an event, and waits for it, whenever a piece of the snapshot is written.
    struct Committing<'a> {
        store: &'a Store,
        commits: u64,
        written: Vec<u8>,
    }

    impl Write for Committing<'_> {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.commits += 1;
            let entry = entry(self.commits, submission_accepted_event(self.commits));
            let runtime = tokio::runtime::Builder::new_current_thread().build()?;
            runtime
                .block_on(self.store.apply_replicated_entries(vec![entry]))
                .unwrap();
            self.written.write(bytes)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[tokio::test]
    async fn commits_continue_during_an_export_and_the_snapshot_is_consistent() {
        let here = tempfile::tempdir().unwrap();
        let there = tempfile::tempdir().unwrap();
        let store = open(here.path());
        let peer = open(there.path());
        // The artifact is written while the rows are still being read.
        let mut large = submission(1000, "user");
        large.files[0].content = vec![b'x'; 50_000];
        let large = entry(0, Event::SubmissionAccepted(Box::new(large)));
        store.apply_replicated_entries(vec![large]).await.unwrap();
        let mut out = Committing {
            store: &store,
            commits: 0,
            written: Vec::new(),
        };
        std::thread::scope(|scope| {
            scope.spawn(|| store.write_snapshot(&mut out).unwrap());
        });
        let file = here.path().join("snapshot");
        fs::write(&file, &out.written).unwrap();
        peer.import_snapshot(&file).await.unwrap();
        let reached = peer.replica_position().unwrap().unwrap().offset;
        assert!(1 < reached && reached < out.commits, "{reached}");
        for number in 1..=out.commits {
            assert_eq!(
                peer.has_submission(nth_submission_id(number)).unwrap(),
                number <= reached
            );
        }
    }

    #[tokio::test]
    async fn imported_snapshot_reproduces_the_store() {
        let here = tempfile::tempdir().unwrap();
        let there = tempfile::tempdir().unwrap();
        let store = open(here.path());
        let mut large = submission(2, "user");
        large.files[0].content = vec![b'x'; 50_000];
        let entries = vec![
            entry(4, submission_accepted_event(1)),
            entry(5, Event::SubmissionAccepted(Box::new(large.clone()))),
            entry(9, judged_event(1, Verdict::Wa)),
        ];
        store
            .apply_replicated_entries(entries)
            .await
            .expect("it folds");
        let file = here.path().join("snapshot");
        let early = store
            .put_artifact(b"its event comes later".to_vec())
            .unwrap();
        store
            .write_snapshot(&mut File::create(&file).unwrap())
            .expect("it exports");
        let peer = open(there.path());
        peer.event_log()
            .append(vec![submission_accepted_event(7)])
            .await
            .expect("it appends");
        let mut grown = peer.event_log().watch();
        grown.mark_unchanged();
        peer.import_snapshot(&file).await.expect("it imports");
        let previous = peer
            .open_previous_store(&peer.stores_awaiting_handover().unwrap()[0])
            .unwrap();
        assert!(previous.has_submission(nth_submission_id(7)).unwrap());
        assert!(!peer.shared.artifacts.may_remove());
        assert!(peer.artifact(early).unwrap().is_some());
        assert!(grown.has_changed().expect("it is open"));
        assert_eq!(
            peer.replica_position().unwrap(),
            store.replica_position().unwrap()
        );
        assert_eq!(peer.submission(nth_submission_id(2)).unwrap(), Some(large));
        assert_eq!(
            peer.latest_judgement(nth_submission_id(1)).unwrap(),
            store.latest_judgement(nth_submission_id(1)).unwrap()
        );
        assert_eq!(peer.submission(nth_submission_id(7)).unwrap(), None);
        assert_eq!(
            peer.event_log().read(0, 10).unwrap(),
            store.event_log().read(0, 10).unwrap()
        );
        // Replication continues from the snapshot and survives a restart.
        peer.apply_replicated_entries(vec![entry(10, submission_accepted_event(3))])
            .await
            .expect("it folds");
        peer.close();
        let peer = open(there.path());
        assert_eq!(peer.event_log().last_seq(), 4);
        assert_eq!(
            peer.replica_position().unwrap().map(|at| at.offset),
            Some(10)
        );
    }

    #[tokio::test]
    async fn invalid_snapshot_leaves_the_store_unchanged() {
        let dir = tempfile::tempdir().unwrap();
        let store = open(dir.path());
        store
            .apply_replicated_entries(vec![entry(1, submission_accepted_event(1))])
            .await
            .unwrap();
        let file = dir.path().join("snapshot");
        let mut whole = Vec::new();
        store.write_snapshot(&mut whole).expect("it exports");
        let mut changed = whole.clone();
        changed[whole.len() / 2] ^= 1;
        let without_end = &whole[..whole.len() - 41];
        for broken in [
            &b""[..],
            b"gavel-snapshot-3\n",
            &whole[..whole.len() / 2],
            without_end,
            &changed,
        ] {
            fs::write(&file, broken).unwrap();
            assert!(store.import_snapshot(&file).await.is_err());
        }
        assert!(store.submission(nth_submission_id(1)).unwrap().is_some());
        store
            .event_log()
            .append(vec![submission_accepted_event(2)])
            .await
            .expect("it still works");
    }
}
