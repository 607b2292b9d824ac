//! The uses of rate limits that are not in the event log. Gateways report them to each other, and
//! each counts the others' uses like its own. A lost report is not repeated.

use std::hash::{BuildHasher, RandomState};
use std::net::IpAddr;

use judging::ids::{TenantId, UserId};
use judging::submissions::TokenCharge;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;

/// The maximum number of uses in a report. A gateway serves fewer requests between two reports.
const MAX_USES: usize = 4096;

/// One use of a rate limit.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum LimitUsage {
    /// An unauthenticated request from this network.
    Anonymous(IpAddr),
    /// A wrong password for the hash of a login name, from a network.
    FailedLogin(String, Option<IpAddr>),
    /// A correct password, which exempts the name and the network from some limits.
    Login(String, Option<IpAddr>),
    /// A token for work other than a submission.
    Token(TenantId, UserId, TokenCharge),
}

/// The uses at one gateway since its previous report.
#[derive(Debug, Serialize, Deserialize)]
pub struct UsageReport {
    origin: u32,
    uses: Vec<LimitUsage>,
}

/// Collects the uses at this gateway.
pub struct UsageOutbox {
    /// A random number by which this process recognises its own reports and charges.
    pub(super) origin: u32,
    uses: Mutex<Vec<LimitUsage>>,
    added: Notify,
}

impl Default for UsageOutbox {
    fn default() -> Self {
        Self {
            origin: RandomState::new().hash_one(0) as u32,
            uses: Mutex::default(),
            added: Notify::new(),
        }
    }
}

impl UsageOutbox {
    /// Adds a use to the next report, unless that is full.
    pub fn add(&self, usage: LimitUsage) {
        let mut uses = self.uses.lock();
        if uses.is_empty() {
            self.added.notify_one();
        }
        if uses.len() < MAX_USES {
            uses.push(usage);
        }
    }

    /// Waits until there is something to report.
    pub async fn next_report(&self) -> UsageReport {
        self.added.notified().await;
        UsageReport {
            origin: self.origin,
            uses: std::mem::take(&mut self.uses.lock()),
        }
    }

    /// Returns the uses in a report, or none if it is from this outbox.
    #[must_use]
    pub fn usage_from_other_gateway(&self, mut report: UsageReport) -> Vec<LimitUsage> {
        let is_own = report.origin == self.origin;
        report.uses.truncate(if is_own { 0 } else { MAX_USES });
        report.uses
    }
}
