//! Tells apart the problems, and the users, that have had the same name.
//!
//! An identity is a name with an *incarnation*: a number that starts at 0 and grows whenever the
//! name passes on. A reference stores both. A name that was never reused needs no record.

use serde::{Deserialize, Serialize};

use crate::ids::{ProblemId, Timestamp};
use crate::records::{NAME, RecordType};

/// The holders of the ids of problems.
pub const PROBLEM_ID_HOLDER_RECORDS: RecordType<NameHolder, 1> =
    RecordType::new(NAME, "problem/{id}");
/// The holders of the names of users.
pub const USER_NAME_HOLDER_RECORDS: RecordType<NameHolder, 2> =
    RecordType::new(NAME, "user/{tenant}/{name}");

/// The problem or user that has a name now.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameHolder {
    /// Differs from that of every earlier holder.
    pub incarnation: u32,
    /// When the previous holder lost the name.
    pub since: Timestamp,
    /// Whether the name passed on while references had no incarnation, so that their time decides.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub migrated: bool,
}

impl NameHolder {
    /// Returns the next holder.
    #[must_use]
    pub fn successor(self, now: Timestamp) -> Self {
        Self {
            incarnation: self.incarnation + 1,
            since: now,
            migrated: false,
        }
    }

    /// Whether a reference with this incarnation, made at this time, means this holder.
    #[must_use]
    pub fn matches_incarnation(self, incarnation: u32, at: Timestamp) -> bool {
        incarnation == self.incarnation || self.migrated && incarnation == 0 && at >= self.since
    }
}

/// The incarnations of the names in a submission.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Incarnations {
    /// That of its problem.
    pub problem: u32,
    /// That of its user.
    pub user: u32,
    /// The [number](crate::erasures::Erasure::number) of its user's last erasure.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub erasure: u32,
}

fn is_zero(number: &u32) -> bool {
    *number == 0
}

impl Incarnations {
    /// Whether both are the first holders of their names, and the user was never erased.
    #[must_use]
    pub fn has_no_name_reuse_or_erasure(&self) -> bool {
        *self == Self::default()
    }
}

/// The problem that a name means in one contest.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProblemBinding {
    /// Its id.
    pub problem: ProblemId,
    /// `None` for a problem that an import has yet to create. It is set before the id passes on.
    pub incarnation: Option<u32>,
    /// Whether it has another owner, who showed it to the contest's tenant. The teams and the staff
    /// then see it while the contest runs, whatever else hides it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lent: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_migrated_name_holder_is_matched_by_timestamp() {
        let meant = |holder: NameHolder| {
            [(0, 9), (0, 11), (1, 9)].map(|(it, at)| holder.matches_incarnation(it, Timestamp(at)))
        };
        let second = NameHolder::default().successor(Timestamp(10));
        let migrated = NameHolder {
            migrated: true,
            ..second
        };
        assert_eq!(meant(NameHolder::default()), [true, true, false]);
        assert_eq!(meant(second), [false, false, true]);
        assert_eq!(meant(migrated), [false, true, true]);
        assert_eq!(meant(migrated.successor(Timestamp(5))), [false; 3]);
    }
}
