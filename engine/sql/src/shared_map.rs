//! An ordered map whose copies share what they have in common.
//!
//! Each schema statement makes a new version of what is known about all tables, while running statements keep the old
//! one. Here a copy costs nothing, and a change or a difference between two versions costs the logarithm of the size.
//!
//! It is a treap. A key's priority is its hash, so equal keys give equal shapes. The hash has a random seed, so no choice
//! of names makes the tree deep.
//!
//! The crate `imbl` has such a map, but its license, MPL-2.0, fails `deploy/licenses/check`.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::fmt;
use std::hash::{BuildHasher, Hash, RandomState};
use std::sync::{Arc, LazyLock};

/// See the module's head. A change clones some keys and values, which should be cheap.
#[derive(Clone)]
pub struct SharedMap<K, V>(Tree<K, V>);

type Tree<K, V> = Option<Arc<Node<K, V>>>;

#[derive(Clone)]
struct Node<K, V> {
    key: K,
    value: V,
    priority: u64,
    left: Tree<K, V>,
    right: Tree<K, V>,
}

impl<K, V> SharedMap<K, V> {
    /// The value of a key.
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        let mut node = self.0.as_deref()?;
        loop {
            node = match key.cmp(node.key.borrow()) {
                Ordering::Less => node.left.as_deref()?,
                Ordering::Equal => return Some(&node.value),
                Ordering::Greater => node.right.as_deref()?,
            };
        }
    }

    /// True when it has one.
    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.get(key).is_some()
    }

    /// The entries in order, without the first ones for which `is_before` holds.
    pub fn iter_from<F: Fn(&K) -> bool>(&self, is_before: F) -> impl Iterator<Item = (&K, &V)> {
        let (mut above, mut next) = (Vec::new(), &self.0);
        std::iter::from_fn(move || {
            while let Some(node) = next {
                if is_before(&node.key) {
                    next = &node.right;
                } else {
                    above.push(node);
                    next = &node.left;
                }
            }
            let node = above.pop()?;
            next = &node.right;
            Some((&node.key, &node.value))
        })
    }

    /// All entries, in order.
    pub fn iter(&self) -> impl Iterator<Item = (&K, &V)> {
        self.iter_from(|_| false)
    }

    /// Their keys.
    pub fn keys(&self) -> impl Iterator<Item = &K> {
        self.iter().map(|(key, _)| key)
    }

    /// Their values.
    pub fn values(&self) -> impl Iterator<Item = &V> {
        self.iter().map(|(_, value)| value)
    }
}

impl<K: Ord + Hash + Clone, V: Clone> SharedMap<K, V> {
    /// The value of a key, to change it in this copy.
    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        let node = place_of(&mut self.0, key, 0).as_mut()?;
        Some(&mut Arc::make_mut(node).value)
    }

    /// Sets the value of a key.
    pub fn insert(&mut self, key: K, value: V) {
        static HASHER: LazyLock<RandomState> = LazyLock::new(RandomState::new);
        let priority = HASHER.hash_one(&key);
        let place = place_of(&mut self.0, &key, priority);
        let (left, _, right) = split(place.take(), &key);
        *place = Some(Arc::new(Node {
            key,
            value,
            priority,
            left,
            right,
        }));
    }

    /// Changes the value of a key, which is the default if it has none.
    pub fn change(&mut self, key: K, change: impl FnOnce(&mut V))
    where
        V: Default,
    {
        if let Some(value) = self.get_mut(&key) {
            return change(value);
        }
        let mut value = V::default();
        change(&mut value);
        self.insert(key, value);
    }

    /// Takes a key out.
    pub fn remove(&mut self, key: &K) -> Option<V> {
        let place = place_of(&mut self.0, key, 0);
        let node = Arc::unwrap_or_clone(place.take()?);
        *place = joined(node.left, node.right);
        Some(node.value)
    }

    /// The keys that only one of two maps has, or whose values are not the same, in order.
    pub fn differences(&self, other: &Self, is_same: impl Fn(&V, &V) -> bool) -> Vec<K> {
        let mut keys = Vec::new();
        add_differences(&self.0, other.0.clone(), &is_same, &mut keys);
        keys
    }
}

/// The first subtree on the way to a key that has this key at its root, or a lower priority, or is empty.
fn place_of<'t, K: Ord + Clone, V: Clone>(
    tree: &'t mut Tree<K, V>,
    key: &K,
    priority: u64,
) -> &'t mut Tree<K, V> {
    let above = tree.as_ref().filter(|node| node.priority >= priority);
    match (above.map(|node| key.cmp(&node.key)), tree) {
        (Some(Ordering::Less), Some(node)) => {
            place_of(&mut Arc::make_mut(node).left, key, priority)
        }
        (Some(Ordering::Greater), Some(node)) => {
            place_of(&mut Arc::make_mut(node).right, key, priority)
        }
        (_, tree) => tree,
    }
}

/// What is before a key, its value, and what is after it.
fn split<K: Ord + Clone, V: Clone>(
    tree: Tree<K, V>,
    key: &K,
) -> (Tree<K, V>, Option<V>, Tree<K, V>) {
    let Some(mut root) = tree else {
        return (None, None, None);
    };
    let (rest, value);
    match key.cmp(&root.key) {
        Ordering::Equal => (
            root.left.clone(),
            Some(root.value.clone()),
            root.right.clone(),
        ),
        Ordering::Less => {
            let node = Arc::make_mut(&mut root);
            (rest, value, node.left) = split(node.left.take(), key);
            (rest, value, Some(root))
        }
        Ordering::Greater => {
            let node = Arc::make_mut(&mut root);
            (node.right, value, rest) = split(node.right.take(), key);
            (Some(root), value, rest)
        }
    }
}

fn joined<K: Clone, V: Clone>(left: Tree<K, V>, right: Tree<K, V>) -> Tree<K, V> {
    match (left, right) {
        (None, only) | (only, None) => only,
        (Some(mut left), Some(right)) if left.priority > right.priority => {
            let node = Arc::make_mut(&mut left);
            node.right = joined(node.right.take(), Some(right));
            Some(left)
        }
        (left, Some(mut right)) => {
            let node = Arc::make_mut(&mut right);
            node.left = joined(left, node.left.take());
            Some(right)
        }
    }
}

fn add_differences<K: Ord + Clone, V: Clone>(
    one: &Tree<K, V>,
    other: Tree<K, V>,
    is_same: &impl Fn(&V, &V) -> bool,
    keys: &mut Vec<K>,
) {
    let Some(node) = one else {
        return keys.extend(SharedMap(other).keys().cloned());
    };
    if other.as_ref().is_some_and(|it| Arc::ptr_eq(it, node)) {
        return;
    }
    let (left, value, right) = split(other, &node.key);
    add_differences(&node.left, left, is_same, keys);
    if !value.is_some_and(|value| is_same(&node.value, &value)) {
        keys.push(node.key.clone());
    }
    add_differences(&node.right, right, is_same, keys);
}

impl<K, V> Default for SharedMap<K, V> {
    fn default() -> Self {
        Self(None)
    }
}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for SharedMap<K, V> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_map().entries(self.iter()).finish()
    }
}

impl<K: Ord + Hash + Clone, V: Clone> Extend<(K, V)> for SharedMap<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, entries: I) {
        for (key, value) in entries {
            self.insert(key, value);
        }
    }
}

impl<K: Ord + Hash + Clone, V: Clone> FromIterator<(K, V)> for SharedMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = Self::default();
        map.extend(entries);
        map
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn every_version_behaves_as_a_map_of_its_own() {
        let (mut map, mut model) = (SharedMap::default(), BTreeMap::new());
        let mut earlier = (map.clone(), model.clone());
        for round in 0..3_000_u64 {
            let key = (round.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 40) % 64;
            match round % 3 {
                0 => assert_eq!(map.remove(&key), model.remove(&key)),
                1 => map.insert(key, round),
                _ => map.change(key, |value| *value = round),
            }
            model.extend((round % 3 > 0).then_some((key, round)));
            assert_eq!(map.get(&key), model.get(&key));
            assert!(map.iter_from(|it| *it < key).eq(model.range(key..)));
            assert!(earlier.0.iter().eq(&earlier.1));
            let changed = (0..64).filter(|key| model.get(key) != earlier.1.get(key));
            assert!(changed.eq(map.differences(&earlier.0, u64::eq)));
            if round % 17 == 0 {
                earlier = (map.clone(), model.clone());
            }
        }
    }

    #[test]
    fn one_difference_is_found_without_comparing_all_values() {
        let all = SharedMap::from_iter((0..10_000).map(|key| (key, ())));
        let compared = Cell::new(0);
        let is_same = |(): &(), (): &()| {
            compared.set(compared.get() + 1);
            true
        };
        for key in (0..10_000).step_by(100) {
            let mut less = all.clone();
            less.remove(&key);
            assert_eq!(all.differences(&less, is_same), [key]);
            assert_eq!(less.differences(&all, is_same), [key]);
        }
        assert!(compared.get() < 200 * 60, "{compared:?}");
    }
}
