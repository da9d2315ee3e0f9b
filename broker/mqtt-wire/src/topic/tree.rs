//! Many filters, looked up by a topic.

use std::collections::HashMap;
use std::mem;
use std::str::Split;

/// A map from a valid [`Filter::pattern`](super::Filter::pattern) to a value, with one node for each
/// level. Only [`for_each_match`](Self::for_each_match) recurses, at most once for each `+` of one
/// pattern.
pub struct FilterTree<T> {
    root: Node<T>,
}

struct Node<T> {
    value: Option<T>,
    children: Children<T>,
}

/// Most nodes have no child or one, and those pay for no table.
enum Children<T> {
    None,
    One(Box<(Box<str>, Node<T>)>),
    /// At least two.
    #[expect(
        clippy::box_collection,
        reason = "a table would triple the size of every node"
    )]
    Many(Box<HashMap<Box<str>, Node<T>>>),
}

impl<T> Default for FilterTree<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T> FilterTree<T> {
    pub fn new() -> Self {
        Self { root: Node::new() }
    }

    pub fn is_empty(&self) -> bool {
        matches!(self.root.children, Children::None)
    }

    pub fn get(&self, pattern: &str) -> Option<&T> {
        let node = pattern.split('/').try_fold(&self.root, Node::child)?;
        node.value.as_ref()
    }

    pub fn get_mut(&mut self, pattern: &str) -> Option<&mut T> {
        let node = pattern
            .split('/')
            .try_fold(&mut self.root, Node::child_mut)?;
        node.value.as_mut()
    }

    pub fn get_or_insert_with(&mut self, pattern: &str, make: impl FnOnce() -> T) -> &mut T {
        let node = pattern.split('/').fold(&mut self.root, Node::child_or_new);
        node.value.get_or_insert_with(make)
    }

    /// Also frees the nodes that only this pattern needed.
    pub fn remove(&mut self, pattern: &str) -> Option<T> {
        // The depth of the last node on the way that stays in any case.
        let (mut node, mut kept_depth) = (&mut self.root, 0);
        for (depth, level) in pattern.split('/').enumerate() {
            if node.value.is_some() || matches!(node.children, Children::Many(_)) {
                kept_depth = depth;
            }
            node = node.child_mut(level)?;
        }
        let value = node.value.take()?;
        if matches!(node.children, Children::None) {
            let mut levels = pattern.split('/');
            let kept = levels
                .by_ref()
                .take(kept_depth)
                .try_fold(&mut self.root, Node::child_mut);
            if let Some((kept, level)) = kept.zip(levels.next()) {
                kept.remove_child(level);
            }
        }
        Some(value)
    }

    /// Visits the value of each pattern that [`matches`](super::matches) `topic`, once and in no
    /// particular order.
    pub fn for_each_match<'a>(&'a self, topic: &str, mut visit: impl FnMut(&'a T)) {
        let mut levels = topic.split('/');
        let start = match topic.starts_with('$') {
            true => levels.next().and_then(|first| self.root.child(first)),
            false => Some(&self.root),
        };
        if let Some(start) = start {
            start.walk(levels, &mut visit);
        }
    }
}

impl<T> Node<T> {
    fn new() -> Self {
        Self {
            value: None,
            children: Children::None,
        }
    }

    fn walk<'a>(&'a self, mut levels: Split<'_, char>, visit: &mut impl FnMut(&'a T)) {
        let mut node = self;
        loop {
            if let Some(value) = node.child("#").and_then(|rest| rest.value.as_ref()) {
                visit(value);
            }
            let Some(level) = levels.next() else {
                return node.value.iter().for_each(visit);
            };
            // A routing key of another protocol may have a level that looks like a wildcard.
            let named = node.child(level).filter(|_| !matches!(level, "+" | "#"));
            node = match (named, node.child("+")) {
                (Some(named), Some(any)) => {
                    any.walk(levels.clone(), visit);
                    named
                }
                (Some(only), None) | (None, Some(only)) => only,
                (None, None) => return,
            };
        }
    }

    fn child(&self, level: &str) -> Option<&Self> {
        match &self.children {
            Children::None => None,
            Children::One(only) => (*only.0 == *level).then_some(&only.1),
            Children::Many(all) => all.get(level),
        }
    }

    fn child_mut(&mut self, level: &str) -> Option<&mut Self> {
        match &mut self.children {
            Children::None => None,
            Children::One(only) => (*only.0 == *level).then_some(&mut only.1),
            Children::Many(all) => all.get_mut(level),
        }
    }

    fn child_or_new(&mut self, level: &str) -> &mut Self {
        self.children = match mem::replace(&mut self.children, Children::None) {
            Children::None => Children::One(Box::new((level.into(), Self::new()))),
            Children::One(only) if *only.0 != *level => Children::Many(Box::new([*only].into())),
            unchanged => unchanged,
        };
        match &mut self.children {
            Children::None => unreachable!("the node was just given a child"),
            Children::One(only) => &mut only.1,
            Children::Many(all) => all.entry(level.into()).or_insert_with(Self::new),
        }
    }

    /// The child must exist.
    fn remove_child(&mut self, level: &str) {
        let Children::Many(mut all) = mem::replace(&mut self.children, Children::None) else {
            return;
        };
        all.remove(level);
        if all.len() > 1 {
            if all.len() * 4 < all.capacity() {
                all.shrink_to(all.len() * 2);
            }
            self.children = Children::Many(all);
        } else if let Some(only) = all.into_iter().next() {
            self.children = Children::One(Box::new(only));
        }
    }
}

/// Without recursion.
impl<T> Drop for Node<T> {
    fn drop(&mut self) {
        let mut waiting = Vec::new();
        let mut next = Some(mem::replace(&mut self.children, Children::None));
        let orphan = |mut node: Self| mem::replace(&mut node.children, Children::None);
        while let Some(children) = next.take().or_else(|| waiting.pop()) {
            match children {
                Children::None => {}
                Children::One(only) => next = Some(orphan(only.1)),
                Children::Many(all) => waiting.extend(all.into_values().map(orphan)),
            }
        }
    }
}

#[cfg(test)]
mod tests;
