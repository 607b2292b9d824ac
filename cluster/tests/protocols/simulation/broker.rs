//! The modelled broker: quorum queues, one stream, single-active-consumer ticks and sessions.
//!
//! It reproduces the measured behaviour of RabbitMQ:
//!
//! - A lost session requeues its unacknowledged deliveries and increments their counts.
//! - A limit of N allows N + 1 deliveries and then dead-letters.
//! - After a nack, one of two queues may have stored the message.
//! - A stream consumer that is ahead of the end receives nothing.
//! - A stream consumer that is behind retention silently starts later.
//! - Offsets have holes.
//! - A power cut loses the tail of the stream but nothing from the queues.

use std::collections::{BTreeMap, VecDeque};

use cluster::rules::Millis;
use cluster::rules::delivery::delivery_count_if_dead_lettered_early;
use cluster::rules::replica::StartOffset;
use judging::ids::JudgementId;
use judging::submissions::Priority;

use crate::simulation::core::{Core, Who};
use crate::simulation::mutation::Mutation;
pub(crate) use crate::simulation::queues::Queue;
use crate::simulation::stream_events::{EventId, Shared};

/// Where a publish goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Route {
    /// The job queue and the stream, one key.
    Submit(Priority),
    /// The job queue alone, through the default exchange.
    JobOnly(Priority),
    /// The quarantine alone.
    Quarantine,
    /// The queue of dead letters alone.
    Passed,
    /// The journal and the stream.
    Event,
    /// The stream alone.
    Repair,
}

impl Route {
    fn leads_to_the_stream(self) -> bool {
        matches!(self, Self::Submit(_) | Self::Event | Self::Repair)
    }
}

/// A request from a process to the broker.
#[derive(Clone, Debug)]
pub(crate) enum Op {
    Publish {
        token: u64,
        route: Route,
        message: Shared,
    },
    Ack(u64),
    Requeue(u64),
    Get(Queue),
    Depths,
    /// Consume the journal, dead letters and ticks.
    Consume,
    Probe,
    ReadStream {
        consumer: u64,
        from: StartOffset,
    },
    Credit(u64),
    Tick,
    Heartbeat(Vec<JudgementId>),
}

/// An entry of the stream.
#[derive(Clone, Debug)]
pub(crate) struct Entry {
    pub(crate) offset: u64,
    pub(crate) message: Shared,
}

/// A message from the broker to a process.
#[derive(Clone, Debug)]
pub(crate) enum BrokerMessage {
    Confirm(u64),
    Nack(u64),
    Delivered {
        queue: Queue,
        tag: u64,
        count: u32,
        message: Shared,
    },
    Empty(Queue),
    /// Whether the high, normal, low and quarantine queues have jobs.
    Depths([bool; 4]),
    Wake,
    Last(Option<u64>),
    Batch {
        consumer: u64,
        entries: Vec<Entry>,
    },
    Ticked,
    Heartbeat {
        host: Who,
        running: Vec<JudgementId>,
    },
}

#[derive(Clone, Debug)]
struct Stored {
    message: Shared,
    count: u32,
}

#[derive(Debug)]
struct Session {
    who: Who,
    consumes: bool,
    stream: Option<StreamConsumer>,
}

#[derive(Debug)]
struct StreamConsumer {
    consumer: u64,
    next: u64,
    awaiting_credit: bool,
}

/// The broker.
#[derive(Debug, Default)]
pub(crate) struct Broker {
    pub(crate) up_at: Millis,
    pub(crate) trouble: u64,
    ready: BTreeMap<Queue, VecDeque<Stored>>,
    unacked: BTreeMap<(u64, u64), (Queue, Stored)>,
    sessions: BTreeMap<u64, Session>,
    pub(crate) stream: Vec<Entry>,
    next_offset: u64,
    next_session: u64,
    next_tag: u64,
    next_consumer: usize,
}

impl Broker {
    /// Creates a broker on which `trouble` of 1,000 publishes are refused by one queue, refused by
    /// all, or never confirmed.
    pub(crate) fn with_trouble(trouble: u64) -> Self {
        Self {
            trouble,
            ..Self::default()
        }
    }

    pub(crate) fn is_up(&self, now: Millis) -> bool {
        now >= self.up_at
    }

    pub(crate) fn open(&mut self, who: Who) -> u64 {
        self.next_session += 1;
        let session = Session {
            who,
            consumes: false,
            stream: None,
        };
        self.sessions.insert(self.next_session, session);
        self.next_session
    }

    /// Closes a session. Its unacknowledged deliveries are requeued with incremented counts.
    pub(crate) fn close(&mut self, session: u64, core: &mut Core) {
        if self.sessions.remove(&session).is_none() {
            return;
        }
        let mut returned = Vec::new();
        while let Some((key, _)) = self
            .unacked
            .range((session, 0)..(session + 1, 0))
            .next_back()
        {
            let key = *key;
            returned.extend(self.unacked.remove(&key));
        }
        for (queue, stored) in returned {
            self.requeue(queue, stored, core);
        }
    }

    pub(crate) fn sessions(&self) -> Vec<(u64, Who)> {
        let each = self.sessions.iter();
        each.map(|(session, of)| (*session, of.who)).collect()
    }

    pub(crate) fn perform(&mut self, session: u64, op: Op, core: &mut Core) {
        let Some(of) = self.sessions.get_mut(&session) else {
            return;
        };
        let who = of.who;
        match op {
            Op::Publish {
                token,
                route,
                message,
            } => self.publish(session, token, route, message, core),
            Op::Ack(tag) => {
                if let Some((queue, stored)) = self.unacked.remove(&(session, tag)) {
                    core.check.acknowledged(queue, &stored.message);
                }
            }
            Op::Requeue(tag) => {
                if let Some((queue, stored)) = self.unacked.remove(&(session, tag)) {
                    self.requeue(queue, stored, core);
                }
            }
            Op::Get(queue) => {
                if !self.deliver(queue, session, who, core) {
                    core.send_to(who, session, BrokerMessage::Empty(queue));
                }
            }
            Op::Depths => {
                let waits = |queue| {
                    self.ready
                        .get(&queue)
                        .is_some_and(|ready| !ready.is_empty())
                };
                let depths = [Queue::High, Queue::Normal, Queue::Low, Queue::Quarantine].map(waits);
                core.send_to(who, session, BrokerMessage::Depths(depths));
            }
            Op::Consume => {
                of.consumes = true;
                self.push(Queue::Dead, core);
                self.push(Queue::Passed, core);
                self.push(Queue::Journal, core);
            }
            Op::Probe => {
                let last = self.stream.last().map(|entry| entry.offset);
                core.send_to(who, session, BrokerMessage::Last(last));
            }
            Op::ReadStream { consumer, from } => {
                of.stream = Some(StreamConsumer {
                    consumer,
                    next: match from {
                        StartOffset::FromStart => 0,
                        StartOffset::At(offset) => offset,
                    },
                    awaiting_credit: false,
                });
                self.feed(session, core);
            }
            Op::Credit(consumer) => {
                if let Some(stream) = &mut of.stream
                    && stream.consumer == consumer
                {
                    stream.awaiting_credit = false;
                    self.feed(session, core);
                }
            }
            Op::Tick => {
                // Only the single active consumer, which is the oldest, receives the tick.
                if let Some((session, of)) = self.sessions.iter().find(|(_, of)| of.consumes) {
                    core.send_to(of.who, *session, BrokerMessage::Ticked);
                }
            }
            Op::Heartbeat(running) => self.broadcast(who, &running, core),
        }
    }

    /// Simulates a power cut. The queues were synced to disk, but the stream was not.
    pub(crate) fn lose_power(&mut self, keep: usize) {
        self.stream.truncate(keep);
        self.next_offset = self.stream.last().map_or(0, |entry| entry.offset + 1);
    }

    /// Returns the next offset of the slowest attached consumer.
    pub(crate) fn slowest_reader(&self) -> u64 {
        let readers = self.sessions.values().filter_map(|of| of.stream.as_ref());
        readers
            .map(|reading| reading.next)
            .min()
            .unwrap_or(u64::MAX)
    }

    /// Simulates retention, which deletes whole segments from the front.
    pub(crate) fn retain(&mut self, drop_first: usize) {
        self.stream
            .drain(..drop_first.min(self.stream.len().saturating_sub(1)));
    }

    /// Counts the messages left in each queue, including unacknowledged ones.
    pub(crate) fn left(&self) -> BTreeMap<Queue, usize> {
        let mut left = BTreeMap::new();
        for (queue, ready) in &self.ready {
            *left.entry(*queue).or_default() += ready.len();
        }
        for (queue, _) in self.unacked.values() {
            *left.entry(*queue).or_default() += 1;
        }
        left.retain(|_, count| *count > 0);
        left
    }

    fn publish(
        &mut self,
        session: u64,
        token: u64,
        route: Route,
        message: Shared,
        core: &mut Core,
    ) {
        let who = self.sessions[&session].who;
        let queue = match route {
            Route::Submit(priority) | Route::JobOnly(priority) => Some(Queue::of(priority)),
            Route::Quarantine => Some(Queue::Quarantine),
            Route::Passed => Some(Queue::Passed),
            Route::Event => Some(Queue::Journal),
            Route::Repair => None,
        };
        let mut to_queue = queue.is_some();
        let mut to_stream = route.leads_to_the_stream();
        let mut reply = Some(BrokerMessage::Confirm(token));
        if core.random.permille(self.trouble) {
            match core.random.below(4) {
                0 => to_queue = false,
                1 => to_stream = false,
                2 => (to_queue, to_stream) = (false, false),
                _ => {}
            }
            reply = core
                .random
                .permille(500)
                .then_some(BrokerMessage::Nack(token));
        }
        if to_stream {
            // Occasionally skip an offset, as happens when a segment rolls over. The first message
            // ever has offset 0.
            self.next_offset += u64::from(self.next_offset > 0 && core.random.permille(150));
            let entry = Entry {
                offset: self.next_offset,
                message: message.clone(),
            };
            self.next_offset += 1;
            core.check.stored(&entry.message);
            self.stream.push(entry);
            for (session, _) in self.sessions() {
                self.feed(session, core);
            }
        }
        if let Some(queue) = queue.filter(|_| to_queue) {
            core.check.queued(&message);
            self.enqueue(queue, Stored { message, count: 0 }, core);
        }
        if let Some(reply) = reply {
            core.send_to(who, session, reply);
        }
    }

    fn enqueue(&mut self, queue: Queue, stored: Stored, core: &mut Core) {
        self.ready.entry(queue).or_default().push_back(stored);
        self.announce(queue, core);
    }

    fn announce(&mut self, queue: Queue, core: &mut Core) {
        if !queue.is_work() {
            self.push(queue, core);
            return;
        }
        for (session, who) in self.sessions() {
            // Transient, so it may be lost.
            if matches!(who, Who::Host(_)) && !core.random.permille(100) {
                core.send_to(who, session, BrokerMessage::Wake);
            }
        }
    }

    fn requeue(&mut self, queue: Queue, stored: Stored, core: &mut Core) {
        let stored = Stored {
            count: stored.count + 1,
            ..stored
        };
        if stored.count <= queue.limit() {
            self.ready.entry(queue).or_default().push_front(stored);
            self.announce(queue, core);
            return;
        }
        let next = match queue {
            Queue::Quarantine => Queue::Dead,
            _ if core.mutation == Some(Mutation::NoQuarantine) => Queue::Dead,
            _ => Queue::Quarantine,
        };
        let count = if core.keeps_counts { stored.count } else { 0 };
        if next == Queue::Dead
            && delivery_count_if_dead_lettered_early(Some(count.into())).is_none()
        {
            core.check.dead_lettered(&stored.message);
        }
        self.enqueue(next, Stored { count, ..stored }, core);
    }

    fn deliver(&mut self, queue: Queue, session: u64, who: Who, core: &mut Core) -> bool {
        let Some(stored) = self.ready.entry(queue).or_default().pop_front() else {
            return false;
        };
        self.next_tag += 1;
        // Tags count up within a session, so a tag from an old session may be valid in the next
        // one.
        let tag = match self
            .unacked
            .range((session, 0)..(session + 1, 0))
            .next_back()
        {
            _ if core.mutation != Some(Mutation::AckOnAnyChannel) => self.next_tag,
            Some(((_, last), _)) => last + 1,
            None => 1,
        };
        let word = BrokerMessage::Delivered {
            queue,
            tag,
            count: stored.count,
            message: stored.message.clone(),
        };
        self.unacked.insert((session, tag), (queue, stored));
        core.send_to(who, session, word);
        true
    }

    fn push(&mut self, queue: Queue, core: &mut Core) {
        let consumers: Vec<(u64, Who)> = self
            .sessions
            .iter()
            .filter(|(_, of)| of.consumes)
            .map(|(session, of)| (*session, of.who))
            .collect();
        while !consumers.is_empty() {
            self.next_consumer += 1;
            let (session, who) = consumers[self.next_consumer % consumers.len()];
            if !self.deliver(queue, session, who, core) {
                return;
            }
        }
    }

    /// Delivers the next entries to a consumer that has credit.
    fn feed(&mut self, session: u64, core: &mut Core) {
        let Some(of) = self.sessions.get_mut(&session) else {
            return;
        };
        let Some(reading) = of
            .stream
            .as_mut()
            .filter(|reading| !reading.awaiting_credit)
        else {
            return;
        };
        let from = self
            .stream
            .partition_point(|entry| entry.offset < reading.next);
        let count = 1 + core.random.below(16);
        let entries: Vec<Entry> = self.stream[from..].iter().take(count).cloned().collect();
        let Some(last) = entries.last() else {
            return;
        };
        reading.next = last.offset + 1;
        reading.awaiting_credit = true;
        let consumer = reading.consumer;
        core.send_to(of.who, session, BrokerMessage::Batch { consumer, entries });
    }

    fn broadcast(&self, host: Who, running: &[JudgementId], core: &mut Core) {
        for (session, of) in &self.sessions {
            if of.consumes && !core.random.permille(100) {
                let running = running.to_vec();
                core.send_to(of.who, *session, BrokerMessage::Heartbeat { host, running });
            }
        }
    }
}

/// Returns the ids of the events in a stream, including the submissions that other events imply.
pub(crate) fn events_of(stream: &[Entry]) -> std::collections::HashSet<EventId> {
    let each = stream
        .iter()
        .filter_map(|entry| entry.message.stream_event());
    each.flat_map(|stream_event| {
        [
            EventId::of(&stream_event),
            EventId::accepted(stream_event.submission()),
        ]
    })
    .collect()
}
