//! How much memory a pool can give to a program, and why not more.
//!
//! Judgehosts announce this, so that gateways show the limit that applies and warn of problems that
//! no pool can give their limit.

use judging::packages::ProblemPackage;
use serde::{Deserialize, Serialize};

use super::{PoolHandle, PoolKind, Pools};

/// The memory that one pool offers to programs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct MemoryOffer {
    /// The pool.
    pub pool: PoolKind,
    /// The configured limit for a problem that states none.
    pub default_bytes: u64,
    /// The most that one program gets.
    pub max_run_bytes: u64,
    /// The most that all programs get together.
    pub budget_bytes: u64,
    /// What sets the budget and how to raise it, as a clause.
    pub budget_cause: String,
}

impl MemoryOffer {
    /// Returns the most that each of this many concurrent processes of a submission gets.
    #[must_use]
    pub fn max_bytes(&self, processes: u32) -> u64 {
        let share = self.budget_bytes / u64::from(processes.max(1));
        self.max_run_bytes.min(share)
    }

    /// Says why each of `processes` cannot have `wanted_bytes`, and names the remedy.
    #[must_use]
    pub fn shortfall_reason(&self, wanted_bytes: u64, processes: u32) -> Option<String> {
        let max_bytes = self.max_bytes(processes);
        if wanted_bytes <= max_bytes {
            return None;
        }
        let pool = self.pool.name();
        let is_budget = max_bytes == self.budget_bytes / u64::from(processes.max(1));
        let cause = match is_budget {
            true => self.budget_cause.clone(),
            false => format!("pools.{pool}.max_run_memory allows no more; raise it"),
        };
        let receiver = match processes {
            0 | 1 => "a program".to_owned(),
            _ => format!("each of {processes} processes"),
        };
        Some(format!(
            "the memory limit is {} MiB, but the {pool} pool can give {receiver} only {} MiB, \
             because {cause}, or state a lower limit",
            wanted_bytes.div_ceil(1 << 20),
            max_bytes >> 20
        ))
    }

    /// Says why the highest memory limit of a problem cannot apply here.
    #[must_use]
    pub fn shortfall_reason_for_package(&self, package: &ProblemPackage) -> Option<String> {
        let general = package.limits.problem_wide_memory_bytes(self.default_bytes);
        let limits = package.testcase_limits.iter();
        let highest = limits.map(|own| own.memory_bytes.unwrap_or(general)).max();
        let is_run = !package.kind.submit_answer;
        self.shortfall_reason(highest.unwrap_or(general), processes_of(package))
            .filter(|_| is_run)
    }
}

/// Returns the warning for a problem whose memory limit none of these pools can give.
#[must_use]
pub fn memory_warning(offers: &[MemoryOffer], package: &ProblemPackage) -> Option<String> {
    if offers
        .iter()
        .any(|it| it.shortfall_reason_for_package(package).is_none())
    {
        return None;
    }
    let processes = processes_of(package);
    let largest = offers.iter().max_by_key(|it| it.max_bytes(processes))?;
    let shortfall = largest.shortfall_reason_for_package(package)?;
    Some(format!(
        "a program that needs more memory than the host has gets JE: {shortfall}"
    ))
}

/// Returns how many processes of a submission run at a time, each with the memory limit.
pub(crate) fn processes_of(package: &ProblemPackage) -> u32 {
    package.communication.map_or(1, |it| it.processes)
}

impl PoolHandle {
    /// Returns the memory that this pool offers.
    #[must_use]
    pub fn memory_offer(&self) -> MemoryOffer {
        MemoryOffer {
            pool: self.kind(),
            default_bytes: self.bounds().default_memory_bytes,
            max_run_bytes: self.bounds().max_memory_bytes,
            budget_bytes: self.memory_budget(),
            budget_cause: self.config().budget_cause.clone(),
        }
    }
}

impl Pools {
    /// Returns the offers of the pools that judge for everybody. A trusted pool that takes only
    /// verified users is left out.
    #[must_use]
    pub fn memory_offers(&self) -> Vec<MemoryOffer> {
        let mut kinds = self.fallback_path(PoolKind::Microvm);
        kinds.extend(self.fallback_path(PoolKind::Container));
        let pools = self.all().iter();
        pools
            .filter(|pool| kinds.contains(&pool.kind()))
            .map(PoolHandle::memory_offer)
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(max_run_mib: u64, wanted_mib: u64, processes: u32, expected: Option<&str>) {
        let offer = MemoryOffer {
            pool: PoolKind::Container,
            default_bytes: 2048 << 20,
            max_run_bytes: max_run_mib << 20,
            budget_bytes: 768 << 20,
            budget_cause: "the cgroup is small; raise it".to_owned(),
        };
        let found = offer.shortfall_reason(wanted_mib << 20, processes);
        let ending = found
            .as_ref()
            .map(|it| it.split_once(" can give ").unwrap().1);
        let expected = expected.map(|it| format!("{it}; raise it, or state a lower limit"));
        assert_eq!(ending, expected.as_deref());
    }

    #[test]
    fn memory_shortfall_names_the_limit_that_was_reached() {
        check(768, 768, 1, None);
        check(768, 384, 2, None);
        let budget = "a program only 768 MiB, because the cgroup is small";
        check(768, 1024, 1, Some(budget));
        let shared = "each of 2 processes only 384 MiB, because the cgroup is small";
        check(512, 512, 2, Some(shared));
        let setting =
            "a program only 512 MiB, because pools.container.max_run_memory allows no more";
        check(512, 600, 1, Some(setting));
    }
}
