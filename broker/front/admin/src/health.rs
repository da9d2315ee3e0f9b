//! `/v1/health`: what does not serve, by name. The controller exports the counts as metrics.

use std::fmt;
use std::sync::Arc;

use api::admin::{Health, PartitionName, QueueName, level_warning};
use axum::Json;
use axum::extract::State;
use broker_config::Config;
use broker_metadata as metadata;
use machine::metadata::image::{Image, Queue, QueueKind};
use machine::metadata::topology::feed;
use machine::placement::zones::{Rules, is_crowded};
use model::BrokerId;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;

use super::kafka::failed_leader;
use super::topic::min_insync;
use super::{Api, Parts};

pub(super) async fn show(State(api): State<Api>) -> Json<Health> {
    let parts = &api.parts;
    let (image, unanswered) = failed_leader::survey(&api).await;
    let mut health = health(&parts.config, &image);
    for broker in unanswered {
        health.brokers_unanswered.add(|| broker.0);
    }
    for vhost in image.vhosts.values() {
        if vhost.mandates.is_empty() {
            continue;
        }
        for queue in vhost.queues.values() {
            if vhost.mandates.contains_key(&queue.id)
                && parts.metadata.feed_denial(queue).await.is_some()
            {
                health.queues_not_fed.add(|| name_of(queue));
            }
        }
    }
    for broker in parts.queues.full_disks(parts.metadata.this_broker()) {
        health.disks_full.add(|| broker.0);
    }
    Json(health)
}

fn health(config: &Config, image: &Image) -> Health {
    let mut health = Health {
        restore_held: image.is_restore_held(),
        level_warning: level_warning(image.level.0.into()),
        ..Health::default()
    };
    for topic in image
        .topic_names
        .values()
        .filter_map(|id| image.topics.get(id))
    {
        let min_insync = min_insync(config, image, &topic.name);
        let rules = Rules::of(image, &topic.name);
        for (partition, state) in (0..).zip(&topic.partitions) {
            let name = || PartitionName {
                topic: topic.name.to_string(),
                partition,
            };
            if state.leader.is_none() {
                health.offline.add(name);
            } else if state.isr.len() < min_insync.min(state.in_sync_max()) {
                health.under_min_isr.add(name);
            }
            if state.is_under_replicated() {
                health.under_replicated.add(name);
            }
            let target: Vec<BrokerId> = state.target().collect();
            if !rules.are_kept(image, &target) || is_crowded(image, &rules, &target) {
                health.misplaced.add(name);
            }
        }
    }
    for queue in image
        .vhosts
        .values()
        .flat_map(|vhost| vhost.queues.values())
    {
        let name = || name_of(queue);
        if feed::lacks_declarer(image, queue) {
            health.queues_without_declarer.add(name);
        }
        match members_up(image, queue) {
            Some((up, all)) if up * 2 <= all => health.queues_unavailable.add(name),
            Some((up, all)) if up < all => health.queues_degraded.add(name),
            _ => {}
        }
    }
    health
}

fn name_of(queue: &Queue) -> QueueName {
    QueueName {
        vhost: queue.vhost.to_string(),
        name: queue.name.to_string(),
    }
}

/// How many of the brokers that keep a queue are up, and how many there are. A draining broker still serves queues.
/// A stream counts as its partitions.
fn members_up(image: &Image, queue: &Queue) -> Option<(usize, usize)> {
    let is_up = |id: &&BrokerId| image.brokers.get(*id).is_some_and(|broker| !broker.fenced);
    let count = |members: &[BrokerId]| (members.iter().filter(is_up).count(), members.len());
    match queue.kind {
        QueueKind::Classic { home } => {
            (queue.durable && queue.exclusive.is_none()).then(|| count(&[home]))
        }
        QueueKind::Quorum { shard } => {
            let shard = image.shards.get(&shard)?;
            let up = if shard.is_leaderless {
                0
            } else {
                shard.voting(image).count()
            };
            Some((up, shard.members.len()))
        }
        QueueKind::Stream { .. } => None,
    }
}

pub(super) fn register(parts: &Parts) {
    let counts = Counts {
        config: Arc::clone(&parts.config),
        metadata: parts.metadata.clone(),
    };
    parts
        .telemetry
        .register_named(|registry| registry.register_collector(Box::new(counts)));
}

struct Counts {
    config: Arc<Config>,
    metadata: metadata::Handle,
}

impl fmt::Debug for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Counts")
    }
}

impl Collector for Counts {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        if self.metadata.active_controller() != Some(self.metadata.this_broker()) {
            return Ok(());
        }
        let health = health(&self.config, &self.metadata.image());
        let gauges = [
            (
                "millrace_partitions_misplaced",
                "Partitions that break a zone rule or could use more zones",
                health.misplaced.count,
            ),
            (
                "millrace_queues_unavailable",
                "Quorum queues without a majority or a leader, and durable classic queues whose broker is down",
                health.queues_unavailable.count,
            ),
            (
                "millrace_queues_degraded",
                "Quorum queues that have a majority but miss a member",
                health.queues_degraded.count,
            ),
        ];
        for (name, help, count) in gauges {
            let gauge = ConstGauge::new(i64::try_from(count).unwrap_or(i64::MAX));
            gauge.encode(encoder.encode_descriptor(name, help, None, MetricType::Gauge)?)?;
        }
        Ok(())
    }
}
