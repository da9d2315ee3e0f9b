//! An index of resources by the object that they declare, so that a reconcile finds its rivals without a scan.

use std::collections::{BTreeSet, HashMap};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use kube::Resource;
use kube::api::ObjectMeta;
use kube::runtime::reflector::ObjectRef;
use kube::runtime::watcher::Event;

use super::{Declared, name_of};
use crate::directory::Name;
use crate::parsed::Parsed;
use crate::watch::Watched;

#[cfg(test)]
mod tests;

/// The cluster's namespace and name, and the object's virtual host and name.
type Target<'a> = ((&'a str, &'a str), (&'a str, &'a str));

/// Cheap to clone.
#[derive(Clone)]
pub(crate) struct Claimants<K: Declared> {
    pub(super) all: Watched<K>,
    /// By the hash of the target. It may list too many: each lookup checks the store.
    index: Arc<Mutex<HashMap<u64, Vec<Name>>>>,
}

impl<K: Declared> Claimants<K> {
    pub(crate) fn new(all: Watched<K>) -> Self {
        Self {
            all,
            index: Arc::default(),
        }
    }

    /// Takes an event of the watch that the store already has. Rivals are reconciled, because one may take over now.
    pub(crate) fn note(&self, event: &Event<Parsed<K>>) {
        let mut index = self.index();
        match event {
            Event::Init => {}
            Event::InitApply(object) | Event::Apply(object) | Event::Delete(object) => {
                let (key, name) = (hash(target(object)), name_of(object));
                let names = index.entry(key).or_default();
                names.retain(|other| *other != name);
                for (namespace, rival) in &*names {
                    self.all.request(namespace, rival);
                }
                if !matches!(event, Event::Delete(_)) {
                    names.reserve_exact(1);
                    names.push(name);
                } else if names.is_empty() {
                    index.remove(&key);
                }
            }
            // Drops the resources whose deletion the watch has missed.
            Event::InitDone => {
                let state = self.all.store.state();
                let listed: BTreeSet<Name> = state.iter().map(|o| name_of(&**o)).collect();
                index.retain(|_, names| {
                    names.retain(|name| listed.contains(name));
                    !names.is_empty()
                });
            }
        }
    }

    /// Other resources that declare the same object and are not being deleted.
    pub(super) fn rivals(&self, object: &K) -> Vec<Arc<Parsed<K>>> {
        let wanted = (object.cluster(), object.identity());
        let names = self.index().get(&hash(wanted)).cloned();
        let stored = |(namespace, name): Name| {
            let reference = ObjectRef::new(&name).within(&namespace);
            self.all.store.get(&reference)
        };
        (names.into_iter().flatten().filter_map(stored))
            .filter(|o| target(o) == wanted && name_of(&**o) != name_of(object))
            .filter(|o| o.meta().deletion_timestamp.is_none())
            .collect()
    }

    fn index(&self) -> MutexGuard<'_, HashMap<u64, Vec<Name>>> {
        self.index.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A rival that was there before: by age, and by uid between those of one second.
pub(super) fn elder<'a, K: Declared>(
    rivals: &'a [Arc<Parsed<K>>],
    object: &K,
) -> Option<&'a Parsed<K>> {
    let age = |m: &ObjectMeta| (m.creation_timestamp.as_ref().map(|t| t.0), m.uid.clone());
    let oldest = rivals.iter().min_by_key(|o| age(o.meta()))?;
    (age(oldest.meta()) < age(object.meta())).then_some(oldest)
}

/// An unreadable resource keeps its claim.
fn target<K: Declared>(parsed: &Parsed<K>) -> Target<'_> {
    match parsed {
        Parsed::Valid(object) => (object.cluster(), object.identity()),
        Parsed::Invalid(invalid) => {
            let (target, metadata) = (&invalid.target, &invalid.metadata);
            let own = metadata.namespace.as_deref().unwrap_or_default();
            let cluster = target.cluster_ref.as_ref();
            let cluster = cluster.map_or((own, ""), |c| (c.namespace_or(own), &c.name));
            let name = target.name.as_deref().or(metadata.name.as_deref());
            (cluster, (target.vhost.as_str(), name.unwrap_or_default()))
        }
    }
}

fn hash(target: Target<'_>) -> u64 {
    let mut hasher = DefaultHasher::new();
    target.hash(&mut hasher);
    hasher.finish()
}
