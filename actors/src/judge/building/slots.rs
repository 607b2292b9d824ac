//! Gives the steps of a build their slots.
//!
//! Steps are background work, which leaves one slot free for submissions. While that slot is idle,
//! a step borrows it. **Invariant**: a step on a borrowed slot is abandoned as soon as a submission
//! waits, and is run again later.

use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio::time::sleep;

use super::BuildFailure;
use crate::judge::errors::AttemptError;
use crate::pool::{Pools, SlotLease, Urgency};

/// How often a step looks for a slot to borrow.
const POLL: Duration = Duration::from_millis(10);
/// How long no slot is borrowed after one had to be given back.
const PAUSE: Duration = Duration::from_secs(2);
/// How often a step is tried if its sandbox fails.
const TRIES: u32 = 3;

/// The slots of one build.
pub(super) struct Slots<'a> {
    pools: &'a Pools,
    /// Keeps a build from filling the pool's queue ahead of other background work.
    turns: Semaphore,
    borrows_from: Mutex<Instant>,
    used: Mutex<Duration>,
    total_time: Duration,
}

impl<'a> Slots<'a> {
    pub(super) fn new(pools: &'a Pools, total_time: Duration) -> Self {
        Self {
            pools,
            turns: Semaphore::new(pools.internal_work_pool().max_leases().max(1)),
            borrows_from: Mutex::new(Instant::now()),
            used: Mutex::default(),
            total_time,
        }
    }

    /// Runs `step` on a slot. It may be started several times.
    pub(super) async fn run<T>(
        &self,
        step: impl AsyncFn(&SlotLease) -> Result<T, BuildFailure>,
    ) -> Result<T, BuildFailure> {
        let _turn = self.turns.acquire().await;
        let mut tries = 1;
        loop {
            self.check_time()?;
            let (lease, is_borrowed) = self.lease().await?;
            let began = Instant::now();
            let result = tokio::select! {
                biased;
                result = Box::pin(step(&lease)) => result,
                () = self.pools.until_wanted(), if is_borrowed => {
                    *self.borrows_from.lock() = Instant::now() + PAUSE;
                    continue;
                }
            };
            *self.used.lock() += began.elapsed();
            match result {
                Err(BuildFailure::Internal(error)) if tries < TRIES => {
                    tracing::warn!(%error, tries, "a step of a build failed; retrying");
                    tries += 1;
                }
                result => return result,
            }
        }
    }

    fn check_time(&self) -> Result<(), BuildFailure> {
        let limit = self
            .total_time
            .mul_f64(self.pools.internal_work_pool().time_factor());
        if *self.used.lock() > limit {
            let message = format!("building the tests takes more than {limit:?} in all");
            return Err(BuildFailure::Problem(message));
        }
        Ok(())
    }

    /// Returns a slot, and whether it is borrowed.
    async fn lease(&self) -> Result<(SlotLease, bool), AttemptError> {
        let pool = self.pools.internal_work_pool();
        let borrowed = async {
            loop {
                let may_borrow = *self.borrows_from.lock() <= Instant::now();
                if may_borrow
                    && !self.pools.has_waiting_jobs()
                    && let Some(lease) = pool.try_borrow()
                {
                    return lease;
                }
                sleep(POLL).await;
            }
        };
        tokio::select! {
            biased;
            lease = pool.lease(Urgency::Background) => {
                Ok((lease.map_err(|_| AttemptError::Closed)?, false))
            }
            lease = borrowed => Ok((lease, true)),
        }
    }
}
