//! Records of one sort that belong to the teams of a contest.

use crate::SharedMap;

/// Values by their id. Versions of a contest share those that did not change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IdMap<T>(SharedMap<String, T>);

impl<T> Default for IdMap<T> {
    fn default() -> Self {
        Self(SharedMap::default())
    }
}

impl<T> std::ops::Deref for IdMap<T> {
    type Target = SharedMap<String, T>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl<T: Clone + Eq> IdMap<T> {
    /// Replaces or removes a value.
    pub fn set(&mut self, id: &str, value: Option<T>) {
        if self.0.get(id) != value.as_ref() {
            match value {
                Some(value) => self.0.insert(id.to_owned(), value),
                None => self.0.remove(id),
            };
        }
    }

    /// Keeps only the values for which `keep` holds.
    pub fn retain(&mut self, keep: impl Fn(&T) -> bool) {
        for (id, _) in self.0.clone().iter().filter(|(_, it)| !keep(it)) {
            self.0.remove(id);
        }
    }

    /// Returns each id whose value differs from that in `old`, with its new value.
    #[must_use]
    pub fn changes_since<'a>(&'a self, old: &'a Self) -> Vec<(&'a String, Option<&'a T>)> {
        self.0
            .differences(&old.0, T::eq)
            .map(|(id, [_, new])| (id, new))
            .collect()
    }
}
