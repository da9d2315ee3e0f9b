//! One watch per kind and watched namespace: it fills the kind's store and queues its resources for a reconcile.

use std::fmt::Debug;

use futures::channel::mpsc::{self, UnboundedReceiver, UnboundedSender};
use futures::{StreamExt, stream};
use kube::runtime::reflector::store::Writer;
use kube::runtime::reflector::{self, ObjectRef, Store};
use kube::runtime::{WatchStreamExt, watcher};
use kube::{Api, Resource, ResourceExt};
use serde::de::DeserializeOwned;

use crate::CLUSTER_LABEL;
use crate::parsed::Parsed;
use crate::status::Kind;

mod merge;

use merge::Merge;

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
        apis: Vec<Api<Parsed<K>>>,
        writer: Writer<Parsed<K>>,
        index: impl Fn(&watcher::Event<Parsed<K>>),
    ) {
        let request = |object: &Parsed<K>| {
            self.request(&object.namespace().unwrap_or_default(), &object.name_any());
        };
        let config = watcher::Config::default();
        follow(apis, config, writer, index, request).await;
    }

    /// Watches the objects that carry a cluster's label, and asks for a reconcile of that cluster.
    pub(crate) async fn fill_labelled<O>(&self, apis: Vec<Api<O>>, writer: Writer<O>)
    where
        O: Resource<DynamicType = ()> + Clone + Debug + DeserializeOwned + Send + Sync + 'static,
    {
        let request = |object: &O| {
            if let Some(cluster) = object.labels().get(CLUSTER_LABEL) {
                self.request(&object.namespace().unwrap_or_default(), cluster);
            }
        };
        let config = watcher::Config::default().labels(CLUSTER_LABEL);
        follow(apis, config, writer, |_| {}, request).await;
    }
}

/// Calls `changed` for each object after the store has its change.
async fn follow<O>(
    apis: Vec<Api<O>>,
    config: watcher::Config,
    mut writer: Writer<O>,
    index: impl Fn(&watcher::Event<O>),
    changed: impl Fn(&O),
) where
    O: Resource<DynamicType = ()> + Clone + Debug + DeserializeOwned + Send + Sync + 'static,
{
    let store = writer.as_reader();
    let namespaces = apis.iter().filter_map(|api| api.namespace());
    let mut merge = Merge::new(namespaces.map(str::to_owned), store.clone());
    let mut events = stream::select_all(apis.into_iter().map(|api| {
        let namespace = api.namespace().unwrap_or_default().to_owned();
        let events = watcher(api, config.clone()).default_backoff();
        events.map(move |event| (namespace.clone(), event)).boxed()
    }));
    while let Some((namespace, event)) = events.next().await {
        let mut take = |event: watcher::Event<O>| {
            writer.apply_watcher_event(&event);
            index(&event);
            match event {
                watcher::Event::Apply(object) | watcher::Event::Delete(object) => changed(&object),
                watcher::Event::InitDone => store.state().iter().for_each(|o| changed(o)),
                watcher::Event::Init | watcher::Event::InitApply(_) => {}
            }
        };
        match event {
            Ok(event) => merge.pass(&namespace, event, &mut take),
            Err(error) => {
                tracing::warn!(kind = %O::kind(&()), namespace, %error, "the watch failed and restarts");
                if is_forbidden(&error) {
                    merge.skip(&namespace, &mut take);
                }
            }
        }
    }
}

fn is_forbidden(error: &watcher::Error) -> bool {
    matches!(error, watcher::Error::InitialListFailed(kube::Error::Api(e)) if e.code == 403)
}
