//! Divides the limit of open files. Judging and the store take their share first, and clients get
//! the rest.

use sandboxes::resources::open_files_limit;

/// For the store, the log, the broker, listeners and the runtimes of threads.
const FIXED: usize = 160;
/// For a slot's sandboxes, with their control groups, programs, pipes and outputs.
const PER_SLOT: usize = 48;

/// The number of descriptors that a process may have open.
#[derive(Clone, Copy, Debug)]
pub struct DescriptorLimit(pub usize);

impl DescriptorLimit {
    /// Reads the limit of this process.
    #[must_use]
    pub fn of_process() -> Self {
        Self(
            open_files_limit()
                .and_then(|it| it.try_into().ok())
                .unwrap_or(usize::MAX),
        )
    }

    /// How many testcases are kept open. Each takes up to two descriptors.
    pub(crate) fn testcases(self) -> usize {
        (self.0 / 16).clamp(1, 200)
    }

    /// How many compiled programs are kept open.
    pub(crate) fn programs(self) -> usize {
        (self.0 / 32).clamp(1, 128)
    }

    /// Returns what is left for connections in a process with this many slots.
    #[must_use]
    pub fn available_for_connections(self, slots: usize) -> usize {
        let caches = 2 * self.testcases() + self.programs();
        // For webhooks, workspaces, imports and precompiled preambles.
        let background = (self.0 / 4).min(1024);
        self.0
            .saturating_sub(FIXED + PER_SLOT * slots + caches + background)
    }
}
