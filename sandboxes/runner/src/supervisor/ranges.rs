//! The table of a run's record locks, with the rules of fcntl(2).

/// The maximum number of locked ranges. Each request searches all of them.
const MAX_LOCKS: usize = 1024;

/// The owner of a lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Owner {
    /// The process id as the worker sees it.
    pub(super) process: libc::pid_t,
    /// The process id as programs see it.
    pub(super) inner_process: libc::pid_t,
    /// The descriptor through which the lock was taken.
    pub(super) descriptor: i32,
    /// Whether the lock belongs to that descriptor (`F_OFD_SETLK`) instead of the whole process.
    pub(super) is_descriptor: bool,
}

impl Owner {
    fn identity(self) -> (libc::pid_t, Option<i32>) {
        (self.process, self.is_descriptor.then_some(self.descriptor))
    }
}

/// A lock, or a request for one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Lock {
    pub(super) inode: u64,
    pub(super) owner: Owner,
    /// `F_RDLCK`, `F_WRLCK`, or `F_UNLCK` in a request.
    pub(super) kind: i32,
    pub(super) first: i64,
    /// The last byte of the range, inclusive.
    pub(super) last: i64,
}

/// The locks that are held.
#[derive(Default)]
pub(super) struct Ranges(Vec<Lock>);

impl Ranges {
    /// Returns a lock of another owner that prevents `wanted`.
    pub(super) fn conflict(&self, wanted: &Lock) -> Option<&Lock> {
        if wanted.kind == libc::F_UNLCK {
            return None;
        }
        self.0.iter().find(|held| {
            let is_foreign = held.owner.identity() != wanted.owner.identity();
            let overlaps = held.inode == wanted.inode
                && held.first <= wanted.last
                && wanted.first <= held.last;
            let is_exclusive = [held.kind, wanted.kind].contains(&libc::F_WRLCK);
            is_foreign && overlaps && is_exclusive
        })
    }

    /// Replaces what the owner holds in a range. Changes nothing and returns `false` if the result
    /// would not fit.
    pub(super) fn set(&mut self, mut new: Lock) -> bool {
        let mut kept = Vec::with_capacity(self.0.len() + 2);
        for &held in &self.0 {
            let is_own = held.inode == new.inode && held.owner.identity() == new.owner.identity();
            let touches = held.first - 1 <= new.last && new.first - 1 <= held.last;
            if !is_own || !touches {
                kept.push(held);
            } else if held.kind == new.kind {
                // As in the kernel, adjacent ranges of one owner and kind become one lock.
                new.first = new.first.min(held.first);
                new.last = new.last.max(held.last);
            } else {
                if held.first < new.first {
                    kept.push(Lock {
                        last: new.first - 1,
                        ..held
                    });
                }
                if new.last < held.last {
                    kept.push(Lock {
                        first: new.last + 1,
                        ..held
                    });
                }
            }
        }
        kept.extend((new.kind != libc::F_UNLCK).then_some(new));
        let fits = kept.len() <= MAX_LOCKS;
        if fits {
            self.0 = kept;
        }
        fits
    }

    /// Releases the locks on `inode` whose descriptor was closed, and those on all files if the
    /// table is nearly full.
    pub(super) fn release_closed(&mut self, inode: u64, is_open: impl Fn(&Lock) -> bool) {
        let is_crowded = self.0.len() + 2 > MAX_LOCKS;
        let mut known = std::collections::BTreeMap::new();
        self.0.retain(|held| {
            let key = (held.inode, held.owner.process, held.owner.descriptor);
            let must_check = held.inode == inode || is_crowded;
            !must_check || *known.entry(key).or_insert_with(|| is_open(held))
        });
    }
}
