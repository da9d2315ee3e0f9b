//! The bindings that leave one exchange: in the order they were made, by their keys, and by their destinations.

mod list;

use std::sync::{Arc, OnceLock};

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

pub use self::list::List;
use super::image::{Binding, Destination};

/// Stored as a list: the two maps follow from it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(from = "Vec<Arc<Binding>>", into = "Vec<Arc<Binding>>")]
pub struct Bindings {
    made: List,
    by_key: ByKey,
    by_destination: OrdMap<Destination, List>,
    next_number: u64,
    /// A copy of `made`, from the first call of [`Self::by_position`] until the next change.
    by_position: OnceLock<Arc<[Arc<Binding>]>>,
}

/// Bindings by their routing keys.
pub type ByKey = OrdMap<Arc<str>, List>;

impl Bindings {
    /// In the order they were made.
    pub fn all(&self) -> &List {
        &self.made
    }

    /// As [`Self::all`]. The first call after a change copies the list.
    pub fn by_position(&self) -> &[Arc<Binding>] {
        self.by_position
            .get_or_init(|| self.made.iter().cloned().collect())
    }

    pub fn by_key(&self) -> &ByKey {
        &self.by_key
    }

    pub fn by_destination(&self) -> &OrdMap<Destination, List> {
        &self.by_destination
    }

    pub fn contains(&self, binding: &Binding) -> bool {
        self.number_of(binding).is_some()
    }

    pub(crate) fn push(&mut self, binding: Arc<Binding>) {
        self.by_position.take();
        let number = self.next_number;
        self.next_number += 1;
        let alike = self.by_key.entry(Arc::clone(&binding.routing_key));
        alike.or_default().push(number, Arc::clone(&binding));
        let alike = self.by_destination.entry(binding.destination.clone());
        alike.or_default().push(number, Arc::clone(&binding));
        self.made.push(number, binding);
    }

    /// Whether it was there.
    pub(super) fn remove(&mut self, binding: &Binding) -> bool {
        let Some(number) = self.number_of(binding) else {
            return false;
        };
        self.by_position.take();
        self.made.remove(number);
        remove_from(&mut self.by_key, &binding.routing_key, number);
        remove_from(&mut self.by_destination, &binding.destination, number);
        true
    }

    /// Removes every binding to `destination`.
    pub(super) fn remove_to(&mut self, destination: &Destination) {
        self.by_position.take();
        let removed = self.by_destination.remove(destination).unwrap_or_default();
        for (number, binding) in removed.numbered() {
            self.made.remove(number);
            remove_from(&mut self.by_key, &binding.routing_key, number);
        }
    }

    /// Searches the shorter list: a fanout exchange has one key for many queues, and one queue may have many keys.
    fn number_of(&self, binding: &Binding) -> Option<u64> {
        let of_key = self.by_key.get(&binding.routing_key)?;
        let of_destination = self.by_destination.get(&binding.destination)?;
        let shorter = std::cmp::min_by_key(of_key, of_destination, |list| list.len());
        let found = shorter
            .numbered()
            .find(|(_, present)| ***present == *binding);
        found.map(|(number, _)| number)
    }
}

impl PartialEq for Bindings {
    fn eq(&self, other: &Self) -> bool {
        self.made == other.made
    }
}

impl From<Vec<Arc<Binding>>> for Bindings {
    fn from(made: Vec<Arc<Binding>>) -> Self {
        let mut bindings = Self::default();
        for binding in made {
            bindings.push(binding);
        }
        bindings
    }
}

impl From<Bindings> for Vec<Arc<Binding>> {
    fn from(bindings: Bindings) -> Self {
        bindings.made.iter().cloned().collect()
    }
}

fn remove_from<K: Ord + Clone>(lists: &mut OrdMap<K, List>, key: &K, number: u64) {
    if let Some(list) = lists.get_mut(key) {
        list.remove(number);
        if list.is_empty() {
            lists.remove(key);
        }
    }
}
