//! Password hashing with argon2id, and rate limits against password guessing.
//!
//! **Invariants**: an unknown name costs the same hashing time and rate limit tokens as a wrong
//! password. Memory use is bounded regardless of how many names and addresses are tried.

use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::net::IpAddr;
use std::num::NonZeroUsize;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use actors::admission::{BucketLimits, LimitUsage, TokenBucket, UsageOutbox, client_network};
use argon2::{Argon2, Params, PasswordHasher, PasswordVerifier};
use lru::LruCache;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::secrets::{Hash, Secret, random};
use crate::Refusal;

/// The limit on failed logins for one name from one address.
const PAIR: BucketLimits = BucketLimits {
    burst: 5,
    refill_per_second: 1.0 / 30.0,
};
/// The limit on failed logins from one address, which a whole contest hall may share.
const ADDRESS: BucketLimits = BucketLimits {
    burst: 100,
    refill_per_second: 1.0,
};
/// The limit on failed logins for one name from all addresses.
const NAME: BucketLimits = BucketLimits {
    burst: 20,
    refill_per_second: 0.1,
};
/// How long a correct password is cached. Contest tools send it with every request.
const REMEMBERED: Duration = Duration::from_secs(60);
/// The maximum number of name and address pairs remembered after a successful login.
const MAX_KNOWN: NonZeroUsize = NonZeroUsize::new(50_000).expect("it is not zero");

/// The parameters in the hash of a generated password: the least memory, passes and threads.
const LOWEST_COST: &str = "$m=8,t=1,p=1$";

/// Checks passwords.
pub(super) struct Logins {
    /// Allows one hash at a time. Each takes 19 MiB and about 20 ms of CPU, which competes with
    /// judged programs.
    turn: Arc<Semaphore>,
    /// Lets only one login per address wait for hashing, so that one address cannot delay the
    /// others.
    address_queues: [tokio::sync::Mutex<()>; 256],
    tries: Mutex<Tries>,
    /// Makes the cached password hashes useless outside this process.
    salt: String,
    began: Instant,
    /// Set in a cluster.
    outbox: OnceLock<Arc<UsageOutbox>>,
}

/// Tracks login attempts. The time is always passed as an argument.
struct Tries {
    /// A randomly seeded hasher, so that attackers cannot predict which names or addresses share a
    /// bucket.
    places: RandomState,
    buckets: HashMap<(usize, u16), TokenBucket>,
    /// The hash and time of the last correct password for each name and address.
    known: LruCache<u64, (Hash, Duration)>,
}

impl Default for Tries {
    fn default() -> Self {
        Self {
            places: RandomState::new(),
            buckets: HashMap::new(),
            known: LruCache::sparse(MAX_KNOWN),
        }
    }
}

/// The [`digest`] of a login name, and the network that the attempt comes from.
type Who<'a> = (&'a str, Option<IpAddr>);

impl Tries {
    /// Returns the buckets that apply. After a successful login from an address, attempts from
    /// elsewhere cannot lock that user out.
    fn buckets(&self, who: Who<'_>) -> impl Iterator<Item = ((usize, u16), BucketLimits)> + use<> {
        let pair = self.places.hash_one(who);
        let all = [
            (pair, PAIR),
            (self.places.hash_one(who.1), ADDRESS),
            (self.places.hash_one(who.0), NAME),
        ];
        let counted = if self.known.contains(&pair) {
            1
        } else {
            all.len()
        };
        all.into_iter()
            .enumerate()
            .take(counted)
            .map(|(kind, (place, limits))| ((kind, place as u16), limits))
    }

    /// Whether this password was recently verified. The rate limit is checked first, because the
    /// cache would otherwise allow unlimited guessing.
    fn remembers(&self, who: Who<'_>, tried: Hash, now: Duration) -> Result<bool, Refusal> {
        let wait = |(place, limits)| self.buckets.get(&place)?.wait_time(&limits, now);
        if let Some(wait) = self.buckets(who).filter_map(wait).max() {
            return Err(Refusal::TooManyLogins(wait));
        }
        let known = self.known.peek(&self.places.hash_one(who));
        Ok(known.is_some_and(|(right, at)| *right == tried && now < *at + REMEMBERED))
    }

    fn note(&mut self, who: Who<'_>, right: Option<Hash>, now: Duration) {
        let Some(right) = right else {
            for (place, limits) in self.buckets(who) {
                self.buckets.entry(place).or_default().take(&limits, now);
            }
            return;
        };
        self.known.put(self.places.hash_one(who), (right, now));
    }

    /// Clears the cached password when a different one is tried. That attempt may wait a long time
    /// for its hash, and further guesses would be free until it is counted.
    fn doubt(&mut self, who: Who<'_>) {
        if let Some((right, _)) = self.known.peek_mut(&self.places.hash_one(who)) {
            *right = Hash::of("");
        }
    }
}

impl Default for Logins {
    fn default() -> Self {
        Self {
            turn: Arc::new(Semaphore::new(1)),
            address_queues: std::array::from_fn(|_| tokio::sync::Mutex::default()),
            tries: Mutex::default(),
            salt: random(32),
            began: Instant::now(),
            outbox: OnceLock::new(),
        }
    }
}

impl Logins {
    /// Hashes a password for storage.
    pub(super) async fn hash(&self, password: &Secret) -> Result<String, Refusal> {
        let password = password.clone();
        let hash = in_turn(self.turn().await?, move || hash(&password)).await?;
        hash.map_err(|error| Refusal::internal("hash a password", &error))
    }

    /// Hashes a generated password in microseconds. Like an API key, it has too many random bits to
    /// be guessed from its hash, whatever that costs.
    pub(super) async fn hash_generated(&self, password: &Secret) -> Result<String, Refusal> {
        tokio::task::consume_budget().await;
        hash_cheaply(password).map_err(|error| Refusal::internal("hash a password", &error))
    }

    /// Counts an action against the limits, like a wrong password.
    pub(super) fn charge(&self, name: &str, from: Option<IpAddr>) {
        self.note((&digest(name), from.map(client_network)), None);
    }

    /// Reports each further attempt to `outbox`.
    pub(super) fn share(&self, outbox: Arc<UsageOutbox>) {
        self.outbox.get_or_init(|| outbox);
    }

    /// Counts a wrong password at another gateway.
    pub(super) fn count_failure(&self, who: Who<'_>) {
        self.tries.lock().note(who, None, self.began.elapsed());
    }

    /// Remembers a login at another gateway. This caches no password.
    pub(super) fn count_success(&self, who: Who<'_>) {
        let mut tries = self.tries.lock();
        if !tries.known.contains(&tries.places.hash_one(who)) {
            tries.note(who, Some(Hash::of("")), self.began.elapsed());
        }
    }

    fn note(&self, who: Who<'_>, right: Option<Hash>) {
        self.tries.lock().note(who, right, self.began.elapsed());
        if let Some(outbox) = self.outbox.get() {
            outbox.add(match right {
                Some(_) => LimitUsage::Login(who.0.to_owned(), who.1),
                None => LimitUsage::FailedLogin(who.0.to_owned(), who.1),
            });
        }
    }

    /// Checks a password against the `stored` hash, which is `None` for an unknown name.
    pub(super) async fn check(
        self: &Arc<Self>,
        name: &str,
        from: Option<IpAddr>,
        password: Secret,
        stored: Option<String>,
    ) -> Result<bool, Refusal> {
        let name = digest(name);
        let from = from.map(client_network);
        let tried = Hash::of(&format!("{}{stored:?}{}", self.salt, password.0));
        if self.remembers((&name, from), tried)? {
            return Ok(true);
        }
        let queue = self.tries.lock().places.hash_one(from) as u8;
        let _first = self.address_queues[usize::from(queue)].lock().await;
        let turn = self.turn().await?;
        if self.remembers((&name, from), tried)? {
            return Ok(true);
        }
        let own = Arc::clone(self);
        // The attempt is counted even if the client disconnects.
        let checked = in_turn(turn, move || {
            let is_right = verify(&password, stored.as_deref());
            own.note((&name, from), is_right.then_some(tried));
            is_right
        });
        checked.await
    }

    fn remembers(&self, who: Who<'_>, tried: Hash) -> Result<bool, Refusal> {
        let mut tries = self.tries.lock();
        let remembers = tries.remembers(who, tried, self.began.elapsed())?;
        if !remembers {
            tries.doubt(who);
        }
        Ok(remembers)
    }

    async fn turn(&self) -> Result<OwnedSemaphorePermit, Refusal> {
        let turn = Arc::clone(&self.turn).acquire_owned().await;
        turn.map_err(|error| Refusal::internal("wait for a hash", &error))
    }
}

/// Hashes a login name for the reports to other gateways. It may be a misplaced password.
fn digest(name: &str) -> String {
    blake3::hash(name.as_bytes()).to_hex()[..32].to_owned()
}

async fn in_turn<T: Send + 'static>(
    turn: OwnedSemaphorePermit,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Refusal> {
    let done = supervision::blocking(move || {
        let _turn = turn;
        work()
    });
    done.await
        .map_err(|error| Refusal::internal("hash a password", &error))
}

fn hash(password: &Secret) -> Result<String, argon2::password_hash::Error> {
    Ok(Argon2::default()
        .hash_password(password.0.as_bytes())?
        .to_string())
}

fn hash_cheaply(password: &Secret) -> Result<String, argon2::password_hash::Error> {
    let argon2 = Argon2::from(Params::new(8, 1, 1, None)?);
    Ok(argon2.hash_password(password.0.as_bytes())?.to_string())
}

fn verify(password: &Secret, stored: Option<&str>) -> bool {
    let Some(stored) = stored else {
        drop(std::hint::black_box(hash(password)));
        return false;
    };
    let is_right = Argon2::default()
        .verify_password(password.0.as_bytes(), stored)
        .is_ok();
    if !is_right && stored.contains(LOWEST_COST) {
        // A quick refusal would show that the account exists.
        drop(std::hint::black_box(hash(password)));
    }
    is_right
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns how many of 1000 simultaneous guesses pass the rate limits.
    fn looked_at(tries: &mut Tries, who: impl Fn(u32) -> (String, u32)) -> usize {
        let guess = |(name, address): &(String, u32)| {
            let who = (name.as_str(), Some(IpAddr::V4((*address).into())));
            let may = tries.remembers(who, Hash::of("guess"), Duration::ZERO);
            may.map(|_| tries.note(who, None, Duration::ZERO)).is_ok()
        };
        (0..1000).map(who).filter(guess).count()
    }

    #[test]
    fn a_cheap_hash_is_recognised_and_verified() {
        let password = Secret(random(16));
        let stored = hash_cheaply(&password).unwrap();
        assert!(stored.contains(LOWEST_COST));
        assert!(verify(&password, Some(&stored)));
        assert!(!verify(&Secret(random(16)), Some(&stored)));
    }

    #[test]
    fn login_attempts_are_throttled_by_name_and_by_address() {
        assert_eq!(looked_at(&mut Tries::default(), |_| ("ada".into(), 1)), 5);
        assert_eq!(looked_at(&mut Tries::default(), |n| ("ada".into(), n)), 20);
        assert_eq!(
            looked_at(&mut Tries::default(), |n| (n.to_string(), 1)),
            100
        );
    }

    #[test]
    fn guesses_from_elsewhere_lock_nobody_out_who_has_signed_in() {
        let mut tries = Tries::default();
        let who = ("ada", None);
        let right = Hash::of("right");
        tries.note(who, Some(right), Duration::ZERO);
        looked_at(&mut tries, |n| ("ada".into(), n));
        assert!(tries.remembers(who, right, Duration::ZERO).unwrap());
        assert!(!tries.remembers(who, right, REMEMBERED).unwrap());
    }
}
