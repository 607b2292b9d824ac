//! The limits of a submission on each testcase. Testcases may have limits of their own.

use std::collections::BTreeMap;
use std::time::Duration;

use judging::judgements::Attachment;
use judging::packages::{ProblemPackage, Testcase, TestcaseLimits};
use judging::rules::RunLimits;
use sandboxes::languages::Toolchain;
use sandboxes::sandbox::Limits;

use super::evidence::{enforced_limits, limits_with, memory_limit};
use super::prepared::Prepared;
use crate::pool::{PoolHandle, processes_of};

/// The limits that apply, for each value of [`Testcase::limits`] in a package.
pub(super) type LimitsTable = BTreeMap<TestcaseLimits, RunLimits>;

/// Computes the limits of all testcases for one language and pool.
pub(super) fn limits_table(
    package: &ProblemPackage,
    time_limit: Duration,
    toolchain: &Toolchain,
    pool: &PoolHandle,
) -> LimitsTable {
    let all = package.testcase_limits.iter();
    all.map(|own| {
        (
            *own,
            limits_with(package, *own, time_limit, toolchain, pool),
        )
    })
    .collect()
}

/// The values of [`Testcase::limits`] whose memory the pool cannot give, each with the reason.
pub(super) type Shortfalls = BTreeMap<TestcaseLimits, String>;

/// Finds the testcases that run with less memory than the problem promises.
pub(super) fn shortfalls(
    package: &ProblemPackage,
    toolchain: &Toolchain,
    pool: &PoolHandle,
) -> Shortfalls {
    let offer = pool.memory_offer();
    let shortfall = |own: &TestcaseLimits| {
        let wanted_bytes = memory_limit(package, *own, toolchain, pool);
        let reason = offer.shortfall_reason(wanted_bytes, processes_of(package))?;
        Some((*own, out_of_memory(&reason)))
    };
    let all = package.testcase_limits.iter();
    all.filter_map(shortfall).collect()
}

/// Returns the reason for staff why a program that failed at a lowered limit has no verdict.
pub(super) fn out_of_memory(shortfall: &str) -> String {
    format!("the program needs more memory than this host has: {shortfall}")
}

impl Prepared<'_> {
    /// Returns the limits that determine the verdict of a testcase.
    pub(super) fn limits_for(&self, testcase: &Testcase) -> RunLimits {
        *self
            .testcase_limits
            .get(&testcase.limits)
            .unwrap_or(&self.limits)
    }

    /// Returns the limits that the sandbox enforces for a testcase. They have the same margins as
    /// those for the highest limits.
    pub(super) fn enforced_for(&self, testcase: &Testcase) -> Limits {
        let own = self.limits_for(testcase);
        let mut enforced = self.enforced.clone();
        enforced.memory_bytes = own.memory_bytes;
        if own.cpu < self.limits.cpu {
            let share = own.cpu.div_duration_f64(self.limits.cpu);
            enforced.cpu = enforced.cpu.mul_f64(share);
            enforced.wall = enforced
                .wall
                .mul_f64(share)
                .max(enforced_limits(&own, 0).wall);
        }
        enforced
    }

    /// Records the limits of a testcase for staff, if they differ from those in the judgement.
    pub(super) fn limits_attachment(&self, testcase: &Testcase) -> Option<Attachment> {
        let RunLimits {
            cpu, memory_bytes, ..
        } = self.limits_for(testcase);
        let differs = (cpu, memory_bytes) != (self.limits.cpu, self.limits.memory_bytes);
        differs.then(|| Attachment {
            name: "limits.txt".to_owned(),
            content: format!("{cpu:?} of CPU time, {memory_bytes} bytes of memory\n").into_bytes(),
        })
    }
}
