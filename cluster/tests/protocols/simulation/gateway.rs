//! A simulated gateway. It accepts submissions, folds the stream, sweeps, repairs, handles dead
//! letters and serves watchers. Its decisions come from `cluster::rules`.

use std::collections::{BTreeMap, HashMap};

use crate::model::{Folded, State};
use actors::pool::PoolKind;
use cluster::rules::Millis;
use cluster::rules::delivery::delivery_count_if_dead_lettered_early;
use cluster::rules::journal::UnackedJournalEntries;
use cluster::rules::leadership::{Leadership, TICK_INTERVAL};
use cluster::rules::passing::HeldDeadLetter;
use cluster::rules::presence::{Presence, Role};

use cluster::rules::sweeper::{LostJobSweeper, SweepAction, SweeperConfig};
use judging::ids::JudgementId;

use crate::simulation::asks::Asks;
use crate::simulation::broker::{BrokerMessage, Entry, Op, Queue, Route};
use crate::simulation::core::{Core, Event, Who};
use crate::simulation::mutation::Mutation;
use crate::simulation::replica::Replica;
use crate::simulation::stream_events::{
    Body, EventId, Job, Message, Shared, StreamEvent, Verdict, internal_error, priority,
};
use crate::simulation::watching::Watchers;

/// A gateway's timers.
#[derive(Debug)]
pub(crate) enum GatewayTimer {
    Connect,
    Tick,
    Second,
    /// A batch is on disk now.
    Durable {
        consumer: u64,
        entries: Vec<Entry>,
    },
    /// Look for a history.
    Join,
}

/// A publish that is not confirmed within this time has an unknown outcome.
const CONFIRM_WITHIN: Millis = 10_000;

/// The state of a gateway's stream consumer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reading {
    No,
    Probing,
    /// Attached. The first delivery still has to be checked against the probe's result.
    Attached {
        last: Option<u64>,
    },
    Yes,
    /// The stream does not continue the replica.
    Joining,
}

/// The purpose of a publish.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Purpose {
    Ask(EventId),
    /// The verdict for a dead letter, whose delivery is then acknowledged in this session.
    Burial {
        session: u64,
        tag: u64,
    },
}

/// One gateway. Only `replica` survives the death of the process.
pub(crate) struct Gateway {
    pub(crate) index: usize,
    pub(crate) life: u32,
    pub(crate) alive: bool,
    pub(crate) session: Option<u64>,
    pub(crate) replica: Replica,
    pub(crate) reading: Reading,
    pub(crate) consumer: u64,

    pub(crate) asks: Asks,
    pub(crate) watchers: Watchers,
    pub(crate) publishing: BTreeMap<u64, (Millis, Purpose)>,
    /// Jobs that were passed on, by their tags.
    pub(crate) resting: BTreeMap<u64, (Job, HeldDeadLetter)>,
    pub(crate) presence: Presence<usize>,
    sweeper: LostJobSweeper,
    leadership: Leadership,
    journal: UnackedJournalEntries,
    journal_bodies: HashMap<u64, Shared>,
}

fn sweeper(replica: &State<Verdict>, now: Millis) -> LostJobSweeper {
    let mut sweeper = LostJobSweeper::new(SweeperConfig {
        judgement_limit: 10_000,
        ..SweeperConfig::default()
    });
    for judgement in replica.pending() {
        let payload = replica.submissions[&judgement.submission].payload;
        sweeper.track(judgement, priority(payload), PoolKind::Container, now);
    }
    sweeper
}

impl Gateway {
    pub(crate) fn new(index: usize, life: u32, replica: Replica, now: Millis) -> Self {
        Self {
            index,
            life,
            alive: true,
            session: None,
            sweeper: sweeper(&replica.state, now),
            replica,
            reading: Reading::No,
            consumer: 0,

            asks: Asks::default(),
            watchers: Watchers::default(),
            publishing: BTreeMap::new(),
            resting: BTreeMap::new(),
            leadership: Leadership::default(),
            presence: Presence::new(15_000),
            journal: UnackedJournalEntries::default(),
            journal_bodies: HashMap::new(),
        }
    }

    pub(crate) fn start(&mut self, core: &mut Core) {
        self.wake(GatewayTimer::Connect, 1, core);
        self.wake(GatewayTimer::Tick, TICK_INTERVAL, core);
        self.wake(GatewayTimer::Second, 1000, core);
    }

    pub(crate) fn wake(&self, timer: GatewayTimer, delay: Millis, core: &mut Core) {
        core.after(
            delay,
            Event::Gateway {
                index: self.index,
                life: self.life,
                timer,
            },
        );
    }

    pub(crate) fn who(&self) -> Who {
        Who::Gateway(self.index)
    }

    /// Returns whether the gateway is attached, caught up as far as it knows, and has handed over.
    pub(crate) fn is_settled(&self) -> bool {
        self.alive
            && self.session.is_some()
            && self.reading == Reading::Yes
            && self.replica.previous.is_empty()
    }

    pub(crate) fn is_idle(&self) -> bool {
        let waits = !self.asks.is_empty() || !self.resting.is_empty();
        !waits && self.journal.is_empty() && self.publishing.is_empty()
    }

    pub(crate) fn connected(&mut self, session: u64, core: &mut Core) {
        self.session = Some(session);
        self.reading = Reading::Probing;
        core.ask(self.who(), session, Op::Probe);
        core.ask(self.who(), session, Op::Consume);
    }

    pub(crate) fn disconnected(&mut self, core: &mut Core) {
        self.session = None;
        self.reading = Reading::No;

        self.consumer += 1;
        self.publishing.clear();
        self.resting.clear();
        self.journal = UnackedJournalEntries::default();
        self.journal_bodies.clear();
        self.leadership.resign();
        let delay = core.random.between(200, 1500);
        self.wake(GatewayTimer::Connect, delay, core);
    }

    pub(crate) fn receive_message(&mut self, word: BrokerMessage, core: &mut Core) {
        match word {
            BrokerMessage::Confirm(token) => self.answered(token, true, core),
            BrokerMessage::Nack(token) => self.answered(token, false, core),
            BrokerMessage::Delivered {
                queue: Queue::Dead,
                tag,
                count,
                message,
            } => match delivery_count_if_dead_lettered_early(Some(count.into())) {
                None => self.bury(tag, &message, core),
                Some(deliveries) => {
                    let mut message = Message::clone(&message);
                    message.history.get_or_insert_default().deliveries = deliveries;
                    self.take_over(tag, &message, core);
                }
            },
            BrokerMessage::Delivered {
                queue: Queue::Passed,
                tag,
                message,
                ..
            } => self.take_over(tag, &message, core),
            BrokerMessage::Delivered { tag, message, .. } => self.journaled(tag, message, core),
            BrokerMessage::Last(last) => self.probed(last, core),
            BrokerMessage::Batch { consumer, entries } => self.batch(consumer, entries, core),
            BrokerMessage::Ticked => self.leadership.record_tick(core.now),
            BrokerMessage::Heartbeat { host, running } => {
                let name = format!("{host:?}");
                let state = running.len();
                self.presence.record_announcement(
                    Role::Judgehost,
                    &name,
                    uuid::Uuid::nil(),
                    state,
                    core.now,
                );
                self.sweeper.record_running(&name, &running, core.now);
            }
            BrokerMessage::Empty(_) | BrokerMessage::Depths(_) | BrokerMessage::Wake => {}
        }
    }

    pub(crate) fn timer(&mut self, timer: GatewayTimer, core: &mut Core) {
        match timer {
            GatewayTimer::Connect | GatewayTimer::Join => {}
            GatewayTimer::Tick => {
                if let Some(session) = self.session {
                    core.ask(self.who(), session, Op::Tick);
                }
                self.wake(GatewayTimer::Tick, TICK_INTERVAL, core);
            }
            GatewayTimer::Second => {
                self.second(core);
                self.wake(GatewayTimer::Second, 1000, core);
            }
            GatewayTimer::Durable { consumer, entries } => self.durable(consumer, &entries, core),
        }
    }

    fn journaled(&mut self, tag: u64, message: Shared, core: &mut Core) {
        let (name, folded) = match (&message.body, message.stream_event()) {
            (Body::Record(set), _) => (
                crate::simulation::records::name(set),
                self.replica.has_record(set),
            ),
            (_, Some(stream_event)) => (
                EventId::of(&stream_event).name(),
                self.replica.state.has(&stream_event),
            ),
            (_, None) => return,
        };
        if self.journal.record_delivery(tag, &name, folded, core.now) {
            self.acknowledge(tag, core);
        } else {
            self.journal_bodies.insert(tag, message);
        }
    }

    fn acknowledge(&mut self, tag: u64, core: &mut Core) {
        if let Some(session) = self.session {
            core.ask(self.who(), session, Op::Ack(tag));
        }
    }

    fn batch(&mut self, consumer: u64, entries: Vec<Entry>, core: &mut Core) {
        if consumer != self.consumer || !self.recognised(entries.first(), core) {
            return;
        }
        if core.broken(Mutation::EchoBeforeDurable) {
            self.echo_early(&entries, core);
        }
        let slow = core.random.permille(30);
        let delay = core.random.between(1, if slow { 400 } else { 8 });
        self.wake(GatewayTimer::Durable { consumer, entries }, delay, core);
    }

    fn echo_early(&mut self, entries: &[Entry], core: &mut Core) {
        for stream_event in entries
            .iter()
            .filter_map(|entry| entry.message.stream_event())
        {
            let id = EventId::of(&stream_event);
            if self.asks.get_mut(id).is_some_and(|ask| ask.confirmed) {
                self.settle_ask(id, core);
            }
        }
    }

    fn durable(&mut self, consumer: u64, entries: &[Entry], core: &mut Core) {
        if consumer != self.consumer {
            return;
        }
        for entry in entries {
            if let Body::Record(set) = &entry.message.body {
                self.fold_record(entry, set, core);
            }
            let Some(stream_event) = entry.message.stream_event() else {
                continue;
            };
            let reached = self.replica.position.as_ref().map(|at| at.offset);
            let (id, folded) = if reached.is_some_and(|reached| entry.offset <= reached) {
                (EventId::of(&stream_event), Folded::Duplicate)
            } else {
                self.replica.fold(entry, stream_event.clone(), core)
            };
            self.folded(id, &stream_event, folded, core);
        }

        self.watchers.show(self.index, &self.replica, core);
        if let Some(session) = self.session {
            core.ask(self.who(), session, Op::Credit(consumer));
        }
    }

    pub(crate) fn leaves_journal(&mut self, name: &str, core: &mut Core) {
        for tag in self.journal.record_applied(name) {
            self.journal_bodies.remove(&tag);
            self.acknowledge(tag, core);
        }
    }

    fn folded(&mut self, id: EventId, stream_event: &StreamEvent, folded: Folded, core: &mut Core) {
        self.leaves_journal(&id.name(), core);
        if folded == Folded::Applied {
            let due: Vec<JudgementId> = self
                .replica
                .state
                .submissions
                .get(&stream_event.submission())
                .map(|entry| {
                    entry
                        .verdicts
                        .iter()
                        .filter(|(_, verdict)| verdict.is_none())
                })
                .into_iter()
                .flatten()
                .map(|(generation, _)| JudgementId {
                    submission: stream_event.submission(),
                    generation: *generation,
                })
                .collect();
            let payload = self
                .replica
                .payload(stream_event.submission())
                .unwrap_or_default();
            for judgement in due {
                self.sweeper
                    .track(judgement, priority(payload), PoolKind::Container, core.now);
            }
            if let StreamEvent::Judged { judgement, .. } = stream_event {
                self.sweeper.record_verdict(*judgement, core.now);
            }
        }
        let early = core.broken(Mutation::AnswerBeforeConfirm);
        if self
            .asks
            .get_mut(id)
            .is_some_and(|ask| ask.confirmed || early)
        {
            self.settle_ask(id, core);
        }
    }

    fn second(&mut self, core: &mut Core) {
        for id in self.asks.due(self.index, core) {
            self.publish_ask(id, core);
        }
        if self.session.is_none() {
            return;
        }
        let unanswered = |sent: Millis| core.now.saturating_sub(sent) >= CONFIRM_WITHIN;
        let late = self
            .publishing
            .iter()
            .filter(|(_, (sent, _))| unanswered(*sent));
        for token in late.map(|(token, _)| *token).collect::<Vec<_>>() {
            self.answered(token, false, core);
        }
        for tag in self.journal.due_for_republish(core.now) {
            if let Some(message) = self.journal_bodies.get(&tag) {
                let body = message.body.clone();
                self.publish(Route::Repair, body, None, core);
            }
        }
        self.hand_over(core);
        self.write_record(core);
        self.look_after(core);
        if let Some(session) = self.session {
            let resting = self.resting.values().map(|(job, _)| job.judgement);
            core.ask(self.who(), session, Op::Heartbeat(resting.collect()));
        }
        self.sweep(core);
    }

    fn sweep(&mut self, core: &mut Core) {
        let leads = self.leadership.is_leader(core.now);
        for sweep in self.sweeper.take_due(core.now, leads) {
            if core.broken(Mutation::NoSweeper) {
                continue;
            }
            match sweep {
                SweepAction::Resend(judgement) => {
                    let Some(payload) = self.replica.payload(judgement.submission) else {
                        continue;
                    };
                    core.check.counts.resends += 1;
                    let job = Body::Job(Job { judgement, payload });
                    self.publish(Route::JobOnly(priority(payload)), job, None, core);
                }
                SweepAction::GiveUp(judgement) if !core.broken(Mutation::DeadLettersIgnored) => {
                    let payload = self.replica.payload(judgement.submission);
                    let verdict = internal_error(judgement, payload.unwrap_or_default());
                    self.publish(Route::Event, Body::StreamEvent(verdict), None, core);
                }
                SweepAction::GiveUp(_) => {}
            }
        }
    }

    /// Rebuilds the sweeper after a peer's snapshot was imported.
    pub(crate) fn rebuilt(&mut self, now: Millis) {
        self.sweeper = sweeper(&self.replica.state, now);
    }
}
