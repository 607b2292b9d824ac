//! The loop that repeats a job: its trigger, its backoff and its warnings.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::LocalBoxFuture;
use tokio::time::{Instant, sleep};

use super::status::JobState;
use super::{Job, Next, PassError, Schedule};

/// A failure is reported once the pauses after it add up to this. Shorter ones are usual, as while
/// a gateway connects to its broker.
const LASTING: Duration = Duration::from_secs(5);
/// How often the log repeats the warning.
const WARNING_INTERVAL: Duration = Duration::from_mins(10);

/// Repeats the job of one name.
#[derive(Clone)]
pub struct Runner(pub(super) Arc<JobState>);

impl Runner {
    /// Never returns. The job stops when the future is dropped.
    pub fn repeat(self, job: impl Job) -> LocalBoxFuture<'static, ()> {
        self.repeat_boxed(Box::new(job))
    }

    fn repeat_boxed(self, mut job: Box<dyn BoxedJob>) -> LocalBoxFuture<'static, ()> {
        Box::pin(async move {
            let schedule = job.schedule();
            let mut streak = None;
            let mut pause = Pause::Fixed(schedule.first_delay);
            loop {
                tokio::select! {
                    biased;
                    () = self.0.pass_is_requested() => {}
                    () = pause.wait(&schedule, job.as_mut()) => {}
                }
                // Those who asked for this pass wait until the value is dropped.
                let _requests = self.0.take_requests();
                let result = match self.0.injected_failure() {
                    Some(error) => Err(error),
                    None => job.pass().await,
                };
                pause = match result {
                    Ok(next) => {
                        streak = None;
                        self.0.record_success();
                        Pause::Until(next)
                    }
                    Err(error) => {
                        let streak = streak.get_or_insert_with(|| FailureStreak::new(&schedule));
                        Pause::Fixed(streak.add(&self.0, &schedule, error))
                    }
                };
            }
        })
    }
}

#[derive(Clone, Copy)]
enum Pause {
    /// New work does not shorten it.
    Fixed(Duration),
    Until(Next),
}

impl Pause {
    async fn wait(self, schedule: &Schedule, job: &mut dyn BoxedJob) {
        let longest = match self {
            Self::Fixed(pause) => return pause_for(pause).await,
            Self::Until(Next::Interval) => schedule.interval,
            Self::Until(Next::After(pause)) => pause,
            Self::Until(Next::WhenWorkArrives) => Duration::MAX,
        };
        let early = async {
            pause_for(schedule.min_pause).await;
            job.work_arrives().await;
        };
        tokio::select! {
            () = pause_for(longest) => {}
            () = early => {}
        }
    }
}

/// A timer would round zero up to a millisecond.
async fn pause_for(pause: Duration) {
    match pause.is_zero() {
        true => tokio::task::yield_now().await,
        false => sleep(pause).await,
    }
}

/// The failures of a job since its last success.
struct FailureStreak {
    next_pause: Duration,
    total_pause: Duration,
    warned_at: Option<Instant>,
}

impl FailureStreak {
    fn new(schedule: &Schedule) -> Self {
        Self {
            next_pause: schedule.first_retry,
            total_pause: Duration::ZERO,
            warned_at: None,
        }
    }

    /// Reports a failure, and returns the pause before the next attempt.
    fn add(&mut self, state: &JobState, schedule: &Schedule, error: PassError) -> Duration {
        let pause = self.next_pause;
        self.next_pause = schedule.longest_retry.min(pause.saturating_mul(2));
        self.total_pause = self.total_pause.saturating_add(pause);

        let task = state.name;
        let PassError(error) = error;
        let is_lasting = self.total_pause >= LASTING;
        let has_warned = self
            .warned_at
            .is_some_and(|at| at.elapsed() < WARNING_INTERVAL);
        if is_lasting && !has_warned {
            self.warned_at = Some(Instant::now());
            tracing::warn!(task, error, "a background task keeps failing; retrying");
        } else {
            tracing::debug!(task, error, "a background task failed; retrying");
        }
        state.record_failure(error, is_lasting);
        pause
    }
}

/// A [`Job`] behind a pointer, so that the loop is compiled once.
trait BoxedJob {
    fn schedule(&self) -> Schedule;
    fn pass(&mut self) -> LocalBoxFuture<'_, Result<Next, PassError>>;
    fn work_arrives(&mut self) -> LocalBoxFuture<'_, ()>;
}

impl<J: Job> BoxedJob for J {
    fn schedule(&self) -> Schedule {
        Job::schedule(self)
    }

    fn pass(&mut self) -> LocalBoxFuture<'_, Result<Next, PassError>> {
        Box::pin(Job::pass(self))
    }

    fn work_arrives(&mut self) -> LocalBoxFuture<'_, ()> {
        Box::pin(Job::work_arrives(self))
    }
}
