//! Tracks the versions to fetch from other gateways: which is next, and when to retry after a
//! failure.
//!
//! **Invariant**: a version that cannot be fetched never delays another one. Time is an argument
//! and is monotonic.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use judging::ids::{ContentHash, ProblemId, Timestamp};

use super::inventory::{Entry, Inventory, Mark};

/// The retry delay after the first failure. It doubles with each failure.
const PAUSE: Duration = Duration::from_secs(1);
/// The maximum retry delay. An attempt may read a large package that turns out to be unusable here.
const MAX_PAUSE: Duration = Duration::from_secs(60);
/// After this many attempts, clients get a not-found error for the problem instead of being asked
/// to wait.
const MAX_EXPECTED_ATTEMPTS: u32 = 4;

/// The versions to fetch.
#[derive(Debug, Default)]
pub(super) struct Wanted {
    versions: BTreeMap<(ProblemId, ContentHash), Want>,
}

#[derive(Clone, Copy, Debug)]
struct Want {
    mark: Mark,
    attempts: u32,
    /// When it may be tried again.
    not_before: Duration,
}

impl Wanted {
    /// Records that another gateway has a version. An earlier failure is retried immediately,
    /// because that gateway may have recovered.
    pub(super) fn want(&mut self, entry: &Entry) {
        let new = Want {
            mark: entry.mark,
            attempts: 0,
            not_before: Duration::ZERO,
        };
        let key = (entry.problem.clone(), entry.hash);
        let want = self.versions.entry(key).or_insert(new);
        if want.mark < entry.mark {
            *want = new;
        }
        want.not_before = Duration::ZERO;
    }

    /// Returns the mark of a version, if it is still wanted.
    pub(super) fn mark(&self, problem: &ProblemId, hash: ContentHash) -> Option<Mark> {
        let want = self.versions.get(&(problem.clone(), hash));
        want.map(|want| want.mark)
    }

    /// Returns the time of the latest mark among a problem's wanted versions.
    pub(super) fn latest(&self, problem: &ProblemId) -> Option<Timestamp> {
        self.of(problem).map(|(_, want)| want.mark.at).max()
    }

    /// The versions of a problem.
    pub(super) fn hashes(&self, problem: &ProblemId) -> Vec<ContentHash> {
        self.of(problem).map(|(hash, _)| hash).collect()
    }

    fn of(&self, problem: &ProblemId) -> impl Iterator<Item = (ContentHash, &Want)> {
        let from = (problem.clone(), ContentHash([0; 32]));
        let to = (problem.clone(), ContentHash([0xff; 32]));
        let versions = self.versions.range(from..=to);
        versions.map(|((_, hash), want)| (*hash, want))
    }

    /// Returns the versions that may be fetched at `now`. The newest version of each problem comes
    /// first, and recent uploads come before older ones.
    pub(super) fn due(&self, now: Duration) -> Vec<Entry> {
        let mut newest: BTreeMap<&ProblemId, Mark> = BTreeMap::new();
        for ((problem, _), want) in &self.versions {
            let mark = newest.entry(problem).or_insert(want.mark);
            *mark = want.mark.max(*mark);
        }
        let due = self.versions.iter();
        let due = due.filter(|(_, want)| want.not_before <= now);
        let mut due: Vec<Entry> = due
            .map(|((problem, hash), want)| Entry {
                problem: problem.clone(),
                hash: *hash,
                mark: want.mark,
            })
            .collect();
        due.sort_by_key(|entry| {
            let is_newest = newest.get(&entry.problem) == Some(&entry.mark);
            Reverse((is_newest, entry.mark))
        });
        due
    }

    /// Records the start of a fetch, and schedules the retry in case it fails.
    pub(super) fn begin(&mut self, problem: &ProblemId, hash: ContentHash, now: Duration) {
        if let Some(want) = self.versions.get_mut(&(problem.clone(), hash)) {
            let pause = PAUSE.saturating_mul(1 << want.attempts.min(16));
            want.attempts = want.attempts.saturating_add(1);
            want.not_before = now + pause.min(MAX_PAUSE);
        }
    }

    /// Removes a version that has arrived.
    pub(super) fn arrived(&mut self, problem: &ProblemId, hash: ContentHash) {
        self.versions.remove(&(problem.clone(), hash));
    }

    /// Removes versions for which `known` has a later mark.
    pub(super) fn forget_old(&mut self, known: &Inventory) {
        self.versions.retain(|(problem, hash), want| {
            let known = known.mark(problem, *hash);
            known.is_none_or(|known| known <= want.mark)
        });
    }

    /// Whether a package of the problem is being fetched or about to be, and likely to come.
    pub(super) fn expects(&self, problem: &ProblemId) -> bool {
        self.of(problem)
            .any(|(_, want)| want.attempts <= MAX_EXPECTED_ATTEMPTS)
    }
}

#[cfg(test)]
mod tests {
    use super::super::inventory::VersionState;
    use super::*;

    fn entry(problem: &str, version: u8, at: i64) -> Entry {
        Entry {
            problem: problem.into(),
            hash: ContentHash([version; 32]),
            mark: Mark {
                at: Timestamp(at),
                number: 0,
                fate: VersionState::Uploaded,
            },
        }
    }

    fn due(wanted: &Wanted, seconds: u64) -> Vec<(String, u8)> {
        let due = wanted.due(Duration::from_secs(seconds)).into_iter();
        due.map(|entry| (entry.problem.0, entry.hash.0[0]))
            .collect()
    }

    #[test]
    fn what_is_judged_with_comes_before_old_versions() {
        let mut wanted = Wanted::default();
        for one in [entry("a", 1, 50), entry("a", 2, 60), entry("b", 3, 10)] {
            wanted.want(&one);
        }
        let expected = [("a", 2), ("b", 3), ("a", 1)];
        assert_eq!(
            due(&wanted, 0),
            expected.map(|(name, version)| (name.to_owned(), version))
        );
        assert_eq!(wanted.latest(&"a".into()), Some(Timestamp(60)));
        wanted.arrived(&"a".into(), ContentHash([2; 32]));
        assert_eq!(wanted.hashes(&"a".into()), [ContentHash([1; 32])]);
    }

    #[test]
    fn what_fails_waits_longer_each_time_and_is_tried_when_somebody_has_it() {
        let (mut wanted, one) = (Wanted::default(), entry("a", 1, 10));
        let (problem, hash) = (&one.problem, one.hash);
        wanted.want(&one);
        assert!(wanted.expects(problem), "it is its turn");
        let mut now = 0;
        for pause in [1, 2, 4, 8, 16, 32, 60, 60] {
            assert_eq!(due(&wanted, now).len(), 1);
            wanted.begin(problem, hash, Duration::from_secs(now));
            assert_eq!(wanted.expects(problem), pause <= 8, "{pause}");
            assert_eq!(due(&wanted, now + pause - 1), [], "{pause}");
            now += pause;
        }
        wanted.begin(problem, hash, Duration::from_secs(now));
        assert_eq!(due(&wanted, now), []);
        wanted.want(&one);
        assert_eq!(due(&wanted, now).len(), 1);
        assert!(!wanted.expects(problem), "it failed too often");
        wanted.want(&entry("a", 1, 11));
        wanted.begin(problem, hash, Duration::from_secs(now));
        assert!(wanted.expects(problem), "it was uploaded again");
    }

    #[test]
    fn what_was_deleted_is_not_wanted_any_more() {
        let (mut wanted, one) = (Wanted::default(), entry("a", 1, 10));
        wanted.want(&one);
        let mut known = Inventory::default();
        known.note(&one);
        wanted.forget_old(&known);
        assert!(
            wanted.mark(&one.problem, one.hash).is_some(),
            "damaged here"
        );
        let mut gone = entry("a", 1, 11);
        gone.mark.fate = VersionState::Deleted;
        known.note(&gone);
        wanted.forget_old(&known);
        assert!(wanted.mark(&one.problem, one.hash).is_none());
    }
}
