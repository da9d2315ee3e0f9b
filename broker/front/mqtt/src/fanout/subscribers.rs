//! The inboxes that have subscribed with one filter.

use std::collections::HashMap;
use std::sync::Arc;

use super::Inbox;

/// A device's own topic has one subscriber, and pays for no table.
#[derive(Default)]
pub(super) enum Subscribers {
    #[default]
    None,
    One(Arc<Inbox>),
    /// Keyed by their address in memory.
    #[allow(
        clippy::box_collection,
        reason = "a table would double the size of every node of the tree"
    )]
    Many(Box<HashMap<usize, Arc<Inbox>>>),
}

impl Subscribers {
    /// False if it is there already.
    pub(super) fn insert(&mut self, inbox: &Arc<Inbox>) -> bool {
        match self {
            Self::None => *self = Self::One(inbox.clone()),
            Self::One(only) if Arc::ptr_eq(only, inbox) => return false,
            Self::One(only) => {
                let both = [only.clone(), inbox.clone()].map(|inbox| (address(&inbox), inbox));
                *self = Self::Many(Box::new(HashMap::from(both)));
            }
            Self::Many(all) => return all.insert(address(inbox), inbox.clone()).is_none(),
        }
        true
    }

    /// True if it was the last one.
    pub(super) fn remove(&mut self, inbox: &Arc<Inbox>) -> bool {
        let was_last = match self {
            Self::None => false,
            Self::One(only) => Arc::ptr_eq(only, inbox),
            Self::Many(all) => all.remove(&address(inbox)).is_some() && all.is_empty(),
        };
        if was_last {
            *self = Self::None;
        }
        was_last
    }

    pub(super) fn for_each(&self, mut visit: impl FnMut(&Arc<Inbox>)) {
        match self {
            Self::None => {}
            Self::One(only) => visit(only),
            Self::Many(all) => all.values().for_each(visit),
        }
    }
}

pub(super) fn address(inbox: &Arc<Inbox>) -> usize {
    Arc::as_ptr(inbox).addr()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_second_subscriber_makes_a_table() {
        let (first, second) = (Arc::<Inbox>::default(), Arc::<Inbox>::default());
        let mut subscribers = Subscribers::default();
        assert!(subscribers.insert(&first));
        assert!(!subscribers.insert(&first));
        assert!(!subscribers.remove(&second));
        assert!(matches!(subscribers, Subscribers::One(_)));

        assert!(subscribers.insert(&second));
        assert!(!subscribers.insert(&first));
        let mut visited = 0;
        subscribers.for_each(|_| visited += 1);
        assert_eq!(visited, 2);

        assert!(!subscribers.remove(&first));
        assert!(subscribers.remove(&second));
        assert!(matches!(subscribers, Subscribers::None));
    }
}
