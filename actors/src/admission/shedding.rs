//! Load shedding with hysteresis. It refuses low priority first, then normal, and never high. Pure.
//!
//! Shedding starts above `high_water` waiting submissions and ends below `low_water`. While it is
//! active, a submission is refused if its tenant has at least the mean number waiting, so a flood
//! affects only the tenant that causes it. Normal priority is shed only if shedding low priority is
//! not enough: when less than a tenth of the queue has low priority, or the queue exceeds 1.5 times
//! `high_water`. At twice `high_water`, low and normal priority are refused for all tenants.

use judging::submissions::Priority;
use serde::{Deserialize, Serialize};

/// The thresholds for load shedding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct SheddingConfig {
    /// Load shedding starts when more submissions than this are waiting. It refuses low priority
    /// first, then normal priority, and ends below half of this number.
    pub high_water: usize,
    /// Load shedding ends when fewer submissions than this are waiting. 0: half of `high_water`.
    pub low_water: usize,
}

impl SheddingConfig {
    /// Returns the number of waiting submissions below which load shedding ends.
    #[must_use]
    pub fn ends_below(&self) -> usize {
        match self.low_water {
            0 => self.high_water.div_ceil(2),
            given => given,
        }
    }
}

impl Default for SheddingConfig {
    fn default() -> Self {
        Self {
            high_water: 1000,
            low_water: 0,
        }
    }
}

/// The numbers of waiting submissions when a new one arrives.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct WaitingCounts {
    /// Submissions of all tenants.
    pub total: usize,
    /// Submissions with low priority.
    pub low: usize,
    /// Submissions of the new submission's tenant.
    pub of_tenant: usize,
    /// The number of tenants with waiting submissions.
    pub tenants: usize,
}

impl WaitingCounts {
    /// Whether the new submission's tenant has at least the mean number waiting.
    pub(super) fn is_longest(self) -> bool {
        self.of_tenant.saturating_mul(self.tenants.max(1)) >= self.total
    }
}

/// The state of load shedding.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LoadShedder {
    active: bool,
}

impl LoadShedder {
    /// Updates the state from the number of waiting submissions. Returns whether shedding is
    /// active.
    pub fn update(&mut self, config: &SheddingConfig, total: usize) -> bool {
        if total > config.high_water {
            self.active = true;
        } else if total < config.ends_below() {
            self.active = false;
        }
        self.active
    }

    /// Whether shedding is active.
    #[must_use]
    pub fn is_active(self) -> bool {
        self.active
    }

    /// Whether an arriving submission is to be refused.
    #[must_use]
    pub fn refuses(
        self,
        config: &SheddingConfig,
        priority: Priority,
        waiting: WaitingCounts,
    ) -> bool {
        let touched = match priority {
            Priority::High => false,
            Priority::Low => self.active,
            Priority::Normal => {
                let low_is_few = waiting.low.saturating_mul(10) < waiting.total;
                self.active
                    && (low_is_few || waiting.total > config.high_water.saturating_mul(3) / 2)
            }
        };

        touched && (waiting.is_longest() || waiting.total >= config.high_water.saturating_mul(2))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn active() -> LoadShedder {
        LoadShedder { active: true }
    }

    fn check(priority: Priority, waiting: WaitingCounts, refused: bool) {
        assert_eq!(
            active().refuses(&SheddingConfig::default(), priority, waiting),
            refused,
            "{priority:?} {waiting:?}"
        );
    }

    #[test]
    fn shedding_starts_above_high_water_and_stops_below_low_water() {
        let config = SheddingConfig::default();
        let mut shedding = LoadShedder::default();
        let results: Vec<bool> = [1000, 1001, 1000, 500, 499, 1000, 1001]
            .map(|total| shedding.update(&config, total))
            .into();
        assert_eq!(results, [false, true, true, true, false, false, true]);
    }

    #[test]
    fn low_priority_is_shed_before_normal_and_high_is_never_shed() {
        let mixed = WaitingCounts {
            total: 1100,
            low: 600,
            of_tenant: 1100,
            tenants: 1,
        };
        check(Priority::Low, mixed, true);
        check(Priority::Normal, mixed, false);
        check(Priority::High, mixed, false);
        let normal = WaitingCounts {
            total: 1100,
            low: 0,
            of_tenant: 1100,
            tenants: 1,
        };
        check(Priority::Normal, normal, true);
        check(
            Priority::High,
            WaitingCounts {
                total: 100_000,
                ..normal
            },
            false,
        );
    }

    #[test]
    fn flooding_tenant_is_shed_before_other_tenants() {
        let flood = WaitingCounts {
            total: 1100,
            low: 0,
            of_tenant: 1060,
            tenants: 11,
        };
        check(Priority::Normal, flood, true);
        check(
            Priority::Normal,
            WaitingCounts {
                of_tenant: 4,
                ..flood
            },
            false,
        );
        check(
            Priority::Normal,
            WaitingCounts {
                of_tenant: 4,
                total: 2000,
                ..flood
            },
            true,
        );
    }

    proptest! {
        #[test]
        fn shedding_respects_priority_and_queue_length(total in 0usize..4000, low in 0usize..4000, of_tenant in 0usize..4000, tenants in 1usize..50, on: bool) {
            let low = low.min(total);
            let of_tenant = of_tenant.min(total);
            let waiting = WaitingCounts { total, low, of_tenant, tenants };
            let shedding = LoadShedder { active: on };
            let refuses = |priority| shedding.refuses(&SheddingConfig::default(), priority, waiting);
            prop_assert!(!refuses(Priority::High));
            prop_assert!(!refuses(Priority::Normal) || refuses(Priority::Low), "low goes before normal");
            prop_assert!(on || !refuses(Priority::Low));
            if refuses(Priority::Normal) {
                let longer = WaitingCounts { of_tenant: total, ..waiting };
                prop_assert!(shedding.refuses(&SheddingConfig::default(), Priority::Normal, longer), "the longest is never spared");
            }
        }

        #[test]
        fn shedding_toggles_only_at_the_water_marks(totals in prop::collection::vec(0usize..1500, 1..200)) {
            let config = SheddingConfig::default();
            let mut shedding = LoadShedder::default();
            for total in totals {
                let before = shedding.is_active();
                let after = shedding.update(&config, total);
                prop_assert!(before || !after || total > 1000);
                prop_assert!(!before || after || total < 500);
            }
        }
    }
}
