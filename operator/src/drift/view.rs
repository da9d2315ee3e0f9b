//! The part of a cluster's metadata on which the reconcile of one resource depends, as a hash. Pure.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use api::admin::{self, Destination};
use crds::broker_cluster::BrokerCluster;
use crds::consumer_group::ConsumerGroup;
use crds::exchange::{BindingPolicy, Exchange};
use crds::queue::Queue;
use crds::topic::Topic;
use crds::user::User;

use crate::cluster::client_access;
use crate::consumer_group::OFFSETS_TOPIC;
use crate::plan::exchange::binding;
use crate::status::Kind;
use crate::topic::min_in_sync;

#[cfg(test)]
mod tests;

/// Virtual host and name.
type Key = (String, String);

/// What the brokers hold.
#[derive(Default)]
pub(super) struct Snapshot {
    /// Hash of the brokers' states and the controller. An absent object may be waiting for those.
    brokers: u64,
    broker_count: usize,
    /// Hash of the rest of a BrokerCluster's status.
    health: u64,
    topics: HashMap<String, u64>,
    /// Hash of the partitions that are offline or refuse `acks=all`, for each topic that has some.
    faults: HashMap<String, u64>,
    groups: HashMap<String, u64>,
    users: HashMap<String, u64>,
    pub(super) queues: HashMap<Key, u64>,
    pub(super) exchanges: HashMap<Key, admin::Exchange>,
}

impl Snapshot {
    /// Returns whether the state of a broker has changed.
    pub(super) fn set_cluster(&mut self, cluster: &admin::Cluster) -> bool {
        let before = self.brokers;
        let state = |b: &admin::Broker| (b.id, b.epoch, b.fenced, b.draining);
        let brokers: Vec<_> = cluster.brokers.iter().map(state).collect();
        self.brokers = hash((brokers, cluster.controller));
        self.broker_count = cluster.brokers.len();
        let counts = &cluster.partitions;
        self.health = hash((
            &cluster.voters,
            counts.offline,
            counts.under_replicated,
            counts.under_min_isr,
        ));
        self.brokers != before
    }

    /// Leaves out which broker leads: no status shows it.
    pub(super) fn set_topics(&mut self, topics: &[admin::Topic]) {
        let entry = |topic: &admin::Topic| {
            let health = |p: &admin::Partition| (p.replicas.len(), p.isr.len(), p.leader.is_some());
            let partitions: Vec<_> = topic.partitions.iter().map(health).collect();
            let in_effect = (topic.min_insync_replicas, topic.retention_ms);
            let settings = (&topic.configs, in_effect, &topic.mirrored_by);
            let placement = topic.placement.as_ref().map(|p| {
                let factor = (p.replication_factor, p.factor_pending);
                (factor, p.moving > 0, p.misplaced, &p.zones)
            });
            // The warning about a single replica depends on the size of the cluster.
            let size = (topic.replication_factor() == 1).then_some(self.broker_count);
            let view = hash((&topic.id, settings, partitions, placement, size));
            (topic.name.clone(), view)
        };
        self.topics = topics.iter().map(entry).collect();
        let faults = |topic: &admin::Topic| {
            let faulty = topic.partitions.iter().filter_map(|p| {
                let is_offline = p.leader.is_none();
                let is_faulty =
                    is_offline || p.isr.len() < min_in_sync(topic).min(p.replicas.len());
                is_faulty.then_some((p.partition, is_offline))
            });
            let faulty: Vec<_> = faulty.collect();
            (!faulty.is_empty()).then(|| (topic.name.clone(), hash(faulty)))
        };
        self.faults = topics.iter().filter_map(faults).collect();
    }

    pub(super) fn set_groups(&mut self, groups: &[admin::GroupSummary]) {
        let entry = |group: &admin::GroupSummary| {
            let lag = (group.lag_records, group.lag_seconds.map(f64::to_bits));
            (
                group.id.clone(),
                hash((&group.state, group.members, lag, group.paused)),
            )
        };
        self.groups = groups.iter().map(entry).collect();
    }

    pub(super) fn set_users(&mut self, users: &[admin::User]) {
        let entry = |user: &admin::User| (user.name.clone(), hash(format!("{user:?}")));
        self.users = users.iter().map(entry).collect();
    }

    /// Leaves out the depths, which a Queue's periodic reconcile reads.
    pub(super) fn add_queues(&mut self, queues: &[admin::Queue]) {
        for queue in queues {
            let flags = (queue.durable, queue.auto_delete, queue.exclusive);
            let arguments = (&queue.arguments, &queue.overrides);
            let declared = format!("{:?}", (queue.kind, flags, arguments));
            let view = hash((declared, &queue.members, &queue.online));
            self.queues.insert(key(&queue.vhost, &queue.name), view);
        }
    }

    pub(super) fn add_exchanges(&mut self, exchanges: Vec<admin::Exchange>) {
        let entries = exchanges.into_iter().map(|e| (key(&e.vhost, &e.name), e));
        self.exchanges.extend(entries);
    }

    fn has(&self, vhost: &str, destination: &Destination) -> bool {
        match destination {
            Destination::Queue(name) => self.queues.contains_key(&key(vhost, name)),
            Destination::Exchange(name) => self.exchanges.contains_key(&key(vhost, name)),
        }
    }
}

pub(super) trait Viewed: Kind {
    /// Differs between two snapshots if a reconcile could do or report something else.
    fn view(&self, snapshot: &Snapshot) -> u64;
}

impl Viewed for BrokerCluster {
    fn view(&self, snapshot: &Snapshot) -> u64 {
        hash((snapshot.brokers, snapshot.health))
    }
}

impl Viewed for Topic {
    fn view(&self, snapshot: &Snapshot) -> u64 {
        let topic = snapshot.topics.get(self.broker_name());
        topic.copied().unwrap_or(snapshot.brokers)
    }
}

impl Viewed for Queue {
    fn view(&self, snapshot: &Snapshot) -> u64 {
        let key = key(&self.spec.vhost, self.broker_name());
        let queue = snapshot.queues.get(&key);
        queue.copied().unwrap_or(snapshot.brokers)
    }
}

impl Viewed for Exchange {
    /// Bindings that clients add for their own queues do not count.
    fn view(&self, snapshot: &Snapshot) -> u64 {
        let vhost = &self.spec.vhost;
        let Some(exchange) = snapshot.exchanges.get(&key(vhost, self.broker_name())) else {
            return snapshot.brokers;
        };
        let bindings: Vec<(bool, bool)> = (self.spec.bindings.iter().filter_map(binding))
            .map(|wanted| {
                let is_bound = exchange.bindings.contains(&wanted);
                (is_bound, snapshot.has(vhost, &wanted.destination))
            })
            .collect();
        let flags = (exchange.durable, exchange.auto_delete, exchange.internal);
        let declared = format!("{:?}", (exchange.kind, flags, &exchange.arguments));
        // With that policy the reconcile removes every other binding.
        let is_exclusive = self.spec.binding_policy == BindingPolicy::Exclusive;
        let all = is_exclusive.then_some(exchange.bindings.len());
        hash((declared, bindings, all))
    }
}

impl Viewed for ConsumerGroup {
    fn view(&self, snapshot: &Snapshot) -> u64 {
        let topics = self.spec.topics.iter().map(String::as_str);
        let faults = topics
            .chain([OFFSETS_TOPIC])
            .map(|t| snapshot.faults.get(t));
        hash((snapshot.groups.get(self.id()), faults.collect::<Vec<_>>()))
    }
}

impl Viewed for User {
    fn view(&self, snapshot: &Snapshot) -> u64 {
        let user = snapshot.users.get(self.broker_name());
        user.copied().unwrap_or(snapshot.brokers)
    }
}

/// Changes when the addresses or the CAs in the Secrets of a cluster's users may have changed.
pub(super) fn access(cluster: &BrokerCluster) -> u64 {
    let status = cluster.status.as_ref();
    let certificates = status.and_then(|status| status.certificates.as_ref());
    let certificates = certificates.map(|c| {
        let phase = c.rotation.as_ref().map(|rotation| rotation.phase);
        (&c.ca_fingerprint, phase, &c.issued)
    });
    let listeners = status.map(|status| &status.listeners);
    let described = format!("{certificates:?} {listeners:?}");
    let is_served = client_access::is_served(cluster);
    hash((cluster.metadata.generation, described, is_served))
}

fn key(vhost: &str, name: &str) -> Key {
    (vhost.to_owned(), name.to_owned())
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}
