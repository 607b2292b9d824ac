//! Rows in memory: the newest of each, and `None` where it is removed.

use std::collections::BTreeMap;

use sled::IVec;

use super::bundles::Bundle;
use super::database::Table;

/// Some commits' rows, by their whole keys.
#[derive(Default)]
pub(super) struct Layer {
    /// Those that may be in a [`Bundle`], by their ids. In a flood they are most, and numbers are compared in a fraction of the time.
    submissions: BTreeMap<u128, Option<IVec>>,
    /// All that ranges look at.
    pub(super) others: BTreeMap<Vec<u8>, Option<IVec>>,
}

impl Layer {
    pub(super) fn get(&self, key: &[u8]) -> Option<&Option<IVec>> {
        match id_in(key) {
            Some(id) => self.submissions.get(&id),
            None => self.others.get(key),
        }
    }

    pub(super) fn insert(&mut self, key: Vec<u8>, value: Option<IVec>) {
        match id_in(&key) {
            Some(id) => self.submissions.insert(id, value),
            None => self.others.insert(key, value),
        };
    }

    /// Those that may be in a [`Bundle`], in the order of their keys.
    pub(super) fn submissions(&self) -> impl DoubleEndedIterator<Item = ([u8; 17], Option<&IVec>)> {
        self.submissions.iter().map(|(id, value)| {
            let mut key = [Table::Submissions as u8; 17];
            key[1..].copy_from_slice(&id.to_be_bytes());
            (key, value.as_ref())
        })
    }
}

fn id_in(key: &[u8]) -> Option<u128> {
    Bundle::of(key)?;
    key.last_chunk().copied().map(u128::from_be_bytes)
}
