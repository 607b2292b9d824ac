//! Chooses which priority class is served next, in the ratio 6:3:1 among classes with waiting jobs.
//! Pure.
//!
//! This is smooth weighted round-robin. On each pick, every waiting class gains its weight as
//! credit. The class with the most credit is served and pays the sum of those gains. An idle class
//! loses its positive credit, so it cannot save up turns. It keeps negative credit while other
//! classes compete, so it gains nothing by leaving and returning. While one class is served alone,
//! the negative credit of the others is paid off, so a class that uses less than its share never
//! waits for a second turn.

use judging::submissions::Priority;

/// The classes, in the order of [`Weights`].
pub(crate) const CLASSES: [Priority; 3] = [Priority::High, Priority::Normal, Priority::Low];

/// How often each class is served while all wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Weights {
    /// Of [`Priority::High`].
    pub high: u32,
    /// Of [`Priority::Normal`].
    pub normal: u32,
    /// Of [`Priority::Low`].
    pub low: u32,
}

impl Default for Weights {
    fn default() -> Self {
        Self {
            high: 6,
            normal: 3,
            low: 1,
        }
    }
}

/// The state of the weighted round-robin.
#[derive(Clone, Debug)]
pub struct WeightedRoundRobin {
    weights: [i64; 3],
    credit: [i64; 3],
}

impl WeightedRoundRobin {
    /// Creates the initial state, in which no class has credit.
    #[must_use]
    pub fn new(weights: Weights) -> Self {
        // A weight of zero would starve its class.
        let weights =
            [weights.high, weights.normal, weights.low].map(|weight| i64::from(weight.max(1)));
        Self {
            weights,
            credit: [0; 3],
        }
    }

    /// Chooses among the classes that wait, in the order high, normal, low; `None` when none does.
    pub fn next(&mut self, waits: [bool; 3]) -> Option<Priority> {
        let alone = waits.into_iter().filter(|waits| *waits).count() == 1;
        let mut best: Option<usize> = None;
        let mut earned = 0;
        for (class, waits) in waits.into_iter().enumerate() {
            if !waits {
                let repaid = if alone { self.weights[class] } else { 0 };
                self.credit[class] = (self.credit[class] + repaid).min(0);
                continue;
            }
            self.credit[class] += self.weights[class];
            earned += self.weights[class];
            if best.is_none_or(|best| self.credit[class] > self.credit[best]) {
                best = Some(class);
            }
        }
        let best = best?;
        self.credit[best] -= earned;
        if alone {
            self.credit[best] = self.credit[best].min(0);
        }
        Some(CLASSES[best])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn count(picks: &[Priority], class: Priority) -> usize {
        picks.iter().filter(|pick| **pick == class).count()
    }

    #[test]
    fn full_queues_are_picked_in_the_ratio_6_3_1() {
        let mut choice = WeightedRoundRobin::new(Weights::default());
        let picks: Vec<Priority> = (0..10).filter_map(|_| choice.next([true; 3])).collect();
        assert_eq!(CLASSES.map(|class| count(&picks, class)), [6, 3, 1]);
        assert_eq!(choice.next([false; 3]), None);
    }

    /// If a class lost its negative credit by being idle for a moment, `low` would wait for 16
    /// picks in a round of 15.
    #[test]
    fn briefly_idle_priority_class_keeps_its_negative_credit() {
        let mut choice = WeightedRoundRobin::new(Weights {
            high: 3,
            normal: 11,
            low: 1,
        });
        for _ in 0..2 {
            assert_eq!(
                choice.next([false, true, true]),
                Some(Priority::Normal),
                "its first turn, and the next after a moment away"
            );
            choice.next([true, false, true]);
        }
        let waited = (0..15).position(|_| choice.next([true; 3]) == Some(Priority::Low));
        assert!(waited.is_some(), "low is served within a round");
    }

    /// If `high` kept its negative credit while `low` is served alone on one slot, every seventh
    /// urgent submission would wait for two low-priority jobs.
    #[test]
    fn occasional_high_priority_job_is_always_picked_next() {
        let mut choice = WeightedRoundRobin::new(Weights::default());
        for turn in 0..100 {
            assert_eq!(
                choice.next([true, false, true]),
                Some(Priority::High),
                "turn {turn}"
            );
            for _ in 0..2 {
                assert_eq!(choice.next([false, false, true]), Some(Priority::Low));
            }
        }
    }

    proptest! {
        #[test]
        fn low_priority_is_served_within_two_rounds(
            weights in (1u32..20, 1u32..20, 1u32..20),
            waits in prop::collection::vec(any::<(bool, bool)>(), 1..400),
        ) {
            let weights = Weights { high: weights.0, normal: weights.1, low: weights.2 };
            let round = weights.high + weights.normal + weights.low;
            let mut choice = WeightedRoundRobin::new(weights);
            let mut without = 0;
            for (high, normal) in waits {
                // Low waits always, the others come and go.
                let pick = choice.next([high, normal, true]).expect("low waits");
                prop_assert!(pick != Priority::High || high, "only who waits is served");
                prop_assert!(pick != Priority::Normal || normal, "only who waits is served");
                without = if pick == Priority::Low { 0 } else { without + 1 };
                // Low is skipped only while another class has at least as much credit, which is at
                // most that class's weight. From one round of negative credit, low reaches that in
                // less than two rounds. With 6:3:1 the worst case is 14 picks.
                prop_assert!(without <= 2 * round, "low starved for {without} picks of {round}");
            }
        }

        #[test]
        fn shares_converge_to_the_weights(weights in (1u32..20, 1u32..20, 1u32..20), rounds in 1usize..20) {
            let weights = Weights { high: weights.0, normal: weights.1, low: weights.2 };
            let round = (weights.high + weights.normal + weights.low) as usize;
            let mut choice = WeightedRoundRobin::new(weights);
            let picks: Vec<Priority> = (0..round * rounds).filter_map(|_| choice.next([true; 3])).collect();
            prop_assert_eq!(count(&picks, Priority::High), weights.high as usize * rounds);
            prop_assert_eq!(count(&picks, Priority::Low), weights.low as usize * rounds);
        }

        #[test]
        fn a_job_is_picked_whenever_one_is_waiting(waits in prop::collection::vec(any::<[bool; 3]>(), 1..100)) {
            let mut choice = WeightedRoundRobin::new(Weights::default());
            for waits in waits {
                prop_assert_eq!(choice.next(waits).is_some(), waits.contains(&true));
            }
        }
    }
}
