//! Retention periods: the server's, and the exceptions for tenants.

mod reading;

use judging::records::RETENTION;
use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::str::FromStr;

use judging::ids::Timestamp;
use judging::records::RecordType;
use judging::submissions::Submission;
use judging::units::{TimeSpan, parse_span};
use serde::{Deserialize, Serialize};

use crate::{CleanupTarget, RetentionCategory};

/// A tenant's own periods, by their names in [`PERIOD_NAMES`].
pub const TENANT_PERIODS: RecordType<Period, 2> = RecordType::new(RETENTION, "{tenant}/{period}");

const BEGINNING: Timestamp = Timestamp(i64::MIN);

pub(crate) const DAY_SECONDS: u64 = 86_400;

/// The longest period of a run whose result cannot be fetched again. Daily quotas count it.
const UNFETCHABLE_RUNS: Period = Period::Limited(TimeSpan::secs(DAY_SECONDS));

/// Retention periods.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RetentionConfig {
    /// How many days runs and submissions outside of contests are kept; 0 means forever.
    pub keep_days: u32,
    /// If not 0, replaces `keep_days` with this many seconds.
    pub keep_seconds: u32,
    /// How many days contest submissions are kept after the end of their contest; 0 means forever.
    pub keep_contest_days: u32,
    /// How many seconds outputs larger than 3.5 kB are kept; 0 means as long as their verdicts.
    pub keep_output_seconds: u32,
    /// The interval between two cleanup passes, in seconds.
    pub every_seconds: u64,
    /// After the clock has jumped ahead, or the server was off, for more than this many days, a
    /// period needs a confirmation to delete more because of that; 0 means never.
    pub max_clock_jump_days: u32,
}

impl Default for RetentionConfig {
    fn default() -> Self {
        Self {
            keep_days: 0,
            keep_seconds: 0,
            keep_contest_days: 0,
            keep_output_seconds: 0,
            every_seconds: 600,
            max_clock_jump_days: 3,
        }
    }
}

impl RetentionConfig {
    /// Returns the shortest period of submissions and runs, without those of tenants.
    #[must_use]
    pub fn shortest_submission_period(&self) -> Period {
        let [practice, contests, _] = self.periods();
        practice.min(contests).min(UNFETCHABLE_RUNS)
    }

    pub(crate) fn periods(&self) -> Periods {
        let practice = match self.keep_seconds {
            0 => u64::from(self.keep_days) * DAY_SECONDS,
            seconds => seconds.into(),
        };
        let contests = u64::from(self.keep_contest_days) * DAY_SECONDS;
        [practice, contests, self.keep_output_seconds.into()].map(Period::of_seconds)
    }
}

/// How long something is kept. It is written as `30d` or `forever`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Period {
    /// For this time.
    Limited(TimeSpan),
    /// It is never deleted.
    Forever,
}

impl Period {
    /// Converts a configured number of seconds, where 0 means forever.
    pub(crate) fn of_seconds(seconds: u64) -> Self {
        match seconds {
            0 => Self::Forever,
            _ => Self::Limited(TimeSpan::secs(seconds)),
        }
    }

    /// Returns the time before which everything has expired.
    pub fn cutoff(self, now: Timestamp) -> Timestamp {
        match self {
            Self::Forever => BEGINNING,
            Self::Limited(span) => now - span.0,
        }
    }
}

impl fmt::Display for Period {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Limited(span) => span.fmt(f),
            Self::Forever => f.write_str("forever"),
        }
    }
}

impl FromStr for Period {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text {
            "forever" => Ok(Self::Forever),
            _ => parse_span(text).map(Self::Limited),
        }
    }
}

impl TryFrom<String> for Period {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<Period> for String {
    fn from(period: Period) -> Self {
        period.to_string()
    }
}

/// The periods of practice submissions and runs, of contest submissions, and of large outputs.
pub type Periods<T = Period> = [T; 3];

/// The names of the [`Periods`] in the keys of records, which are `TENANT/NAME`.
pub const PERIOD_NAMES: Periods<&str> = ["practice", "contests", "outputs"];

/// The part of the site record that says who owns the data from before the first account.
#[derive(Clone, Debug, Deserialize)]
struct Adoption {
    since: Timestamp,
    heir: String,
}

/// All retention periods.
#[derive(Clone, Debug)]
pub struct Policy {
    /// The configured periods.
    pub defaults: Periods,
    /// The periods that are set for tenants.
    pub tenants: BTreeMap<String, Periods<Option<Period>>>,
    adoption: Option<Adoption>,
}

impl Policy {
    fn period(&self, tenant: &str, kind: RetentionCategory) -> Period {
        let index = kind.period_index();
        let own = self.tenants.get(tenant).and_then(|periods| periods[index]);
        let period = own.unwrap_or(self.defaults[index]);
        match kind {
            RetentionCategory::Unfetchable => period.min(UNFETCHABLE_RUNS),
            _ => period,
        }
    }

    /// Returns the tenant whose periods apply to a submission. It is empty if there is none.
    pub fn tenant_of<'a>(&'a self, submission: &'a Submission) -> &'a str {
        match (submission.tenant.owning_tenant_name(), &self.adoption) {
            ("", Some(adoption)) if submission.received_at < adoption.since => &adoption.heir,
            (owner, _) => owner,
        }
    }

    /// Returns the time before which the retention period of a submission must have started, if it
    /// is to be over now.
    pub fn cutoff(
        &self,
        target: CleanupTarget,
        submission: &Submission,
        now: Timestamp,
    ) -> Timestamp {
        let period = self.period(
            self.tenant_of(submission),
            target.retention_category_of(submission),
        );
        period.cutoff(now)
    }

    /// Returns the times of an owner's data that has expired.
    pub fn expired_time_ranges(
        &self,
        owner: &str,
        kind: RetentionCategory,
        now: Timestamp,
    ) -> Vec<Range<Timestamp>> {
        let mut ranges = Vec::new();
        let mut from = BEGINNING;
        if let ("", Some(adoption)) = (owner, &self.adoption) {
            from = adoption.since;
            ranges.push(BEGINNING..self.period(&adoption.heir, kind).cutoff(now).min(from));
        }
        ranges.push(from..self.period(owner, kind).cutoff(now));
        ranges
    }

    /// Whether an operator has chosen any period.
    pub fn has_chosen_period(&self) -> bool {
        let of_tenants = self.tenants.values().flatten().flatten();
        let mut all = self.defaults.iter().chain(of_tenants);
        all.any(|period| *period != Period::Forever)
    }

    /// Returns the shortest period that applies to any tenant.
    pub fn shortest_period(&self, target: CleanupTarget) -> Period {
        let tenants = self.tenants.keys().map(String::as_str).chain([""]);
        let all = tenants.flat_map(|tenant| {
            target
                .retention_categories()
                .iter()
                .map(|kind| self.period(tenant, *kind))
        });
        all.min().unwrap_or(Period::Forever)
    }
}
