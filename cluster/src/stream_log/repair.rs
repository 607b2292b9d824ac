//! Repairs a stream that lost its end or was made anew: what this replica has and the stream lacks is published again.
//!
//! **Invariants**: a repair ends only when the stream has shown everything, also over restarts (the store remembers that it is under way);
//! repeated facts have the ids they had, so every replica passes over what it knows; a fact is published again only
//! when the whole of the stream was read and did not show it. All replicas may do so at once.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use actors::event_log::EventLog;
use futures_util::{StreamExt, TryStreamExt, stream};
use judging::events::Event;
use judging::ids::SubmissionId;
use judging::records::RecordSet;

use super::Shared;
use super::detached::Detached;
use super::shown::{Fact, Shown};
use crate::messages::{Envelope, Judged, StreamMessage};
use crate::publisher::Message;

/// Facts read from the store at once.
const CHUNK: usize = 256;
/// How long one fact may take to be confirmed.
const PATIENCE: Duration = Duration::from_secs(30);
/// Facts on their way at once.
const AT_ONCE: usize = 32;
/// How long what was confirmed may take to come back until everything is begun anew.
const COMES_BACK: Duration = Duration::from_secs(30);

/// A repair under way: what the stream showed so far.
pub(super) struct Repair {
    /// The last offset when it began; `None` for an empty stream.
    until: Option<u64>,
    reached: Option<u64>,
    shown: Shown,
    /// What was published and did not come back yet, and since when.
    awaited: Option<(Instant, HashSet<Fact>)>,
    /// Whether a verdict came since then whose submission did not count yet, so that other replicas passed it over.
    passed_over: bool,
}

impl Repair {
    pub(super) fn new(until: Option<u64>) -> Self {
        Self {
            until,
            reached: None,
            shown: Shown::default(),
            awaited: None,
            passed_over: false,
        }
    }

    /// Takes note of a message of the stream. Whether it is the first verdict that the stream shows of its judgement.
    pub(super) fn saw(&mut self, message: &StreamMessage, offset: u64) -> bool {
        self.reached = Some(offset);
        let Some(new) = self.shown.take(message) else {
            self.passed_over |= matches!(message, StreamMessage::Judged(_));
            return false;
        };
        if let Some((_, awaited)) = &mut self.awaited {
            for fact in &new {
                awaited.remove(fact);
            }
        }
        new.iter().any(|fact| matches!(fact, Fact::Judged(_)))
    }

    /// Whether a replica that knows nothing but this stream would not know a submission so far.
    pub(super) fn lacks(&self, submission: SubmissionId) -> bool {
        !self.shown.has(Fact::Accepted(submission))
    }

    /// Publishes what the stream lacks, once all that it had was read. Returns whether all of it came back, which ends the repair.
    ///
    /// # Errors
    /// [`Detached`] when the store, the broker or the stream fails.
    pub(super) async fn go_on(&mut self, shared: &Arc<Shared>) -> Result<bool, Detached> {
        if self.reached < self.until {
            return Ok(false);
        }
        match &self.awaited {
            Some((since, missing)) if !missing.is_empty() => match since.elapsed() {
                long if long > COMES_BACK => Err(Detached::Silent),
                _ => Ok(false),
            },
            Some(_) if !self.passed_over => Ok(true),
            _ => {
                let missing = self.publish(shared).await?;
                let is_done = missing.is_empty();
                self.awaited = Some((Instant::now(), missing));
                self.passed_over = false;
                Ok(is_done)
            }
        }
    }

    /// Publishes what the stream did not show.
    async fn publish(&self, shared: &Arc<Shared>) -> Result<HashSet<Fact>, Detached> {
        let log = shared.store.log();
        // Records first: they say who may see the rest.
        let records = shared.store.records(None);
        let mut records = records.map_err(|error| Detached::Store(error.to_string()))?;
        let fact = |set: &RecordSet| Fact::Record(set.hash());
        records.retain(|set| !self.shown.has(fact(set)));
        let mut missing: HashSet<Fact> = records.iter().map(fact).collect();
        publish_records(shared, records).await?;
        let mut cursor = 0;
        loop {
            let events = log.read(cursor, CHUNK);
            let events = events.map_err(|error| Detached::Store(error.to_string()))?;
            let Some(last) = events.last() else { break };
            cursor = last.seq;
            let mut sending = Vec::new();
            for event in &events {
                if let Some((fact, messages)) = self.lacking(shared, &event.event)? {
                    missing.insert(fact);
                    sending.push(publish_all(shared, messages, event.at));
                }
            }
            let mut sent = stream::iter(sending).buffered(AT_ONCE);
            while let Some(sent) = sent.next().await {
                sent?;
            }
        }
        metrics::counter!("gavel_stream_repaired_total").increment(missing.len() as u64);
        let repaired = missing.len();
        tracing::warn!(repaired, "published again what the stream lacked");
        Ok(missing)
    }

    /// The messages of a fact that the stream lacks, its large files first.
    pub(super) fn lacking(
        &self,
        shared: &Shared,
        event: &Event,
    ) -> Result<Option<(Fact, Vec<StreamMessage>)>, Detached> {
        let fact = match event {
            Event::SubmissionAccepted(submission) => Fact::Accepted(submission.id),
            Event::Judged(report) => Fact::Judged(report.judgement),
            _ => return Ok(None),
        };
        if self.shown.has(fact) {
            return Ok(None);
        }
        let (large, message) = match event {
            Event::SubmissionAccepted(submission) => {
                let (mut envelope, large) = Envelope::pack(submission.as_ref().clone());
                shared.turns.remember(&mut envelope);
                envelope.restored = true;
                (large, StreamMessage::Accepted(Box::new(envelope)))
            }
            Event::Judged(report) => {
                let submission = shared.store.submission(report.judgement.submission);
                let submission = submission.map_err(|error| Detached::Store(error.to_string()))?;
                let Some(submission) = submission else {
                    return Ok(None);
                };
                let (mut of, large) = Envelope::pack(submission);
                of.restored = true;
                if self.shown.has_other(&of) {
                    return Ok(None);
                }
                let report = report.as_ref().clone();
                (
                    large,
                    StreamMessage::Judged(Box::new(Judged { report, of })),
                )
            }
            _ => return Ok(None),
        };
        let artifacts = large.into_iter().map(StreamMessage::Artifact);
        Ok(Some((fact, artifacts.chain([message]).collect())))
    }
}

/// Publishes writes of records again, to the stream alone.
pub(crate) async fn publish_records(shared: &Shared, sets: Vec<RecordSet>) -> Result<(), Detached> {
    let now = shared.clock.now();
    let send = |set| publish_all(shared, vec![StreamMessage::Record(set)], now);
    stream::iter(sets)
        .map(send)
        .buffered(AT_ONCE)
        .try_collect()
        .await
}

/// Publishes the messages of one fact, one after the other.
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

/// Publishes to the stream alone.
pub(crate) async fn publish(
    shared: &Shared,
    message: &StreamMessage,
    at: judging::ids::Timestamp,
) -> Result<(), Detached> {
    let message = Message {
        exchange: shared.topology.repair_exchange(),
        key: String::new(),
        body: message.body(),
        properties: message.properties(at),
    };
    let published = shared.publisher.publish(message, PATIENCE).await;
    published.map_err(|error| Detached::Repair(error.to_string()))
}
