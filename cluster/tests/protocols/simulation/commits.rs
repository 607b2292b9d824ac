//! Simulates commits across a stream that keeps losing its end. The gateways have real stores and
//! skewed clocks, and read the stream at their own pace.
//!
//! Each commit increments one or two counters and leaves a trace beside each. A lost update or a
//! partial commit therefore makes a counter differ from its number of traces.

use std::collections::BTreeSet;

use judging::ids::Timestamp;
use judging::records::commits::{CommitId, Condition, REVISIONS};
use judging::records::{Aggregate, CONTEST, Commit, RecordSet, RecordType, Write};
use store::records::Records;
use store::{Aside, Position, Replicated, Store, StoreConfig};
use supervision::clock::SystemClock;
use supervision::{Faults, Supervision};
use uuid::Uuid;

use super::from_environment;
use super::random::Random;

const COUNTERS: RecordType<usize, 1> = RecordType::new(CONTEST, "counter/{name}");
const TRACES: RecordType<CommitId, 2> = RecordType::new(CONTEST, "trace/{name}/{commit}");
const NAMES: usize = 4;
const STEPS: u64 = 200;
const SEEDS: u64 = 12;

#[derive(Clone, Copy, PartialEq)]
enum Repair {
    Commits,
    Records,
    ReadingBack,
}

struct Gateway {
    store: Store,
    /// The number of entries that it has read.
    read: usize,
    repair: Option<Repair>,
    _dir: tempfile::TempDir,
}

/// The stream, and the commits that any gateway has ever accepted.
#[derive(Default)]
struct Stream {
    entries: Vec<Aside>,
    accepted: BTreeSet<CommitId>,
}

impl Gateway {
    fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let supervision = Supervision::new(Faults::off(), |_| {});
        let store = Store::open(
            StoreConfig::new(dir.path()),
            &supervision,
            SystemClock::shared(),
        );
        Self {
            store: store.unwrap(),
            read: 0,
            repair: None,
            _dir: dir,
        }
    }

    fn records(&self) -> Records {
        Records::new(&self.store, self.store.clone())
    }

    fn increment(&self, random: &mut Random) -> Commit {
        let (id, records) = (
            CommitId(Uuid::from_u128(random.next().into())),
            self.records(),
        );
        let (mut conditions, mut writes) = (Vec::new(), Vec::new());
        for name in BTreeSet::from([random.below(NAMES), random.below(NAMES)]) {
            let aggregate = Aggregate::contest(name);
            let (revision, counter) = (REVISIONS.key([&aggregate]), COUNTERS.key([&name]));
            writes.extend([
                revision.write(&id),
                counter.write(&(records.get(&counter).unwrap().unwrap_or(0) + 1)),
                TRACES.key([&name, &id.0]).write(&id),
            ]);
            let revision = records.get(&revision).unwrap();
            conditions.push(Condition {
                aggregate,
                revision,
                changes: true,
            });
        }
        let clock = Timestamp(random.below(100_000) as i64);
        let stamp = |Write { kind, key, value }| {
            let known = self.store.record(kind, &key).unwrap();
            let revision = RecordSet::revision_after(known.as_ref(), clock);
            RecordSet {
                kind: kind.to_owned(),
                key,
                value,
                revision,
            }
            .committed()
        };
        let writes = writes.into_iter().map(stamp).collect();
        Commit {
            id,
            conditions,
            writes,
            amendments: Vec::new(),
            restored: false,
        }
    }

    /// Reads some entries or, at the end of the stream, takes the next step of a repair.
    async fn advance(&mut self, stream: &mut Stream, most: usize) {
        let next = &stream.entries[self.read..];
        if next.is_empty() {
            return self.repair(&mut stream.entries).await;
        }
        let entries = (self.read as u64..)
            .zip(next)
            .take(most)
            .map(|(offset, it)| Replicated {
                position: Position {
                    offset,
                    anchor: String::new(),
                },
                at: Timestamp(0),
                events: Vec::new(),
                deferral: None,
                aside: Some(it.clone()),
                restored: false,
                decides: false,
            });
        let folded = self.store.replicate(entries.collect()).await.unwrap();
        self.read += folded.len();
        for (entry, folded) in next.iter().zip(folded) {
            if let (Aside::Commit(commit), true) = (entry, folded.applied) {
                stream.accepted.insert(commit.id);
            }
        }
    }

    async fn repair(&mut self, entries: &mut Vec<Aside>) {
        let (store, Some(step)) = (&self.store, self.repair) else {
            return;
        };
        let lost = store.unconfirmed_commits().unwrap();
        self.repair = match step {
            Repair::Commits => {
                let restored = lost
                    .into_iter()
                    .map(|it| store.restored_commit(it).unwrap());
                entries.extend(restored.map(Aside::Commit));
                Some(Repair::Records)
            }
            Repair::Records => {
                assert_eq!(lost, []);
                let mut sets = store.records(None).unwrap();
                sets.retain(|set| !entries.iter().any(|entry| shows(entry, set)));
                entries.extend(sets.into_iter().map(Aside::Record));
                Some(Repair::ReadingBack)
            }
            Repair::ReadingBack => store.repaired().await.map(|_| None).unwrap(),
        };
    }

    async fn reattach(&mut self, stream: &Stream) {
        if self.read > stream.entries.len() || self.repair.is_some() {
            self.store.forget_position().await.unwrap();
            (self.read, self.repair) = (0, Some(Repair::Commits));
        }
    }

    fn is_busy(&self, stream: &Stream) -> bool {
        self.repair.is_some() || self.read < stream.entries.len()
    }
}

impl Drop for Gateway {
    fn drop(&mut self) {
        self.store.close();
    }
}

fn shows(entry: &Aside, set: &RecordSet) -> bool {
    match entry {
        Aside::Commit(commit) => !commit.restored && commit.writes.contains(set),
        Aside::Record(shown) => shown == set,
        _ => false,
    }
}

/// Lets everybody finish, and checks that they agree with a new gateway. Returns the commits that
/// are in effect.
async fn settle(seed: u64, mut gateways: Vec<Gateway>, stream: &mut Stream) -> BTreeSet<CommitId> {
    gateways.push(Gateway::new());
    while let Some(busy) = gateways.iter_mut().find(|it| it.is_busy(stream)) {
        busy.advance(stream, usize::MAX).await;
    }
    let digests = gateways.iter().map(|it| it.store.records_digest().unwrap());
    assert_eq!(BTreeSet::from_iter(digests).len(), 1, "seed {seed}");
    let (records, mut kept) = (gateways[0].records(), BTreeSet::new());
    for name in 0..NAMES {
        let traces = records.all(&TRACES.below([&name])).unwrap();
        let counter = records.get(&COUNTERS.key([&name])).unwrap();
        assert_eq!(counter.unwrap_or(0), traces.len(), "seed {seed}");
        kept.extend(traces.into_iter().map(|(_, id)| id));
    }
    kept
}

/// Returns the number of accepted commits that were undone. Without `waits`, new commits do not
/// wait for repairs, as if the repairing gateways were unreachable.
async fn run(seed: u64, waits: bool) -> usize {
    let (mut random, mut stream) = (Random::new(seed), Stream::default());
    let mut gateways = Vec::from([(); 3].map(|()| Gateway::new()));
    for _ in 0..STEPS {
        let must_wait = waits && gateways.iter().any(|it| it.repair.is_some());
        let gateway = &mut gateways[random.below(3)];
        if random.permille(25) {
            let lost = if random.permille(200) {
                usize::MAX
            } else {
                random.below(12)
            };
            stream
                .entries
                .truncate(stream.entries.len().saturating_sub(lost));
            for gateway in &mut gateways {
                gateway.reattach(&stream).await;
            }
        } else if random.permille(400) && gateway.repair.is_none() && !must_wait {
            let commit = Aside::Commit(gateway.increment(&mut random));
            stream.entries.extend(vec![commit; 1 + random.below(2)]);
        } else {
            gateway.advance(&mut stream, 1 + random.below(100)).await;
        }
    }
    let kept = settle(seed, gateways, &mut stream).await;
    assert!(
        !kept.is_empty() && kept.is_subset(&stream.accepted),
        "seed {seed}"
    );
    stream.accepted.len() - kept.len()
}

fn seeds() -> std::ops::Range<u64> {
    0..from_environment("GAVEL_SIMULATION_COMMIT_SEEDS").unwrap_or(SEEDS)
}

#[tokio::test]
async fn no_commit_is_lost_if_new_ones_wait_for_the_repair() {
    for seed in seeds() {
        assert_eq!(run(seed, true).await, 0, "seed {seed}");
    }
}

#[tokio::test]
async fn conflicting_commits_are_undone_whole_and_alike_everywhere() {
    let mut undone = 0;
    for seed in seeds() {
        undone += run(seed, false).await;
    }
    assert!(undone > 0, "no seed has a conflict");
}

#[tokio::test]
async fn a_late_gateway_follows_a_stream_that_was_restored_from_records() {
    let (mut random, mut stream) = (Random::new(1), Stream::default());
    let mut gateways = vec![Gateway::new(), Gateway::new()];
    for round in 0..20 {
        if round == 10 {
            gateways[0].store.purge_commits(Timestamp(1)).await.unwrap();
            stream.entries.clear();
            for gateway in &mut gateways {
                gateway.reattach(&stream).await;
            }
        }
        for gateway in &mut gateways[..if round < 9 { 2 } else { 1 }] {
            while gateway.is_busy(&stream) {
                gateway.advance(&mut stream, usize::MAX).await;
            }
        }
        stream
            .entries
            .push(Aside::Commit(gateways[0].increment(&mut random)));
        gateways[0].advance(&mut stream, 1).await;
    }
    assert_eq!(settle(1, gateways, &mut stream).await.len(), 20);
}
