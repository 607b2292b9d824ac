//! Limits the work that a package's statements cause in this process. Each package is rendered on
//! its own thread, so the budget belongs to the thread and counts its CPU time.

use std::cell::Cell;
use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};

/// The maximum size of any intermediate text.
const MAX_TEXT_BYTES: usize = 8 << 20;

thread_local! {
    /// The thread's CPU time at which its budget is spent.
    static DEADLINE: Cell<Duration> = const { Cell::new(Duration::MAX) };
}

/// Gives this thread `cpu` more CPU time.
pub(crate) fn start(cpu: Duration) {
    DEADLINE.set(used() + cpu);
}

/// Returns whether work may continue on a text of this size. A larger text spends the budget.
pub(crate) fn allows(text_bytes: usize) -> bool {
    if text_bytes > MAX_TEXT_BYTES {
        DEADLINE.set(Duration::ZERO);
    }
    !is_spent()
}

pub(crate) fn is_spent() -> bool {
    used() >= DEADLINE.get()
}

fn used() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap_or_default()
}
