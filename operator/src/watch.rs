//! One watch per kind: it fills the kind's store and queues its resources for a reconcile.

use std::fmt::Debug;

use futures::channel::mpsc::{self, UnboundedReceiver, UnboundedSender};
use futures::{StreamExt, future};
use kube::runtime::reflector::store::Writer;
use kube::runtime::reflector::{self, ObjectRef, Store};
use kube::runtime::{WatchStreamExt, watcher};
use kube::{Api, Resource, ResourceExt};
use serde::de::DeserializeOwned;

use crate::CLUSTER_LABEL;
use crate::parsed::Parsed;
use crate::status::Kind;

/// Resources to reconcile. The controller drains it at once into a queue with one entry per resource.
pub(crate) type Requests<K> = UnboundedReceiver<ObjectRef<Parsed<K>>>;

/// All resources of a kind. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Watched<K: Kind> {
    pub(crate) store: Store<Parsed<K>>,
    requests: UnboundedSender<ObjectRef<Parsed<K>>>,
}

impl<K: Kind> Watched<K> {
    pub(crate) fn new() -> (Self, Writer<Parsed<K>>, Requests<K>) {
        let (store, writer) = reflector::store();
        let (requests, receiver) = mpsc::unbounded();
        (Self { store, requests }, writer, receiver)
    }

    /// Asks for a reconcile of one resource.
    pub(crate) fn request(&self, namespace: &str, name: &str) {
        // The controller is gone only while the operator stops.
        let _stopped = self
            .requests
            .unbounded_send(ObjectRef::new(name).within(namespace));
    }

    /// Runs the watch for ever. `index` gets each event before the reconciles that it causes are requested.
    pub(crate) async fn fill(
        &self,
        api: Api<Parsed<K>>,
        writer: Writer<Parsed<K>>,
        index: impl Fn(&watcher::Event<Parsed<K>>),
    ) {
        let request = |object: &Parsed<K>| {
            self.request(&object.namespace().unwrap_or_default(), &object.name_any());
        };
        let config = watcher::Config::default();
        follow(api, config, writer, index, request).await;
    }

    /// Watches the objects that carry a cluster's label, and asks for a reconcile of that cluster.
    pub(crate) async fn fill_labelled<O>(&self, api: Api<O>, writer: Writer<O>)
    where
        O: Resource<DynamicType = ()> + Clone + Debug + DeserializeOwned + Send + Sync + 'static,
    {
        let request = |object: &O| {
            if let Some(cluster) = object.labels().get(CLUSTER_LABEL) {
                self.request(&object.namespace().unwrap_or_default(), cluster);
            }
        };
        let config = watcher::Config::default().labels(CLUSTER_LABEL);
        follow(api, config, writer, |_| {}, request).await;
    }
}

/// Calls `changed` for each object after the store has its change.
async fn follow<O>(
    api: Api<O>,
    config: watcher::Config,
    writer: Writer<O>,
    index: impl Fn(&watcher::Event<O>),
    changed: impl Fn(&O),
) where
    O: Resource<DynamicType = ()> + Clone + Debug + DeserializeOwned + Send + Sync + 'static,
{
    let store = writer.as_reader();
    reflector::reflector(writer, watcher(api, config).default_backoff())
        .for_each(|event| {
            if let Ok(event) = &event {
                index(event);
            }
            match event {
                Ok(watcher::Event::Apply(object) | watcher::Event::Delete(object)) => {
                    changed(&object);
                }
                Ok(watcher::Event::InitDone) => store.state().iter().for_each(|o| changed(o)),
                Ok(watcher::Event::Init | watcher::Event::InitApply(_)) => {}
                Err(error) => {
                    tracing::warn!(kind = %O::kind(&()), %error, "the watch failed and restarts");
                }
            }
            future::ready(())
        })
        .await;
}
