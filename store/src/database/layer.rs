//! An in-memory layer of rows. It holds the newest value of each key, or `None` for a removed row.

use std::collections::BTreeMap;

use sled::IVec;

use crate::database::tables::Table;
use crate::schema::bundles::Bundle;

/// The rows of several commits, by prefixed key.
#[derive(Default)]
pub(crate) struct Layer {
    /// Rows that can be in a [`Bundle`], by id. They are the majority under load, and integers
    /// compare much faster than byte strings.
    submissions: BTreeMap<u128, Option<IVec>>,
    /// All other rows. Range scans only look at these.
    pub(crate) others: BTreeMap<Vec<u8>, Option<IVec>>,
}

impl Layer {
    pub(crate) fn get(&self, key: &[u8]) -> Option<&Option<IVec>> {
        match id_in(key) {
            Some(id) => self.submissions.get(&id),
            None => self.others.get(key),
        }
    }

    pub(crate) fn insert(&mut self, key: Vec<u8>, value: Option<IVec>) {
        match id_in(&key) {
            Some(id) => self.submissions.insert(id, value),
            None => self.others.insert(key, value),
        };
    }

    /// Iterates over the rows that can be in a [`Bundle`], in key order.
    pub(crate) fn submissions(&self) -> impl DoubleEndedIterator<Item = ([u8; 17], Option<&IVec>)> {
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
