//! The memory limit that a problem shows, and the warning if no judgehost can give it.

use actors::pool::{MemoryOffer, Pools, memory_warning};
use judging::packages::ProblemPackage;

use crate::Service;

impl Service {
    /// Returns the memory limit that applies to a problem.
    ///
    /// If judgehosts have different defaults, the lowest is shown. A program within it then gets no
    /// `MLE` on any of them.
    pub(crate) fn shown_memory_bytes(&self, package: &ProblemPackage) -> u64 {
        if package.limits.memory_given {
            return package.shown_memory_bytes(u64::MAX);
        }
        let defaults = self.memory_offers().into_iter().map(|it| it.default_bytes);
        package.shown_memory_bytes(defaults.min().unwrap_or(u64::MAX))
    }

    /// Returns the warning for a problem whose memory limit no known pool can give.
    pub(crate) fn memory_warning(&self, package: &ProblemPackage) -> Option<String> {
        memory_warning(&self.memory_offers(), package)
    }

    fn memory_offers(&self) -> Vec<MemoryOffer> {
        let availability = &self.problems.availability;
        let Some(members) = &availability.members else {
            return availability
                .pools
                .iter()
                .flat_map(Pools::memory_offers)
                .collect();
        };
        let mut offers = Vec::new();
        members.for_each_member(|member| {
            if !member.state.serves.is_empty() {
                offers.extend_from_slice(&member.state.memory);
            }
        });
        offers
    }
}
