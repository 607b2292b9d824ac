//! A simulated judgehost. It pulls when a slot is free, judges, keeps each verdict on disk until it
//! is confirmed, and then acknowledges the job.

use std::collections::BTreeMap;

use cluster::rules::Millis;
use cluster::rules::delivery::{
    DeliveryAction, HostSlotUsage, MAX_JOB_QUEUE_DELIVERIES, NonEmptyJobQueues, PullOrder,
    PullTarget, SourceQueue, delivery_action,
};
use cluster::rules::host_health::HostHealth;
use cluster::rules::outbox::Outbox;
use cluster::rules::passing::MissingResource;
use judging::ids::JudgementId;

use crate::simulation::broker::{BrokerMessage, Op, Queue, Route};
use crate::simulation::core::{Core, Event, Who};
use crate::simulation::mutation::Mutation;
use crate::simulation::passing::OnItsWay;
use crate::simulation::stream_events::{
    Body, Job, Message, Shared, StreamEvent, Verdict, is_poison,
};

/// Slots of each host.
const SLOTS: usize = 2;

/// A judgehost's timers.
#[derive(Debug)]
pub(crate) enum HostTimer {
    Connect,
    Second,
    Finish(u64),
    /// A program crashes the whole host.
    Crash(u64),
}

/// Identifies a judged job by its judgement and content.
type Key = (JudgementId, u64);

/// The state that survives a host's death: its verdicts, and whether they were confirmed.
pub(crate) type Disk = BTreeMap<Key, (Verdict, bool)>;

#[derive(Clone, Debug)]
struct Run {
    job: Job,
    session: u64,
    tag: u64,
    quarantined: bool,
}

/// One judgehost.
pub(crate) struct Judgehost {
    pub(crate) index: usize,
    pub(crate) life: u32,
    pub(crate) alive: bool,
    pub(crate) session: Option<u64>,
    pub(crate) disk: Disk,
    /// The time until which its sandbox backends fail.
    pub(crate) sick_until: Millis,
    pub(crate) draining: bool,
    pub(crate) health: HostHealth,
    outbox: Outbox<Key>,
    order: PullOrder,
    waiting: NonEmptyJobQueues,
    pulling: bool,
    runs: BTreeMap<u64, Run>,
    next_run: u64,
    publishing: BTreeMap<u64, Key>,
    /// Jobs being passed on, by publish token.
    pub(crate) passing: BTreeMap<u64, OnItsWay>,
    /// Deliveries to acknowledge when this verdict is confirmed.
    acks: BTreeMap<Key, Vec<(u64, u64)>>,
}

impl Judgehost {
    pub(crate) fn new(index: usize, life: u32, disk: Disk, now: Millis) -> Self {
        let mut outbox = Outbox::new(SLOTS);
        for (key, _) in disk.iter().filter(|(_, (_, confirmed))| !confirmed) {
            outbox.put(*key, now);
        }
        Self {
            index,
            life,
            alive: true,
            session: None,
            disk,
            sick_until: 0,
            draining: false,
            health: HostHealth::default(),
            outbox,
            order: PullOrder::default(),
            waiting: NonEmptyJobQueues::default(),
            pulling: false,
            runs: BTreeMap::new(),
            next_run: 0,
            publishing: BTreeMap::new(),
            passing: BTreeMap::new(),
            acks: BTreeMap::new(),
        }
    }

    pub(crate) fn start(&mut self, core: &mut Core) {
        self.wake(HostTimer::Connect, 1, core);
        self.wake(HostTimer::Second, 1000, core);
    }

    fn wake(&self, timer: HostTimer, delay: Millis, core: &mut Core) {
        core.after(
            delay,
            Event::Host {
                index: self.index,
                life: self.life,
                timer,
            },
        );
    }

    pub(crate) fn wake_connect(&self, delay: Millis, core: &mut Core) {
        self.wake(HostTimer::Connect, delay, core);
    }

    fn who(&self) -> Who {
        Who::Host(self.index)
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.runs.is_empty() && self.outbox.is_empty() && self.passing.is_empty()
    }

    pub(crate) fn connected(&mut self, session: u64, core: &mut Core) {
        self.session = Some(session);
        core.ask(self.who(), session, Op::Depths);
        self.flush(core);
    }

    pub(crate) fn disconnected(&mut self, core: &mut Core) {
        self.session = None;
        self.pulling = false;
        // As in a real judgehost, each unconfirmed publish ends with an unknown outcome.
        for key in std::mem::take(&mut self.publishing).into_values() {
            self.outbox.record_unconfirmed(&key, core.now);
        }
        self.passing.clear();
        let delay = core.random.between(200, 1500);
        self.wake(HostTimer::Connect, delay, core);
    }

    pub(crate) fn receive_message(&mut self, word: BrokerMessage, core: &mut Core) {
        match word {
            BrokerMessage::Confirm(token) => self.answered(token, true, core),
            BrokerMessage::Nack(token) => self.answered(token, false, core),
            BrokerMessage::Delivered {
                queue,
                tag,
                count,
                message,
            } => {
                self.pulling = false;
                self.delivered(queue, tag, count, &message, core);
                self.pull(core);
            }
            BrokerMessage::Empty(queue) => {
                self.pulling = false;
                match queue {
                    Queue::High => self.waiting.high = false,
                    Queue::Normal => self.waiting.normal = false,
                    Queue::Low => self.waiting.low = false,
                    _ => self.waiting.quarantine = false,
                }
                self.pull(core);
            }
            BrokerMessage::Depths([high, normal, low, quarantine]) => {
                self.waiting = NonEmptyJobQueues {
                    high,
                    normal,
                    low,
                    quarantine,
                };
                self.pull(core);
            }
            BrokerMessage::Wake => self.ask(Op::Depths, core),
            BrokerMessage::Last(_)
            | BrokerMessage::Batch { .. }
            | BrokerMessage::Ticked
            | BrokerMessage::Heartbeat { .. } => {}
        }
    }

    /// Returns whether the host dies.
    pub(crate) fn timer(&mut self, timer: HostTimer, core: &mut Core) -> bool {
        match timer {
            HostTimer::Connect => {}
            HostTimer::Second => {
                let running = self.runs.values().map(|run| run.job.judgement).collect();
                self.ask(Op::Heartbeat(running), core);
                if self.health.needs_self_test() {
                    let sick = core.now < self.sick_until;
                    let outcome = if sick {
                        Err("no sandbox".to_owned())
                    } else {
                        Ok(())
                    };
                    self.health.record_self_test(outcome);
                }
                self.ask(Op::Depths, core);
                self.flush(core);
                self.pass_on_again(core);
                self.wake(HostTimer::Second, 1000, core);
            }
            HostTimer::Finish(run) => {
                self.finish(run, core);
                self.pull(core);
            }
            HostTimer::Crash(run) => return self.runs.contains_key(&run),
        }
        false
    }

    pub(crate) fn ask(&self, op: Op, core: &mut Core) {
        if let Some(session) = self.session {
            core.ask(self.who(), session, op);
        }
    }

    fn pull(&mut self, core: &mut Core) {
        let stopped = self.draining
            || self.pulling
            || self.outbox.must_stop_pulling()
            || !(self.health.may_pull() || core.broken(Mutation::NoSelfTest))
            || self.session.is_none();
        if stopped {
            return;
        }
        let slots = HostSlotUsage {
            total: SLOTS,
            busy: self.runs.len(),
            quarantined: self.runs.values().any(|run| run.quarantined),
        };
        let Some(pull) = self.order.next(slots, self.waiting, core.now) else {
            return;
        };
        let queue = match pull {
            PullTarget::Job(priority) => Queue::of(priority),
            PullTarget::Quarantine => Queue::Quarantine,
        };
        self.pulling = true;
        self.ask(Op::Get(queue), core);
    }

    fn key(job: Job, core: &Core) -> Key {
        let blind = core.broken(Mutation::OutboxIgnoresContent);
        (job.judgement, if blind { 0 } else { job.payload })
    }

    fn delivered(
        &mut self,
        queue: Queue,
        tag: u64,
        count: u32,
        message: &Message,
        core: &mut Core,
    ) {
        let (Body::Job(job), Some(session)) = (&message.body, self.session) else {
            return;
        };
        core.check.counts.redelivered += u64::from(count > 0);
        let origin = if queue == Queue::Quarantine {
            SourceQueue::Quarantine
        } else {
            SourceQueue::Job
        };
        let key = Self::key(*job, core);
        let (quarantined, attempt) =
            match delivery_action(origin, Some(count.into()), self.outbox.has(&key)) {
                DeliveryAction::RepublishStored => {
                    self.acks.entry(key).or_default().push((session, tag));
                    self.outbox.put(key, core.now);
                    return self.flush(core);
                }
                DeliveryAction::ReenterQuarantine => {
                    let mut passed = message.history.clone().unwrap_or_default();
                    passed.deliveries += MAX_JOB_QUEUE_DELIVERIES;
                    return self.pass_on(tag, *job, passed, core);
                }
                DeliveryAction::Judge { attempt } => (false, attempt),
                DeliveryAction::Quarantined { attempt } => (true, attempt),
            };
        if let Some(lack) = self.lacks(*job, core) {
            let mut passed = message.history.clone().unwrap_or_default();
            passed.deliveries += attempt - 1;
            passed.record_missing_resource(&format!("{:?}", self.who()), lack, "");
            if lack == MissingResource::Content {
                self.health.record_failed_download();
            }
            return self.pass_on(tag, *job, passed, core);
        }
        self.next_run += 1;
        let run = Run {
            job: *job,
            session,
            tag,
            quarantined,
        };
        self.runs.insert(self.next_run, run);
        let takes = core.random.between(50, 2000);
        let timer = if is_poison(job.payload) {
            HostTimer::Crash(self.next_run)
        } else {
            HostTimer::Finish(self.next_run)
        };
        self.wake(timer, takes, core);
    }

    fn finish(&mut self, run: u64, core: &mut Core) {
        let Some(run) = self.runs.remove(&run) else {
            return;
        };
        let job = run.job;
        if core.now < self.sick_until {
            self.health
                .record_failure(job.judgement.submission, "no sandbox");
            if self.session == Some(run.session) {
                self.ask(Op::Requeue(run.tag), core);
            }
            return;
        }
        self.health.record_verdict();
        let mut code = 1 + (job.payload >> 16).wrapping_add(job.judgement.generation.into()) % 5;
        if core.profile.unlike && core.random.permille(300) {
            code += 10 * core.random.between(1, 5); // a program that does not always do the same
        }
        let verdict = Verdict {
            code,
            payload: job.payload,
        };
        let key = Self::key(job, core);
        self.disk.insert(key, (verdict, false));
        self.outbox.put(key, core.now);
        self.acks
            .entry(key)
            .or_default()
            .push((run.session, run.tag));
        if core.broken(Mutation::AckBeforeConfirm) {
            self.acknowledge(key, core);
        }
        self.flush(core);
    }

    fn flush(&mut self, core: &mut Core) {
        let Some(session) = self.session else {
            return;
        };
        for key in self.outbox.take_due(core.now) {
            let Some((verdict, _)) = self.disk.get(&key) else {
                continue;
            };
            let stream_event = StreamEvent::Judged {
                judgement: key.0,
                payload: verdict.payload,
                verdict: *verdict,
            };
            let nonce = core.nonce();
            self.publishing.insert(nonce, key);
            let message = Shared::new(Message {
                nonce,
                body: Body::StreamEvent(stream_event),
                history: None,
            });
            let op = Op::Publish {
                token: nonce,
                route: Route::Event,
                message,
            };
            core.ask(self.who(), session, op);
        }
    }

    fn answered(&mut self, token: u64, confirmed: bool, core: &mut Core) {
        if self.passed_on(token, confirmed, core) {
            return;
        }
        let Some(key) = self.publishing.remove(&token) else {
            return;
        };
        if !confirmed {
            return self.outbox.record_unconfirmed(&key, core.now);
        }
        self.outbox.record_confirm(key);
        if let Some((_, confirmed)) = self.disk.get_mut(&key) {
            *confirmed = true;
        }
        self.acknowledge(key, core);
        self.pull(core);
    }

    /// Acknowledges the deliveries of a verdict, each on its own channel. A tag is meaningless on
    /// another channel.
    fn acknowledge(&mut self, key: Key, core: &mut Core) {
        for (session, tag) in self.acks.remove(&key).unwrap_or_default() {
            if self.session == Some(session) || core.broken(Mutation::AckOnAnyChannel) {
                self.ask(Op::Ack(tag), core);
            }
        }
    }
}
