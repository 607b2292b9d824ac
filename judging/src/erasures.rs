//! The decision to erase a user's data. It is a [record](crate::records::ERASURE) that is kept
//! forever, so that a replayed stream cannot bring the data back.
//!
//! Erasures are numbered, and a submission names the last one that its server knew. An erasure
//! covers the submissions that name an earlier one, whatever the clocks showed. Times decide only
//! where there is no such order: for older erasures, for adopted data and after a fork.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::records::{ERASURE, RecordType};
use crate::identities::Incarnations;
use crate::ids::{TenantId, Timestamp, UserId};

/// The erasures, by the owner of the data and its user.
pub const ERASURES: RecordType<Erasure, 2> = RecordType::new(ERASURE, "{owner}/{user}");

const NEVER: Timestamp = Timestamp(i64::MAX);

/// The latest erasure of a user. What the user creates afterwards is kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Erasure {
    /// When it was decided.
    pub at: Timestamp,
    /// The time of the oldest data that it covers.
    pub from: Timestamp,
    /// Data from this time on is kept.
    pub until: Timestamp,
    /// Counts the erasures of this user. It is 0 if only times decide.
    #[serde(default)]
    pub number: u32,
}

impl Erasure {
    /// Returns the erasure of what was created within `times` up to `now`. It also covers all that
    /// an `earlier` one did.
    #[must_use]
    pub fn new(times: &Range<Timestamp>, now: Timestamp, earlier: Option<Self>) -> Self {
        let new = Self {
            at: now,
            from: times.start,
            until: times.end.min(after(now)),
            number: 0,
        };
        earlier.map_or(new, |earlier| Self {
            at: new.at.max(earlier.at),
            from: new.from.min(earlier.from),
            until: new.until.max(earlier.until),
            number: earlier.number,
        })
    }

    /// Like [`Erasure::new`], but covers every submission that was accepted so far, whatever its
    /// time. That needs `times` to be open-ended.
    #[must_use]
    pub fn covering_all_received(
        times: &Range<Timestamp>,
        now: Timestamp,
        earlier: Option<Self>,
    ) -> Self {
        let by_time = Self::new(times, now, earlier);
        if times.end != NEVER {
            return by_time;
        }
        Self {
            until: NEVER,
            number: by_time.number + 1,
            ..by_time
        }
    }

    /// Returns what a history must store to honour this erasure from another history, or `None`
    /// if its `current` one does so already.
    ///
    /// The two histories have no common order, so the result ends at the time of the decision.
    #[must_use]
    pub fn merged_into(self, current: Option<Self>) -> Option<Self> {
        let own = Self {
            until: self.end(),
            ..self
        };
        let Some(current) = current else {
            return Some(own);
        };
        let is_included = current.number >= own.number
            && current.at >= own.at
            && current.from <= own.from
            && current.until >= own.until;
        let number = match current.number {
            0 => own.number,
            number => own.number.max(number + 1),
        };
        (!is_included).then(|| Self {
            at: own.at.max(current.at),
            from: own.from.min(current.from),
            until: own.until.max(current.end()),
            number,
        })
    }

    /// Returns the key of the record: `TENANT/USER`, or `/USER` for data without a tenant.
    #[must_use]
    pub fn key(tenant: &TenantId, user: &UserId) -> String {
        ERASURES.key([&tenant.owning_tenant_name(), user]).text
    }

    /// Whether it covers a submission with this time and these incarnations.
    #[must_use]
    pub fn covers(&self, tenant: &TenantId, created: Timestamp, of: Incarnations) -> bool {
        if self.number > 0 && of.erasure >= self.number {
            return false;
        }
        if tenant.is_for_reruns() {
            // The jury's copies are newer than their originals.
            created < self.until.max(after(self.at))
        } else {
            (self.from..self.until).contains(&created)
        }
    }

    /// Whether it covers data that names no erasure, such as a workspace.
    #[must_use]
    pub fn covers_time(&self, created: Timestamp) -> bool {
        (self.from..self.end()).contains(&created)
    }

    fn end(&self) -> Timestamp {
        self.until.min(after(self.at))
    }
}

fn after(time: Timestamp) -> Timestamp {
    time.plus_millis(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALWAYS: Range<Timestamp> = Timestamp(i64::MIN)..NEVER;

    /// `named` is the erasure that the submission names.
    fn covers(erasure: Erasure, created: i64, named: u32) -> bool {
        let incarnations = Incarnations {
            erasure: named,
            ..Incarnations::default()
        };
        erasure.covers(&TenantId::from(""), Timestamp(created), incarnations)
    }

    #[test]
    fn numbered_erasure_covers_submissions_by_log_order_not_by_clock() {
        let first = Erasure::covering_all_received(&ALWAYS, Timestamp(100), None);
        assert!(covers(first, 130, 0), "accepted before, by a fast clock");
        assert!(
            !covers(first, 70, 1),
            "accepted afterwards, by a slow clock"
        );
        let second = Erasure::covering_all_received(&ALWAYS, Timestamp(90), Some(first));
        assert!(covers(second, 130, 1));
        assert!(!covers(second, 70, 2));
    }

    #[test]
    fn erasure_of_adopted_data_spares_later_submissions() {
        let rest = Erasure::covering_all_received(&(Timestamp(50)..NEVER), Timestamp(100), None);
        assert!(!covers(rest, 40, 0));
        let adopted = ALWAYS.start..Timestamp(50);
        let both = Erasure::covering_all_received(&adopted, Timestamp(200), Some(rest));
        assert!(covers(both, 40, 0));
        assert!(!covers(both, 150, 1));
    }

    #[test]
    fn erasure_in_the_older_format_covers_submissions_by_timestamp() {
        let stored = r#"{"at": 100, "from": 0, "until": 101}"#;
        let erasure: Erasure = serde_json::from_str(stored).unwrap();
        assert!(covers(erasure, 100, 0));
        assert!(!covers(erasure, 101, 0));
    }

    #[test]
    fn repeated_erasure_ends_at_its_decision_and_is_repeated_once() {
        let shared = Erasure::covering_all_received(&ALWAYS, Timestamp(10), None);
        for (current, named) in [(None, 0), (Some(shared), 1)] {
            let forked = Erasure::covering_all_received(&ALWAYS, Timestamp(100), current);
            let repeated = forked.merged_into(current).unwrap();
            assert!(covers(repeated, 90, named));
            assert!(!covers(repeated, 110, named));
            assert!(!covers(repeated, 90, forked.number));
            assert_eq!(forked.merged_into(Some(repeated)), None);
        }
        assert_eq!(shared.merged_into(Some(shared)), None);
    }
}
