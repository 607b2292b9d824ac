//! Tracks which slots should have a spare compiler, and holds those that are ready.
//!
//! A compiler is pinned to the CPU of one slot, so only the holder of that slot may use it. A pool
//! grants its first idle slot, and spare compilers therefore go to the first slots.

use std::time::{Duration, Instant};

use sandboxes::languages::{SpareCompiler, SpareCompilerPlan};
use sandboxes::sandbox::Slot;

use crate::pool::{MemoryLease, PoolHandle, SlotLease};

/// The slots that compiled a language recently, first slots first.
pub(super) struct Spares {
    capacity: usize,
    entries: Vec<Entry>,
}

/// A spare compiler that a slot should have.
#[derive(Clone)]
pub(super) struct Demand {
    pub(super) language: String,
    pub(super) plan: SpareCompilerPlan,
    pub(super) pool: PoolHandle,
    pub(super) slot: Slot,
}

struct Entry {
    demand: Demand,
    used: Instant,
    state: State,
}

enum State {
    Missing,
    Ready(SpareCompiler, Reservation),
    /// Warming up failed, and is not repeated until the entry has expired.
    Failed,
}

/// Accounts for a waiting compiler in the memory budget and in the metrics.
struct Reservation {
    _memory: MemoryLease,
    gauge: metrics::Gauge,
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.gauge.decrement(1);
    }
}

impl Spares {
    pub(super) fn new(capacity: usize) -> Self {
        Self {
            capacity,
            entries: Vec::new(),
        }
    }

    /// Takes the leased slot's compiler if it is ready, and records the demand for the next one.
    pub(super) fn take(
        &mut self,
        language: &str,
        plan: SpareCompilerPlan,
        lease: &SlotLease,
    ) -> Option<SpareCompiler> {
        let new = Entry {
            demand: Demand {
                language: language.to_owned(),
                plan,
                pool: lease.pool().clone(),
                slot: lease.slot(),
            },
            used: Instant::now(),
            state: State::Missing,
        };
        let old = match self.entry(&new.demand) {
            Some(entry) if matches!(entry.state, State::Failed) => return None,
            Some(entry) => std::mem::replace(entry, new).state,
            None => {
                self.entries.push(new);
                State::Missing
            }
        };
        let rank = |it: &Entry| (it.demand.slot.index, std::cmp::Reverse(it.used));
        self.entries.sort_by_key(rank);
        self.entries.truncate(self.capacity);
        match old {
            State::Ready(compiler, _reservation) => Some(compiler),
            State::Missing | State::Failed => None,
        }
    }

    /// The compilers that have to be started.
    pub(super) fn missing(&self) -> Vec<Demand> {
        let all = self.entries.iter();
        let missing = all.filter(|it| matches!(it.state, State::Missing));
        missing.map(|it| it.demand.clone()).collect()
    }

    /// Stores a compiler, unless the demand for it has ended in the meantime.
    pub(super) fn insert(&mut self, demand: &Demand, compiler: SpareCompiler, memory: MemoryLease) {
        if let Some(entry) = self.entry(demand) {
            let language = demand.language.clone();
            let gauge = metrics::gauge!("gavel_spare_compilers", "language" => language);
            gauge.increment(1);
            let reservation = Reservation {
                _memory: memory,
                gauge,
            };
            entry.state = State::Ready(compiler, reservation);
        }
    }

    pub(super) fn failed(&mut self, demand: &Demand) {
        if let Some(entry) = self.entry(demand) {
            entry.state = State::Failed;
        }
    }

    pub(super) fn expire(&mut self, timeout: Duration) {
        self.entries.retain(|it| it.used.elapsed() < timeout);
    }

    pub(super) fn clear(&mut self) {
        self.entries.clear();
    }

    pub(super) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    fn entry(&mut self, wanted: &Demand) -> Option<&mut Entry> {
        self.entries.iter_mut().find(|Entry { demand, .. }| {
            demand.plan.key == wanted.plan.key
                && demand.slot == wanted.slot
                && demand.pool.kind() == wanted.pool.kind()
        })
    }
}
