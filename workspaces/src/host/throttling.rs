//! Reports when a workspace is throttled or starved, and provides timeouts that do not count the
//! time that the host withholds.

use std::pin::pin;
use std::time::{Duration, Instant};

use sandboxes::workspace::WorkspaceSandbox;
use uuid::Uuid;

use super::Shared;
use super::running::Running;

/// No timeout grows by more than this.
pub(super) const MAX_WITHHELD: Duration = Duration::from_hours(1);
pub(super) const SAMPLE_INTERVAL: Duration = Duration::from_millis(250);

/// Measures the time that counts for a workspace.
#[derive(Clone, Copy)]
pub(super) struct Stopwatch {
    pub(super) began: Instant,
    withheld_before: Duration,
}

impl Stopwatch {
    pub(super) fn start(sandbox: &WorkspaceSandbox) -> Self {
        Self {
            began: Instant::now(),
            withheld_before: sandbox.sample_time_lost_to_host().total,
        }
    }

    pub(super) fn withheld(&self, sandbox: &WorkspaceSandbox) -> Duration {
        let total = sandbox.sample_time_lost_to_host().total;
        total.saturating_sub(self.withheld_before).min(MAX_WITHHELD)
    }

    pub(super) fn counted(&self, sandbox: &WorkspaceSandbox) -> Duration {
        self.began.elapsed().saturating_sub(self.withheld(sandbox))
    }
}

/// Returns the result of `work`, or `None` when the sandbox has had `limit` for it.
pub(super) async fn within<T>(
    sandbox: &WorkspaceSandbox,
    limit: Duration,
    work: impl Future<Output = T>,
) -> Option<T> {
    let mut work = pin!(work);
    let watch = Stopwatch::start(sandbox);
    while watch.counted(sandbox) < limit {
        if let Ok(done) = tokio::time::timeout(SAMPLE_INTERVAL, work.as_mut()).await {
            return Some(done);
        }
    }
    None
}

impl Shared {
    /// Shows the starvation of a sandbox in the workspaces that wait for it. Never returns.
    pub(super) async fn report_starvation(&self, sandbox: &WorkspaceSandbox, waiting: &[Uuid]) {
        loop {
            tokio::time::sleep(SAMPLE_INTERVAL).await;
            for id in waiting {
                let found = self.all.lock().get(id).cloned();
                if let Some(running) = found {
                    running.measure_starvation(sandbox);
                }
            }
        }
    }
}

/// Readings of the host's throttling clock.
#[derive(Clone, Copy)]
pub(super) struct Readings {
    first: Duration,
    last: Duration,
}

impl Running {
    pub(super) fn measure_starvation(&self, sandbox: &WorkspaceSandbox) {
        let starved = sandbox.sample_time_lost_to_host().is_starved();
        if starved != self.status.borrow().starved {
            self.change(|it| it.starved = starved);
        }
    }

    /// Reads the clock. The workspace counts as throttled if the clock has advanced since the
    /// previous call. Unless `is_last`, the status changes only when throttling begins or ends.
    pub(super) fn measure_throttling(&self, is_last: bool) {
        let now = self.sandbox.lock().as_ref().map(|it| it.throttled_time());
        let Some(now) = now.filter(|_| self.status.borrow().started_at.is_some()) else {
            return;
        };
        let mut readings = self.throttling.lock();
        let readings = readings.get_or_insert(Readings {
            first: now,
            last: now,
        });
        let throttled = std::mem::replace(&mut readings.last, now) < now && !is_last;
        let total = now.saturating_sub(readings.first);
        if throttled != self.status.borrow().throttled || is_last && !total.is_zero() {
            self.change(|it| (it.throttled, it.throttled_for) = (throttled, total));
        }
    }
}
