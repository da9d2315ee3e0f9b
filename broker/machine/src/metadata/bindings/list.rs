//! Bindings in the order of their creation. One is removed in logarithmic time.

use std::iter::Chain;
use std::option;
use std::sync::Arc;

use imbl::OrdMap;
use imbl::ordmap::Values;
use imbl::shared_ptr::DefaultSharedPtr;

use crate::metadata::image::Binding;

/// Each binding has a number that rises with the order. A snapshot does not keep the numbers, so they are not compared.
#[derive(Clone, Debug, Default)]
pub struct List {
    /// Most lists hold one binding, and a map would allocate room for 16.
    first: Option<(u64, Arc<Binding>)>,
    rest: OrdMap<u64, Arc<Binding>>,
}

type Iter<'a> =
    Chain<option::IntoIter<&'a Arc<Binding>>, Values<'a, u64, Arc<Binding>, DefaultSharedPtr>>;

impl List {
    pub fn len(&self) -> usize {
        usize::from(self.first.is_some()) + self.rest.len()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub fn iter(&self) -> Iter<'_> {
        let first = self.first.as_ref().map(|(_, binding)| binding);
        first.into_iter().chain(self.rest.values())
    }

    pub(super) fn numbered(&self) -> impl Iterator<Item = (u64, &Arc<Binding>)> {
        let first = self.first.iter().map(|(number, binding)| (number, binding));
        first
            .chain(&self.rest)
            .map(|(number, binding)| (*number, binding))
    }

    /// `number` is higher than all in the list.
    pub(super) fn push(&mut self, number: u64, binding: Arc<Binding>) {
        if self.is_empty() {
            self.first = Some((number, binding));
        } else {
            self.rest.insert(number, binding);
        }
    }

    pub(super) fn remove(&mut self, number: u64) {
        if self.first.take_if(|(first, _)| *first == number).is_none() {
            self.rest.remove(&number);
        }
    }
}

impl PartialEq for List {
    fn eq(&self, other: &Self) -> bool {
        // The maps skip shared nodes. Lists with other numbers most likely differ in their newest bindings.
        (self.first == other.first && self.rest == other.rest)
            || (self.len() == other.len() && self.iter().rev().eq(other.iter().rev()))
    }
}

impl<'a> IntoIterator for &'a List {
    type Item = &'a Arc<Binding>;
    type IntoIter = Iter<'a>;

    fn into_iter(self) -> Iter<'a> {
        self.iter()
    }
}
