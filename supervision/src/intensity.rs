//! Limits restarts by counting panics in a sliding time window. Pure.

use std::collections::VecDeque;
use std::time::Duration;

/// The bound on restarts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RestartLimit {
    /// The number of restarts allowed within the window. One more panic is escalated.
    pub max: usize,
    /// The window.
    pub window: Duration,
    /// Delay before the first restart; doubles with each panic in the window.
    pub first_delay: Duration,
    /// The longest delay.
    pub longest_delay: Duration,
}

impl Default for RestartLimit {
    fn default() -> Self {
        Self {
            max: 3,
            window: Duration::from_secs(5),
            first_delay: Duration::from_millis(10),
            longest_delay: Duration::from_millis(500),
        }
    }
}

/// What to do after a panic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RestartDecision {
    /// Restart after this delay.
    RestartAfter(Duration),
    /// Escalate, because there were too many panics.
    GiveUp,
}

/// The panics of one actor within its window.
#[derive(Clone, Debug)]
pub struct RestartWindow {
    intensity: RestartLimit,
    panics: VecDeque<Duration>,
}

impl RestartWindow {
    /// An empty window.
    #[must_use]
    pub fn new(intensity: RestartLimit) -> Self {
        Self {
            intensity,
            panics: VecDeque::with_capacity(intensity.max + 1),
        }
    }

    /// Records a panic at the monotonic time `now`, and decides whether to restart.
    pub fn record_panic(&mut self, now: Duration) -> RestartDecision {
        let window = self.intensity.window;
        self.panics.retain(|at| now.saturating_sub(*at) <= window);
        self.panics.push_back(now);
        if self.panics.len() > self.intensity.max {
            return RestartDecision::GiveUp;
        }
        let doublings = u32::try_from(self.panics.len() - 1)
            .unwrap_or(u32::MAX)
            .min(16);
        let delay = self.intensity.first_delay.saturating_mul(1 << doublings);
        RestartDecision::RestartAfter(delay.min(self.intensity.longest_delay))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn check(at_ms: &[u64], expected: &str) {
        let mut window = RestartWindow::new(RestartLimit::default());
        let results: Vec<String> = at_ms
            .iter()
            .map(|ms| match window.record_panic(Duration::from_millis(*ms)) {
                RestartDecision::RestartAfter(delay) => format!("{}", delay.as_millis()),
                RestartDecision::GiveUp => "x".to_owned(),
            })
            .collect();
        assert_eq!(results.join(" "), expected);
    }

    #[test]
    fn three_restarts_in_five_seconds_are_allowed_with_growing_delay() {
        check(&[0, 100, 200, 300], "10 20 40 x");
    }

    #[test]
    fn widely_spaced_panics_never_exhaust_the_restart_limit() {
        check(&[0, 6_000, 12_000, 18_000, 24_000], "10 10 10 10 10");
    }

    proptest! {
        #[test]
        fn gives_up_exactly_when_more_than_max_fall_into_one_window(mut gaps in prop::collection::vec(0u64..4000, 1..40)) {
            let mut now = 0;
            for gap in &mut gaps { now += *gap; *gap = now; }
            let mut window = RestartWindow::new(RestartLimit::default());
            for (index, at) in gaps.iter().enumerate() {
                let gave_up = window.record_panic(Duration::from_millis(*at)) == RestartDecision::GiveUp;
                let in_window = gaps[..=index].iter().filter(|earlier| at - **earlier <= 5000).count();
                prop_assert_eq!(gave_up, in_window > 3);
            }
        }
    }
}
