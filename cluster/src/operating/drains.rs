//! The list of drained members. It is a record, which gateways announce because judgehosts cannot
//! read the stream.

use std::collections::BTreeSet;
use std::fmt;

use judging::records::{CLUSTER, RecordType};
use serde::{Deserialize, Serialize};
use store::records::{RecordError, Records};
use utoipa::ToSchema;

use crate::rules::presence::Role;

/// The record of the list.
pub const DRAIN_LIST_RECORD: RecordType<DrainList, 0> = RecordType::new(CLUSTER, "drained");
/// The order in which members were drained.
pub const DRAIN_ORDER_RECORD: RecordType<Vec<MemberName>, 0> =
    RecordType::new(CLUSTER, "drain-order");
/// The maximum length of the list, which is part of every gateway's announcement.
pub const MAX_DRAINED_MEMBERS: usize = 200;

/// The role and name of a member.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
pub struct MemberName {
    /// Its role.
    pub role: Role,
    /// Its name.
    pub name: String,
}

/// The members that an operator has drained.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DrainList {
    /// The number of changes. A judgehost follows the highest version that a gateway announces.
    pub version: u64,
    /// The drained members.
    pub members: BTreeSet<MemberName>,
}

impl DrainList {
    /// Reads the list.
    ///
    /// # Errors
    /// Fails if the store cannot be read.
    pub fn read(records: &Records) -> Result<Self, RecordError> {
        Ok(records.get(&DRAIN_LIST_RECORD.key([]))?.unwrap_or_default())
    }

    /// Returns whether this member is drained.
    #[must_use]
    pub fn contains(&self, role: Role, name: &str) -> bool {
        self.members.contains(&MemberName::new(role, name))
    }
}

impl MemberName {
    /// Names a member.
    #[must_use]
    pub fn new(role: Role, name: &str) -> Self {
        let name = name.to_owned();
        Self { role, name }
    }
}

impl fmt::Display for MemberName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.role.name(), self.name)
    }
}

/// Shortens a list that is too long by forgetting judgehosts that are gone, the earliest first.
/// Later ones may only be down for maintenance.
pub fn prune_absent_judgehosts(
    drained: &mut BTreeSet<MemberName>,
    order: &[MemberName],
    live: &BTreeSet<MemberName>,
) {
    let gone = drained
        .difference(live)
        .filter(|member| member.role == Role::Judgehost);
    let mut gone = Vec::from_iter(gone.cloned());
    gone.sort_by_cached_key(|member| order.iter().position(|listed| listed == member));
    gone.truncate(drained.len().saturating_sub(MAX_DRAINED_MEMBERS));
    drained.retain(|member| !gone.contains(member));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_list_forgets_the_earliest_judgehost_that_is_gone() {
        let host = |number: usize| MemberName::new(Role::Judgehost, &number.to_string());
        let mut order = vec![MemberName::new(Role::Gateway, "g")];
        order.extend((0..MAX_DRAINED_MEMBERS).rev().map(host));
        let mut drained = BTreeSet::from_iter(order.clone());
        prune_absent_judgehosts(&mut drained, &order, &BTreeSet::from([order[1].clone()]));
        order.remove(2);
        assert_eq!(drained, BTreeSet::from_iter(order));
    }
}
