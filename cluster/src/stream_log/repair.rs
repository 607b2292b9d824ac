//! Repairs a stream that lost its tail or was recreated, by republishing the events that this
//! replica has and the stream lacks. All replicas may do this concurrently.
//!
//! **Invariants**:
//!
//! - A repair ends only when every event has been read back from the stream. The store records that
//!   a repair is in progress, so this holds across restarts.
//! - Republished events keep their ids, so every replica skips those that it already has.
//! - An event is republished only after the whole stream has been read without finding it.
//! - Events that the stream's retention has dropped are not republished (`horizon.rs`).

use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::{StreamExt, TryStreamExt, stream};
use judging::amendments::Amendment;
use judging::events::Event;
use judging::ids::{ContentHash, SubmissionId};
use judging::records::RecordSet;
use store::event_log::EventLog;
use store::{Store, StoreError};

use super::Shared;
use super::commits::CommitRepair;
use super::detached::Detached;
use super::horizon::{Horizon, verdict_event};
use super::shown::{EventKey, SeenEvents};
use crate::messages::{Amendments, Envelope, JobNote, Judged, StreamMessage};

/// Events read from the store per batch.
const CHUNK: usize = 256;
/// Timeout for publishing one event.
const REPUBLISH_TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum events in flight.
const MAX_IN_FLIGHT: usize = 32;
/// The repair restarts if a confirmed event is not read back within this time.
pub(super) const COMES_BACK: Duration = Duration::from_secs(30);

/// A repair in progress, with the events seen in the stream so far.
pub(super) struct Repair {
    /// The last offset when the repair started, or `None` for an empty stream.
    until: Option<u64>,
    reached: Option<u64>,
    shown: SeenEvents,
    commits: CommitRepair,
    pub(super) horizon: Horizon,
    /// The time of the last republish, and its events that have not been read back yet.
    awaited: Option<(Instant, HashSet<EventKey>)>,
    /// Whether a verdict or an amendment has since arrived before what it refers to, so that other
    /// replicas skipped it.
    has_skipped_verdict: bool,
}

impl Repair {
    pub(super) fn new(until: Option<u64>) -> Self {
        Self {
            until,
            reached: None,
            shown: SeenEvents::default(),
            commits: CommitRepair::default(),
            horizon: Horizon::default(),
            awaited: None,
            has_skipped_verdict: false,
        }
    }

    /// Records a stream message. Returns whether it is the first verdict of its judgement in the
    /// stream.
    pub(super) fn saw(&mut self, message: &StreamMessage, offset: u64) -> bool {
        self.reached = Some(offset);
        let Some(new) = self.shown.take(message) else {
            self.has_skipped_verdict |= matches!(message, StreamMessage::Judged(_));
            return false;
        };
        if let StreamMessage::Amended(message) = message {
            let is_skipped = |it| !self.shown.has(EventKey::of_amendment(it));
            self.has_skipped_verdict |= message.amendments.iter().any(is_skipped);
        }
        if let Some((_, awaited)) = &mut self.awaited {
            for event_key in &new {
                awaited.remove(event_key);
            }
        }
        new.iter()
            .any(|event_key| matches!(event_key, EventKey::Judged(_)))
    }

    /// Returns whether a replica that has read only this stream would lack the submission at this
    /// point.
    pub(super) fn lacks(&self, submission: SubmissionId) -> bool {
        !self.shown.has(EventKey::Accepted(submission))
    }

    /// Republishes the missing events once the stream has been read to its former end. Returns
    /// whether all of them have been read back, which ends the repair.
    ///
    /// # Errors
    /// Returns [`Detached`] if the store, the broker or the stream fails.
    pub(super) async fn go_on(&mut self, shared: &Arc<Shared>) -> Result<bool, Detached> {
        // Commits come first, because the records of one that is undone must not be republished.
        if self.reached < self.until || !self.commits.go_on(shared).await? {
            return Ok(false);
        }
        match &self.awaited {
            Some((since, missing)) if !missing.is_empty() => match since.elapsed() {
                long if long > COMES_BACK => Err(Detached::Silent),
                _ => Ok(false),
            },
            Some(_) if !self.has_skipped_verdict => Ok(true),
            _ => {
                let missing = self.publish(shared).await?;
                let is_done = missing.is_empty();
                self.awaited = Some((Instant::now(), missing));
                self.has_skipped_verdict = false;
                Ok(is_done)
            }
        }
    }

    /// Republishes the events that were not seen in the stream, and returns them.
    async fn publish(&self, shared: &Arc<Shared>) -> Result<HashSet<EventKey>, Detached> {
        let log = shared.store.log();
        // Records precede the events, because they control access to them.
        let records = shared.store.records(None);
        let mut records = records.map_err(|error| Detached::Store(error.to_string()))?;
        let event_key = |set: &RecordSet| EventKey::Record(set.hash());
        records.retain(|set| {
            set.written_at() >= self.horizon.time() && !self.shown.has(event_key(set))
        });
        let mut missing: HashSet<EventKey> = records.iter().map(event_key).collect();
        if self.horizon.seq() == 0 {
            self.publish_results(shared, &mut missing).await?;
        }
        publish_records(shared, records).await?;
        let (mut cursor, mut amendments) = (self.horizon.seq(), Vec::new());
        loop {
            let events = log.read(cursor, CHUNK);
            let events = events.map_err(|error| Detached::Store(error.to_string()))?;
            let Some(last) = events.last() else { break };
            cursor = last.seq;
            let mut sending = Vec::new();
            for event in &events {
                if let Event::Amended(amendment) = &event.event {
                    amendments.push((**amendment).clone());
                }
                if let Some((event_key, messages)) = self.lacking(shared, &event.event).await? {
                    missing.insert(event_key);
                    sending.push(publish_all(shared, messages, event.at));
                }
            }
            let mut sent = stream::iter(sending).buffered(MAX_IN_FLIGHT);
            while let Some(sent) = sent.next().await {
                sent?;
            }
        }
        self.publish_amendments(shared, amendments, &mut missing)
            .await?;
        metrics::counter!("gavel_stream_repaired_total").increment(missing.len() as u64);
        let repaired = missing.len();
        tracing::warn!(
            repaired,
            "republished the events that were missing from the stream"
        );
        Ok(missing)
    }

    /// Republishes the results of deleted submissions, and adds them to `missing`. They precede the
    /// records of contests, so that a new gateway has them when it builds a scoreboard.
    async fn publish_results(
        &self,
        shared: &Shared,
        missing: &mut HashSet<EventKey>,
    ) -> Result<(), Detached> {
        let mut after = None;
        loop {
            let rows = shared.store.kept_rows(after.as_ref(), CHUNK);
            let rows = rows.map_err(|error| Detached::Store(error.to_string()))?;
            after = rows.last().cloned();
            if rows.is_empty() {
                return Ok(());
            }
            let message = StreamMessage::Results(rows);
            let key = EventKey::Record(ContentHash::of(&message.body()));
            if !self.shown.has(key) {
                missing.insert(key);
                publish(shared, &message, shared.clock.now()).await?;
            }
        }
    }

    /// Republishes the amendments that the stream lacks, and adds them to `missing`. They follow
    /// all verdicts, and those of one rejudging stay in one message.
    async fn publish_amendments(
        &self,
        shared: &Shared,
        mut all: Vec<Amendment>,
        missing: &mut HashSet<EventKey>,
    ) -> Result<(), Detached> {
        // An amendment counts only after its verdicts, which may be older than the horizon.
        for judgement in all.iter().flat_map(Amendment::needs) {
            let key = EventKey::Judged(judgement);
            if self.shown.has(key) || missing.contains(&key) {
                continue;
            }
            let verdict = verdict_event(&shared.store, judgement);
            if let Some(verdict) = verdict.map_err(|error| Detached::Store(error.to_string()))?
                && let Some((key, messages)) = self.lacking(shared, &verdict.event).await?
            {
                missing.insert(key);
                publish_all(shared, messages, verdict.at).await?;
            }
        }
        let will_be_there = |key| self.shown.has(key) || missing.contains(&key);
        all.retain(|it| {
            !self.shown.has(EventKey::of_amendment(it))
                && it.is_due(&[], |id| will_be_there(EventKey::Judged(id)))
        });
        missing.extend(all.iter().map(EventKey::of_amendment));
        for together in all.chunk_by(|one, next| one.id == next.id) {
            let message = StreamMessage::Amended(Amendments {
                amendments: together.to_vec(),
                restored: true,
            });
            publish(shared, &message, together[0].at).await?;
        }
        Ok(())
    }

    /// If the stream lacks an event, returns its messages, with its large files first.
    pub(super) async fn lacking(
        &self,
        shared: &Shared,
        event: &Event,
    ) -> Result<Option<(EventKey, Vec<StreamMessage>)>, Detached> {
        let event_key = match event {
            Event::SubmissionAccepted(submission) => EventKey::Accepted(submission.id),
            Event::Judged(report) => EventKey::Judged(report.judgement),
            _ => return Ok(None),
        };
        if self.shown.has(event_key) {
            return Ok(None);
        }
        // Events of the log lack the sources and outputs that are in the object store.
        let id = event.submission();
        let Some(submission) = read(shared, move |it| it.submission(id)).await? else {
            return Ok(None);
        };
        let (large, message) = match event {
            Event::SubmissionAccepted(_) => {
                let (mut envelope, large) = Envelope::pack(submission);
                let note = shared.store.note(id);
                let note = note.map_err(|error| Detached::Store(error.to_string()))?;
                if let Some(note) = note.and_then(|note| JobNote::read(&note)) {
                    (envelope.reply, envelope.traceparent) = (note.reply, note.traceparent);
                }
                shared.turns.remember(&mut envelope);
                envelope.restored = true;
                (large, StreamMessage::Accepted(Box::new(envelope)))
            }
            Event::Judged(report) => {
                let (mut of, large) = Envelope::pack(submission);
                of.restored = true;
                if self.shown.has_other(&of) {
                    return Ok(None);
                }
                let judgement = report.judgement;
                let Some(report) = read(shared, move |it| it.judgement(judgement)).await? else {
                    return Ok(None);
                };
                (
                    large,
                    StreamMessage::Judged(Box::new(Judged { report, of })),
                )
            }
            _ => return Ok(None),
        };
        let artifacts = large.into_iter().map(StreamMessage::Artifact);
        Ok(Some((event_key, artifacts.chain([message]).collect())))
    }
}

/// Reads a submission or a verdict. A damaged one is left out, so that the repair can end.
async fn read<T: Send + 'static>(
    shared: &Shared,
    query: impl FnOnce(&Store) -> Result<Option<T>, StoreError> + Send + 'static,
) -> Result<Option<T>, Detached> {
    match shared.store.fetching(query).await {
        Err(error) if error.is_of_a_record() => {
            tracing::error!(%error, "a damaged event is not republished");
            Ok(None)
        }
        found => found.map_err(|error| Detached::Store(error.to_string())),
    }
}

/// Republishes records to the stream only.
pub(crate) async fn publish_records(shared: &Shared, sets: Vec<RecordSet>) -> Result<(), Detached> {
    let now = shared.clock.now();
    let send = |set| publish_all(shared, vec![StreamMessage::Record(set)], now);
    stream::iter(sets)
        .map(send)
        .buffered(MAX_IN_FLIGHT)
        .try_collect()
        .await
}

/// Publishes the messages of one event in order.
async fn publish_all(
    shared: &Shared,
    messages: Vec<StreamMessage>,
    at: judging::ids::Timestamp,
) -> Result<(), Detached> {
    for message in messages {
        publish(shared, &message, at).await?;
    }
    Ok(())
}

/// Publishes a message to the stream only.
pub(crate) async fn publish(
    shared: &Shared,
    message: &StreamMessage,
    at: judging::ids::Timestamp,
) -> Result<(), Detached> {
    let message = shared.stream_only(message, at);
    let published =
        crate::messages::publish_fitting(&shared.publisher, message, REPUBLISH_TIMEOUT).await;
    published.map_err(|error| Detached::Repair(error.to_string()))
}
