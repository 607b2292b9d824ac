//! Handles accepted submissions that have no verdict. Their job is requeued up to five times and
//! then ends as a judge error, so that every accepted submission gets exactly one verdict.
//!
//! Every gateway updates its sweeper from the fold and from the judgehosts' heartbeats, but only
//! the leader acts. It compares the number of waiting jobs with the length of their queue. Queues
//! are FIFO, so if there are more jobs than messages, the oldest jobs are missing.
//!
//! **Invariants**: a job that a live host reports as running is left alone. Each judgement is swept
//! at most once per interval. A sweep is idempotent, because the first verdict wins.

use std::collections::{BTreeSet, HashMap, HashSet, VecDeque};

use actors::pool::PoolKind;
use judging::ids::JudgementId;
use judging::submissions::Priority;

use super::Millis;

/// Wait times kept per pool and priority. This is enough that a single outlier does not determine
/// the 99th percentile.
const WAITS: usize = 256;

/// The sweeper's timeouts and limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SweeperConfig {
    /// The minimum time before a job counts as lost.
    pub min_timeout: Millis,
    /// The time after which a missing job counts as lost. It doubles with each resend. A judgehost
    /// that has pulled the job announces it well within this time.
    pub missing_timeout: Millis,
    /// The maximum duration of one judgement.
    pub judgement_limit: Millis,
    /// How many times a job is requeued before the sweeper gives up.
    pub resends_max: u32,
    /// A judgehost that has been silent for this long is assumed to run nothing.
    pub host_silence: Millis,
}

impl Default for SweeperConfig {
    fn default() -> Self {
        Self {
            min_timeout: 60_000,
            missing_timeout: 6_000,
            judgement_limit: 120_000,
            resends_max: 5,
            host_silence: 15_000,
        }
    }
}

/// An action that the sweeper requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SweepAction {
    /// Republish the job directly to its queue.
    Resend(JudgementId),
    /// Publish a judge error. This is requested again in each interval until that verdict is
    /// folded.
    GiveUp(JudgementId),
}

/// What the last [`LostJobSweeper::record_queue_depth`] found out about a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Count {
    Unknown,
    MayBeQueued,
    Missing,
}

#[derive(Clone, Debug)]
struct Open {
    /// See [`queue_index`].
    queue: usize,
    accepted: Millis,
    /// The time at which the job was last queued.
    queued: Millis,
    /// The start of its timeout. It is the key in `by_age`.
    sent: Millis,
    resends: u32,
    count: Count,
    /// Whether a host was seen running it, which ended its wait.
    started: bool,
}

#[derive(Clone, Debug)]
struct Host {
    last_seen: Millis,
    running: Vec<JudgementId>,
}

/// Tracks the judgements that have no verdict yet.
#[derive(Clone, Debug)]
pub struct LostJobSweeper {
    config: SweeperConfig,
    open: HashMap<JudgementId, Open>,
    by_age: BTreeSet<(Millis, JudgementId)>,
    hosts: HashMap<String, Host>,
    waits: [VecDeque<Millis>; 9],
}

/// Returns the index of a job queue in `Sweeper::waits`.
fn queue_index(priority: Priority, pool: PoolKind) -> usize {
    let pool = match pool {
        PoolKind::Container => 0,
        PoolKind::Microvm => 1,
        PoolKind::Trusted => 2,
    };
    let priority = match priority {
        Priority::High => 0,
        Priority::Normal => 1,
        Priority::Low => 2,
    };
    pool * 3 + priority
}

impl LostJobSweeper {
    /// Creates a sweeper with no pending judgements.
    #[must_use]
    pub fn new(config: SweeperConfig) -> Self {
        Self {
            config,
            open: HashMap::new(),
            by_age: BTreeSet::new(),
            hosts: HashMap::new(),
            waits: Default::default(),
        }
    }

    /// Starts tracking a judgement that was accepted or requested again.
    pub fn track(&mut self, id: JudgementId, priority: Priority, pool: PoolKind, now: Millis) {
        if self.open.contains_key(&id) {
            return;
        }
        self.by_age.insert((now, id));
        self.open.insert(
            id,
            Open {
                queue: queue_index(priority, pool),
                accepted: now,
                queued: now,
                sent: now,
                resends: 0,
                count: Count::Unknown,
                started: false,
            },
        );
    }

    /// Records that the broker has at most `messages` of these jobs, which belong to one queue.
    pub fn record_queue_depth(&mut self, jobs: &[JudgementId], messages: usize, now: Millis) {
        let held = self.held();
        let waiting = jobs.iter().filter(|id| !held.contains(*id));
        let waiting = waiting.filter_map(|id| Some((self.open.get(id)?.queued, *id)));
        let mut waiting = Vec::from_iter(waiting);
        let missing = waiting.len().saturating_sub(messages);
        if missing < waiting.len() {
            waiting.select_nth_unstable(missing);
        }
        for (place, (_, id)) in waiting.into_iter().enumerate() {
            let Some(open) = self.open.get_mut(&id) else {
                continue;
            };
            // The order is an estimate, so only an empty queue justifies a judge error.
            if place >= missing || messages > 0 && open.resends >= self.config.resends_max {
                open.count = Count::MayBeQueued;
            } else if std::mem::replace(&mut open.count, Count::Missing) != Count::Missing {
                self.by_age.remove(&(open.sent, id));
                open.sent = now;
                self.by_age.insert((now, id));
            }
        }
    }

    /// Records that a resend failed, so that it does not count.
    pub fn record_failed_resend(&mut self, id: JudgementId) {
        if let Some(open) = self.open.get_mut(&id) {
            open.queued = open.accepted;
            open.resends = open.resends.saturating_sub(1);
        }
    }

    /// Records that a judgement has a verdict.
    pub fn record_verdict(&mut self, id: JudgementId, now: Millis) {
        let Some(open) = self.open.remove(&id) else {
            return;
        };
        self.by_age.remove(&(open.sent, id));
        // For a job that was never seen running, this is an upper bound of its wait.
        self.waited(&open, now);
    }

    /// Stops tracking a judgement without recording a wait time.
    pub fn forget(&mut self, id: JudgementId) {
        if let Some(open) = self.open.remove(&id) {
            self.by_age.remove(&(open.sent, id));
        }
    }

    /// Records the judgements that a member holds, and restarts their timeouts. A job that the
    /// member releases may be in transit to another member.
    pub fn record_running(&mut self, host: &str, ids: &[JudgementId], now: Millis) {
        for id in ids {
            if let Some(open) = self.open.get_mut(id) {
                self.by_age.remove(&(open.sent, *id));
                open.sent = now;
                self.by_age.insert((now, *id));
                let first = !std::mem::replace(&mut open.started, true);
                if first {
                    let open = Open {
                        started: false,
                        ..open.clone()
                    };
                    self.waited(&open, now);
                }
            }
        }
        let running = ids.to_vec();
        self.hosts.insert(
            host.to_owned(),
            Host {
                last_seen: now,
                running,
            },
        );
    }

    /// Returns the sweeps that are due and records them. Returns none unless `leader` is true.
    pub fn take_due(&mut self, now: Millis, leader: bool) -> Vec<SweepAction> {
        let silence = self.config.host_silence;
        self.hosts
            .retain(|_, host| now.saturating_sub(host.last_seen) < silence);
        if !leader {
            return Vec::new();
        }
        let least = self.config.missing_timeout.min(self.config.min_timeout);
        let Some(newest) = now.checked_sub(least) else {
            return Vec::new();
        };
        let running = self.held();
        let max_wait: [Millis; 9] = std::array::from_fn(|queue| self.max_wait(queue));
        let old: Vec<JudgementId> = self
            .by_age
            .range(..=(newest, LAST))
            .map(|(_, id)| *id)
            .filter(|id| !running.contains(id))
            .collect();
        old.into_iter()
            .filter_map(|id| self.sweep(id, now, &max_wait))
            .collect()
    }

    /// Returns the number of judgements without a verdict.
    #[must_use]
    pub fn outstanding(&self) -> usize {
        self.open.len()
    }

    fn held(&self) -> HashSet<JudgementId> {
        let hosts = self.hosts.values();
        hosts.flat_map(|host| &host.running).copied().collect()
    }

    fn sweep(
        &mut self,
        id: JudgementId,
        now: Millis,
        max_wait: &[Millis; 9],
    ) -> Option<SweepAction> {
        let open = self.open.get_mut(&id)?;
        // The broker needs some time to redeliver the jobs of a judgehost that has gone silent.
        let doublings = open.resends + 2 * u32::from(open.started);
        let max_wait = match open.count {
            Count::MayBeQueued => return None,
            Count::Missing => max_wait[open.queue].min(self.config.missing_timeout << doublings),
            Count::Unknown => max_wait[open.queue],
        };
        if now.saturating_sub(open.sent) < max_wait {
            return None;
        }
        self.by_age.remove(&(open.sent, id));
        open.sent = now;
        self.by_age.insert((now, id));
        if open.resends >= self.config.resends_max {
            return Some(SweepAction::GiveUp(id));
        }
        open.resends += 1;
        open.queued = now;
        Some(SweepAction::Resend(id))
    }

    /// Returns the timeout of a queue: `max(minimum, 3 x p99 of the waits + judgement limit)`.
    fn max_wait(&self, queue: usize) -> Millis {
        let mut waits: Vec<Millis> = self.waits[queue].iter().copied().collect();
        waits.sort_unstable();
        let p99 = waits.get((waits.len() * 99).div_ceil(100).saturating_sub(1));
        let waits = 3 * p99.copied().unwrap_or(0) + self.config.judgement_limit;
        waits.max(self.config.min_timeout)
    }

    /// Records a wait time. The wait of a lost job is ignored, because it is not representative and
    /// would delay the next resend.
    fn waited(&mut self, open: &Open, now: Millis) {
        if open.started || open.resends > 0 {
            return;
        }
        let waits = &mut self.waits[open.queue];
        if waits.len() >= WAITS {
            waits.pop_front();
        }
        waits.push_back(now.saturating_sub(open.accepted));
    }
}

/// Sorts after every judgement of the same age.
const LAST: JudgementId = JudgementId {
    submission: judging::ids::SubmissionId(uuid::Uuid::max()),
    generation: u32::MAX,
};

#[cfg(test)]
mod tests {
    use super::*;
    use judging::ids::SubmissionId;
    use uuid::Uuid;

    fn id(number: u128) -> JudgementId {
        JudgementId {
            submission: SubmissionId(Uuid::from_u128(number)),
            generation: 1,
        }
    }

    fn owing(numbers: &[u128]) -> LostJobSweeper {
        let mut sweeper = LostJobSweeper::new(SweeperConfig {
            judgement_limit: 10_000,
            ..SweeperConfig::default()
        });
        for number in numbers {
            sweeper.track(id(*number), Priority::Normal, PoolKind::Container, 0);
        }
        sweeper
    }

    #[test]
    fn lost_job_is_resent_once_per_interval_and_given_up_after_five_tries() {
        let mut sweeper = owing(&[1]);
        assert_eq!(sweeper.take_due(59_999, true), []);
        let mut sweeps = Vec::new();
        for second in 60..500 {
            sweeps.extend(
                sweeper
                    .take_due(second * 1000, true)
                    .into_iter()
                    .map(|sweep| (second, sweep)),
            );
        }
        let resend = |second| (second, SweepAction::Resend(id(1)));
        let give_up = |second| (second, SweepAction::GiveUp(id(1)));
        assert_eq!(
            sweeps,
            [
                resend(60),
                resend(120),
                resend(180),
                resend(240),
                resend(300),
                give_up(360),
                give_up(420),
                give_up(480),
            ]
        );
    }

    #[test]
    fn only_the_leader_resends_and_a_verdict_stops_resending() {
        let mut sweeper = owing(&[1, 2]);
        assert_eq!(sweeper.take_due(70_000, false), []);
        sweeper.record_verdict(id(1), 70_000);
        assert_eq!(
            sweeper.take_due(500_000, true),
            [SweepAction::Resend(id(2))]
        );
        sweeper.record_verdict(id(2), 500_000);
        sweeper.record_verdict(id(2), 500_001);
        assert_eq!((sweeper.outstanding(), sweeper.by_age.len()), (0, 0));
    }

    #[test]
    fn running_job_is_not_resent_until_its_host_falls_silent() {
        let mut sweeper = owing(&[1]);
        sweeper.record_running("h", &[id(1)], 55_000);
        assert_eq!(sweeper.take_due(69_999, true), []);
        assert_eq!(
            sweeper.take_due(300_000, true),
            [SweepAction::Resend(id(1))]
        );
        sweeper.record_running("h", &[id(1)], 300_000);
        sweeper.record_running("h", &[], 301_000);
        assert_eq!(
            sweeper.take_due(900_000, true),
            [SweepAction::Resend(id(1))]
        );
    }

    /// A job that judgehosts keep passing on is briefly held by no member. It must not count as
    /// lost each time.
    #[test]
    fn job_that_is_passed_between_hosts_is_not_treated_as_lost() {
        let mut sweeper = owing(&[1]);
        for minute in 1..=60 {
            let now = minute * 60_000;
            sweeper.record_running("h", &[id(1)], now);
            sweeper.record_running("h", &[], now + 2_000);
            assert_eq!(sweeper.take_due(now + 3_000, true), []);
        }
        assert_eq!(
            sweeper.take_due(4_000_000, true),
            [SweepAction::Resend(id(1))]
        );
    }

    #[test]
    fn long_queue_waits_extend_the_resend_timeout() {
        let mut sweeper = owing(&[1, 2]);
        sweeper.record_running("h", &[id(1)], 50_000);
        sweeper.record_running("h", &[id(1)], 58_000);
        sweeper.record_verdict(id(1), 59_000);
        // 3 x 50 s + 10 s
        assert_eq!(sweeper.take_due(159_999, true), []);
        sweeper.track(id(3), Priority::High, PoolKind::Container, 0);
        assert_eq!(
            sweeper.take_due(159_999, true),
            [SweepAction::Resend(id(3))]
        );
        assert_eq!(
            sweeper.take_due(160_000, true),
            [SweepAction::Resend(id(2))]
        );
        sweeper.record_verdict(id(2), 1_000_000);
        assert_eq!(sweeper.max_wait(1), 160_000, "a lost job is no wait");
    }

    #[test]
    fn missing_jobs_are_resent_together_while_newer_ones_are_queued() {
        let mut sweeper = owing(&[1, 2, 3, 4, 5]);
        let all = [5, 4, 3, 2, 1].map(id);
        sweeper.record_queue_depth(&all, 2, 1_000);
        // The first had just been pulled.
        sweeper.record_running("h", &[id(1)], 3_000);
        sweeper.record_queue_depth(&all, 2, 3_000);
        assert_eq!(sweeper.take_due(6_999, true), []);
        assert_eq!(
            sweeper.take_due(7_000, true),
            [2, 3].map(id).map(SweepAction::Resend)
        );
        sweeper.record_failed_resend(id(3));
        sweeper.record_queue_depth(&all, 3, 9_000);
        assert_eq!(sweeper.take_due(13_000, true), [SweepAction::Resend(id(3))]);
        sweeper.record_verdict(id(1), 13_000);
        sweeper.record_queue_depth(&all, 4, 15_000);
        assert_eq!(sweeper.take_due(9_000_000, true), []);
    }

    #[test]
    fn a_job_is_given_up_only_while_its_queue_is_empty() {
        let mut sweeper = owing(&[1, 2]);
        let all = [1, 2].map(id);
        for minute in 1..60 {
            sweeper.record_queue_depth(&all, 1, minute * 60_000);
            let due = sweeper.take_due(minute * 60_000, true);
            assert!(
                due.iter()
                    .all(|sweep| matches!(sweep, SweepAction::Resend(_)))
            );
        }
        sweeper.record_queue_depth(&all, 0, 4_000_000);
        assert_eq!(
            sweeper.take_due(5_000_000, true),
            all.map(SweepAction::GiveUp)
        );
    }

    #[test]
    fn resend_timeout_of_a_deferred_job_starts_at_its_release() {
        let mut sweeper = owing(&[1]);
        sweeper.forget(id(1));
        assert_eq!(
            (sweeper.outstanding(), sweeper.take_due(100_000, true)),
            (0, vec![])
        );
        sweeper.track(id(1), Priority::Normal, PoolKind::Container, 100_000);
        assert_eq!(sweeper.take_due(159_999, true), []);
        assert_eq!(
            sweeper.take_due(160_000, true),
            [SweepAction::Resend(id(1))]
        );
        assert_eq!(sweeper.max_wait(1), 60_000, "it waited for nobody here");
    }

    #[test]
    fn the_sample_of_waits_is_bounded() {
        let mut sweeper = owing(&[]);
        for number in 0..1000 {
            sweeper.track(id(number), Priority::Low, PoolKind::Trusted, 0);
            sweeper.record_verdict(id(number), 5);
        }
        assert_eq!(
            sweeper.waits[queue_index(Priority::Low, PoolKind::Trusted)].len(),
            WAITS
        );
    }
}
