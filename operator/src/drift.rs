//! Finds the resources that a change in a cluster's metadata concerns.
//!
//! One task per cluster follows the brokers' change stream. After a change it lists topics, queues,
//! exchanges and users from the brokers, and asks for a reconcile of each resource whose [view](view::Viewed)
//! differs from the last one. Groups are not in the metadata, so it lists them at an interval. It sends nothing to the API server.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use api::admin::CutOff;
use crds::backup::Backup;
use crds::broker_cluster::{BrokerCluster, Tenant};
use crds::consumer_group::ConsumerGroup;
use crds::event_contract::EventContract;
use crds::exchange::Exchange;
use crds::link::Link;
use crds::queue::Queue;
use crds::restore::Restore;
use crds::schema::Schema;
use crds::topic::Topic;
use crds::user::User;
use kube::ResourceExt;
use tokio::task::JoinSet;
use tokio::time::Instant;

use crate::declared::{Declared, hands_over};
use crate::directory::{Directory, Name, allows};
use crate::error::{Doing, Error, found};
use crate::parsed::Parsed;
use crate::watch::Watched;

mod view;

use view::{Snapshot, Viewed};

/// Changes closer together than this are handled as one. Also the length of one poll, and the wait
/// after a failed one.
const GATHER: Duration = Duration::from_secs(2);
/// Failed polls in a row after which the cluster counts as unreachable. A broker that stops fails one.
const FAILURES_MAX: u32 = 3;
/// Polls in a row without a controller after which that is no election.
const ELECTION_POLLS: u32 = 3;

/// Between two lists of groups. Lag in a status is for people and pipelines; alerts read the brokers' metrics.
const GROUPS_INTERVAL: Duration = Duration::from_secs(30);

/// The resources of every kind. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Resources {
    pub(crate) clusters: Watched<BrokerCluster>,
    pub(crate) topics: Watched<Topic>,
    pub(crate) queues: Watched<Queue>,
    pub(crate) exchanges: Watched<Exchange>,
    pub(crate) groups: Watched<ConsumerGroup>,
    pub(crate) users: Watched<User>,
    pub(crate) schemas: Watched<Schema>,
    pub(crate) contracts: Watched<EventContract>,
    pub(crate) backups: Watched<Backup>,
    pub(crate) restores: Watched<Restore>,
    pub(crate) links: Watched<Link>,
}

/// Follows all clusters for ever.
pub(crate) async fn follow(resources: &Resources, directory: &Directory) {
    let mut tasks = JoinSet::new();
    let mut followed: HashMap<Name, tokio::task::AbortHandle> = HashMap::new();
    loop {
        while tasks.try_join_next().is_some() {}
        followed.retain(|_, task| !task.is_finished());
        for cluster in resources.clusters.store.state() {
            let name = (cluster.namespace().unwrap_or_default(), cluster.name_any());
            followed.entry(name.clone()).or_insert_with(|| {
                let follower = Follower {
                    resources: resources.clone(),
                    directory: directory.clone(),
                    name,
                    index: None,
                    cut_off: None,
                    polls_without_controller: 0,
                    queues_digest: None,
                    access: None,
                    tenancy: None,
                    is_handing_over: false,
                    groups_due: Instant::now(),
                    snapshot: Snapshot::default(),
                    views: HashMap::new(),
                };
                tasks.spawn(follower.run())
            });
        }
        tokio::time::sleep(GATHER).await;
    }
}

/// The last view of each resource, by uid and generation. A resource in a namespace that is not allowed has none.
type Views = HashMap<(String, i64), Option<u64>>;

struct Follower {
    resources: Resources,
    directory: Directory,
    name: Name,
    /// Metadata index of the snapshot.
    index: Option<u64>,
    /// Of the broker that gave the snapshot.
    cut_off: Option<CutOff>,
    polls_without_controller: u32,
    /// Digest of the queues in the snapshot.
    queues_digest: Option<u64>,
    /// The last [`view::access`] of the cluster.
    access: Option<u64>,
    /// The last `spec.tenants` and `spec.trustedNamespaces`.
    tenancy: Option<(Vec<Tenant>, Vec<String>)>,
    is_handing_over: bool,
    groups_due: Instant,
    snapshot: Snapshot,
    views: Views,
}

impl Follower {
    async fn run(mut self) {
        let mut failures: u32 = 0;
        while self.directory.cluster(&self.name.0, &self.name.1).is_some() {
            match self.poll().await {
                Ok(()) => failures = 0,
                Err(error) => {
                    tracing::debug!(cluster = self.name.1, error = error.chain(), "poll failed");
                    failures = failures.saturating_add(1);
                    if failures == FAILURES_MAX {
                        self.lose_cluster();
                    }
                    tokio::time::sleep(GATHER).await;
                }
            }
        }
        self.lose_cluster();
        self.directory.forget(&self.name);
    }

    async fn poll(&mut self) -> Result<(), Error> {
        let admin = self.directory.admin(&self.name.0, &self.name.1)?;
        let changes = admin.changes(self.index.unwrap_or_default(), GATHER).await;
        let changes = changes.doing("report changes")?;
        let topics = self.members(&self.resources.topics);
        let queues = self.members(&self.resources.queues);
        let exchanges = self.members(&self.resources.exchanges);
        let groups = self.members(&self.resources.groups);
        let users = self.members(&self.resources.users);
        let own = self.directory.cluster(&self.name.0, &self.name.1);
        let access = own.as_ref().and_then(|own| own.valid()).map(view::access);
        if std::mem::replace(&mut self.access, access) != access {
            self.request_all(&self.resources.users);
        }
        let spec = own
            .as_ref()
            .and_then(|own| own.valid())
            .map(|own| &own.spec);
        let tenancy = spec.map(|spec| (spec.tenants.clone(), spec.trusted_namespaces.clone()));
        if self.tenancy != tenancy && std::mem::replace(&mut self.tenancy, tenancy).is_some() {
            self.request_every_kind();
        }
        let is_handing_over = (own.as_ref()).is_some_and(|own| own.valid().is_some_and(hands_over));
        if std::mem::replace(&mut self.is_handing_over, is_handing_over) != is_handing_over {
            self.request_every_kind();
        }
        let has_new = self.has_new(own.as_slice())
            || self.has_new(&topics)
            || self.has_new(&queues)
            || self.has_new(&exchanges)
            || self.has_new(&groups)
            || self.has_new(&users);
        let lists_groups = !groups.is_empty() && Instant::now() >= self.groups_due;
        if lists_groups {
            let all = admin.groups().await.doing("list the groups")?;
            self.snapshot.set_groups(&all);
            self.groups_due = Instant::now() + GROUPS_INTERVAL;
        }
        // Without a majority the index stands still, while partitions and queues stop serving.
        let cluster = admin.cluster().await.doing("describe the cluster")?;
        self.note_controller(&cluster);
        // An index that went back is a cluster that lost its data: a change, too.
        if self.index == Some(changes.index) && self.cut_off == cluster.cut_off && !has_new {
            if lists_groups {
                let mut views = Views::new();
                self.compare(&self.resources.groups, &groups, &mut views);
                self.views.extend(views);
            }
            return Ok(());
        }

        let brokers_changed = self.snapshot.set_cluster(&cluster);
        if !topics.is_empty() || !groups.is_empty() {
            let all = admin.topics().await.doing("list the topics")?;
            self.snapshot.set_topics(&all);
        }
        let exchange_vhosts = vhosts(&exchanges);
        // Listing queues asks the host of each for its depth, so the digest spares most of these lists.
        if brokers_changed
            || has_new
            || changes.queues.is_none()
            || changes.queues != self.queues_digest
        {
            self.queues_digest = None;
            self.snapshot.queues.clear();
            for vhost in vhosts(&queues).union(&exchange_vhosts) {
                let all = found(admin.queues(vhost).await).doing("list the queues")?;
                self.snapshot.add_queues(&all.unwrap_or_default());
            }
            self.queues_digest = changes.queues;
        }
        self.snapshot.exchanges.clear();
        for vhost in exchange_vhosts {
            let all = found(admin.exchanges(vhost).await).doing("list the exchanges")?;
            self.snapshot.add_exchanges(all.unwrap_or_default());
        }
        if !users.is_empty() {
            let all = found(admin.users().await).doing("list the users")?;
            self.snapshot.set_users(&all.unwrap_or_default());
        }

        (self.index, self.cut_off) = (Some(changes.index), cluster.cut_off);
        let (all, mut views) = (&self.resources, Views::new());
        self.compare(&all.clusters, own.as_slice(), &mut views);
        self.compare(&all.topics, &topics, &mut views);
        self.compare(&all.queues, &queues, &mut views);
        self.compare(&all.exchanges, &exchanges, &mut views);
        self.compare(&all.groups, &groups, &mut views);
        self.compare(&all.users, &users, &mut views);
        self.views = views;
        tokio::time::sleep(GATHER).await;
        Ok(())
    }

    fn note_controller(&mut self, cluster: &api::admin::Cluster) {
        self.polls_without_controller = match cluster.controller {
            Some(_) => 0,
            None => self.polls_without_controller.saturating_add(1),
        };
        let lacks = cluster.cut_off.is_some() || self.polls_without_controller >= ELECTION_POLLS;
        if self.directory.set_lacks_controller(&self.name, lacks) {
            self.request_every_kind();
        }
    }

    /// Asks for a reconcile of each resource with another view than before.
    fn compare<K: Viewed>(&self, kind: &Watched<K>, of: &[Arc<Parsed<K>>], views: &mut Views) {
        let cluster = self.directory.cluster(&self.name.0, &self.name.1);
        for object in of.iter().filter_map(|object| object.valid()) {
            let namespace = object.meta().namespace.as_deref().unwrap_or_default();
            let is_allowed = cluster.as_ref().is_some_and(|c| allows(c, namespace));
            let (key, view) = (key(object), is_allowed.then(|| object.view(&self.snapshot)));
            if self.views.get(&key) != Some(&view) {
                kind.request(namespace, &object.name_any());
            }
            views.insert(key, view);
        }
    }

    /// The cluster is unreachable or deleted, which the status of all its resources has to tell.
    fn lose_cluster(&mut self) {
        self.index = None;
        self.views.clear();
        self.request_every_kind();
    }

    fn request_every_kind(&self) {
        self.request_all(&self.resources.topics);
        self.request_all(&self.resources.queues);
        self.request_all(&self.resources.exchanges);
        self.request_all(&self.resources.groups);
        self.request_all(&self.resources.schemas);
        self.request_all(&self.resources.contracts);
        self.request_all(&self.resources.users);
    }

    fn request_all<K: Declared>(&self, kind: &Watched<K>) {
        for object in self.members(kind) {
            kind.request(&object.namespace().unwrap_or_default(), &object.name_any());
        }
    }

    fn has_new<K: Viewed>(&self, of: &[Arc<Parsed<K>>]) -> bool {
        let mut valid = of.iter().filter_map(|object| object.valid());
        valid.any(|object| !self.views.contains_key(&key(object)))
    }

    /// This cluster's resources of one kind.
    fn members<K: Declared>(&self, kind: &Watched<K>) -> Vec<Arc<Parsed<K>>> {
        let (namespace, cluster) = &self.name;
        let mut all = kind.store.state();
        let wanted = (namespace.as_str(), cluster.as_str());
        all.retain(|parsed| parsed.valid().is_some_and(|o| o.cluster() == wanted));
        all
    }
}

fn key(object: &impl ResourceExt) -> (String, i64) {
    let generation = object.meta().generation.unwrap_or_default();
    (object.uid().unwrap_or_default(), generation)
}

fn vhosts<K: Declared>(of: &[Arc<Parsed<K>>]) -> BTreeSet<&str> {
    let valid = of.iter().filter_map(|object| object.valid());
    valid.map(|object| object.identity().0).collect()
}
