//! Limits that differ between testcases or between languages.

use std::collections::BTreeMap;
use std::time::Duration;

use bincode::{Decode, Encode};

use super::error::PackageError;
use super::extended::{self, EXTENDED_FORMAT_VERSION};
use super::fields::Fields;
use super::lint_rules::LintRule;
use super::metadata::Metadata;
use super::package::ProblemPackage;
use super::time_limits::TimeLimit;

const MIB: f64 = 1_048_576.0;
const NEEDS_LIMIT: &str = "requires limits.time_limit in problem.yaml";

/// The limits of one testcase that replace those of the problem.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct TestcaseLimits {
    /// The CPU time limit.
    pub time: Option<Duration>,
    /// The memory limit.
    pub memory_bytes: Option<u64>,
}

/// The factors by which a problem multiplies its limits for one language.
#[derive(Clone, Copy, Debug, Default, PartialEq, Encode, Decode)]
pub struct LimitFactors {
    /// The factor of time limits. It replaces the factor of the language's definition.
    pub time: Option<f64>,
    /// The factor of memory limits.
    pub memory: Option<f64>,
}

impl TestcaseLimits {
    /// Applies `limits` from the settings of a group or a testcase.
    pub(super) fn read(
        &mut self,
        metadata: &Metadata,
        fields: &Fields<'_>,
    ) -> Result<(), PackageError> {
        if !metadata.is_extended {
            if fields.value("limits").is_some() {
                fields.warn_ignored(
                    LintRule::UnusedKey,
                    "limits",
                    &format!(
                        "limits has no effect unless problem_format_version is \
                         {EXTENDED_FORMAT_VERSION}"
                    ),
                    &format!("limits needs \"problem_format_version: {EXTENDED_FORMAT_VERSION}\""),
                );
            }
            return Ok(());
        }
        let Some(limits) = fields.map("limits")? else {
            return Ok(());
        };
        if let Some(seconds) = limits.positive("time_limit", 86_400.0)? {
            if metadata.time_limit.is_none() {
                return Err(fields.rule(format!("a time limit of testcases {NEEDS_LIMIT}")));
            }
            self.time = Some(Duration::from_secs_f64(seconds));
        }
        if let Some(mib) = limits.positive("memory", MIB)? {
            self.memory_bytes = Some((mib * MIB).round() as u64);
        }
        limits.refuse_unknown()
    }
}

impl LimitFactors {
    /// The largest factor.
    pub const MAX: f64 = 100.0;

    /// Reads `language_factors` from `problem.yaml`.
    pub(super) fn read(
        fields: &Fields<'_>,
        has_time_limit: bool,
    ) -> Result<BTreeMap<String, Self>, PackageError> {
        const KEY: &str = "language_factors";
        let mut all = BTreeMap::new();
        let Some(languages) = fields.map(KEY)? else {
            return Ok(all);
        };
        extended::require(fields, KEY)?;
        if !has_time_limit {
            return Err(fields.rule(format!("{KEY} {NEEDS_LIMIT}")));
        }
        for language in languages.keys() {
            let Some(entry) = languages.entry(&language)? else {
                continue;
            };
            let time = entry.positive("time", Self::MAX)?;
            let memory = entry.positive("memory", Self::MAX)?;
            entry.refuse_unknown()?;
            all.insert(language, Self { time, memory });
        }
        Ok(all)
    }

    /// Multiplies a memory limit.
    #[must_use]
    pub fn scale_memory_bytes(self, bytes: u64) -> u64 {
        self.memory.map_or(bytes, |it| (bytes as f64 * it) as u64)
    }
}

impl super::PackageLimits {
    /// Returns the memory limit of testcases without one of their own. `default_bytes` is the
    /// operator's limit for problems that state none, which can only lower the format's.
    #[must_use]
    pub fn problem_wide_memory_bytes(&self, default_bytes: u64) -> u64 {
        match self.memory_given {
            true => self.memory_bytes,
            false => self.memory_bytes.min(default_bytes),
        }
    }
}

impl ProblemPackage {
    /// Returns the factors for a language, or for the nearest of the `ancestors` that it extends.
    #[must_use]
    pub fn factors_for(&self, language: &str, ancestors: &[String]) -> LimitFactors {
        let mut ids = std::iter::once(language).chain(ancestors.iter().map(String::as_str));
        let factors = ids.find_map(|id| self.language_factors.get(id));
        factors.copied().unwrap_or_default()
    }

    /// Returns the highest memory limit of any testcase, if the package sets one. Only an explicit
    /// limit affects the choice of pool.
    #[must_use]
    pub fn declared_memory_limit(&self) -> Option<u64> {
        let general = self.limits.memory_given.then_some(self.limits.memory_bytes);
        let limits = self.testcase_limits.iter();
        limits.filter_map(|it| it.memory_bytes.or(general)).max()
    }

    /// Returns the time limit to show for the problem: its general one, or the highest of the
    /// testcases if each of them has its own.
    #[must_use]
    pub fn shown_time_limit(&self, general: Option<Duration>) -> Option<Duration> {
        match self.testcase_limits.iter().all(|it| it.time.is_some()) {
            true => general.map(|it| self.highest_time_limit(it)),
            false => general,
        }
    }

    /// Like [`Self::shown_time_limit`], for memory. `default_bytes` is the operator's limit for
    /// problems that state none.
    #[must_use]
    pub fn shown_memory_bytes(&self, default_bytes: u64) -> u64 {
        let mut limits = self.testcase_limits.iter();
        let all_have_own = limits.all(|it| it.memory_bytes.is_some());
        let highest = self.declared_memory_limit().filter(|_| all_have_own);
        highest.unwrap_or(self.limits.problem_wide_memory_bytes(default_bytes))
    }

    /// Returns the time limit of a testcase when that of the problem is `general`. A limit that was
    /// scaled or overridden changes those of all testcases in proportion.
    #[must_use]
    pub fn testcase_time_limit(&self, own: TestcaseLimits, general: Duration) -> Duration {
        let (Some(own), TimeLimit::Given { limit, .. }) = (own.time, &self.time_limit) else {
            return general;
        };
        let nanos = own.as_nanos().saturating_mul(general.as_nanos()) / limit.as_nanos().max(1);
        Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX))
    }

    /// Returns the highest time limit of a testcase when that of the problem is `general`.
    #[must_use]
    pub fn highest_time_limit(&self, general: Duration) -> Duration {
        let limits = self.testcase_limits.iter();
        let limits = limits.map(|own| self.testcase_time_limit(*own, general));
        limits.max().unwrap_or(general)
    }
}
