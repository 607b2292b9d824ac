//! The rate limit of callers who are not signed in, by their address.
//!
//! **Invariant**: addresses share 65,536 buckets by chance, so no number of them fills a table or keeps a stranger out.

use std::collections::HashMap;
use std::net::{IpAddr, Ipv6Addr};
use std::time::Instant;

use parking_lot::Mutex;

use super::marks::Mark;
use super::refusal::Refusal;
use super::standing::Standing;
use super::token_bucket::{BucketLimits, TokenBucket};

/// The buckets.
pub struct Addresses {
    limits: BucketLimits,
    began: Instant,
    buckets: Mutex<HashMap<u16, TokenBucket>>,
}

impl Addresses {
    /// All of them full.
    #[must_use]
    pub fn new(limits: BucketLimits) -> Self {
        Self {
            limits,
            began: Instant::now(),
            buckets: Mutex::default(),
        }
    }

    /// Counts a request: what is left then, and its refusal if nothing was.
    pub fn take(&self, address: IpAddr) -> (Standing, Option<Refusal>) {
        let (place, now) = (Mark::of(network(address)).short(), self.began.elapsed());
        let mut buckets = self.buckets.lock();
        let bucket = buckets.entry(place).or_default();
        let wait = bucket.wait(&self.limits, now);
        if wait.is_none() {
            bucket.take(&self.limits, now);
        }
        let standing = bucket.standing("address", &self.limits, now);
        drop(buckets);
        let sentence = "Too many requests come from your address; sign in, or wait.";
        let refusal = wait.map(|wait| Refusal::too_many("rate_limited_address", sentence, wait));
        (standing, refusal.inspect(|refusal| refusal.count("none")))
    }
}

/// Who has one address of IPv6 has 2^64.
#[must_use]
pub fn network(address: IpAddr) -> IpAddr {
    match address {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() >> 64 << 64).into(),
        IpAddr::V4(_) => address,
    }
}
