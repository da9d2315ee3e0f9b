//! Decides whether restored topics stay tiered.

use std::sync::Arc;

use imbl::OrdMap;
use model::archive::{LogKey, ManifestRef};
use model::{Offset, TopicId, TopicPartition};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::super::image::{ConfigResource, Image, Queue};
use super::super::policy::Policy;
use super::super::topology;
use super::super::topology::stream_bounds::{TIERING, TIERING_SETTING};
use crate::value::Table;

/// The records of a restored partition that are served from the object store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stored {
    pub partition: TopicPartition,
    pub start: Offset,
    pub manifest: ManifestRef,
}

/// Makes these partitions of a restored image tiered.
pub fn adopt(image: &mut Image, stored: impl IntoIterator<Item = Stored>) {
    for of in stored {
        image.archive.tiers.insert(of.partition, of.start);
        let log = LogKey::Partition(of.partition);
        image.archive.manifests.insert(log, of.manifest);
    }
}

/// Removes all settings of tiering, for a cluster without an object store. The total retention then applies to the disks.
pub fn drop_settings(image: &mut Image) {
    drop_configs(image);
    drop_arguments(image);
    drop_from_policies(image);
}

fn without(table: &Table, prefix: &str) -> Table {
    let mut table = table.clone();
    table.retain(|name, _| !name.starts_with(prefix));
    table
}

fn drop_arguments(image: &mut Image) {
    let vhosts = image.vhosts.clone();
    for queue in vhosts.values().flat_map(|vhost| vhost.queues.values()) {
        let mut tables = queue.overrides.iter().chain([&queue.arguments]);
        if tables.any(|table| table.keys().any(|name| name.starts_with(TIERING))) {
            let overrides = queue.overrides.as_ref().map(|of| without(of, TIERING));
            let queue = Queue {
                arguments: without(&queue.arguments, TIERING).into(),
                overrides: overrides.filter(|of| !of.is_empty()).map(Arc::new),
                ..Queue::clone(queue)
            };
            topology::replace_queue(image, queue);
        }
    }
}

/// A policy stays even if nothing is left of it. Otherwise one with a lower priority would begin to hold.
fn drop_from_policies(image: &mut Image) {
    for (name, mut vhost) in image.vhosts.clone() {
        let policies = &mut Arc::make_mut(&mut vhost).policies;
        for (name, policy) in policies.clone() {
            let policy = Policy {
                definition: without(&policy.definition, TIERING_SETTING),
                ..Policy::clone(&policy)
            };
            policies.insert(name, Arc::new(policy));
        }
        image.vhosts.insert(name, vhost);
    }
}

fn drop_configs(image: &mut Image) {
    for (resource, configs) in std::mem::take(&mut image.configs) {
        let is_topic = matches!(resource, ConfigResource::Topic(_));
        let is_kept = |key: &str| !(is_topic && is_config(key));
        let kept = configs.into_iter().filter(|(key, _)| is_kept(key));
        let kept: OrdMap<Arc<str>, Arc<str>> = kept.collect();
        if !kept.is_empty() {
            image.configs.insert(resource, kept);
        }
    }
}

pub(super) fn is_config(key: &str) -> bool {
    key.starts_with("remote.") || is_local_retention(key)
}

pub(super) fn is_local_retention(key: &str) -> bool {
    key.starts_with("local.retention.")
}

pub(super) fn is_tiered(image: &Image, topic: TopicId) -> bool {
    let at = |partition| TopicPartition { topic, partition };
    let mut tiers = image.archive.tiers.range(at(0)..=at(i32::MAX));
    tiers.next().is_some()
}

/// The reason why a new topic may not name the slabs that a job copies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Obstacle {
    #[error(
        "the cluster has no timeline to copy slabs to; see `millrace backup status`, or cancel the restore and start \
         another, which makes an untiered topic"
    )]
    NoTimeline,
    #[error(
        "a copy of this cluster writes to the same timeline, and may delete the slabs; run `millrace backup new-timeline`, \
         or cancel the restore and start another, which makes an untiered topic"
    )]
    Collided,
    #[error("the cluster has begun another timeline, so the slabs are copied again")]
    OtherTimeline,
    #[error("the topic was not created before the deadline of its slabs, so they are copied again")]
    Late,
}

/// The timeline to which a job copies slabs.
///
/// # Errors
/// The cluster has no timeline of its own.
pub fn destination(image: &Image) -> Result<Uuid, Obstacle> {
    match &image.archive.timeline {
        None => Err(Obstacle::NoTimeline),
        Some(timeline) if timeline.has_collided => Err(Obstacle::Collided),
        Some(timeline) => Ok(timeline.id),
    }
}

/// Checks a manifest that a job has written. Its slabs have the same timeline and deadline.
///
/// # Errors
/// The metadata may not name the manifest.
pub fn check(image: &Image, manifest: &ManifestRef, now_ms: i64) -> Result<(), Obstacle> {
    if destination(image)? != manifest.object.timeline {
        return Err(Obstacle::OtherTimeline);
    }
    if now_ms >= manifest.object.deadline_ms {
        return Err(Obstacle::Late);
    }
    Ok(())
}
