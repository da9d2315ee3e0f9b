//! What a coordinator is told at start, by Kafka's names.

use std::time::Duration;

use broker_coordinator_machine::{self as group, Assignor, MigrationPolicy, ModernConfig};

use crate::Timeouts;

/// Frozen at start.
#[derive(Clone, Debug)]
pub struct Config {
    pub group: group::Config,
    pub timeouts: Timeouts,
    /// `offsets.retention.check.interval.ms`.
    pub sweep_every: Duration,
    /// `offsets.commit.timeout.ms`: how long the in-sync replicas may take for a batch of records.
    pub append_timeout: Duration,
    /// `offsets.topic.num.partitions`.
    pub partitions: i32,
    /// `offsets.topic.replication.factor`; a smaller cluster gets one replica a broker.
    pub replication_factor: i16,
    /// `offsets.topic.segment.bytes`.
    pub segment_bytes: u64,
    /// `millrace.lag.interval.ms`: how often the lag of groups is measured.
    pub lag_every: Duration,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            group: group::Config::default(),
            timeouts: Timeouts::default(),
            sweep_every: Duration::from_secs(600),
            append_timeout: Duration::from_secs(5),
            partitions: 50,
            replication_factor: 3,
            segment_bytes: 100 << 20,
            lag_every: Duration::from_secs(2),
        }
    }
}

impl Config {
    pub(crate) fn options(&self) -> crate::runtime::Options {
        crate::runtime::Options {
            partitions: self.partitions,
            replication_factor: self.replication_factor,
            topic_configs: vec![
                ("cleanup.policy".to_owned(), "compact".to_owned()),
                ("compression.type".to_owned(), "producer".to_owned()),
                ("segment.bytes".to_owned(), self.segment_bytes.to_string()),
            ],
            append_timeout: self.append_timeout,
            sweep_every: self.sweep_every,
        }
    }

    pub fn of(config: &broker_config::Config) -> Self {
        let d = Self::default();
        let minutes_ms = 60_000;
        let retention_min = d.group.offsets_retention_ms / minutes_ms;
        Self {
            group: group::Config {
                initial_rebalance_delay_ms: config.setting_or(
                    "group.initial.rebalance.delay.ms",
                    d.group.initial_rebalance_delay_ms,
                ),
                session_timeout_min_ms: config.setting_or(
                    "group.min.session.timeout.ms",
                    d.group.session_timeout_min_ms,
                ),
                session_timeout_max_ms: config.setting_or(
                    "group.max.session.timeout.ms",
                    d.group.session_timeout_max_ms,
                ),
                size_max: config.setting_or("group.max.size", d.group.size_max),
                offset_metadata_max_bytes: config.setting_or(
                    "offset.metadata.max.bytes",
                    d.group.offset_metadata_max_bytes,
                ),
                offsets_retention_ms: config
                    .setting_or("offsets.retention.minutes", retention_min)
                    .saturating_mul(minutes_ms),
                modern: modern(config),
            },
            timeouts: Timeouts::of(config),
            sweep_every: config
                .millis_or("offsets.retention.check.interval.ms", d.sweep_every)
                .max(Duration::from_millis(1)),
            append_timeout: config.millis_or("offsets.commit.timeout.ms", d.append_timeout),
            partitions: config.setting_or("offsets.topic.num.partitions", d.partitions),
            replication_factor: config
                .setting_or("offsets.topic.replication.factor", d.replication_factor),
            segment_bytes: config.setting_or("offsets.topic.segment.bytes", d.segment_bytes),
            lag_every: config
                .millis_or("millrace.lag.interval.ms", d.lag_every)
                .max(Duration::from_millis(10)),
        }
    }
}

fn modern(config: &broker_config::Config) -> ModernConfig {
    let d = ModernConfig::default();
    let names = config.setting("group.consumer.assignors");
    let assignors = names.into_iter().flat_map(|names| names.split(','));
    let assignors: Vec<_> = assignors
        .filter_map(|name| {
            let assignor = Assignor::parse(name);
            if assignor.is_none() {
                tracing::warn!(
                    name,
                    "an entry of group.consumer.assignors is ignored: only uniform and range exist"
                );
            }
            assignor
        })
        .collect();
    let policy = config.setting("group.consumer.migration.policy");
    ModernConfig {
        consumer_size_max: config.setting_or("group.consumer.max.size", d.consumer_size_max),
        share_size_max: config.setting_or("group.share.max.size", d.share_size_max),
        assignors: if assignors.is_empty() {
            d.assignors
        } else {
            assignors
        },
        migration: policy
            .and_then(MigrationPolicy::parse)
            .unwrap_or(d.migration),
        rebalance_heartbeat_ms: config.setting_or(
            "millrace.group.rebalance.heartbeat.interval.ms",
            d.rebalance_heartbeat_ms,
        ),
    }
}
