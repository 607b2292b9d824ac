//! Decides how a judgehost handles a delivery and which queue it pulls from next.
//!
//! **Invariants**: only a free slot pulls. With two or more slots, the last free one is never given
//! to a low-priority job. A quarantined job runs alone, because it may crash its host.

use actors::job_source::{WeightedRoundRobin, Weights};
use judging::submissions::Priority;

use super::Millis;

/// Deliveries a job gets from its own queue: limit 3 means 3 + 1.
pub const MAX_JOB_QUEUE_DELIVERIES: u32 = 4;

/// Deliveries a job gets in quarantine: limit 2 means 2 + 1.
pub const MAX_QUARANTINE_DELIVERIES: u32 = 3;

/// How long a host keeps pulling other jobs while a quarantined job waits, before it drains its
/// slots for that job.
pub const QUARANTINE_MAX_WAIT: Millis = 10_000;

/// The kind of queue that a delivery came from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SourceQueue {
    /// A job queue of some pool and priority.
    Job,
    /// The quarantine queue of a pool.
    Quarantine,
}

/// How to handle a delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeliveryAction {
    /// Judge the job.
    Judge {
        /// The attempt number, starting at 1.
        attempt: u32,
    },
    /// Judge the job with nothing else running on this host.
    Quarantined {
        /// The attempt number, starting at 1.
        attempt: u32,
    },
    /// This host has already judged the job. Republish that verdict, then acknowledge.
    RepublishStored,
    /// The job kept the delivery count of its job queue when it entered quarantine, as happens from
    /// RabbitMQ 4.0 on, and would get too few deliveries. Pass it on, so that it is republished to
    /// the quarantine queue.
    ReenterQuarantine,
}

/// Returns the attempt number of a delivery. Some brokers omit `x-delivery-count` on the first
/// delivery.
#[must_use]
pub fn attempt_number(origin: SourceQueue, delivery_count: Option<u64>) -> u32 {
    let count = u32::try_from(delivery_count.unwrap_or(0)).unwrap_or(u32::MAX);
    let before = match origin {
        SourceQueue::Job => 0,
        SourceQueue::Quarantine => MAX_JOB_QUEUE_DELIVERIES,
    };
    count.saturating_add(before).saturating_add(1)
}

/// Decides how to handle a delivery. `stored` is whether this host has a verdict for it.
#[must_use]
pub fn delivery_action(
    origin: SourceQueue,
    delivery_count: Option<u64>,
    stored: bool,
) -> DeliveryAction {
    let attempt = attempt_number(origin, delivery_count);
    match origin {
        _ if stored => DeliveryAction::RepublishStored,
        SourceQueue::Quarantine
            if delivery_count.is_some_and(|count| count >= MAX_JOB_QUEUE_DELIVERIES.into()) =>
        {
            DeliveryAction::ReenterQuarantine
        }
        SourceQueue::Job => DeliveryAction::Judge { attempt },
        SourceQueue::Quarantine => DeliveryAction::Quarantined { attempt },
    }
}

/// Returns the delivery count of a job that the broker dead-lettered too early, by counting
/// deliveries from the job queue against the quarantine's limit. Returns `None` if the job got all
/// its deliveries.
#[must_use]
pub fn delivery_count_if_dead_lettered_early(delivery_count: Option<u64>) -> Option<u32> {
    let count = u32::try_from(delivery_count?).ok()?;
    let all = MAX_JOB_QUEUE_DELIVERIES + MAX_QUARANTINE_DELIVERIES;
    (MAX_JOB_QUEUE_DELIVERIES..all)
        .contains(&count)
        .then_some(count)
}

/// The state of a host's slots.
#[derive(Clone, Copy, Debug, Default)]
pub struct HostSlotUsage {
    /// The number of slots.
    pub total: usize,
    /// The number of busy slots.
    pub busy: usize,
    /// Whether a quarantined job is running.
    pub quarantined: bool,
}

/// The kinds of jobs that appear to be queued. A pull may still find the queue empty.
#[derive(Clone, Copy, Debug, Default)]
pub struct NonEmptyJobQueues {
    /// Jobs of high priority.
    pub high: bool,
    /// Jobs of normal priority.
    pub normal: bool,
    /// Jobs of low priority.
    pub low: bool,
    /// Quarantined jobs.
    pub quarantine: bool,
}

/// The queue to pull from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PullTarget {
    /// A job queue.
    Job(Priority),
    /// The quarantine queue.
    Quarantine,
}

/// Orders pulls by priority, with default weights of 6:3:1.
#[derive(Clone, Debug)]
pub struct PullOrder {
    choice: WeightedRoundRobin,
    /// The time since which a quarantined job has been seen waiting.
    quarantine_since: Option<Millis>,
}

impl PullOrder {
    /// Creates the order with the given priority weights.
    #[must_use]
    pub fn new(weights: Weights) -> Self {
        Self {
            choice: WeightedRoundRobin::new(weights),
            quarantine_since: None,
        }
    }

    /// Returns the queue to pull from next, or `None` if no slot is available for the queued jobs.
    /// Call it again after each pull, with updated arguments.
    pub fn next(
        &mut self,
        slots: HostSlotUsage,
        waiting: NonEmptyJobQueues,
        now: Millis,
    ) -> Option<PullTarget> {
        if !waiting.quarantine {
            self.quarantine_since = None;
        }
        if slots.busy >= slots.total || slots.quarantined {
            return None;
        }
        if waiting.quarantine {
            if slots.busy == 0 {
                self.quarantine_since = None;
                return Some(PullTarget::Quarantine);
            }
            let since = *self.quarantine_since.get_or_insert(now);
            if now.saturating_sub(since) >= QUARANTINE_MAX_WAIT {
                return None;
            }
        }
        let free = slots.total - slots.busy;
        let low = waiting.low && (free > 1 || slots.total == 1);
        self.choice
            .next([waiting.high, waiting.normal, low])
            .map(PullTarget::Job)
    }
}

impl Default for PullOrder {
    fn default() -> Self {
        Self::new(Weights::default())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALL: NonEmptyJobQueues = NonEmptyJobQueues {
        high: true,
        normal: true,
        low: true,
        quarantine: false,
    };

    fn slots(total: usize, busy: usize) -> HostSlotUsage {
        HostSlotUsage {
            total,
            busy,
            quarantined: false,
        }
    }

    #[test]
    fn attempt_number_continues_in_the_quarantine_queue() {
        assert_eq!(attempt_number(SourceQueue::Job, None), 1);
        assert_eq!(attempt_number(SourceQueue::Job, Some(0)), 1);
        assert_eq!(
            attempt_number(SourceQueue::Job, Some(3)),
            MAX_JOB_QUEUE_DELIVERIES
        );
        assert_eq!(attempt_number(SourceQueue::Quarantine, None), 5);
        assert_eq!(attempt_number(SourceQueue::Quarantine, Some(2)), 7);
        assert_eq!(attempt_number(SourceQueue::Job, Some(u64::MAX)), u32::MAX);
    }

    #[test]
    fn stored_verdict_is_republished_instead_of_judged_again() {
        assert_eq!(
            delivery_action(SourceQueue::Job, Some(1), false),
            DeliveryAction::Judge { attempt: 2 }
        );
        assert_eq!(
            delivery_action(SourceQueue::Quarantine, Some(0), false),
            DeliveryAction::Quarantined { attempt: 5 }
        );
        for origin in [SourceQueue::Job, SourceQueue::Quarantine] {
            assert_eq!(
                delivery_action(origin, Some(1), true),
                DeliveryAction::RepublishStored
            );
        }
    }

    #[test]
    fn delivery_count_from_the_job_queue_is_not_a_quarantine_attempt() {
        let quarantined = |count| delivery_action(SourceQueue::Quarantine, Some(count), false);
        assert_eq!(quarantined(2), DeliveryAction::Quarantined { attempt: 7 });
        assert_eq!(quarantined(4), DeliveryAction::ReenterQuarantine);
        assert_eq!(
            delivery_action(SourceQueue::Quarantine, Some(4), true),
            DeliveryAction::RepublishStored
        );
        let counts = [None, Some(0), Some(3), Some(4), Some(6), Some(7)];
        assert_eq!(
            counts.map(delivery_count_if_dead_lettered_early),
            [None, None, None, Some(4), Some(6), None]
        );
    }

    #[test]
    fn pulls_follow_the_ratio_6_3_1_and_need_a_free_slot() {
        let mut order = PullOrder::default();
        let pulls: Vec<_> = (0..10).map(|_| order.next(slots(4, 0), ALL, 0)).collect();
        let of = |priority| {
            let wanted = Some(PullTarget::Job(priority));
            pulls.iter().filter(|pull| **pull == wanted).count()
        };
        assert_eq!(
            [Priority::High, Priority::Normal, Priority::Low].map(of),
            [6, 3, 1]
        );
        assert_eq!(order.next(slots(4, 4), ALL, 0), None);
    }

    #[test]
    fn low_priority_cannot_take_the_last_free_slot() {
        let low = NonEmptyJobQueues {
            low: true,
            ..NonEmptyJobQueues::default()
        };
        let mut order = PullOrder::default();
        assert_eq!(
            order.next(slots(2, 0), low, 0),
            Some(PullTarget::Job(Priority::Low))
        );
        assert_eq!(order.next(slots(2, 1), low, 0), None);
        assert_eq!(
            order.next(slots(1, 0), low, 0),
            Some(PullTarget::Job(Priority::Low))
        );
    }

    #[test]
    fn a_quarantined_job_runs_alone_and_is_not_starved() {
        let waiting = NonEmptyJobQueues {
            quarantine: true,
            ..ALL
        };
        let mut order = PullOrder::default();
        assert_eq!(
            order.next(slots(2, 0), waiting, 0),
            Some(PullTarget::Quarantine)
        );
        let alone = HostSlotUsage {
            quarantined: true,
            ..slots(2, 1)
        };
        assert_eq!(order.next(alone, waiting, 0), None);
        assert!(order.next(slots(2, 1), waiting, 1_000).is_some());
        assert!(order.next(slots(2, 1), waiting, 10_999).is_some());
        assert_eq!(order.next(slots(2, 1), waiting, 11_000), None, "makes room");
        assert_eq!(
            order.next(slots(2, 0), waiting, 12_000),
            Some(PullTarget::Quarantine)
        );
        assert!(order.next(slots(2, 1), ALL, 13_000).is_some());
    }
}
