//! The queues of the simulated broker.

use judging::submissions::Priority;

/// The quorum queues.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Queue {
    High,
    Normal,
    Low,
    Quarantine,
    Dead,
    /// Jobs that a judgehost could not start.
    Passed,
    Journal,
}

impl Queue {
    pub(crate) fn of(priority: Priority) -> Self {
        match priority {
            Priority::High => Self::High,
            Priority::Normal => Self::Normal,
            Priority::Low => Self::Low,
        }
    }

    pub(crate) fn is_work(self) -> bool {
        self <= Self::Quarantine
    }

    pub(crate) fn limit(self) -> u32 {
        match self {
            Self::High | Self::Normal | Self::Low => 3,
            Self::Quarantine => 2,
            Self::Dead | Self::Passed | Self::Journal => 1_000_000,
        }
    }
}
