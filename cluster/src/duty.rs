//! Decides whether this process does the work that a cluster needs only once, such as sending
//! webhooks. The leader does. If the leader does not keep up with the stream, the other gateways
//! stand in for it, so such work must be safe to repeat.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::LocalBoxFuture;
use parking_lot::Mutex;
use store::event_log::EventLog;

use crate::gateway::{LeaderState, Members};
use crate::rules::Millis;
use crate::stream_log::StreamLog;
use supervision::jobs::{Job, Next, PassError, Schedule};

/// The interval at which the duty should be checked.
pub(crate) const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// How far the leader may lag behind this gateway. It allows for several lost announcements.
const STAND_IN_AFTER: Millis = 15_000;
/// The maximum lag behind the stream at which the stored cursors are known to be recent.
const MAX_LAG: Duration = Duration::from_secs(5);
/// Endless work that has not failed for this long has completed a pass. It is longer than the
/// timeouts that usually end such work.
const ENDLESS_PASS: Duration = Duration::from_secs(12);

/// Tracks whether this process is on duty. The default is that of a single server, which always is.
#[derive(Clone, Default)]
pub struct LeaderDuty(Option<Arc<Replica>>);

struct Replica {
    log: StreamLog,
    leading: LeaderState,
    members: Arc<Members>,
    mark: Mutex<Mark>,
}

/// An event that the leader is expected to reach.
#[derive(Clone, Copy, Debug)]
struct Mark {
    seq: u64,
    since: Millis,
}

impl Mark {
    /// Sets a new mark at `own` if the leader has reached this one. Returns whether it is overdue.
    fn is_overdue(&mut self, leader: Option<u64>, own: u64, now: Millis) -> bool {
        if leader >= Some(self.seq) {
            (self.seq, self.since) = (own, now);
        }
        now.saturating_sub(self.since) >= STAND_IN_AFTER
    }
}

impl LeaderDuty {
    /// Creates the tracker of a gateway that has just started.
    #[must_use]
    pub fn new(log: StreamLog, leading: LeaderState, members: Arc<Members>) -> Self {
        let since = log.shared.now();
        Self(Some(Arc::new(Replica {
            log,
            leading,
            members,
            mark: Mutex::new(Mark { seq: 0, since }),
        })))
    }

    /// Whether this process may begin such work. A replica that is catching up must not, because it
    /// would act on old records and cursors.
    #[must_use]
    pub fn may_begin_leader_work(&self) -> bool {
        self.0
            .as_ref()
            .is_none_or(|duty| duty.is_on() && duty.log.lag().is_some_and(|lag| lag <= MAX_LAG))
    }

    /// Restricts a job to the times at which this process is on duty.
    pub fn restrict<J: Job>(&self, job: J) -> LeaderJob<J> {
        LeaderJob {
            duty: self.clone(),
            job,
        }
    }

    /// Makes a job of work that ends only with an error, such as following the log. `start` is
    /// called whenever the duty begins, and after each failure.
    pub fn endless<F, E>(&self, start: impl Fn() -> F + 'static) -> EndlessLeaderJob
    where
        F: Future<Output = Result<Infallible, E>> + 'static,
        E: Into<PassError>,
    {
        let start = move || -> EndlessWork {
            let work = start();
            Box::pin(async move {
                let Err(error) = work.await;
                error.into()
            })
        };
        EndlessLeaderJob {
            duty: self.clone(),
            start: Box::new(start),
            work: None,
        }
    }

    async fn ends(&self) {
        let Some(replica) = &self.0 else {
            return std::future::pending().await;
        };
        let off_duty = async {
            while replica.is_on() {
                tokio::time::sleep(CHECK_INTERVAL).await;
            }
        };
        tokio::select! {
            () = off_duty => {}
            () = replica.log.history_lost() => {}
        }
    }
}

/// See [`LeaderDuty::restrict`].
#[derive(Clone)]
pub struct LeaderJob<J> {
    duty: LeaderDuty,
    job: J,
}

impl<J: Job> Job for LeaderJob<J> {
    fn schedule(&self) -> Schedule {
        self.job.schedule()
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        if !self.duty.may_begin_leader_work() {
            return Ok(Next::After(CHECK_INTERVAL));
        }
        tokio::select! {
            () = self.duty.ends() => Ok(Next::After(CHECK_INTERVAL)),
            result = self.job.pass() => result,
        }
    }

    async fn work_arrives(&mut self) {
        self.job.work_arrives().await;
    }
}

type EndlessWork = LocalBoxFuture<'static, PassError>;

/// See [`LeaderDuty::endless`].
pub struct EndlessLeaderJob {
    duty: LeaderDuty,
    start: Box<dyn Fn() -> EndlessWork>,
    /// It goes on from one pass to the next.
    work: Option<EndlessWork>,
}

impl Job for EndlessLeaderJob {
    fn schedule(&self) -> Schedule {
        Schedule::every(CHECK_INTERVAL)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        let mut work = match self.work.take() {
            Some(work) => work,
            None if self.duty.may_begin_leader_work() => (self.start)(),
            None => return Ok(Next::Interval),
        };
        tokio::select! {
            () = self.duty.ends() => Ok(Next::Interval),
            error = &mut work => Err(error),
            () = tokio::time::sleep(ENDLESS_PASS) => {
                self.work = Some(work);
                Ok(Next::After(Duration::ZERO))
            }
        }
    }
}

impl Replica {
    fn is_on(&self) -> bool {
        let now = self.log.shared.now();
        let own = self.log.last_seq();
        let leads = self.leading.is_leader(now);
        let mut leader = leads.then_some(u64::MAX);
        self.members.for_each_member(|member| {
            let state = member.state;
            let is_other = member.name != self.log.shared.name;
            if is_other && state.leads {
                leader = leader.max(state.seq);
            }
        });
        (self.mark.lock().is_overdue(leader, own, now) || leads) && !self.log.lacks_history()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn endless_work_goes_on_through_passes_and_starts_again_after_a_failure() {
        let starts = std::rc::Rc::new(std::cell::Cell::new(0));
        let counted = starts.clone();
        let mut job = LeaderDuty::default().endless(move || {
            counted.set(counted.get() + 1);
            async {
                tokio::time::sleep(ENDLESS_PASS.mul_f32(1.5)).await;
                Err(std::fmt::Error)
            }
        });
        assert!(job.pass().await.is_ok());
        assert_eq!(job.pass().await, Err(std::fmt::Error.into()));
        assert_eq!(starts.get(), 1);
        assert!(job.pass().await.is_ok());
        assert_eq!(starts.get(), 2);
    }

    #[test]
    fn gateway_takes_over_a_duty_only_while_the_leader_lags_or_is_missing() {
        let mut mark = Mark { seq: 0, since: 0 };
        assert!(!mark.is_overdue(Some(90), 100, 1000));
        assert!(!mark.is_overdue(Some(99), 200, 15_999));
        assert!(mark.is_overdue(Some(99), 200, 16_000));
        assert!(!mark.is_overdue(Some(100), 200, 17_000));
        assert!(mark.is_overdue(None, 200, 32_000));
    }
}
