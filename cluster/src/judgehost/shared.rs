//! What the parts of a judgehost share: what waits in the broker, what is in hand, what is being judged.
//!
//! **Invariants**: a judgement is in hand at most once, however often it is delivered: a second delivery only takes the place of the
//! first one's acknowledgement; every delivery is acknowledged, given back or lost with its channel, never forgotten.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use actors::clock::Clock;
use actors::job_source::Job;
use actors::pool::PoolKind;
use actors::supervision::Faults;
use futures_util::future::BoxFuture;
use judging::ids::{JudgementId, LanguageId, UserId};
use judging::packages::ProblemPackage;
use judging::submissions::Priority;
use lapin::Acker;
use lapin::options::{BasicAckOptions, BasicNackOptions, BasicRejectOptions};
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::{Notify, watch};

use super::link::Link;
use super::outbox::Outbox;
use super::shelf::Shelf;
use crate::broker::Broker;
use crate::messages::Envelope;
use crate::publisher::Publisher;
use crate::rules::Millis;
use crate::rules::delivery::{Origin, Pull, PullOrder, Slots, Waiting};
use crate::rules::host_health::HostHealth;
use crate::rules::passing::Passed;
use crate::topology::{JobQueue, Topology};
use crate::transfer::Transfer;

/// What this host lacks to judge a user's program in a language for a problem, as far as can be told before it is begun; without a
/// package, as far as can be told without it.
pub type Lacks =
    Arc<dyn Fn(&UserId, &LanguageId, Option<&ProblemPackage>) -> Option<String> + Send + Sync>;

/// Tries whether this host can judge.
pub type SelfTest = Arc<dyn Fn() -> BoxFuture<'static, Result<(), String>> + Send + Sync>;

/// A job that was taken from the broker and is not acknowledged yet.
pub(super) struct Held {
    pub(super) acker: Acker,
    pub(super) envelope: Arc<Envelope>,
    pub(super) origin: Origin,
    /// What happened to it before.
    pub(super) passed: Passed,
    /// The attempt it was handed out as.
    pub(super) attempt: u32,
    /// What it is judged with, if it brought that along.
    pub(super) package: Option<Arc<ProblemPackage>>,
    /// Its verdict is on its way: its slot is free.
    pub(super) leaving: bool,
}

/// Where jobs wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Place {
    Jobs(JobQueue),
    Quarantine(PoolKind),
}

#[derive(Default)]
pub(super) struct State {
    pub(super) link: Option<Arc<Link>>,
    /// What waits in the broker, as far as known.
    pub(super) ready: HashMap<JobQueue, u32>,
    pub(super) quarantined: HashMap<PoolKind, u32>,
    /// How often gateways have announced jobs there.
    pub(super) wakes: HashMap<JobQueue, u32>,
    /// Pulls under way.
    pub(super) pulls: Vec<Pull>,
    pub(super) order: PullOrder,
    /// By priority.
    pub(super) runs_are_next: [bool; 3],
    pub(super) in_hand: VecDeque<(PoolKind, Job)>,
    pub(super) held: HashMap<JudgementId, Held>,
    /// Judgements that hold no slot: their package is being fetched, or they are being passed on.
    pub(super) preparing: Vec<JudgementId>,
    pub(super) health: HostHealth,
    /// A self-test is under way.
    pub(super) testing: bool,
    /// Since when the host has taken nothing because it is not fit.
    pub(super) unfit_since: Option<Millis>,
}

pub(super) struct Shared {
    pub(super) broker: Broker,
    pub(super) topology: Topology,
    pub(super) publisher: Publisher,
    pub(super) clock: Arc<dyn Clock>,
    pub(super) name: String,
    pub(super) slots: usize,
    pub(super) kinds: Vec<PoolKind>,
    pub(super) outbox: Outbox,
    pub(super) transfer: Option<Transfer>,
    pub(super) shelf: Arc<dyn Shelf>,
    pub(super) lacks: Lacks,
    pub(super) self_test: SelfTest,
    pub(super) faults: Faults,
    pub(super) wake: Arc<Notify>,
    /// Whether the host ends: it takes nothing more.
    pub(super) stopping: watch::Sender<bool>,
    pub(super) state: Mutex<State>,
    /// Where acknowledgements are sent from.
    pub(super) runtime: Handle,
    /// Has a subscriber for each answer that is on its way.
    pub(super) answers: watch::Sender<()>,
}

impl State {
    /// How many slots are busy, for the decision what to pull next.
    pub(super) fn slots(&self, total: usize) -> Slots {
        let busy = || self.held.values().filter(|held| !held.leaving);
        Slots {
            total,
            busy: busy().count() + self.pulls.len(),
            quarantined: busy().any(|held| held.origin == Origin::Quarantine)
                || self.pulls.contains(&Pull::Quarantine),
        }
    }

    /// How many jobs wait there.
    pub(super) fn ready_in(&self, place: Place) -> u32 {
        let ready = match place {
            Place::Jobs(queue) => self.ready.get(&queue),
            Place::Quarantine(pool) => self.quarantined.get(&pool),
        };
        ready.copied().unwrap_or(0)
    }

    /// Where such a pull would find a job for these pools. Runs and submissions take turns.
    pub(super) fn place_for(&self, pools: &[PoolKind], pull: Pull) -> Option<Place> {
        let places = [false, true].into_iter().flat_map(|is_second| {
            pools.iter().map(move |&pool| match pull {
                Pull::Job(priority) => Place::Jobs(JobQueue {
                    pool,
                    priority,
                    of_runs: self.runs_are_next[priority as usize] != is_second,
                }),
                Pull::Quarantine => Place::Quarantine(pool),
            })
        });
        places.into_iter().find(|place| self.ready_in(*place) > 0)
    }

    /// How many jobs wait there, to be changed.
    pub(super) fn ready_mut(&mut self, place: Place) -> &mut u32 {
        match place {
            Place::Jobs(queue) => self.ready.entry(queue).or_default(),
            Place::Quarantine(pool) => self.quarantined.entry(pool).or_default(),
        }
    }

    /// What waits for these pools.
    pub(super) fn waiting(&self, pools: &[PoolKind]) -> Waiting {
        let any = |priority| self.place_for(pools, Pull::Job(priority)).is_some();
        Waiting {
            high: any(Priority::High),
            normal: any(Priority::Normal),
            low: any(Priority::Low),
            quarantine: self.place_for(pools, Pull::Quarantine).is_some(),
        }
    }

    /// How many jobs wait for these pools.
    pub(super) fn ready_of(&self, pools: &[PoolKind]) -> usize {
        let jobs = self
            .ready
            .iter()
            .filter(|(queue, _)| pools.contains(&queue.pool));
        let quarantined = self
            .quarantined
            .iter()
            .filter(|(pool, _)| pools.contains(pool));
        let ready = jobs
            .map(|(_, ready)| *ready)
            .chain(quarantined.map(|(_, ready)| *ready));
        ready.map(|ready| ready as usize).sum()
    }

    /// Takes a delivery in. A judgement that is here already only gets a newer acknowledgement: the older one comes back, to be sent.
    pub(super) fn hold(&mut self, pool: PoolKind, job: Job, new: Held) -> Option<Acker> {
        if let Some(held) = self.held.get_mut(&job.judgement) {
            return Some(std::mem::replace(&mut held.acker, new.acker));
        }
        self.held.insert(job.judgement, new);
        self.in_hand.push_back((pool, job));
        None
    }
}

impl Shared {
    pub(super) fn now(&self) -> Millis {
        self.clock.monotonic_ms()
    }

    /// Acknowledges, on the channel that delivered it; one that is gone has given its deliveries back already.
    pub(super) fn acknowledge(&self, acker: Acker) {
        self.answer(async move {
            if let Err(error) = acker.ack(BasicAckOptions::default()).await {
                tracing::debug!(%error, "an acknowledgement came too late");
            }
        });
    }

    /// Gives a delivery back to its queue.
    pub(super) fn requeue(&self, acker: Acker) {
        self.answer(async move {
            // From RabbitMQ 4.3 on only this uses up a delivery, and not a nack.
            let back = BasicRejectOptions { requeue: true };
            if let Err(error) = acker.reject(back).await {
                tracing::debug!(%error, "giving back came too late");
            }
        });
    }

    pub(super) fn is_stopping(&self) -> bool {
        *self.stopping.borrow()
    }

    /// Waits until the host ends.
    pub(super) async fn stopped(&self) {
        let mut stopping = self.stopping.subscribe();
        // The sender lives as long as this, so waiting cannot fail.
        let _ = stopping.wait_for(|stopping| *stopping).await;
    }

    /// Gives back the jobs that are not begun.
    pub(super) fn give_back_in_hand(&self) {
        let mut state = self.state.lock();
        let jobs: Vec<_> = state.in_hand.drain(..).collect();
        let held: Vec<_> = jobs
            .iter()
            .filter_map(|(_, job)| state.held.remove(&job.judgement))
            .collect();
        drop(state);
        held.into_iter().for_each(|held| self.requeue(held.acker));
    }

    /// Refuses a delivery that makes no sense, so that the broker puts it among the dead letters.
    pub(super) fn refuse(&self, acker: Acker) {
        self.answer(async move {
            // If this fails, the connection is gone and the broker delivers it again.
            let _ = acker.nack(BasicNackOptions::default()).await;
        });
    }

    /// Sends an answer to a delivery beside everything else.
    pub(super) fn answer(&self, answer: impl Future<Output = ()> + Send + 'static) {
        let on_its_way = self.answers.subscribe();
        self.runtime.spawn(async move {
            answer.await;
            drop(on_its_way);
        });
    }

    /// Waits until every answer is out and the broker has read them.
    pub(super) async fn answered(&self, link: Option<Arc<Link>>) {
        self.answers.closed().await;
        if let Some(link) = link {
            link.close().await;
        }
    }
}
