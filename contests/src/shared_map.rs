//! An ordered map whose clones share their nodes, so that an immutable version of a contest or a
//! scoreboard costs only what has changed.
//!
//! It is an AVL tree in which each node knows its size. Cloning takes constant time. A change, a
//! lookup by key and a lookup by position take logarithmic time.

#[cfg(test)]
mod tests;
mod walking;

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

const LEFT: usize = 0;
const RIGHT: usize = 1;

/// Values in the order of their keys. Keys and values should be cheap to clone.
pub struct SharedMap<K, V>(Option<Arc<Node<K, V>>>);

#[derive(Clone)]
struct Node<K, V> {
    key: K,
    value: V,
    children: [SharedMap<K, V>; 2],
    size: usize,
    height: u8,
}

impl<K, V> SharedMap<K, V> {
    /// Returns the number of entries.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.as_ref().map_or(0, |it| it.size)
    }

    /// Returns whether there is no entry.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    /// Returns the value of a key.
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        let node = self.0.as_deref()?;
        match side(key, node.key.borrow()) {
            Some(side) => node.children[side].get(key),
            None => Some(&node.value),
        }
    }

    /// Returns whether a key has a value.
    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.get(key).is_some()
    }

    /// Returns the highest key.
    #[must_use]
    pub fn last_key(&self) -> Option<&K> {
        let node = self.0.as_deref()?;
        node.children[RIGHT].last_key().or(Some(&node.key))
    }

    /// Counts the keys for which `is_before` holds. They must precede all others.
    pub fn partition_point(&self, is_before: impl Fn(&K) -> bool) -> usize {
        let mut tree = self;
        let mut count = 0;
        while let Some(node) = &tree.0 {
            tree = &node.children[LEFT];
            if is_before(&node.key) {
                tree = &node.children[RIGHT];
                count += node.size - tree.len();
            }
        }
        count
    }

    fn height(&self) -> u8 {
        self.0.as_ref().map_or(0, |it| it.height)
    }
}

impl<K: Ord + Clone, V: Clone> SharedMap<K, V> {
    /// Sets the value of a key, and returns the previous one.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        let Some(node) = self.root_mut() else {
            self.0 = Some(Arc::new(Node {
                key,
                value,
                children: Default::default(),
                size: 1,
                height: 1,
            }));
            return None;
        };
        let old = match side(&key, &node.key) {
            Some(side) => node.children[side].insert(key, value),
            None => Some(std::mem::replace(&mut node.value, value)),
        };
        self.balance();
        old
    }

    /// Removes a key, and returns its value.
    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        let node = self.root_mut()?;
        let old = if let Some(side) = side(key, node.key.borrow()) {
            node.children[side].remove(key)
        } else if let Some((next, value)) = node.children[RIGHT].pop_first() {
            node.key = next;
            Some(std::mem::replace(&mut node.value, value))
        } else {
            return self.replace_root(LEFT).map(|it| it.1);
        };
        self.balance();
        old
    }

    /// Removes the entry with the lowest key.
    pub fn pop_first(&mut self) -> Option<(K, V)> {
        let Some(first) = self.root_mut()?.children[LEFT].pop_first() else {
            return self.replace_root(RIGHT);
        };
        self.balance();
        Some(first)
    }

    fn root_mut(&mut self) -> Option<&mut Node<K, V>> {
        self.0.as_mut().map(Arc::make_mut)
    }

    /// Replaces the root by its only child, and returns its entry.
    fn replace_root(&mut self, side: usize) -> Option<(K, V)> {
        let mut node = Arc::unwrap_or_clone(self.0.take()?);
        *self = std::mem::take(&mut node.children[side]);
        Some((node.key, node.value))
    }

    fn balance(&mut self) {
        let Some(node) = self.root_mut() else { return };
        let [left, right] = node.measure();
        if left.abs_diff(right) > 1 {
            let high = usize::from(right > left);
            let leans_inwards =
                |it: &Node<K, V>| it.children[1 - high].height() > it.children[high].height();
            if node.children[high].0.as_deref().is_some_and(leans_inwards) {
                node.children[high].rotate(1 - high);
            }
            self.rotate(high);
        }
    }

    /// Makes a child of the root the new root.
    fn rotate(&mut self, side: usize) {
        let Some(root) = self.root_mut() else { return };
        let mut risen = std::mem::take(&mut root.children[side]);
        let Some(child) = risen.root_mut() else {
            return;
        };
        root.children[side] = std::mem::take(&mut child.children[1 - side]);
        root.measure();
        child.children[1 - side] = std::mem::take(self);
        child.measure();
        *self = risen;
    }
}

impl<K: Ord + Clone> SharedMap<K, usize> {
    /// Counts a key once more or once less. A key whose count is 0 is removed.
    pub fn adjust_count(&mut self, key: K, is_added: bool) {
        match (self.get(&key).copied().unwrap_or(0), is_added) {
            (count, true) => self.insert(key, count + 1),
            (0 | 1, false) => self.remove(&key),
            (count, false) => self.insert(key, count - 1),
        };
    }
}

impl<K, V> Node<K, V> {
    /// Updates the size and the height, and returns the heights of the children.
    fn measure(&mut self) -> [u8; 2] {
        let [left, right] = &self.children;
        let heights = [left.height(), right.height()];
        self.size = left.len() + 1 + right.len();
        self.height = heights[LEFT].max(heights[RIGHT]) + 1;
        heights
    }
}

/// Returns the child in which to look for a key, or `None` if the node has it.
fn side<Q: Ord + ?Sized>(key: &Q, of_node: &Q) -> Option<usize> {
    match key.cmp(of_node) {
        Ordering::Less => Some(LEFT),
        Ordering::Equal => None,
        Ordering::Greater => Some(RIGHT),
    }
}

impl<K, V> Clone for SharedMap<K, V> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<K, V> Default for SharedMap<K, V> {
    fn default() -> Self {
        Self(None)
    }
}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for SharedMap<K, V> {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.debug_map().entries(self.iter()).finish()
    }
}

impl<K: Ord, V: PartialEq> PartialEq for SharedMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.differences(other, V::eq).next().is_none()
    }
}

impl<K: Ord, V: Eq> Eq for SharedMap<K, V> {}
