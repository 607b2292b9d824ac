//! Queries on the store.

pub(crate) mod bodies;
pub(crate) mod decisions;
pub(crate) mod generations;
pub(crate) mod heads;
pub(crate) mod histories;
pub(crate) mod holders;
pub(crate) mod pages;
#[cfg(test)]
mod read_error_tests;
pub(crate) mod reads;
pub(crate) mod run_verdicts;
pub(crate) mod team_history;
pub(crate) mod users;
pub(crate) mod verdict_cursor;
pub(crate) mod verdict_log;
pub(crate) mod views;
mod whole;

use std::collections::BTreeSet;
use std::sync::Arc;

use judging::events::Sequenced;
use judging::ids::{
    ContentHash, ContestId, JudgementId, SubmissionId, TeamId, TenantId, Timestamp, UserId,
};
use judging::judgements::VerdictReport;
use judging::submissions::Submission;
use tokio::sync::oneshot;
use uuid::Uuid;

use crate::artifacts::{Artifacts, Found};
use crate::database::tables::Table;
use crate::database::{Database, read};
use crate::event_log::LogError;
use crate::index::arrivals::{newest_first, oldest_first};
use crate::queries::bodies::{OutputDownloadScope, Prefetched};
use crate::queries::generations::durable_rows;
use crate::queries::reads::{event_at, state};
use crate::queries::views::{
    ContestSubmissionSummary, IdempotencyEntry, PendingJudgement, SubmissionState, SubmissionView,
};
use crate::schema::codec::{decode, decode_among};
use crate::schema::convert::{cancellation, priority_from, submission_from, verdict_from};
use crate::schema::keys;
use crate::schema::layouts::{
    IdempotencyRecord, JudgementRecord, PendingRecord, QueuedRecord, SubmissionRecord,
};
use crate::writer::requests::{CleanupStep, Request};
use crate::{Store, StoreError};

impl Store {
    /// One submission with its sources. Blocks while it downloads evicted ones.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn submission(&self, id: SubmissionId) -> Result<Option<Submission>, StoreError> {
        let shared = &self.shared;
        let key = keys::submission(id);
        self.unless_deleted(id, || {
            let record =
                shared.with(|db| read::<SubmissionRecord>(db, Table::Submissions, &key))?;
            let Some(record) = record.filter(|record| record.seq <= shared.last_seq()) else {
                return Ok(None);
            };
            let files = record.files.iter().map(|file| &file.1);
            let bodies = Prefetched::new(&shared.artifacts, files)?;
            submission_from(id, record, Some(&bodies)).map(Some)
        })
    }

    /// One submission as lists show it.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn submission_view(&self, id: SubmissionId) -> Result<Option<SubmissionView>, StoreError> {
        let newest = self.shared.last_seq();
        self.shared
            .with(|db| self.view_if(db, id, newest, |_| true))
    }

    /// Returns the view of a submission whose row `is_wanted`.
    pub(crate) fn view_if(
        &self,
        db: &Database,
        id: SubmissionId,
        newest: u64,
        is_wanted: impl Fn(&SubmissionRecord) -> bool,
    ) -> Result<Option<SubmissionView>, StoreError> {
        db.unless_deleted(id, || {
            let record = read::<SubmissionRecord>(db, Table::Submissions, &keys::submission(id))?;
            let record = record.filter(|record| record.seq <= newest && is_wanted(record));
            let view = record.map(|record| self.view_of(db, id, record, newest));
            view.transpose()
        })
    }

    fn view_of(
        &self,
        db: &Database,
        id: SubmissionId,
        record: SubmissionRecord,
        newest: u64,
    ) -> Result<SubmissionView, StoreError> {
        let seq = record.seq;
        let mut state = state(db, &self.shared.artifacts, id, newest)?;
        if state == SubmissionState::Queued
            && let Some(attempt) = self.shared.remote_progress.attempt(id)
        {
            state = SubmissionState::Judging { attempt };
        }
        Ok(SubmissionView {
            seq,
            submission: submission_from(id, record, None::<&Artifacts>)?,
            state,
        })
    }

    /// Whether a judgement was cancelled. Returns false if the store cannot be read.
    #[must_use]
    pub fn is_cancelled(&self, id: JudgementId) -> bool {
        let key = keys::judgement(id);
        let record = self
            .shared
            .with(|db| read::<JudgementRecord>(db, Table::Judgements, &key));
        matches!(record, Ok(Some(record)) if cancellation(&record).is_some())
    }

    /// A verdict with its runs; `None` when there is none yet. Blocks while it downloads outputs.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn judgement(&self, id: JudgementId) -> Result<Option<VerdictReport>, StoreError> {
        self.judgement_with_outputs(id, OutputDownloadScope::Everything)
    }

    /// Returns the sequence number of a submission's first verdict, or `None` if it has none yet.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn verdict_seq(&self, id: SubmissionId) -> Result<Option<u64>, StoreError> {
        let newest = self.shared.last_seq();
        self.shared.with(|db| {
            for item in db.prefix(Table::Judgements, &keys::submission(id)).rev() {
                let JudgementRecord { body, .. } = decode(&item?.1)?;
                if body.seq <= newest {
                    return Ok(Some(body.seq));
                }
            }
            Ok(None)
        })
    }

    /// The current judgement of a submission with its runs.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn latest_judgement(&self, id: SubmissionId) -> Result<Option<VerdictReport>, StoreError> {
        let newest = self.shared.last_seq();
        let current = self
            .shared
            .with(|db| generations::current(db, id, newest))?;
        self.verdict_report_of(&current)
    }

    /// Up to `limit` events of one submission after `since`, in order and without evicted
    /// content.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn events_of(
        &self,
        id: SubmissionId,
        since: u64,
        limit: usize,
    ) -> Result<Vec<Arc<Sequenced>>, StoreError> {
        let newest = self.shared.last_seq();
        let artifacts = &self.shared.artifacts;
        let read_events = |db: &Database| {
            let accepted = read::<SubmissionRecord>(db, Table::Submissions, &keys::submission(id))?;
            let accepted = accepted
                .map(|record| record.seq)
                .filter(|seq| *seq > since && *seq <= newest);
            let mut seqs: BTreeSet<u64> = accepted.into_iter().collect();
            for item in db.prefix(Table::Judgements, &keys::submission(id)) {
                let record = decode_among::<JudgementRecord>("judgements", &item?.1);
                let seq = record.map(|record| record.body.seq);
                seqs.extend(seq.filter(|seq| *seq > since && *seq <= newest));
            }
            let amended = durable_rows(db, id, newest)?.into_iter();
            seqs.extend(amended.map(|row| row.seq).filter(|seq| *seq > since));
            // Add the progress events. The table can also have rows of verdicts.
            let from = keys::topic(id, since.saturating_add(1));
            let below = keys::topic(id, newest.saturating_add(1));
            if from < below {
                for item in db.range(Table::Topics, &from, &below).take(limit) {
                    seqs.extend(keys::last_u64(&item?.0));
                }
            }
            let mut found = Vec::with_capacity(seqs.len());
            for seq in seqs.into_iter().take(limit) {
                found.extend(event_at(db, artifacts, seq)?.map(Arc::new));
            }
            Ok(Some(found))
        };
        let found = self.unless_deleted(id, || self.shared.with(read_events))?;
        Ok(found.unwrap_or_default())
    }

    /// Returns all queued and running judgements, in log order.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn pending_judgements(&self) -> Result<Vec<PendingJudgement>, StoreError> {
        let newest = self.shared.last_seq();
        let mut all = self.shared.with(|db| {
            let mut all = Vec::new();
            for item in db.prefix(Table::Pending, &[]) {
                let (key, value) = item?;
                let Some(record) = decode_among::<PendingRecord>("pending", &value) else {
                    continue;
                };
                let Some(judgement) = keys::judgement_of(&key).filter(|_| record.seq <= newest)
                else {
                    continue;
                };
                all.push(PendingJudgement {
                    judgement,
                    attempts: record.attempts,
                    priority: priority_from(record.priority)?,
                    tenant: TenantId(record.tenant),
                    user: UserId(record.user),
                    seq: record.seq,
                });
            }
            for item in db.prefix(Table::Queued, &[]) {
                let Some(record) = decode_among::<QueuedRecord>("owed", &item?.1) else {
                    continue;
                };
                for entry in record.entries.into_iter().filter(|one| one.seq <= newest) {
                    all.push(PendingJudgement {
                        judgement: first_judgement(entry.submission),
                        attempts: 0,
                        priority: priority_from(entry.priority)?,
                        tenant: TenantId(entry.tenant),
                        user: UserId(entry.user),
                        seq: entry.seq,
                    });
                }
            }
            Ok(all)
        })?;
        all.sort_by_key(|pending| pending.seq);
        Ok(all)
    }

    /// The submission an idempotency key was used for.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn idempotency_entry(
        &self,
        tenant: &TenantId,
        key: &str,
    ) -> Result<Option<IdempotencyEntry>, StoreError> {
        let newest = self.shared.last_seq();
        let found = self.shared.with(|db| {
            read::<IdempotencyRecord>(db, Table::Idempotency, &keys::idempotency(tenant, key))
        })?;
        Ok(found
            .filter(|record| record.seq <= newest)
            .map(|record| IdempotencyEntry {
                submission: SubmissionId(Uuid::from_bytes(record.submission)),
                seq: record.seq,
                content: ContentHash(record.content),
            }))
    }

    /// When a user's newest submissions were received, newest first: at most `limit`, none older
    /// than `since`.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn user_submission_times(
        &self,
        tenant: &TenantId,
        user: &UserId,
        since: Timestamp,
        limit: usize,
    ) -> Result<Vec<(Timestamp, SubmissionId)>, StoreError> {
        self.shared.with(|db| {
            let mut times = Vec::new();
            let list = keys::of_user(tenant.as_str(), user.as_str());
            for id in newest_first(db, &list, None).take(limit) {
                let id = id?;
                let key = keys::submission(id);
                let record = read::<SubmissionRecord>(db, Table::Submissions, &key)?;
                let Some(record) = record.filter(|record| record.received_at >= since.0) else {
                    break;
                };
                times.push((Timestamp(record.received_at), id));
            }
            Ok(times)
        })
    }

    /// Bytes of the database on disk.
    #[must_use]
    pub fn bytes_on_disk(&self) -> u64 {
        self.shared.with(|db| Ok(db.bytes_on_disk())).unwrap_or(0)
    }

    /// Returns the number of requests queued for the store thread.
    #[must_use]
    pub fn queued_request_count(&self) -> usize {
        self.shared.intake.len()
    }

    /// Every submission of a contest that is neither cancelled nor ignored, in log order.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn contest_submission_summaries(
        &self,
        contest: &ContestId,
    ) -> Result<Vec<ContestSubmissionSummary>, StoreError> {
        let newest = self.shared.last_seq();
        self.shared.with(|db| {
            let mut entries = Vec::new();
            for submission in oldest_first(db, &keys::of_contest(contest.as_str()), 0) {
                let submission = submission?;
                let summary = || contest_submission_summary(db, submission, newest);
                entries.extend(db.unless_deleted(submission, summary)?);
            }
            Ok(entries)
        })
    }

    /// Applies steps of a cleanup in one commit. Returns the number of deleted submissions.
    pub async fn apply_cleanup(&self, steps: Vec<CleanupStep>) -> Result<usize, LogError> {
        let (reply, answer) = oneshot::channel();
        self.ask(Request::Clean { steps, reply }, answer).await
    }

    /// Removes the unreferenced artifacts among `names`.
    pub(crate) async fn sweep(&self, names: Vec<Found>) -> Result<usize, LogError> {
        let kept =
            |found: &Found| matches!(found, Found::Artifact(hash) if self.shared.kept.has(hash));
        let names = names.into_iter().filter(|found| !kept(found)).collect();
        self.sweep_unprotected(names).await
    }

    /// Like [`Store::sweep`], for artifacts to which no upcoming event refers.
    pub(crate) async fn sweep_unprotected(&self, names: Vec<Found>) -> Result<usize, LogError> {
        let (reply, answer) = oneshot::channel();
        self.ask(Request::Sweep { names, reply }, answer).await
    }

    async fn ask<T>(
        &self,
        request: Request,
        answer: oneshot::Receiver<Result<T, LogError>>,
    ) -> Result<T, LogError> {
        self.shared
            .intake
            .push(request, 0)
            .map_err(|_| LogError::Busy)?;
        answer.await.unwrap_or_else(|_| {
            Err(LogError::Failed(
                "the store thread failed before it responded".to_owned(),
            ))
        })
    }
}

/// Returns `None` unless the submission counts for a team.
fn contest_submission_summary(
    db: &Database,
    submission: SubmissionId,
    newest: u64,
) -> Result<Option<ContestSubmissionSummary>, StoreError> {
    let record = db.get(Table::Submissions, &keys::submission(submission))?;
    let record = record.and_then(|value| decode_among::<SubmissionRecord>("submissions", &value));
    let Some(record) = record.filter(|record| record.seq <= newest) else {
        return Ok(None);
    };
    let Some(team) = record.team.map(TeamId) else {
        return Ok(None);
    };
    let current = generations::current(db, submission, newest)?;
    let judged = db.get(Table::Judgements, &keys::judgement(current.measured))?;
    let judged = judged
        .and_then(|value| decode_among::<JudgementRecord>("judgements", &value))
        .filter(|judged| judged.body.seq <= newest);
    if current.ignored
        || judged
            .as_ref()
            .is_some_and(|judgement| cancellation(judgement).is_some())
    {
        return Ok(None);
    }
    let judged_seq = match current.judgement.generation {
        1 => judged.as_ref().map(|record| record.body.seq),
        _ => durable_rows(db, submission, newest)?
            .last()
            .map(|amendment| amendment.seq),
    };
    let result = match judged.map(|record| record.body) {
        Some(judged) => Some((verdict_from(judged.verdict)?, judged.score)),
        None => None,
    };
    let judgement = (current.overridden.or(result)).map(|(verdict, score)| {
        (
            current.judgement,
            verdict,
            score.is_some() || current.overridden.is_some(),
        )
    });
    let problem = record.problem.as_str().into();
    let received_at = Timestamp(record.received_at);
    Ok(Some(ContestSubmissionSummary {
        submission,
        team,
        problem,
        received_at,
        judgement,
        accepted_seq: record.seq,
        judged_seq: judged_seq.unwrap_or(0),
    }))
}

fn first_judgement(submission: [u8; 16]) -> JudgementId {
    JudgementId {
        submission: SubmissionId(Uuid::from_bytes(submission)),
        generation: 1,
    }
}
