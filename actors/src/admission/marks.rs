//! Hashes tenant and user names to 64 bits with a secret random key, once, before the lock is
//! taken. With a million names, a collision occurs in one of forty million process starts.

use std::collections::HashMap;
use std::hash::{BuildHasher, BuildHasherDefault, Hash, Hasher, RandomState};
use std::sync::LazyLock;

/// The hash of a tenant's or user's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Mark(u64);

/// A map that uses its keys as hashes directly.
pub(super) type ByMark<T> = HashMap<Mark, T, BuildHasherDefault<IdentityHasher>>;

impl Mark {
    pub(super) fn of(name: impl Hash) -> Self {
        static KEY: LazyLock<RandomState> = LazyLock::new(RandomState::new);
        Self(KEY.hash_one(name))
    }

    /// The hash of `name` within this scope, such as a user within a tenant.
    pub(super) fn and(self, name: &str) -> Self {
        Self(self.0.rotate_left(21) ^ Self::of(name).0)
    }

    /// Reduces the hash to one of 65,536 values.
    pub(super) fn short(self) -> u16 {
        self.0 as u16
    }
}

#[derive(Default)]
pub(super) struct IdentityHasher(u64);

impl Hasher for IdentityHasher {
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
