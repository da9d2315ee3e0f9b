//! The exchanges that have a binding to each destination, in one virtual host.

use std::sync::Arc;

use imbl::OrdSet;

use crate::metadata::bindings::Bindings;
use crate::metadata::changes::Change;
use crate::metadata::image::{Destination, Vhost};

#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::metadata) struct Sources(OrdSet<(Destination, Arc<str>)>);

impl Sources {
    pub(in crate::metadata) fn of(&self, destination: &Destination) -> Vec<Arc<str>> {
        let first = (destination.clone(), Arc::<str>::from(""));
        let pairs = self
            .0
            .range(first..)
            .take_while(|(to, _)| to == destination);
        pairs.map(|(_, source)| Arc::clone(source)).collect()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn follow(&mut self, vhost: Change<&Arc<Vhost>>) {
        for (source, bindings) in vhost.map(|vhost| &vhost.bindings).entries() {
            for (destination, bound) in bindings.map(Bindings::by_destination).entries() {
                let pair = (destination.clone(), Arc::clone(source));
                match bound.after {
                    Some(_) => self.0.insert(pair),
                    None => self.0.remove(&pair),
                };
            }
        }
    }
}
