//! Moves the sources and outputs of old verdicts to the object store, in log order. Everything here
//! blocks.
//!
//! **Invariants**: a file is evicted only directly after its upload was confirmed. It stays while a
//! submission without a verdict refers to it; that submission's verdict moves it later.

use std::collections::HashSet;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use judging::ids::{ContentHash, SubmissionId};
use judging::outputs::OutputCompleteness;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::queue;
use crate::database::Database;
use crate::database::checkpoint::Commit;
use crate::database::tables::Table;
use crate::schema::codec::decode_among;
use crate::schema::keys;
use crate::schema::layouts::{
    Body, EventBody, EventRecord, JudgementRecord, RunEntry, SubmissionRecord, judgement_bodies,
    run_bodies,
};
use crate::{Store, StoreError};

/// A batch ends after about this many events or files.
const BATCH_EVENTS: usize = 2000;
const BATCH_FILES: usize = 1000;
/// About this much content is in memory at a time.
const UPLOAD_BYTES: usize = 8 << 20;
/// An event that is further in the future comes from a wrong clock, and must not block later ones.
const MAX_CLOCK_SKEW_MS: i64 = 3_600_000;

/// The last event whose files were moved. If it is lost, the log is read again.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Cursor {
    /// Another database, such as one from a snapshot, starts over.
    database: Uuid,
    seq: u64,
}

/// The next files to move.
pub(super) struct Due {
    pub(super) files: HashSet<ContentHash>,
    pub(super) cursor: Cursor,
    /// How long the oldest of the files has been due.
    pub(super) waited: Duration,
    pub(super) has_more: bool,
}

impl Store {
    fn cursor_file(&self) -> PathBuf {
        self.shared
            .config
            .dir
            .join(queue::DIRECTORY)
            .join("uploaded.json")
    }

    pub(super) fn saved_upload_cursor(&self) -> Option<Cursor> {
        serde_json::from_slice(&fs::read(self.cursor_file()).ok()?).ok()
    }

    /// A failure is ignored, so that a full disk does not stop the uploads that free it.
    pub(super) fn save_upload_cursor(&self, cursor: Cursor) {
        let _ = fs::create_dir_all(self.shared.config.dir.join(queue::DIRECTORY))
            .and_then(|()| fs::write(self.cursor_file(), serde_json::to_vec(&cursor)?));
    }

    /// Finds the local files of the next verdicts that are older than `age`.
    pub(super) fn due_uploads(
        &self,
        after: Option<Cursor>,
        age: Duration,
    ) -> Result<Due, StoreError> {
        let now = self.clock().now().0;
        let local = &self.shared.artifacts.files;
        let cutoff = now.saturating_sub(i64::try_from(age.as_millis()).unwrap_or(i64::MAX));
        self.shared.with(|db| {
            let commit = db.get_full(&Commit::key())?;
            let commit = commit.as_deref().and_then(Commit::from_bytes);
            let database = Uuid::from_bytes(commit.map_or([0; 16], |cursor| cursor.database));
            let start = after
                .filter(|cursor| cursor.database == database)
                .map_or(0, |cursor| cursor.seq);
            let mut due = Due {
                files: HashSet::new(),
                cursor: Cursor {
                    database,
                    seq: start,
                },
                waited: Duration::ZERO,
                has_more: false,
            };
            let mut events = 0;
            for row in db.from(Table::Events, &keys::event(start.saturating_add(1))) {
                let (key, value) = row?;
                let record = decode_among::<EventRecord>("events", &value);
                let Some((record, last)) = record.zip(keys::last_u64(&key)) else {
                    continue;
                };
                for (seq, entry) in record.entries(last).filter(|(seq, _)| *seq > start) {
                    due.has_more = events >= BATCH_EVENTS || due.files.len() >= BATCH_FILES;
                    if due.has_more || (cutoff..now + MAX_CLOCK_SKEW_MS).contains(&entry.at) {
                        return Ok(due);
                    }
                    if matches!(entry.event, EventBody::Judged { generation: 1 }) {
                        let files = movable(db, SubmissionId(Uuid::from_bytes(entry.submission)))?;
                        due.files
                            .extend(files.iter().filter(|hash| local.has(hash)));
                    }
                    if !due.files.is_empty() {
                        let waited = u64::try_from(cutoff.saturating_sub(entry.at)).unwrap_or(0);
                        due.waited = due.waited.max(Duration::from_millis(waited));
                    }
                    (due.cursor.seq, events) = (seq, events + 1);
                }
            }
            Ok(due)
        })
    }

    /// Uploads the files and removes them from the disk.
    pub(super) fn move_files(&self, due: &Due) -> Result<(), StoreError> {
        if due.files.is_empty() {
            return Ok(());
        }
        let artifacts = &self.shared.artifacts;
        artifacts.evictable.lock().clone_from(&due.files);
        // Later commits claim their files. The running one may have claimed them too early.
        self.wait_for_commit()?;
        for pending in self.pending_judgements()? {
            for hash in self
                .shared
                .with(|db| sources(db, pending.judgement.submission))?
            {
                artifacts.claim(&hash);
            }
        }
        let mut group = Vec::new();
        let mut bytes = 0;
        for hash in due
            .files
            .iter()
            .filter(|hash| artifacts.evictable.lock().contains(hash))
        {
            match artifacts.files.read(hash) {
                Ok(Some(content)) => {
                    bytes += content.len();
                    group.push((*hash, content));
                }
                Ok(None) => {}
                Err(error) if error.affects_only_one_record() => {
                    tracing::error!(%error, "a damaged file is not moved to the object store");
                }
                Err(error) => return Err(error),
            }
            if bytes >= UPLOAD_BYTES {
                self.upload_and_evict(std::mem::take(&mut group))?;
                bytes = 0;
            }
        }
        self.upload_and_evict(group)
    }

    /// Downloads one evicted file of these submissions, if they have any. A streamed response can
    /// then report an outage before it begins.
    ///
    /// # Errors
    /// [`StoreError::ObjectStore`] during an outage.
    pub fn probe_object_store_for(&self, ids: &[SubmissionId]) -> Result<(), StoreError> {
        let artifacts = &self.shared.artifacts;
        for id in ids.iter().take_while(|_| artifacts.remote.is_in_use()) {
            let files = self.shared.with(|db| movable(db, *id))?;
            if let Some(hash) = files.into_iter().find(|hash| artifacts.is_evicted(hash)) {
                return Ok(artifacts.remote.get(&[hash]).map(drop)?);
            }
        }
        Ok(())
    }

    fn wait_for_commit(&self) -> Result<(), StoreError> {
        let committed = tokio::runtime::Handle::current().block_on(self.sweep(Vec::new()));
        committed.map(drop).map_err(|_| StoreError::NotOpen)
    }

    fn upload_and_evict(&self, files: Vec<(ContentHash, Vec<u8>)>) -> Result<(), StoreError> {
        let artifacts = &self.shared.artifacts;
        let hashes = Vec::from_iter(files.iter().map(|(hash, _)| *hash));
        artifacts.remote.put(files)?;
        for hash in &hashes {
            // The lock is held until the file is gone, so that a commit sees that it must write it.
            let mut evictable = artifacts.evictable.lock();
            if evictable.remove(hash) {
                artifacts.files.remove(hash)?;
            }
        }
        Ok(())
    }
}

fn sources(db: &Database, id: SubmissionId) -> Result<Vec<ContentHash>, StoreError> {
    let row = db.get(Table::Submissions, &keys::submission(id))?;
    let record = row.and_then(|row| decode_among::<SubmissionRecord>("submissions", &row));
    let files = record.into_iter().flat_map(|record| record.files);
    Ok(files.filter_map(|(_, body)| body.artifact()).collect())
}

/// Returns the sources and outputs of a submission, except those that equal one of its messages or
/// other attachments.
fn movable(db: &Database, id: SubmissionId) -> Result<Vec<ContentHash>, StoreError> {
    let mut movable = sources(db, id)?;
    let mut staying = HashSet::new();
    for row in db.prefix(Table::Runs, &keys::submission(id)) {
        let (_, value) = row?;
        let Some(entry) = decode_among::<RunEntry>("runs", &value) else {
            continue;
        };
        staying.extend(run_bodies(&entry.run).filter_map(Body::artifact));
        for (name, body) in &entry.attachments {
            match OutputCompleteness::parse_attachment_name(name) {
                Some(_) => movable.extend(body.artifact()),
                None => staying.extend(body.artifact()),
            }
        }
    }
    for row in db.prefix(Table::Judgements, &keys::submission(id)) {
        let (_, value) = row?;
        let record = decode_among::<JudgementRecord>("judgements", &value);
        staying.extend(
            record
                .iter()
                .flat_map(judgement_bodies)
                .filter_map(Body::artifact),
        );
    }
    movable.retain(|hash| !staying.contains(hash));
    Ok(movable)
}
