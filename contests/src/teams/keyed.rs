//! Records of one sort that belong to the teams of a contest.

use std::collections::BTreeMap;
use std::sync::Arc;

/// Values by their id. Versions of a contest share them until one changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Keyed<T>(Arc<BTreeMap<String, T>>);

impl<T> Default for Keyed<T> {
    fn default() -> Self {
        Self(Arc::default())
    }
}

impl<T> std::ops::Deref for Keyed<T> {
    type Target = BTreeMap<String, T>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl<T: Clone + Eq> Keyed<T> {
    /// Replaces or removes a value.
    pub fn set(&mut self, id: &str, value: Option<T>) {
        if self.0.get(id) != value.as_ref() {
            let all = Arc::make_mut(&mut self.0);
            match value {
                Some(value) => all.insert(id.to_owned(), value),
                None => all.remove(id),
            };
        }
    }

    /// Keeps only the values for which `keep` holds.
    pub fn retain(&mut self, keep: impl Fn(&T) -> bool) {
        if !self.0.values().all(&keep) {
            Arc::make_mut(&mut self.0).retain(|_, it| keep(it));
        }
    }

    /// Returns each id whose value differs from that in `old`, with its new value.
    #[must_use]
    pub fn changes_since<'a>(&'a self, old: &'a Self) -> Vec<(&'a String, Option<&'a T>)> {
        if Arc::ptr_eq(&self.0, &old.0) {
            return Vec::new();
        }
        let changed = self.iter().filter(|(id, it)| old.get(*id) != Some(*it));
        let removed = old.keys().filter(|id| !self.contains_key(*id));
        let changed = changed.map(|(id, it)| (id, Some(it)));
        changed.chain(removed.map(|id| (id, None))).collect()
    }
}
