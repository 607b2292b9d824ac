//! Iterates over a map, and over the differences between two maps.

use std::cmp::Ordering;

use super::{LEFT, Node, RIGHT, SharedMap};

/// The entries that are still to be visited.
struct Walk<'a, K, V> {
    /// A whole subtree, which comes first.
    subtree: Option<&'a Node<K, V>>,
    /// Nodes that are to be visited with their right subtrees, from the last to the first.
    ancestors: Vec<&'a Node<K, V>>,
}

impl<'a, K, V> Walk<'a, K, V> {
    fn new(map: &'a SharedMap<K, V>) -> Self {
        Self {
            subtree: map.0.as_deref(),
            ancestors: Vec::new(),
        }
    }

    fn descend(&mut self, node: &'a Node<K, V>) {
        self.ancestors.push(node);
        self.subtree = node.children[LEFT].0.as_deref();
    }

    fn step(&mut self) -> Option<&'a Node<K, V>> {
        while let Some(node) = self.subtree {
            self.descend(node);
        }
        let node = self.ancestors.pop()?;
        self.subtree = node.children[RIGHT].0.as_deref();
        Some(node)
    }

    /// Moves both walks to their next entries outside of the subtrees that they share.
    fn skip_shared(&mut self, other: &mut Self) {
        loop {
            match (self.subtree, other.subtree) {
                (None, None) => return,
                (Some(own), Some(its)) if std::ptr::eq(own, its) => {
                    (self.subtree, other.subtree) = (None, None);
                }
                (Some(own), Some(its)) if own.size >= its.size => self.descend(own),
                (Some(own), None) => self.descend(own),
                (_, Some(its)) => other.descend(its),
            }
        }
    }
}

impl<K, V> SharedMap<K, V> {
    /// Returns the entries from a position on, which is counted from 0.
    pub fn iter_from(&self, mut position: usize) -> impl Iterator<Item = (&K, &V)> {
        let mut walk = Walk::new(self);
        while let Some(node) = walk.subtree {
            match position.checked_sub(node.children[LEFT].len() + 1) {
                Some(rest) => (walk.subtree, position) = (node.children[RIGHT].0.as_deref(), rest),
                None => walk.descend(node),
            }
        }
        std::iter::from_fn(move || walk.step().map(|it| (&it.key, &it.value)))
    }

    /// Returns the entries.
    pub fn iter(&self) -> impl Iterator<Item = (&K, &V)> {
        self.iter_from(0)
    }

    /// Returns the keys.
    pub fn keys(&self) -> impl Iterator<Item = &K> {
        self.iter().map(|it| it.0)
    }

    /// Returns the values.
    pub fn values(&self) -> impl Iterator<Item = &V> {
        self.iter().map(|it| it.1)
    }
}

impl<K: Ord, V> SharedMap<K, V> {
    /// Returns the entries with a higher key than `after`, or all of them.
    pub fn iter_after<'a>(
        &'a self,
        after: Option<&K>,
    ) -> impl Iterator<Item = (&'a K, &'a V)> + use<'a, K, V> {
        self.iter_from(self.partition_point(|key| Some(key) <= after))
    }

    /// Returns each key whose value differs from that in `old`, with the old and the new value. It
    /// skips the nodes that both maps share.
    pub fn differences<'a>(
        &'a self,
        old: &'a Self,
        is_same: fn(&V, &V) -> bool,
    ) -> impl Iterator<Item = (&'a K, [Option<&'a V>; 2])> {
        let (mut old, mut new) = (Walk::new(old), Walk::new(self));
        std::iter::from_fn(move || {
            loop {
                old.skip_shared(&mut new);
                let order = match (old.ancestors.last(), new.ancestors.last()) {
                    (Some(old), Some(new)) => old.key.cmp(&new.key),
                    (Some(_), None) => Ordering::Less,
                    (None, _) => Ordering::Greater,
                };
                let had = if order.is_le() { old.step() } else { None };
                let has = if order.is_ge() { new.step() } else { None };
                match [had, has].map(|node| node.map(|it| &it.value)) {
                    [Some(had), Some(has)] if is_same(had, has) => {}
                    values => return Some((&had.or(has)?.key, values)),
                }
            }
        })
    }
}
