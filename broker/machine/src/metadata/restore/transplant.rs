//! Turns the metadata of a point into those of the cluster that restores it.
//!
//! Only the result is logged, so these rules may change between builds.

use std::sync::Arc;

use imbl::{OrdMap, OrdSet, Vector};
use model::BrokerId;

use super::super::archive::Archive;
use super::super::command::Command;
use super::super::image::{ConfigResource, Image, Partition, Queue, QueueKind, Topic};
use super::super::owner::Owner;
use super::super::security::{DELETIONS_LEVEL, Sessions};
use super::super::shard::Shard;
use super::super::topology::{self, SHARD_REPLICAS_MAX};
use super::super::{partition, recovery};
use super::Restore;
use crate::placement::{self, zones::Rules};

/// The installation that every operator takes for its own, and that of local mode.
const ANY_INSTALLATION: &str = "unknown";
const LOCAL_INSTALLATION: &str = "local";
const RESTORED_UID: &str = "restored-";

/// The objects of `parent`, placed on `brokers` of the cluster `own`. Topics, queues and shards keep their ids.
pub fn transplant(parent: &Image, own: &Image, brokers: &[BrokerId]) -> Image {
    let mut image = own.with_content_of(parent.clone());
    image.restore = Restore {
        revision_base: parent.revision(),
        // These records keep a manifest that is applied again from running a second time.
        jobs: (parent.restore.jobs.clone().into_iter())
            .filter(|(_, job)| !job.is_running())
            .collect(),
        ..Restore::default()
    };
    image.archive = Archive::default();
    image.answered.clear();
    image.cordoned = OrdSet::new();
    image.brokers = OrdMap::new();
    for broker in brokers.iter().filter_map(|id| own.brokers.get(id)) {
        let mut broker = Arc::clone(broker);
        Arc::make_mut(&mut broker).fenced = false;
        image.brokers.insert(broker.id, broker);
    }
    image.security.sessions = Sessions::default();
    image.security.file_users.forget_brokers();
    // These are indexes of the parent's log. They would revoke every login.
    let created_at = std::mem::take(&mut image.security.created_at);
    if image.level >= DELETIONS_LEVEL {
        image.security.restored_created_at.extend(created_at);
    }
    drop_local_configs(&mut image);
    release_owners(&mut image);
    drop_unfilled_queues(&mut image, parent);
    rehome_queues(&mut image);
    place_shards(&mut image);
    place_topics(&mut image, parent);
    recovery::skip_numbers(&mut image);
    super::super::link::leave_parents_ids(&mut image);
    image.update_indexes();
    image
}

/// Gives `absent` brokers a place outside the ISR of each partition that has fewer replicas than in `parent`. They copy
/// those partitions when they return. Shards grow by themselves.
pub fn keep_places(image: &mut Image, parent: &Image, absent: &[BrokerId]) {
    for topic in parent.topics.values() {
        for (number, before) in (0..).zip(&topic.partitions) {
            let Ok(placed) = partition::find(image, topic.id, number) else {
                continue;
            };
            let factor = placement::factor_of(parent, topic, before);
            let lacking = factor.saturating_sub(placed.replicas.len());
            let added: Vec<BrokerId> = absent.iter().copied().take(lacking).collect();
            if !added.is_empty() {
                partition::change(image, topic.id, number, |changed| {
                    changed.replicas.extend(&added);
                    changed.emptied.extend(&added);
                });
            }
        }
    }
}

/// Whether a config names brokers or addresses of the cluster in which it was set.
pub(super) fn is_local(key: &str) -> bool {
    key.ends_with(".replication.throttled.replicas")
        || key == "millrace.advertised.addresses"
        || key == "millrace.peer.tls.required"
        || key == "millrace.links.allow"
}

fn drop_local_configs(image: &mut Image) {
    for (resource, configs) in std::mem::take(&mut image.configs) {
        let kept = configs.into_iter().filter(|(key, _)| !is_local(key));
        let kept: OrdMap<Arc<str>, Arc<str>> = kept.collect();
        if !kept.is_empty() && !matches!(resource, ConfigResource::Broker(_)) {
            image.configs.insert(resource, kept);
        }
    }
}

/// No resource has these uids, so the operator finds each owner gone, also one that still manages the parent. A resource with
/// the same namespace and name then inherits the object, in any Kubernetes cluster.
fn release_owners(image: &mut Image) {
    for (object, owner) in image.owners.clone() {
        if owner.installation != LOCAL_INSTALLATION && !owner.uid.starts_with(RESTORED_UID) {
            let owner = Owner {
                installation: ANY_INSTALLATION.to_owned(),
                uid: format!("{RESTORED_UID}{}", owner.uid),
                ..Owner::clone(&owner)
            };
            image.owners.insert(object, Arc::new(owner));
        }
    }
}

/// No job goes on to fill these queues.
fn drop_unfilled_queues(image: &mut Image, parent: &Image) {
    let queues = parent.vhosts.values().flat_map(|of| of.queues.values());
    for queue in queues.filter(|queue| parent.restore.is_filling(queue.id)) {
        let (vhost, name) = (queue.vhost.to_string(), queue.name.to_string());
        // Only the queue of a ledger is protected.
        drop(topology::carry_out(
            image,
            Command::DeleteQueue { vhost, name },
        ));
    }
}

/// Ends moves and conversions, and deletes the queues that no restart would leave.
fn rehome_queues(image: &mut Image) {
    let homes: Vec<BrokerId> = image.brokers.keys().copied().collect();
    let mut homes = homes.into_iter().cycle();
    let vhosts = image.vhosts.clone();
    for queue in vhosts.values().flat_map(|vhost| vhost.queues.values()) {
        if !matches!(queue.kind, QueueKind::Classic { .. }) {
            continue;
        }
        if !queue.durable || queue.exclusive.is_some() {
            let (vhost, name) = (queue.vhost.to_string(), queue.name.to_string());
            // No rule protects a classic queue.
            drop(topology::carry_out(
                image,
                Command::DeleteQueue { vhost, name },
            ));
        } else if let Some(home) = homes.next() {
            let queue = Queue {
                kind: QueueKind::Classic { home },
                moving_to: None,
                converting_to: None,
                move_attempt: 0,
                ..Queue::clone(queue)
            };
            topology::replace_queue(image, queue);
        }
    }
}

fn place_shards(image: &mut Image) {
    let shards = std::mem::take(&mut image.shards);
    for (number, shard) in shards.values().enumerate() {
        let size = shard.target().len().max(SHARD_REPLICAS_MAX);
        let placed = placement::spread(image, number + 1, size.min(image.brokers.len()));
        let members = placed.unwrap_or_default().pop().unwrap_or_default();
        let preferred = members.first().copied().unwrap_or_default();
        let shard = Shard::new(shard.id, members, preferred);
        image.shards.insert(shard.id, Arc::new(shard));
    }
}

fn place_topics(image: &mut Image, parent: &Image) {
    for topic in std::mem::take(&mut image.topics).values() {
        // Placement counts the leaders of the topics so far.
        image.update_indexes();
        let rules = Rules::of(image, &topic.name);
        let placed = replicas(image, parent, topic, &rules).into_iter();
        let partitions: Vector<_> = (placed.zip(&topic.partitions))
            .map(|(replicas, before)| {
                Arc::new(Partition {
                    leader_epoch: before.leader_epoch,
                    partition_epoch: before.partition_epoch,
                    ..partition::fresh(image, replicas)
                })
            })
            .collect();
        let topic = Topic {
            partitions,
            ..Topic::clone(topic)
        };
        image.topics.insert(topic.id, Arc::new(topic));
    }
}

/// Brokers of `image` for each partition of a topic of `parent`. The replication factor is at most the number of brokers.
/// Zone rules that `image` cannot keep are ignored. The result is empty without an active broker.
pub(super) fn replicas(
    image: &Image,
    parent: &Image,
    topic: &Topic,
    rules: &Rules,
) -> Vec<Vec<BrokerId>> {
    let factors = topic.partitions.iter();
    let factor = factors
        .map(|of| placement::factor_of(parent, topic, of))
        .max();
    let brokers = image.accepting().filter(|id| image.is_active(*id)).count();
    let factor = factor.unwrap_or(1).min(brokers).max(1);
    let count = topic.partitions.len();
    let placed = match rules.check(image, factor) {
        Ok(()) => placement::spread_within(image, count, factor, rules),
        Err(_) => placement::spread(image, count, factor),
    };
    placed.unwrap_or_default()
}
