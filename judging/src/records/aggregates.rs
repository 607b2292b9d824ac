//! Names the groups of records that commits use as their unit of conflict.

use std::fmt::{self, Display};

use serde::{Deserialize, Serialize};

/// Tenants that start to use the same problem conflict only if they share one of these groups.
const USER_GROUPS: u8 = 16;

/// A group of records with one revision: the id of the last commit that changed it.
///
/// A record must always be written under the same aggregate. Names are stored forever, so they
/// contain no secret and no personal data.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Aggregate(String);

impl Aggregate {
    /// Names an aggregate that only one feature uses.
    #[must_use]
    pub fn new(kind: &str, id: impl Display) -> Self {
        Self(format!("{kind}/{id}"))
    }

    /// The settings, times and problems of a contest.
    #[must_use]
    pub fn contest(id: impl Display) -> Self {
        Self::new("contest", id)
    }

    /// The list of a tenant's contests.
    #[must_use]
    pub fn contests_of(tenant: impl Display) -> Self {
        Self::new("contests", tenant)
    }

    /// The versions and the visibility of a problem.
    #[must_use]
    pub fn problem(id: impl Display) -> Self {
        Self::new("problem", id)
    }

    /// Changes when a tenant starts to use a problem.
    #[must_use]
    pub fn problem_usage_shard(problem: impl Display, tenant: &str) -> Self {
        let group = blake3::hash(tenant.as_bytes()).as_bytes()[0] % USER_GROUPS;
        Self::new("uses", format_args!("{problem}/{group}"))
    }

    /// Every value of [`Aggregate::problem_usage_shard`] for a problem. Its deletion relies on
    /// them.
    pub fn all_problem_usage_shards(problem: impl Display) -> impl Iterator<Item = Self> {
        (0..USER_GROUPS).map(move |group| Self::new("uses", format_args!("{problem}/{group}")))
    }

    /// The list and the total size of an owner's problems.
    #[must_use]
    pub fn problems_of(owner: impl Display) -> Self {
        Self::new("problems", owner)
    }

    /// The accounts of a tenant.
    #[must_use]
    pub fn accounts_of(tenant: impl Display) -> Self {
        Self::new("accounts", tenant)
    }

    /// What all tenants share, such as their names.
    #[must_use]
    pub fn shared_by_all_tenants() -> Self {
        Self::new("site", "")
    }
}

impl Display for Aggregate {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}
