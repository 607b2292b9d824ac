//! Reads records and converts them to domain types. Results only contain durable data: a record is
//! invisible until its sequence number is published.

use std::sync::Arc;
use std::time::Duration;

use judging::amendments::{CurrentJudgement, OVERRIDE_MESSAGE};
use judging::events::{Event, Sequenced};
use judging::ids::{ContentHash, JudgementId, SubmissionId, Timestamp};
use judging::judgements::VerdictReport;
use tokio::sync::{oneshot, watch};
use uuid::Uuid;

use crate::artifacts::Artifacts;
use crate::database::tables::Table;
use crate::database::{Database, read};
use crate::event_log::LogError;
use crate::event_log::recent::weight;
use crate::queries::bodies::{OnDisk, OutputDownloadScope, ReportRows};
use crate::queries::generations;
use crate::queries::views::{SubmissionState, VerdictSummary};
use crate::schema::codec::{decode, decode_among};
use crate::schema::convert::{
    GetBody, cancellation, compile_from, run_from, submission_from, verdict_from,
};
use crate::schema::keys;
use crate::schema::layouts::{
    AmendmentRecord, Body, EventBody, EventEntry, EventRecord, JudgementRecord, PendingRecord,
    SubmissionRecord,
};
use crate::writer::requests::Request;
use crate::{Shared, StoreError};

impl GetBody for Artifacts {
    fn get(&self, body: &Body) -> Result<Vec<u8>, StoreError> {
        match body {
            Body::Inline(bytes) => Ok(bytes.clone()),
            Body::Artifact { hash, .. } => self.read(&ContentHash(*hash)),
        }
    }
}

impl Shared {
    /// Enqueues an append.
    pub(crate) fn enqueue(
        &self,
        events: Vec<Event>,
    ) -> Result<oneshot::Receiver<Result<u64, LogError>>, LogError> {
        let bytes = events.iter().map(weight).sum();
        let (reply, answer) = oneshot::channel();
        let pushed = self.intake.push(Request::Append { events, reply }, bytes);
        pushed.map(|()| answer).map_err(|_| LogError::Busy)
    }

    pub(crate) fn last_seq(&self) -> u64 {
        *self.durable.borrow()
    }

    pub(crate) fn watch(&self) -> watch::Receiver<u64> {
        self.durable.subscribe()
    }

    /// Up to `limit` events after `since`.
    pub(crate) fn read_log(
        &self,
        since: u64,
        limit: usize,
    ) -> Result<Vec<Arc<Sequenced>>, StoreError> {
        let newest = self.last_seq();
        if since >= newest {
            return Ok(Vec::new());
        }
        match self.recent.after(since, limit) {
            Some(mut events) => {
                // The cache receives events just before they are published.
                events.retain(|event| event.seq <= newest);
                Ok(events)
            }
            None => self.with(|database| events(database, &self.artifacts, since, newest, limit)),
        }
    }

    pub(crate) fn with<T>(
        &self,
        read: impl FnOnce(&Database) -> Result<T, StoreError>,
    ) -> Result<T, StoreError> {
        let result = read(self.database.read().as_ref().ok_or(StoreError::NotOpen)?);
        result.map_err(|error| self.stop_if_damaged(error))
    }
}

/// Reads events `since+1..=newest` from the database. The row of several events has the number of
/// the last one.
pub(crate) fn events(
    database: &Database,
    artifacts: &Artifacts,
    since: u64,
    newest: u64,
    limit: usize,
) -> Result<Vec<Arc<Sequenced>>, StoreError> {
    let from = keys::event(since.saturating_add(1));
    let below = keys::event(newest.saturating_add(1));
    let mut found = Vec::new();
    if from >= below {
        return Ok(found);
    }
    for item in database.range(Table::Events, &from, &below) {
        let (key, value) = item?;
        let Some(seq) = keys::last_u64(&key) else {
            continue;
        };
        let Some(record) = decode_among::<EventRecord>("events", &value) else {
            continue;
        };
        for (seq, entry) in record.entries(seq).filter(|(seq, _)| *seq > since) {
            if found.len() >= limit {
                return Ok(found);
            }
            match event(database, artifacts, seq, entry) {
                Ok(event) => found.extend(event.map(Arc::new)),
                Err(error) if error.unreadable_page().is_some() => return Err(error),
                Err(error) => {
                    tracing::error!(seq, %error, "an event cannot be read and is skipped")
                }
            }
        }
    }
    Ok(found)
}

/// Returns the event with this sequence number, or `None` if it was deleted.
pub(crate) fn event_at(
    database: &Database,
    artifacts: &Artifacts,
    wanted: u64,
) -> Result<Option<Sequenced>, StoreError> {
    let row = database.from(Table::Events, &keys::event(wanted)).next();
    let Some((key, value)) = row.transpose()? else {
        return Ok(None);
    };
    let Some(last) = keys::last_u64(&key) else {
        return Ok(None);
    };
    let mut entries = decode::<EventRecord>(&value)?.entries(last);
    match entries.find(|(seq, _)| *seq == wanted) {
        Some((seq, entry)) => event(database, artifacts, seq, entry),
        None => Ok(None),
    }
}

/// Builds the event of an entry. Returns `None` if the data it refers to was deleted.
pub(crate) fn event(
    database: &Database,
    artifacts: &Artifacts,
    seq: u64,
    record: EventEntry,
) -> Result<Option<Sequenced>, StoreError> {
    let submission = SubmissionId(Uuid::from_bytes(record.submission));
    database.unless_deleted(submission, || {
        load_event(database, artifacts, seq, record.clone())
    })
}

fn load_event(
    database: &Database,
    artifacts: &Artifacts,
    seq: u64,
    record: EventEntry,
) -> Result<Option<Sequenced>, StoreError> {
    let submission = SubmissionId(Uuid::from_bytes(record.submission));
    let of = |generation| JudgementId {
        submission,
        generation,
    };
    let event = match record.event {
        EventBody::Accepted => {
            let found = read::<SubmissionRecord>(
                database,
                Table::Submissions,
                &keys::submission(submission),
            )?;
            let Some(record) = found else { return Ok(None) };
            Event::SubmissionAccepted(Box::new(submission_from(
                submission,
                record,
                Some(&OnDisk(artifacts)),
            )?))
        }
        EventBody::Started {
            generation,
            judgehost,
            attempt,
            testcase_count,
        } => Event::JudgingStarted {
            judgement: of(generation),
            judgehost,
            attempt,
            testcase_count,
        },
        EventBody::Compiled {
            generation,
            compile,
        } => Event::Compiled {
            judgement: of(generation),
            compile: compile_from(&compile, &OnDisk(artifacts))?,
        },
        EventBody::Run {
            generation,
            run,
            details,
        } => Event::RunJudged {
            judgement: of(generation),
            run: Box::new(run_from(
                run,
                Some(details),
                Vec::new(),
                &OnDisk(artifacts),
            )?),
        },
        EventBody::LegacyRun { generation, run } => Event::RunJudged {
            judgement: of(generation),
            run: Box::new(run_from(run, None, Vec::new(), &OnDisk(artifacts))?),
        },
        EventBody::Judged { generation } if generation > 1 => {
            let key = keys::judgement(of(generation));
            let Some(row) = read::<AmendmentRecord>(database, Table::Amendments, &key)? else {
                return Ok(None);
            };
            Event::Amended(Box::new(row.amendment()?))
        }
        EventBody::Judged { generation } => {
            let Some(report) = report(database, artifacts, of(generation), u64::MAX)? else {
                return Ok(None);
            };
            Event::Judged(Box::new(report))
        }
    };
    Ok(Some(Sequenced {
        seq,
        at: Timestamp(record.at),
        event,
    }))
}

/// Reads a verdict without its evicted outputs.
pub(crate) fn report(
    database: &Database,
    artifacts: &Artifacts,
    id: JudgementId,
    newest: u64,
) -> Result<Option<VerdictReport>, StoreError> {
    let rows = ReportRows::read(database, id, newest)?;
    rows.map(|rows| rows.load(artifacts, OutputDownloadScope::Nothing))
        .transpose()
}

/// Summarises `current`, given the record of the judgement that it was measured in.
pub(crate) fn summary(
    artifacts: &Artifacts,
    record: JudgementRecord,
    current: &CurrentJudgement,
) -> Result<VerdictSummary, StoreError> {
    let cancelled = cancellation(&record);
    let record = record.body;
    let (verdict, score, message) = match current.overridden {
        Some((verdict, score)) => (verdict, score, OVERRIDE_MESSAGE.to_owned()),
        None => (
            verdict_from(record.verdict)?,
            record.score,
            OnDisk(artifacts).text(&record.message)?,
        ),
    };
    Ok(VerdictSummary {
        judgement: current.judgement,
        verdict,
        score,
        message,
        run_count: record.run_count,
        testcase_count: record.testcase_count,
        longest_cpu: Duration::from_nanos(record.longest_cpu_nanos),
        time_limit: Duration::from_nanos(record.time_limit_nanos),
        peak_memory_bytes: record.peak_memory_bytes,
        started_at: Timestamp(record.started_at),
        ended_at: Timestamp(record.ended_at),
        cancelled,
        package: record
            .provenance
            .as_ref()
            .map(|provenance| ContentHash(provenance.package)),
        judgehost: record.provenance.map(|provenance| provenance.judgehost),
        overridden: current.overridden.is_some(),
        ignored: current.ignored,
    })
}

/// Returns the state of a submission, with its current judgement if it has a verdict.
pub(crate) fn state(
    database: &Database,
    artifacts: &Artifacts,
    id: SubmissionId,
    newest: u64,
) -> Result<SubmissionState, StoreError> {
    let prefix = keys::submission(id);
    let mut attempt = 0;
    let current = generations::current(database, id, newest)?;
    let key = keys::judgement(current.measured);
    match read::<JudgementRecord>(database, Table::Judgements, &key)? {
        Some(record) if record.body.seq <= newest => {
            return summary(artifacts, record, &current).map(SubmissionState::Judged);
        }
        // The verdict is not durable yet, so the submission still counts as being judged.
        Some(record) => {
            attempt = record
                .body
                .provenance
                .map_or(1, |provenance| provenance.attempt)
        }
        None => {}
    }
    let pending = database
        .prefix(Table::Pending, &prefix)
        .next_back()
        .transpose()?;
    if let Some((_, value)) = pending {
        attempt = decode::<PendingRecord>(&value)?.attempts;
    }
    Ok(if attempt == 0 {
        SubmissionState::Queued
    } else {
        SubmissionState::Judging { attempt }
    })
}
