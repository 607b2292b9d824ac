//! Sends verdicts to producers as they arrive on the stream. The decision logic is in
//! [`crate::rules::replies`].
//!
//! A stored cursor follows the event log. Verdicts that were stored but possibly not sent when this
//! gateway stopped are sent when it starts again.

use std::sync::Arc;
use std::time::Duration;

use actors::clock::Clock;
use actors::event_log::{EventLog, LogError};
use actors::store::Store;
use actors::supervision::Faults;
use judging::events::Event;
use judging::ids::{JudgementId, SubmissionId, Timestamp};
use judging::judgements::VerdictReport;
use parking_lot::Mutex;

use super::amqp::traced;
use super::verdict_reply;
use crate::gateway::{Leading, Members};
use crate::messages::{JobNote, ReplyTo, StreamMessage};
use crate::publisher::Publisher;
use crate::rules::Millis;
use crate::rules::replies::{Address, Replies};

/// A verdict older than this many milliseconds is assumed to have been sent already. Such verdicts
/// appear when a replica is rebuilt or reads the stream again. An outage of all gateways must be
/// shorter than this, and clock skew much smaller.
const MAX_REPLY_AGE_MS: i64 = 3_600_000;
/// The interval between checks for gateways that have left.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The number of events per read.
const CHUNK: usize = 256;

/// The dependencies of [`VerdictSender`].
pub struct VerdictSenderParts {
    /// Publishes the replies.
    pub publisher: Publisher,
    /// The store that holds the verdicts.
    pub store: Store,
    /// The live members of the cluster.
    pub members: Arc<Members>,
    /// Whether this gateway is the leader.
    pub leading: Leading,
    /// The clock.
    pub clock: Arc<dyn Clock>,
    /// The name of this gateway.
    pub name: String,
    /// Injected faults.
    pub faults: Faults,
}

/// Sends verdicts to the producers that wait for them. Cheap to clone.
#[derive(Clone)]
pub struct VerdictSender {
    parts: Arc<VerdictSenderParts>,
    replies: Arc<Mutex<Replies<ReplyTo>>>,
    /// The last sequence number of the log at startup. Later verdicts go through [`Self::heard`].
    began_at: u64,
}

impl VerdictSender {
    /// Creates an instance without pending replies.
    #[must_use]
    pub fn new(parts: VerdictSenderParts) -> Self {
        Self {
            replies: Arc::new(Mutex::new(Replies::new(&parts.name))),
            began_at: parts.store.log().last_seq(),
            parts: Arc::new(parts),
        }
    }

    fn now(&self) -> Millis {
        self.parts.clock.monotonic_ms()
    }

    /// Handles a stream message that has been stored. `at` is when it was written, and `is_new` is
    /// false for a duplicate.
    pub fn heard(&self, message: &StreamMessage, at: Timestamp, is_new: bool) {
        match message {
            StreamMessage::Accepted(envelope) if is_new => {
                if let Some(to) = envelope.reply.clone() {
                    let via = envelope.via.clone();
                    let mut replies = self.replies.lock();
                    replies.wants(envelope.id(), Address { to, via });
                }
            }
            StreamMessage::Judged(judged) if is_new => {
                let judgement = judged.report.judgement;
                if self.parts.clock.now().0.saturating_sub(at.0) > MAX_REPLY_AGE_MS {
                    self.replies.lock().settled(judgement.submission);
                    return;
                }
                let named = judged.of.reply.clone();
                let via = judged.of.via.clone();
                let named = named.map(|to| Address { to, via });
                let own = self.replies.lock().judged(judgement, named, self.now());
                for to in own {
                    self.parts.faults.deadly("reply-due");
                    self.notify(to, &judged.report, judged.of.traceparent.as_deref());
                }
            }
            _ => {}
        }
    }

    /// Handles a repeated request, which may name a different reply queue. Returns the verdict if
    /// there is one, and otherwise records where to send it.
    #[must_use]
    pub fn wanted(&self, submission: SubmissionId, to: ReplyTo) -> Option<VerdictReport> {
        // Register the address before reading the store, so that a concurrent verdict finds it.
        let address = Address {
            to: to.clone(),
            via: self.parts.name.clone(),
        };
        self.replies.lock().wants(submission, address);
        let verdict = self.parts.store.latest_judgement(submission).ok()??;
        self.replies.lock().delivered(submission, &to);
        Some(verdict)
    }

    fn notify(&self, to: ReplyTo, report: &VerdictReport, traceparent: Option<&str>) {
        let reply = traced(verdict_reply(&to, report), traceparent);
        if !self.parts.publisher.notify(reply) {
            let now = self.now();
            self.replies.lock().again(report.judgement, to, now);
        }
    }

    fn send_late(&self, judgement: JudgementId, to: ReplyTo) {
        match self.parts.store.judgement(judgement) {
            Ok(Some(report)) => self.notify(to, &report, None),
            Ok(None) => {}
            Err(error) => {
                tracing::warn!(%judgement, %error, "failed to read a verdict for a producer; retrying");
                let now = self.now();
                self.replies.lock().again(judgement, to, now);
            }
        }
    }

    /// Sends the verdicts between the stored cursor and the start of this process.
    async fn resume(&self, follower: &str) -> Result<(), LogError> {
        let VerdictSenderParts { store, clock, .. } = &*self.parts;
        let failed = |error: actors::store::StoreError| LogError::Failed(error.to_string());
        let Some(mut cursor) = store.cursor(follower).map_err(failed)? else {
            return store.move_cursor(follower, self.began_at).await;
        };
        while cursor < self.began_at {
            let events = store.log().read(cursor, CHUNK)?;
            cursor = events.last().map_or(self.began_at, |last| last.seq);
            for one in events.iter().filter(|one| one.seq <= self.began_at) {
                if let Event::Judged(report) = &one.event
                    && clock.now().0.saturating_sub(one.at.0) <= MAX_REPLY_AGE_MS
                    && let Some(note) = store.note(report.judgement.submission).map_err(failed)?
                    && let Some(note) = JobNote::read(&note)
                    && let Some(to) = note.reply
                {
                    self.notify(to, report, note.traceparent.as_deref());
                }
            }
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    /// Sends the replies that were missed before this gateway started or by other gateways. Never
    /// returns.
    pub async fn run(&self) {
        let VerdictSenderParts {
            members,
            leading,
            name,
            store,
            publisher,
            ..
        } = &*self.parts;
        let follower = format!("replies/{name}");
        while let Err(error) = self.resume(&follower).await {
            tracing::warn!(%error, "failed to look for unsent verdicts; retrying");
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        let mut cursor = 0;
        loop {
            // A verdict reaches `heard` shortly after it is stored.
            let heard = store.log().last_seq();
            tokio::time::sleep(POLL_INTERVAL).await;
            let now = self.now();
            // A gateway that does not receive its own announcements cannot know which others have
            // left.
            let hears = members.has_gateway(name);
            let is_there = |via: &str| !hears || members.has_gateway(via);
            let leads = leading.is_leader(now);
            let due = self.replies.lock().due(leads, is_there, now);
            let is_done = due.is_empty() && publisher.is_flushed();
            if is_done && heard != cursor && store.move_cursor(&follower, heard).await.is_ok() {
                cursor = heard;
            }
            for (judgement, to) in due {
                self.send_late(judgement, to);
            }
        }
    }
}
