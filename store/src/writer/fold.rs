//! Applies (folds) events to the database. A batch collects the writes of one group commit, and its
//! reads see its own writes.
//!
//! **Invariants**: an accepted submission is inserted only if it is absent. The first `Judged`
//! event of a submission and generation wins. Progress of a judgement that is not pending is
//! ignored. Ignored events are counted and get no sequence number. Log order decides, never a
//! clock.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

use judging::events::{Event, Sequenced};
use judging::ids::{ContentHash, JudgementId, Timestamp};
use judging::judgements::VerdictReport;
use judging::submissions::Submission;
use uuid::Uuid;

use crate::StoreError;
use crate::database::Database;
use crate::database::tables::{Table, Writes};
use crate::index::changes::IndexChanges;
use crate::replica::history::Digest;
use crate::schema::codec::{Record, decode, decode_among, encode};
use crate::schema::convert::{
    PutBody, compile_to, details_to, judgement_to, priority_code, run_entry_to, run_to,
    submission_to,
};
use crate::schema::keys;
use crate::schema::layouts::{
    AppliedRecord, Body, EventBody, EventEntry, EventRecord, IdempotencyRecord, PendingRecord,
    QueuedEntry, SubmissionRecord,
};

/// Total inline content per record. Values are kept near 4 kB because sled can hang on large ones.
const INLINE_BYTES: usize = 3500;

/// The uncommitted writes of one group commit.
pub(crate) struct Batch<'a> {
    pub(crate) database: &'a Database,
    pub(crate) writes: Writes,
    /// New artifacts, which must be durable before the writes.
    pub(crate) artifacts: HashMap<ContentHash, Vec<u8>>,
    /// Known artifacts with a new reference. They are written again if they were evicted.
    pub(crate) reused: HashMap<ContentHash, Vec<u8>>,
    /// Artifacts without a reference after this batch, to be removed once it is durable.
    pub(crate) orphans: Vec<ContentHash>,
    /// The last sequence number assigned.
    pub(crate) seq: u64,
    pub(crate) now: Timestamp,
    /// Whether to accept a submission whose idempotency key was already used; see
    /// [`crate::ReplicatedEntry::restored`].
    pub(crate) restoring: bool,
    /// See [`crate::ReplicatedEntry::key_free_at`].
    pub(crate) key_free_at: Option<u64>,
    /// Whether the entries belong to a [`crate::ReplicaHistory`], whose replicas number events
    /// alike.
    pub(crate) has_history: bool,
    /// Whether only the log deletes replicated rows; see `local_expiry.rs`.
    pub(crate) is_expiry_shared: bool,
    /// The digest of that history so far.
    pub(crate) digest: Digest,
    /// Whether the batch changes a record.
    pub(crate) changes_records: bool,
    /// Whether the batch applies a commit.
    pub(crate) has_commit: bool,
    /// Whether readers must load everything again: results were merged, or a handover has ended.
    pub(crate) resets_readers: bool,
    /// The changed records that the journal remembers.
    pub(crate) journaled: Vec<crate::RecordKey>,
    /// The running judgements whose progress is not counted; see `numbering.rs`.
    pub(crate) concealed: HashSet<JudgementId>,
    inline_left: usize,
    /// Acceptance and verdict events up to `seq` that have no row yet; see `groups.rs`.
    pub(crate) grouped_events: Vec<EventEntry>,
    /// Judgements queued in this batch that have no row yet.
    pub(crate) queued: Vec<QueuedEntry>,
    /// Submissions accepted in this batch that have no list row yet, with their sequence numbers,
    /// by list; see `arrivals.rs`.
    pub(crate) arrivals: BTreeMap<Vec<u8>, Vec<(u64, Uuid)>>,
    pub(crate) index: IndexChanges,
}

/// Why an event changed nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ignored {
    /// The submission was accepted before, or its idempotency key was used.
    AcceptedBefore,
    /// The judgement has its verdict already.
    JudgedBefore,
    /// The judgement is neither queued nor running.
    NotPending,
    /// The amendment was applied before, was discarded, or lacks a verdict that it refers to.
    NotAmended,
}

impl Ignored {
    fn reason(self) -> &'static str {
        match self {
            Self::AcceptedBefore => "accepted_before",
            Self::JudgedBefore => "judged_before",
            Self::NotPending => "not_pending",
            Self::NotAmended => "not_amended",
        }
    }
}

impl<'a> Batch<'a> {
    pub(crate) fn new(database: &'a Database, seq: u64, now: Timestamp) -> Self {
        Self {
            database,
            writes: Writes::new(),
            artifacts: HashMap::new(),
            reused: HashMap::new(),
            orphans: Vec::new(),
            seq,
            now,
            restoring: false,
            key_free_at: None,
            has_history: false,
            is_expiry_shared: false,
            digest: Digest::default(),
            changes_records: false,
            has_commit: false,
            resets_readers: false,
            journaled: Vec::new(),
            concealed: HashSet::new(),
            inline_left: INLINE_BYTES,
            grouped_events: Vec::new(),
            queued: Vec::new(),
            arrivals: BTreeMap::new(),
            index: IndexChanges::default(),
        }
    }

    /// Reads a record, including this batch's writes.
    pub(crate) fn read<R: Record>(
        &self,
        table: Table,
        key: &[u8],
    ) -> Result<Option<R>, StoreError> {
        let key = table.key(key);
        match self.writes.get(&key) {
            Some(written) => Ok(written.as_deref().map(decode).transpose()?),
            None => {
                let stored = self.database.get_full(&key)?;
                Ok(stored.as_deref().map(decode).transpose()?)
            }
        }
    }

    /// Reads a raw value, including this batch's writes.
    pub(crate) fn value(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        let key = table.key(key);
        match self.writes.get(&key) {
            Some(written) => Ok(written.clone()),
            None => Ok(self.database.get_full(&key)?.map(|value| value.to_vec())),
        }
    }

    pub(crate) fn has(&self, table: Table, key: &[u8]) -> Result<bool, StoreError> {
        let key = table.key(key);
        match self.writes.get(&key) {
            Some(written) => Ok(written.is_some()),
            None => Ok(self.database.get_full(&key)?.is_some()),
        }
    }

    pub(crate) fn put<R: Record>(
        &mut self,
        table: Table,
        key: Vec<u8>,
        record: &R,
    ) -> Result<(), StoreError> {
        self.writes.insert(table.key(&key), Some(encode(record)?));
        Ok(())
    }

    pub(crate) fn put_empty(&mut self, table: Table, key: Vec<u8>) {
        self.writes.insert(table.key(&key), Some(Vec::new()));
    }

    pub(crate) fn remove(&mut self, table: Table, key: Vec<u8>) {
        self.writes.insert(table.key(&key), None);
    }

    /// Applies one event. Returns `None` if it changes nothing.
    pub(crate) fn apply(&mut self, event: Event) -> Result<Option<Arc<Sequenced>>, StoreError> {
        let ignored = match &event {
            Event::SubmissionAccepted(submission) => self.accepted(submission)?,
            Event::JudgingStarted {
                judgement,
                judgehost,
                attempt,
                testcase_count,
            } => {
                let body = EventBody::Started {
                    generation: judgement.generation,
                    judgehost: judgehost.clone(),
                    attempt: *attempt,
                    testcase_count: *testcase_count,
                };
                self.started(*judgement, *attempt, body)?
            }
            Event::Compiled { judgement, compile } => {
                self.progress(*judgement, |batch| EventBody::Compiled {
                    generation: judgement.generation,
                    compile: compile_to(compile, batch),
                })?
            }
            Event::RunJudged { judgement, run } => {
                self.progress(*judgement, |batch| EventBody::Run {
                    generation: judgement.generation,
                    run: run_to(run, batch),
                    details: details_to(run.details),
                })?
            }
            Event::Judged(report) => self.judged(report)?,
            Event::Amended(amendment) => self.amended(amendment)?,
        };
        if let Some(ignored) = ignored {
            metrics::counter!("gavel_events_ignored_total", "reason" => ignored.reason())
                .increment(1);
            tracing::debug!(submission = %event.submission(), reason = ignored.reason(), "event ignored");
            return Ok(None);
        }
        Ok(Some(Arc::new(Sequenced {
            seq: self.seq,
            at: self.now,
            event,
        })))
    }

    /// Writes the grouped rows and the batch's last sequence number.
    pub(crate) fn seal(&mut self) -> Result<(), StoreError> {
        self.write_grouped_events(self.seq)?;
        self.write_queued()?;
        self.write_arrivals()?;
        self.write_derived()?;
        self.write_index()?;
        let applied = AppliedRecord { seq: self.seq };
        self.put(Table::Meta, keys::APPLIED.to_vec(), &applied)
    }

    fn accepted(&mut self, submission: &Submission) -> Result<Option<Ignored>, StoreError> {
        let id = submission.id;
        let key = keys::submission(id);
        if self.has(Table::Submissions, &key)? {
            return Ok(Some(Ignored::AcceptedBefore));
        }
        let mut once = submission
            .idempotency_key
            .as_ref()
            .map(|key| keys::idempotency(&submission.tenant, key));
        if let Some(used) = &once
            && self.is_key_taken(used)?
        {
            if !self.restoring {
                self.put_repetition(&key);
                return Ok(Some(Ignored::AcceptedBefore));
            }
            self.remove(Table::Repetitions, key.clone());
            once = None;
        }
        self.advance()?;
        self.inline_left = INLINE_BYTES;
        let record = submission_to(submission, self.seq, self);
        self.put(Table::Submissions, key, &record)?;
        if let Some(once) = once {
            let record = IdempotencyRecord {
                submission: *id.0.as_bytes(),
                content: record.content,
                seq: self.seq,
            };
            self.put(Table::Idempotency, once, &record)?;
        }
        self.queued.push(QueuedEntry {
            submission: *id.0.as_bytes(),
            priority: priority_code(submission.priority),
            tenant: submission.tenant.0.clone(),
            user: submission.user.0.clone(),
            seq: self.seq,
        });
        self.arrived(id.0, &record);
        self.index.accepted(&record);
        self.grouped_event(id, EventBody::Accepted);
        Ok(None)
    }

    fn started(
        &mut self,
        judgement: JudgementId,
        attempt: u32,
        body: EventBody,
    ) -> Result<Option<Ignored>, StoreError> {
        let key = keys::judgement(judgement);
        let mut pending = if self.has(Table::Pending, &key)? {
            let Ok(Some(pending)) = self.read::<PendingRecord>(Table::Pending, &key) else {
                tracing::error!(%judgement, "a pending record cannot be read; the attempt is not counted");
                return self.progress(judgement, |_| body);
            };
            pending
        } else {
            match self.take_queued(judgement)? {
                Some(pending) => pending,
                None => return Ok(Some(Ignored::NotPending)),
            }
        };
        pending.attempts = pending.attempts.max(attempt);
        self.put(Table::Pending, key, &pending)?;
        self.conceal(judgement);
        self.advance()?;
        self.log_progress(judgement, |_| body)
    }

    fn progress(
        &mut self,
        judgement: JudgementId,
        body: impl FnOnce(&mut Self) -> EventBody,
    ) -> Result<Option<Ignored>, StoreError> {
        if !self.has(Table::Pending, &keys::judgement(judgement))? && !self.is_queued(judgement)? {
            return Ok(Some(Ignored::NotPending));
        }
        if self.concealed.contains(&judgement) {
            self.seq += 1;
        } else {
            self.advance()?;
        }
        self.log_progress(judgement, body)
    }

    fn log_progress(
        &mut self,
        judgement: JudgementId,
        body: impl FnOnce(&mut Self) -> EventBody,
    ) -> Result<Option<Ignored>, StoreError> {
        self.inline_left = INLINE_BYTES;
        let body = body(self);
        self.event(judgement.submission, body)?;
        self.put_empty(Table::Topics, keys::topic(judgement.submission, self.seq));
        Ok(None)
    }

    fn judged(&mut self, report: &VerdictReport) -> Result<Option<Ignored>, StoreError> {
        let judgement = report.judgement;
        let key = keys::judgement(judgement);
        let begun = self.has(Table::Pending, &key)?;
        if self.has(Table::Judgements, &key)? {
            metrics::counter!("gavel_duplicate_verdicts_total").increment(1);
            return Ok(Some(Ignored::JudgedBefore));
        }
        if !begun && self.take_queued(judgement)?.is_none() {
            return Ok(Some(Ignored::NotPending));
        }
        self.advance()?;
        self.concealed.remove(&judgement);
        self.inline_left = INLINE_BYTES;
        let record = judgement_to(report, self.seq, self);
        self.put(Table::Judgements, key.clone(), &record)?;
        self.index_verdict(judgement.submission, &record.body)?;
        for run in &report.runs {
            self.inline_left = INLINE_BYTES;
            let record = run_entry_to(run, self);
            self.put(Table::Runs, keys::run(judgement, run.ordinal), &record)?;
        }
        if begun {
            self.remove(Table::Pending, key);
        }
        let generation = judgement.generation;
        self.grouped_event(judgement.submission, EventBody::Judged { generation });
        Ok(None)
    }

    fn is_key_taken(&self, key: &[u8]) -> Result<bool, StoreError> {
        let Some(row) = self.value(Table::Idempotency, key)? else {
            return Ok(false);
        };
        let first = decode_among::<IdempotencyRecord>("idempotency", &row);
        Ok(first.is_none_or(|first| Some(first.seq) > self.key_free_at))
    }

    fn event(
        &mut self,
        submission: judging::ids::SubmissionId,
        event: EventBody,
    ) -> Result<(), StoreError> {
        self.write_grouped_events(self.seq - 1)?;
        let record = EventRecord {
            entry: EventEntry {
                at: self.now.0,
                submission: *submission.0.as_bytes(),
                event,
            },
            before: Vec::new(),
        };
        self.put(Table::Events, keys::event(self.seq), &record)
    }

    /// Adds `by` to an artifact's reference count. At zero, the artifact becomes an orphan.
    fn reference(&mut self, hash: ContentHash, by: i64) -> Result<u64, StoreError> {
        let key = Table::Artifacts.key(&hash.0);
        let count = self
            .value(Table::Artifacts, &hash.0)?
            .and_then(|value| value.try_into().ok())
            .map_or(0, u64::from_be_bytes);
        let count = count.saturating_add_signed(by);
        if count == 0 {
            self.orphans.push(hash);
            self.artifacts.remove(&hash);
            self.reused.remove(&hash);
            self.writes.insert(key, None);
        } else {
            self.orphans.retain(|orphan| *orphan != hash);
            self.writes.insert(key, Some(count.to_be_bytes().to_vec()));
        }
        Ok(count)
    }

    /// Whether the database or this batch refers to the artifact.
    pub(crate) fn names_artifact(&self, hash: &ContentHash) -> Result<bool, StoreError> {
        self.has(Table::Artifacts, &hash.0)
    }

    /// Drops one reference to each artifact of a removed record.
    pub(crate) fn release<'b>(
        &mut self,
        bodies: impl IntoIterator<Item = &'b Body>,
    ) -> Result<(), StoreError> {
        for body in bodies {
            if let Body::Artifact { hash, .. } = body {
                self.reference(ContentHash(*hash), -1)?;
            }
        }
        Ok(())
    }

    /// Bodies of a submission record.
    pub(crate) fn bodies_of(record: &SubmissionRecord) -> impl Iterator<Item = &Body> {
        record.files.iter().map(|(_, body)| body)
    }
}

impl PutBody for Batch<'_> {
    fn put(&mut self, bytes: &[u8]) -> Body {
        if bytes.len() <= self.inline_left {
            self.inline_left -= bytes.len();
            return Body::Inline(bytes.to_vec());
        }
        let hash = ContentHash::of(bytes);
        // If the count is unreadable, the file is written again, which is harmless.
        let known = self.reference(hash, 1).unwrap_or(1) > 1;
        let is_lost = || {
            self.database
                .get_full(&keys::lost(&hash))
                .is_ok_and(|row| row.is_some())
        };
        if !known || is_lost() {
            self.artifacts.insert(hash, bytes.to_vec());
        } else if !self.artifacts.contains_key(&hash) {
            self.reused.entry(hash).or_insert_with(|| bytes.to_vec());
        }
        Body::Artifact {
            hash: hash.0,
            bytes: bytes.len() as u64,
        }
    }
}

/// Returns the rows with this prefix, by prefixed key and including the batch's writes.
pub(crate) fn rows(
    batch: &Batch<'_>,
    table: Table,
    prefix: &[u8],
) -> Result<BTreeMap<Vec<u8>, Vec<u8>>, StoreError> {
    let mut rows = BTreeMap::new();
    for item in batch.database.prefix(table, prefix) {
        let (key, value) = item?;
        rows.insert(table.key(&key), value.to_vec());
    }
    let first = table.key(prefix);
    let written = batch.writes.range(first.clone()..);
    for (key, value) in written.take_while(|(key, _)| key.starts_with(&first)) {
        match value {
            Some(value) => rows.insert(key.clone(), value.clone()),
            None => rows.remove(key),
        };
    }
    Ok(rows)
}
