//! Rate limits for unauthenticated requests, by IP address.
//!
//! **Invariant**: addresses are hashed into 65,536 token buckets. Memory use is therefore bounded,
//! and a new address is never refused because a table is full.

use std::collections::HashMap;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::{Arc, OnceLock};
use std::time::Instant;

use judging::codes::Code;
use parking_lot::Mutex;

use super::limit_status::LimitStatus;
use super::marks::Mark;
use super::refusal::AdmissionError;
use super::token_bucket::{BucketLimits, TokenBucket};
use super::usage::{LimitUsage, UsageOutbox};

/// The token buckets of all IP addresses.
pub struct AddressLimiter {
    limits: BucketLimits,
    began: Instant,
    buckets: Mutex<HashMap<u16, TokenBucket>>,
    /// Set in a cluster.
    outbox: OnceLock<Arc<UsageOutbox>>,
}

impl AddressLimiter {
    /// Creates the buckets, all full.
    #[must_use]
    pub fn new(limits: BucketLimits) -> Self {
        Self {
            limits,
            began: Instant::now(),
            buckets: Mutex::default(),
            outbox: OnceLock::new(),
        }
    }

    /// Reports each further request that is allowed to `outbox`.
    pub fn report_usage_to(&self, outbox: Arc<UsageOutbox>) {
        self.outbox.get_or_init(|| outbox);
    }

    /// Counts a request that another gateway has allowed.
    pub fn count_remote_request(&self, address: IpAddr) {
        let place = Mark::of(client_network(address)).short();
        let now = self.began.elapsed();
        let mut buckets = self.buckets.lock();
        buckets.entry(place).or_default().take(&self.limits, now);
    }

    /// Counts a request. Returns the remaining limit, and a refusal if the bucket was empty.
    pub fn take_token(&self, address: IpAddr) -> (LimitStatus, Option<AdmissionError>) {
        let place = Mark::of(client_network(address)).short();
        let now = self.began.elapsed();
        let mut buckets = self.buckets.lock();
        let bucket = buckets.entry(place).or_default();
        let wait = bucket.wait_time(&self.limits, now);
        if wait.is_none() {
            bucket.take(&self.limits, now);
        }
        let limit_status = bucket.limit_status("address", &self.limits, now);
        drop(buckets);
        if let (None, Some(outbox)) = (wait, self.outbox.get()) {
            outbox.add(LimitUsage::Anonymous(client_network(address)));
        }
        let message = "Too many requests come from your address; sign in, or wait.";
        let refusal =
            wait.map(|wait| AdmissionError::temporary(Code::RateLimitedAddress, message, wait));
        (
            limit_status,
            refusal.inspect(|refusal| refusal.count("none")),
        )
    }
}

/// Reduces an IPv6 address to its /64 prefix, because one client controls the whole prefix.
#[must_use]
pub fn client_network(address: IpAddr) -> IpAddr {
    match address {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() >> 64 << 64).into(),
        IpAddr::V4(_) => address,
    }
}
