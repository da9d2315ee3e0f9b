//! The contents of a point, and the logs that each broker gets.

use std::sync::Arc;

use api::admin::{NAMES_MAX, RestoredPoint};
use archive::{Catalog, Store};
use machine::metadata::feature::Levels;
use machine::metadata::image::{Image, QueueKind, Topic};
use machine::metadata::restore::Source;
use model::archive::LogKey;
use model::{BrokerId, TopicPartition};
use serde::Serialize;

use super::tiered::Tiered;
use super::trouble::Trouble;
use super::{Settings, starting_point, view};

/// The objects that a restore of the cluster would bring back.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Contents {
    pub point: RestoredPoint,
    pub items: Vec<Item>,
    /// One replica of everything that goes to the disks.
    pub bytes: u64,
    /// Tiered records. They go to the disks too only if the new cluster has no object store.
    pub tiered_bytes: u64,
}

/// The objects of one kind.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Item {
    pub kind: &'static str,
    pub count: usize,
    /// On a disk. `None` for objects that are only in the metadata.
    pub bytes: Option<u64>,
}

impl Settings {
    /// Reads only the point and its metadata.
    ///
    /// # Errors
    /// One sentence, if the store cannot be read or has no such point.
    pub async fn contents(&self) -> Result<Contents, String> {
        let read = async {
            let store = Store::open(&self.location)?;
            let catalog = Arc::new(starting_point::select(&store, &self.selector).await?);
            let image = image(&store, &catalog).await?;
            Ok::<_, Trouble>((catalog, image))
        };
        let (catalog, image) = read.await.map_err(|trouble| trouble.to_string())?;
        let tiered = Tiered::of(&image, &catalog);
        let items = items(&image, &catalog, &tiered);
        let logs = || catalog.heads.keys().copied();
        Ok(Contents {
            point: view::point(&source(&catalog, |_| true)),
            bytes: items.iter().filter_map(|item| item.bytes).sum(),
            tiered_bytes: tiered.stored_bytes(logs()),
            items,
        })
    }
}

/// The metadata at the point.
pub(super) async fn image(store: &Store, catalog: &Arc<Catalog>) -> Result<Image, Trouble> {
    check_level(catalog)?;
    let timeline = store.timeline(catalog.summary.timeline);
    Ok(crate::stored_image(&timeline, Arc::clone(catalog)).await?)
}

pub(super) fn check_level(catalog: &Catalog) -> Result<(), Trouble> {
    let (level, newest) = (catalog.summary.level, Levels::BUILD.max);
    if level > newest {
        return Err(Trouble::Passing(format!(
            "the point has millrace.version {level}, and this build knows up to {newest}; restore it with a newer release"
        )));
    }
    Ok(())
}

pub(super) fn source(catalog: &Catalog, is_restored: impl Fn(LogKey) -> bool) -> Source {
    let behind = || catalog.behind.iter().filter(|(log, _)| is_restored(*log));
    let names = behind().take(NAMES_MAX).map(|(_, name)| name.clone());
    Source {
        timeline: catalog.summary.timeline,
        point: catalog.summary.point,
        cluster_id: catalog.summary.cluster_id.clone(),
        behind: behind().count(),
        first_behind: names.collect(),
    }
}

/// The logs of which `broker` has a replica in a restored image.
pub(super) fn logs_on(image: &Image, broker: BrokerId) -> Vec<LogKey> {
    let mut logs = Vec::new();
    for topic in image.topics.values() {
        let partitions = partitions(topic).zip(&topic.partitions);
        logs.extend(
            partitions.filter_map(|(log, of)| of.replicas.contains(&broker).then_some(log)),
        );
    }
    let shards = image.shards.values();
    let shards = shards.filter(|shard| shard.members.contains(&broker));
    logs.extend(shards.map(|shard| LogKey::Shard(shard.id)));
    let queues = image.vhosts.values().flat_map(|of| of.queues.values());
    let queues = queues.filter(|queue| queue.kind == QueueKind::Classic { home: broker });
    logs.extend(queues.map(|queue| LogKey::Classic(queue.id)));
    logs
}

fn partitions(topic: &Topic) -> impl Iterator<Item = LogKey> {
    (0..).zip(&topic.partitions).map(|(partition, _)| {
        let topic = topic.id;
        LogKey::Partition(TopicPartition { topic, partition })
    })
}

fn items(image: &Image, catalog: &Catalog, tiered: &Tiered) -> Vec<Item> {
    let item = |kind, count, bytes| Item { kind, count, bytes };
    let topics = |kind, is_internal: bool| {
        let topics = || {
            image
                .topics
                .values()
                .filter(|of| of.internal == is_internal)
        };
        let bytes = tiered.local_bytes(catalog, topics().flat_map(|topic| partitions(topic)));
        item(kind, topics().count(), Some(bytes))
    };
    let vhosts = || image.vhosts.values();
    let queues = |is_kind: fn(QueueKind) -> bool| {
        let queues = vhosts().flat_map(|vhost| vhost.queues.values());
        queues.filter(move |queue| queue.durable && is_kind(queue.kind))
    };
    let classic = || queues(|kind| matches!(kind, QueueKind::Classic { .. }));
    let classic_bytes = catalog.bytes(classic().map(|queue| LogKey::Classic(queue.id)));
    let quorum = queues(|kind| matches!(kind, QueueKind::Quorum { .. })).count();
    let shard_bytes = catalog.bytes(image.shards.keys().map(|id| LogKey::Shard(*id)));
    let streams = queues(|kind| matches!(kind, QueueKind::Stream { .. })).count();
    let exchanges = vhosts().map(|vhost| vhost.exchanges.len()).sum();
    let mut users: Vec<_> = image.security.credentials.keys().collect();
    users.retain(|name| !image.users.contains_key(*name));
    let users = users.len() + image.users.values().filter(|of| !of.is_deleted()).count();
    vec![
        topics("topics", false),
        topics("internal topics", true),
        item("quorum queues", quorum, Some(shard_bytes)),
        item("classic queues", classic().count(), Some(classic_bytes)),
        item("streams", streams, None),
        item("exchanges", exchanges, None),
        item("virtual hosts", image.vhosts.len(), None),
        item("users", users, None),
        item("ACLs", image.security.acls.len(), None),
        item("schema subjects", image.registry.subjects.len(), None),
        item("contracts", image.contracts.by_name.len(), None),
    ]
}
