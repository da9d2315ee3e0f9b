//! Makes the watches of several namespaces look like one. Pure.
//!
//! A list that ends replaces the whole store. So the list of one namespace becomes single changes, and the store gets
//! one whole list, which makes it ready, when every namespace has answered.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use kube::runtime::reflector::Store;
use kube::runtime::watcher::Event;
use kube::{Resource, ResourceExt};

pub(super) struct Merge<O: Resource<DynamicType = ()> + Clone + 'static> {
    store: Store<O>,
    is_single: bool,
    /// Namespaces that have not answered yet.
    awaited: BTreeSet<String>,
    /// The lists under way, by namespace.
    lists: HashMap<String, Vec<O>>,
}

impl<O: Resource<DynamicType = ()> + Clone + 'static> Merge<O> {
    pub(super) fn new(namespaces: impl Iterator<Item = String>, store: Store<O>) -> Self {
        let awaited: BTreeSet<String> = namespaces.collect();
        Self {
            store,
            is_single: awaited.len() < 2,
            awaited,
            lists: HashMap::new(),
        }
    }

    /// `take` must apply each event to the store before it returns.
    pub(super) fn pass(
        &mut self,
        namespace: &str,
        event: Event<O>,
        take: &mut dyn FnMut(Event<O>),
    ) {
        match event {
            event if self.is_single => take(event),
            Event::Apply(_) | Event::Delete(_) => take(event),
            Event::Init => drop(self.lists.remove(namespace)),
            Event::InitApply(object) => {
                let list = self.lists.entry(namespace.to_owned()).or_default();
                list.push(object);
            }
            Event::InitDone => {
                let list = self.lists.remove(namespace).unwrap_or_default();
                let listed: BTreeSet<String> = list.iter().map(ResourceExt::name_any).collect();
                for object in self.store.state() {
                    if object.meta().namespace.as_deref() == Some(namespace)
                        && !listed.contains(&object.name_any())
                    {
                        take(Event::Delete(Arc::unwrap_or_clone(object)));
                    }
                }
                for object in list {
                    take(Event::Apply(object));
                }
                self.skip(namespace, take);
            }
        }
    }

    /// Stops waiting for `namespace`. One that is deleted, or lacks the operator's role, must not hold up the others.
    pub(super) fn skip(&mut self, namespace: &str, take: &mut dyn FnMut(Event<O>)) {
        if !self.is_single && self.awaited.remove(namespace) && self.awaited.is_empty() {
            take(Event::Init);
            for object in self.store.state() {
                take(Event::InitApply(Arc::unwrap_or_clone(object)));
            }
            take(Event::InitDone);
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use k8s_openapi::api::core::v1::Pod;
    use kube::runtime::reflector;
    use serde_json::json;

    use super::*;

    /// A step is a namespace with `list NAMES` or `forbidden`. Returns the stored pods, and whether the store is ready.
    fn after(steps: &[&str]) -> (String, bool) {
        let (store, mut writer) = reflector::store::<Pod>();
        let mut merge = Merge::new(["a", "b"].map(str::to_owned).into_iter(), store.clone());
        let take = &mut |event: Event<Pod>| writer.apply_watcher_event(&event);
        for step in steps {
            let mut words = step.split(' ');
            let namespace = words.next().unwrap();
            if words.next() == Some("forbidden") {
                merge.skip(namespace, take);
                continue;
            }
            merge.pass(namespace, Event::Init, take);
            for name in words {
                let pod = json!({ "metadata": { "namespace": namespace, "name": name } });
                let pod = serde_json::from_value(pod).unwrap();
                merge.pass(namespace, Event::InitApply(pod), take);
            }
            merge.pass(namespace, Event::InitDone, take);
        }
        let name = |pod: &Arc<Pod>| format!("{}/{}", pod.namespace().unwrap(), pod.name_any());
        let mut names: Vec<String> = store.state().iter().map(name).collect();
        names.sort();
        let is_ready = store.wait_until_ready().now_or_never().is_some();
        (names.join(" "), is_ready)
    }

    #[test]
    fn the_store_is_ready_when_every_namespace_has_answered() {
        assert_eq!(after(&["a list x", "a list x"]), ("a/x".into(), false));
        assert_eq!(after(&["a list x", "b list x"]), ("a/x b/x".into(), true));
    }

    #[test]
    fn a_new_list_replaces_only_its_own_namespace() {
        let steps = ["a list x y", "b list x", "a list y z"];
        assert_eq!(after(&steps), ("a/y a/z b/x".into(), true));
    }

    #[test]
    fn a_forbidden_namespace_holds_up_no_other_and_joins_later() {
        assert_eq!(after(&["b forbidden", "a list x"]), ("a/x".into(), true));
        let steps = ["a list x", "b forbidden", "b list y"];
        assert_eq!(after(&steps), ("a/x b/y".into(), true));
    }
}
