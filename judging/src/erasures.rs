//! The decision to erase a user's data. It is a [record](crate::records::ERASURE) that is kept
//! forever, so that a replayed stream cannot bring the data back.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::records::{ERASURE, RecordType};
use crate::ids::{TenantId, Timestamp, UserId};

/// The erasures, by the owner of the data and its user.
pub const ERASURES: RecordType<Erasure, 2> = RecordType::new(ERASURE, "{owner}/{user}");

/// The latest erasure of a user. What the user creates afterwards is kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Erasure {
    /// When it was decided.
    pub at: Timestamp,
    /// The time of the oldest data that it covers.
    pub from: Timestamp,
    /// Data from this time on is kept. It is before `at` only for data that a tenant has adopted.
    pub until: Timestamp,
}

impl Erasure {
    /// Returns the erasure of what was created within `times` up to `now`. It also covers all that
    /// an `earlier` one did.
    #[must_use]
    pub fn new(times: &Range<Timestamp>, now: Timestamp, earlier: Option<Self>) -> Self {
        let new = Self {
            at: now,
            from: times.start,
            until: times.end.min(Timestamp(now.0.saturating_add(1))),
        };
        earlier.map_or(new, |old| Self {
            at: new.at.max(old.at),
            from: new.from.min(old.from),
            until: new.until.max(old.until),
        })
    }

    /// Returns the key of the record: `TENANT/USER`, or `/USER` for data without a tenant.
    #[must_use]
    pub fn key(tenant: &TenantId, user: &UserId) -> String {
        ERASURES.key([&tenant.data_owner(), user]).text
    }

    /// Whether it covers what was created at a time. The jury's copies are newer than their
    /// originals, so it covers all that existed.
    #[must_use]
    pub fn covers(&self, tenant: &TenantId, created: Timestamp) -> bool {
        if tenant.is_for_reruns() {
            created <= self.at
        } else {
            (self.from..self.until).contains(&created)
        }
    }
}
