//! Names as numbers: hashed once, before the lock is taken, with a key that nobody outside knows. Two of a million share a mark once in
//! forty million starts.

use std::collections::HashMap;
use std::hash::{BuildHasher, BuildHasherDefault, Hash, Hasher, RandomState};
use std::sync::LazyLock;

/// Stands for a tenant or a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Mark(u64);

/// A map that hashes nothing again.
pub(super) type ByMark<T> = HashMap<Mark, T, BuildHasherDefault<AsItIs>>;

impl Mark {
    pub(super) fn of(name: impl Hash) -> Self {
        static KEY: LazyLock<RandomState> = LazyLock::new(RandomState::new);
        Self(KEY.hash_one(name))
    }

    /// That of a name within what this one stands for.
    pub(super) fn and(self, name: &str) -> Self {
        Self(self.0.rotate_left(21) ^ Self::of(name).0)
    }

    /// One of 65,536.
    pub(super) fn short(self) -> u16 {
        self.0 as u16
    }
}

#[derive(Default)]
pub(super) struct AsItIs(u64);

impl Hasher for AsItIs {
    fn write(&mut self, bytes: &[u8]) {
        self.0 = bytes
            .iter()
            .fold(self.0, |all, byte| all.rotate_left(8) ^ u64::from(*byte));
    }

    fn write_u64(&mut self, mark: u64) {
        self.0 = mark;
    }

    fn finish(&self) -> u64 {
        self.0
    }
}
