//! Passwords: hashing them with argon2id, and slowing down who guesses.
//!
//! **Invariants**: a name that no account has costs the same hash and the same tokens as a wrong password; memory does not grow with the
//! names and addresses that are tried.

use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use actors::admission::{BucketLimits, TokenBucket, network};
use argon2::{Argon2, PasswordHasher, PasswordVerifier};
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::secrets::{Hash, Secret, random};
use crate::service::Refusal;

/// Wrong passwords for one name from one address.
const PAIR: BucketLimits = BucketLimits {
    burst: 5,
    refill_per_second: 1.0 / 30.0,
};
/// From one address, which may be a contest hall.
const ADDRESS: BucketLimits = BucketLimits {
    burst: 100,
    refill_per_second: 1.0,
};
/// For one name from everywhere.
const NAME: BucketLimits = BucketLimits {
    burst: 20,
    refill_per_second: 0.1,
};
/// How long a right password needs no new hash: contest tools send it with each request.
const REMEMBERED: Duration = Duration::from_secs(60);
/// Pairs of a name and an address that are remembered to have had the right password.
const MAX_KNOWN: usize = 50_000;

/// Checks passwords.
pub(super) struct Logins {
    /// A hash takes 19 MiB and a processor for some 20 ms, which programs under judgement need too: one at a time.
    turn: Arc<Semaphore>,
    /// Of each address one waits for its turn, so that many tries from one keep no others waiting.
    address_queues: [tokio::sync::Mutex<()>; 256],
    tries: Mutex<Tries>,
    /// Makes what is remembered of a password useless outside of this process.
    salt: String,
    began: Instant,
}

/// Who tried what. Pure: the time is an argument.
#[derive(Default)]
struct Tries {
    /// Nobody outside can tell which names or addresses share a bucket.
    places: RandomState,
    buckets: HashMap<(usize, u16), TokenBucket>,
    /// The last right password of a name from an address, and when.
    known: HashMap<u64, (Hash, Duration)>,
}

/// A name, and the network that it is tried from.
type Who<'a> = (&'a str, Option<IpAddr>);

impl Tries {
    /// The buckets that count. Who has signed in from an address before cannot be locked out from elsewhere.
    fn buckets(&self, who: Who<'_>) -> impl Iterator<Item = ((usize, u16), BucketLimits)> + use<> {
        let pair = self.places.hash_one(who);
        let all = [
            (pair, PAIR),
            (self.places.hash_one(who.1), ADDRESS),
            (self.places.hash_one(who.0), NAME),
        ];
        let counted = if self.known.contains_key(&pair) {
            1
        } else {
            all.len()
        };
        all.into_iter()
            .enumerate()
            .take(counted)
            .map(|(kind, (place, limits))| ((kind, place as u16), limits))
    }

    /// Whether this password was right a moment ago. Who has to wait is not told, or it could guess at any speed.
    fn remembers(&self, who: Who<'_>, tried: Hash, now: Duration) -> Result<bool, Refusal> {
        let wait = |(place, limits)| self.buckets.get(&place)?.wait(&limits, now);
        if let Some(wait) = self.buckets(who).filter_map(wait).max() {
            return Err(Refusal::TooManyLogins(wait));
        }
        let known = self.known.get(&self.places.hash_one(who));
        Ok(known.is_some_and(|(right, at)| *right == tried && now < *at + REMEMBERED))
    }

    fn note(&mut self, who: Who<'_>, right: Option<Hash>, now: Duration) {
        let Some(right) = right else {
            for (place, limits) in self.buckets(who) {
                self.buckets.entry(place).or_default().take(&limits, now);
            }
            return;
        };
        if self.known.len() >= MAX_KNOWN {
            self.known.clear();
        }
        self.known.insert(self.places.hash_one(who), (right, now));
    }

    /// Forgets a password when another one is tried: that try may wait long for its hash, and until it counts all others would be free.
    fn doubt(&mut self, who: Who<'_>) {
        if let Some((right, _)) = self.known.get_mut(&self.places.hash_one(who)) {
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
        }
    }
}

impl Logins {
    /// What is stored of a password.
    pub(super) async fn hash(&self, password: &Secret) -> Result<String, Refusal> {
        let password = password.clone();
        let hash = in_turn(self.turn().await?, move || hash(&password)).await?;
        hash.map_err(|error| Refusal::failed("hash a password", &error))
    }

    /// Whether a password is the one that is `stored` for a name, if any is.
    pub(super) async fn check(
        self: &Arc<Self>,
        name: &str,
        from: Option<IpAddr>,
        password: Secret,
        stored: Option<String>,
    ) -> Result<bool, Refusal> {
        let from = from.map(network);
        let tried = Hash::of(&format!("{}{stored:?}{}", self.salt, password.0));
        if self.remembers((name, from), tried)? {
            return Ok(true);
        }
        let queue = self.tries.lock().places.hash_one(from) as u8;
        let _first = self.address_queues[usize::from(queue)].lock().await;
        let turn = self.turn().await?;
        if self.remembers((name, from), tried)? {
            return Ok(true);
        }
        let (own, name) = (Arc::clone(self), name.to_owned());
        // It counts although the client hangs up.
        let checked = in_turn(turn, move || {
            let is_right = verify(&password, stored.as_deref());
            own.tries.lock().note(
                (&name, from),
                is_right.then_some(tried),
                own.began.elapsed(),
            );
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
        turn.map_err(|error| Refusal::failed("wait for a hash", &error))
    }
}

async fn in_turn<T: Send + 'static>(
    turn: OwnedSemaphorePermit,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Refusal> {
    let done = tokio::task::spawn_blocking(move || {
        let _turn = turn;
        work()
    });
    done.await
        .map_err(|error| Refusal::failed("hash a password", &error))
}

fn hash(password: &Secret) -> Result<String, argon2::password_hash::Error> {
    Ok(Argon2::default()
        .hash_password(password.0.as_bytes())?
        .to_string())
}

fn verify(password: &Secret, stored: Option<&str>) -> bool {
    let Some(stored) = stored else {
        drop(std::hint::black_box(hash(password)));
        return false;
    };
    Argon2::default()
        .verify_password(password.0.as_bytes(), stored)
        .is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// How many of a thousand guesses at one moment are looked at.
    fn looked_at(tries: &mut Tries, who: impl Fn(u32) -> (String, u32)) -> usize {
        let guess = |(name, address): &(String, u32)| {
            let who = (name.as_str(), Some(IpAddr::V4((*address).into())));
            let may = tries.remembers(who, Hash::of("guess"), Duration::ZERO);
            may.map(|_| tries.note(who, None, Duration::ZERO)).is_ok()
        };
        (0..1000).map(who).filter(guess).count()
    }

    #[test]
    fn guessing_is_slow_by_name_and_by_address() {
        assert_eq!(looked_at(&mut Tries::default(), |_| ("ada".into(), 1)), 5);
        assert_eq!(looked_at(&mut Tries::default(), |n| ("ada".into(), n)), 20);
        assert_eq!(
            looked_at(&mut Tries::default(), |n| (n.to_string(), 1)),
            100
        );
    }

    #[test]
    fn guesses_from_elsewhere_lock_nobody_out_who_has_signed_in() {
        let (mut tries, who, right) = (Tries::default(), ("ada", None), Hash::of("right"));
        tries.note(who, Some(right), Duration::ZERO);
        looked_at(&mut tries, |n| ("ada".into(), n));
        assert!(tries.remembers(who, right, Duration::ZERO).unwrap());
        assert!(!tries.remembers(who, right, REMEMBERED).unwrap());
    }
}
