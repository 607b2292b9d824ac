//! Decides how many jobs a queue may hold while further ones wait for their turn.
//!
//! No job can overtake a queued one, so the queue should be short. But it must not run empty
//! between two refills, which takes more if jobs are short or the broker is slow.

/// The queued jobs for each slot that are enough for jobs of usual length.
const PER_SLOT: usize = 2;
/// The limit of [`QueueWindow::doublings`].
const MAX_DOUBLINGS: u32 = 7;

/// What a gateway knows about a job queue before it refills it.
#[derive(Clone, Copy, Debug)]
pub struct QueueLoad {
    /// The slots that serve it.
    pub slots: usize,
    /// The jobs in it.
    pub ready: usize,
    /// Its jobs that judgehosts have taken and that have no verdict.
    pub taken: usize,
    /// Whether one of its jobs has ended since the last refill.
    pub has_progress: bool,
}

impl QueueLoad {
    /// Counts the jobs that have not started and that no other can overtake.
    fn committed(self) -> usize {
        // A judgehost that fetches a package takes one more job for each slot. Any other surplus
        // consists of verdicts on their way, or of jobs that were passed on.
        let is_fetching = !self.has_progress && self.taken <= 2 * self.slots;
        match is_fetching {
            true => self.ready + self.taken.saturating_sub(self.slots),
            false => self.ready,
        }
    }
}

/// The length to which one job queue is filled.
#[derive(Clone, Copy, Debug, Default)]
pub struct QueueWindow {
    /// How often the usual length is doubled.
    doublings: u32,
    /// Whether the last refill has used all of its places.
    was_filled: bool,
}

impl QueueWindow {
    /// Returns the free places of a queue.
    pub fn free_places(&mut self, load: QueueLoad) -> usize {
        let slots = load.slots;
        let ready = load.committed();
        let length = (slots * PER_SLOT) << self.doublings;
        if self.was_filled && ready == 0 {
            self.doublings = (self.doublings + 1).min(MAX_DOUBLINGS);
        } else if ready * 4 >= length * 3 || !self.was_filled {
            self.doublings = self.doublings.saturating_sub(1);
        }
        ((slots * PER_SLOT) << self.doublings).saturating_sub(ready)
    }

    /// Records whether a refill had a job for each of its places.
    pub fn record_refill(&mut self, was_filled: bool) {
        self.was_filled = was_filled;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the queue's length before and after the last refill. In each step, its two slots
    /// take that many jobs between two refills.
    fn check(taken: &[usize]) -> (usize, usize) {
        let mut window = QueueWindow::default();
        let mut before = 0;
        let mut after = 0_usize;
        for taken in taken {
            before = after.saturating_sub(*taken);
            let load = QueueLoad {
                slots: 2,
                ready: before,
                taken: 2,
                has_progress: true,
            };
            after = before + window.free_places(load);
            window.record_refill(true);
        }
        (before, after)
    }

    #[test]
    fn queue_is_short_for_slow_jobs_and_does_not_run_empty_for_quick_ones() {
        assert_eq!(check(&[1; 20]), (3, 4));
        assert_eq!(check(&[50; 20]), (14, 64));
        assert_eq!(check(&[[50; 20].as_slice(), &[1; 80]].concat()), (3, 4));
    }

    #[test]
    fn jobs_that_a_fetching_judgehost_holds_count_as_queued() {
        let mut window = QueueWindow::default();
        window.record_refill(true);
        let load = QueueLoad {
            slots: 1,
            ready: 0,
            taken: 2,
            has_progress: false,
        };
        assert_eq!(window.free_places(load), 1);
    }
}
