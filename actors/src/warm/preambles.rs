//! Decides which preambles are precompiled and which are evicted. Pure.
//!
//! **Invariant**: the precompiled preambles fit into the capacity, and the number of entries is
//! bounded.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// A preamble is precompiled on an idle slot once this many compilations have lacked it.
const RECURRING: u32 = 2;
/// After this many, it is worth a slot even under load, because it costs about two compilations.
const FREQUENT: u32 = 8;
/// The maximum number of entries that are not precompiled. Each takes a few kilobytes.
const MAX_TRACKED: usize = 512;
/// The maximum number of precompiled entries, whose files stay open.
const MAX_READY: usize = 64;
/// All counts are halved after this many compilations, so that past demand fades.
const HALF_LIFE: u32 = 2048;

/// The recent preambles by key. `R` is the recipe for precompiling one, and `F` is the result.
pub(super) struct PreambleCache<R, F> {
    capacity_bytes: u64,
    /// Compilations since the counts were halved.
    age: u32,
    tracked: HashMap<String, Tracked<R>>,
    ready: HashMap<String, Ready<F>>,
}

struct Tracked<R> {
    /// `None` after a failure, which is not repeated until the entry has expired.
    recipe: Option<R>,
    misses: u32,
    seen: Instant,
}

struct Ready<F> {
    files: Arc<F>,
    bytes: u64,
    /// The compilations that have used or lacked it.
    demand: u32,
    used: Instant,
}

/// The next preamble to precompile.
pub(super) struct Candidate<R> {
    pub(super) key: String,
    pub(super) recipe: R,
    pub(super) is_frequent: bool,
}

impl<R: Clone, F> PreambleCache<R, F> {
    pub(super) fn new(capacity_bytes: u64) -> Self {
        Self {
            capacity_bytes,
            age: 0,
            tracked: HashMap::new(),
            ready: HashMap::new(),
        }
    }

    /// Returns the first of `keys` that is precompiled. If that is not the very first, which is the
    /// source's own preamble, counts a miss for it.
    pub(super) fn find<'k>(
        &mut self,
        keys: &[&'k str],
        recipe: impl FnOnce() -> R,
        now: Instant,
    ) -> Option<(&'k str, Arc<F>)> {
        let own = *keys.first()?;
        self.grow_older();
        if !self.ready.contains_key(own) {
            let new = || Tracked {
                recipe: Some(recipe()),
                misses: 0,
                seen: now,
            };
            let entry = self.tracked.entry(own.to_owned()).or_insert_with(new);
            if entry.recipe.is_some() {
                (entry.misses, entry.seen) = (entry.misses.saturating_add(1), now);
            }
            if self.tracked.len() > MAX_TRACKED {
                remove_least(&mut self.tracked, |it| it.seen);
            }
        }
        keys.iter()
            .find_map(|key| Some((*key, Arc::clone(&self.ready.get(*key)?.files))))
    }

    fn grow_older(&mut self) {
        self.age = (self.age + 1) % HALF_LIFE;
        if self.age == 0 {
            self.tracked.values_mut().for_each(|it| it.misses /= 2);
            self.ready.values_mut().for_each(|it| it.demand /= 2);
        }
    }

    /// Records a successful use. Damaged files have none, so they expire.
    pub(super) fn used(&mut self, key: &str, now: Instant) {
        if let Some(entry) = self.ready.get_mut(key) {
            (entry.demand, entry.used) = (entry.demand + 1, now);
        }
    }

    /// Returns the recurring preamble with the most misses. In a full cache, it must be in much
    /// higher demand than the one that it evicts, or they would evict each other before paying off.
    pub(super) fn candidate(&self) -> Option<Candidate<R>> {
        let all = self.tracked.iter();
        let recurring = all.filter(|(_, it)| it.recipe.is_some() && it.misses >= RECURRING);
        let (key, entry) = recurring.max_by_key(|(_, it)| it.misses)?;
        let (count, bytes) = self.size();
        let largest = self.ready.values().map(|it| it.bytes).max().unwrap_or(0);
        let is_full = count == MAX_READY || largest > self.capacity_bytes - bytes;
        if is_full
            && self
                .ready
                .values()
                .all(|it| entry.misses <= 2 * it.demand + RECURRING)
        {
            return None;
        }
        Some(Candidate {
            key: key.clone(),
            recipe: entry.recipe.clone()?,
            is_frequent: entry.misses >= FREQUENT,
        })
    }

    /// Stores a preamble, and evicts those in least demand to make room.
    pub(super) fn insert(&mut self, key: String, files: F, bytes: u64, now: Instant) {
        let Some(remaining) = self.capacity_bytes.checked_sub(bytes) else {
            return self.failed(&key);
        };
        while self.ready.len() >= MAX_READY || self.size().1 > remaining {
            remove_least(&mut self.ready, |it| (it.demand, it.used));
        }
        let demand = self.tracked.remove(&key).map_or(0, |it| it.misses);
        let files = Arc::new(files);
        let used = now;
        self.ready.insert(
            key,
            Ready {
                files,
                bytes,
                demand,
                used,
            },
        );
    }

    /// Records that a preamble cannot be precompiled.
    pub(super) fn failed(&mut self, key: &str) {
        if let Some(entry) = self.tracked.get_mut(key) {
            entry.recipe = None;
        }
    }

    pub(super) fn expire(&mut self, timeout: Duration, now: Instant) {
        self.tracked.retain(|_, it| now - it.seen < timeout);
        self.ready.retain(|_, it| now - it.used < timeout);
    }

    /// The number of precompiled preambles and their total size.
    pub(super) fn size(&self) -> (usize, u64) {
        let bytes = self.ready.values().map(|it| it.bytes).sum();
        (self.ready.len(), bytes)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.tracked.is_empty() && self.ready.is_empty()
    }
}

fn remove_least<T, K: Ord>(entries: &mut HashMap<String, T>, rank: impl Fn(&T) -> K) {
    let least = entries.iter().min_by_key(|(_, entry)| rank(entry));
    if let Some(key) = least.map(|(key, _)| key.clone()) {
        entries.remove(&key);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn preamble_is_built_once_it_recurs_and_a_failed_build_is_not_retried() {
        let mut cache = PreambleCache::new(100);
        let now = Instant::now();
        for misses in 1..=8 {
            cache.find(&["a"], || (), now);
            let is_frequent = cache.candidate().map(|it| it.is_frequent);
            assert_eq!(is_frequent, (misses > 1).then_some(misses == 8));
        }
        cache.insert("a".to_owned(), (), 101, now);
        assert!(cache.find(&["a"], || (), now + SECOND).is_none());
        assert!(cache.candidate().is_none());
        cache.expire(SECOND, now + SECOND);
        assert!(cache.is_empty());
    }

    #[test]
    fn hundreds_of_preambles_do_not_evict_each_other() {
        let mut cache = PreambleCache::new(16);
        let now = Instant::now();
        // Each round has its own 600 preambles, whose popularity follows Zipf's law.
        for round in 0..2 {
            let mut built = 0;
            let mut hits = 0;
            for number in 0..6000 {
                let rank = 600_f64
                    .powf((f64::from(number) * 0.618_034).fract())
                    .floor();
                let key = format!("{round} {rank}");
                if cache
                    .find(&[&key], || (), now + SECOND * (6000 * round + number))
                    .is_some()
                {
                    cache.used(&key, now);
                    hits += 1;
                }
                if let Some(next) = cache.candidate() {
                    cache.insert(next.key, (), 1, now);
                    built += 1;
                }
            }
            assert!(built < 50 && hits > 1500, "{built} built for {hits} hits");
        }
    }

    #[test]
    fn the_preamble_in_least_demand_is_evicted() {
        let mut cache = PreambleCache::new(100);
        let now = Instant::now();
        cache.insert("a".to_owned(), (), 40, now);
        cache.insert("b".to_owned(), (), 40, now + SECOND);
        cache.used("a", now + 2 * SECOND);
        cache.insert("c".to_owned(), (), 60, now + 3 * SECOND);
        assert_eq!(cache.size(), (2, 100));
        assert_eq!(cache.find(&["b", "a", "c"], || (), now).unwrap().0, "a");
    }

    #[test]
    fn the_number_of_entries_is_bounded() {
        let mut cache = PreambleCache::new(u64::MAX);
        let now = Instant::now();
        for number in 0..600 {
            cache.find(&[&format!("seen {number}")], || (), now);
            cache.insert(format!("built {number}"), (), 1, now);
        }
        assert_eq!((cache.tracked.len(), cache.ready.len()), (512, 64));
    }
}
