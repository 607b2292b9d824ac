//! Records broker outages, to determine how much of a silent period the broker caused.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// Number of outages kept. This covers the last minute of a broker that fails every second.
const REMEMBERED: usize = 64;

/// Recent outages. The caller supplies the time.
#[derive(Debug, Default)]
pub(super) struct Outages {
    since: Option<Instant>,
    over: VecDeque<(Instant, Instant)>,
}

impl Outages {
    /// Records whether the broker is down.
    pub(super) fn note(&mut self, is_away: bool, now: Instant) {
        if is_away {
            self.since.get_or_insert(now);
        } else if let Some(since) = self.since.take() {
            self.over.push_back((since, now));
            if self.over.len() > REMEMBERED {
                self.over.pop_front();
            }
        }
    }

    /// Returns how long the broker was down during the last `window`.
    pub(super) fn within(&self, window: Duration, now: Instant) -> Duration {
        let last = self.since.map(|since| (since, now));
        let away = self.over.iter().copied().chain(last);
        away.map(|(from, to)| {
            let begun = now.saturating_duration_since(from).min(window);
            begun.saturating_sub(now.saturating_duration_since(to))
        })
        .sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_lies_in_the_window_counts() {
        let (seconds, begin) = (Duration::from_secs, Instant::now());
        let mut outages = Outages::default();
        let within = |outages: &Outages, window, at| {
            outages
                .within(seconds(window), begin + seconds(at))
                .as_secs()
        };
        outages.note(false, begin);
        outages.note(true, begin + seconds(10));
        outages.note(true, begin + seconds(12));
        assert_eq!(within(&outages, 100, 15), 5);
        assert_eq!(within(&outages, 3, 15), 3);
        outages.note(false, begin + seconds(20));
        assert_eq!(within(&outages, 100, 30), 10);
        assert_eq!(within(&outages, 15, 30), 5);
        assert_eq!(within(&outages, 10, 30), 0);
        outages.note(true, begin + seconds(40));
        assert_eq!(within(&outages, 100, 41), 11);
        for at in 100..200 {
            outages.note(at % 2 == 0, begin + seconds(at));
        }
        assert!(outages.over.len() <= REMEMBERED);
    }
}
