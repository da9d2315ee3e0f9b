//! The topic keys that the broker itself obeys, resolved and typed.

use std::str::FromStr;

use super::{Catalogue, Layers, Scope, ThrottledReplicas, catalogue, rule, tiering};

/// The value of `local.retention.*` that stands for the value of `retention.*`.
pub(super) const AS_TOTAL: i64 = -2;

/// Settings of one topic. Values that do not parse, which the admin calls never store, count as
/// the default.
#[derive(Clone, Debug, PartialEq)]
pub struct Settings {
    /// `cleanup.policy` names `delete`.
    pub delete: bool,
    /// `cleanup.policy` names `compact`. A tiered topic does not take that from a default.
    pub compact: bool,
    /// `producer` keeps batches as sent.
    pub compression_type: String,
    pub compression_gzip_level: i32,
    pub compression_lz4_level: i32,
    pub compression_zstd_level: i32,
    pub delete_retention_ms: i64,
    /// Milliseconds from append until consumers can read a record; 0 is at once. Records then carry the
    /// time of their append whatever `message.timestamp.type` says: what waits is judged by it.
    pub delivery_delay_ms: i64,
    /// Milliseconds from now that a record may name at most as its time of delivery.
    pub delivery_at_max_ms: i64,
    /// Bytes of records that may wait in a partition for the time that they name.
    pub delivery_held_bytes: u64,
    pub file_delete_delay_ms: i64,
    /// Records between two syncs.
    pub flush_messages: i64,
    pub flush_ms: i64,
    pub follower_throttled_replicas: ThrottledReplicas,
    pub index_interval_bytes: u64,
    /// `millrace.key.version.header`.
    pub key_version_header: Option<String>,
    pub leader_throttled_replicas: ThrottledReplicas,
    /// Of a tiered topic, with -2 resolved to `retention_bytes`. `None` = no limit.
    pub local_retention_bytes: Option<u64>,
    /// Of a tiered topic, with -2 resolved to `retention_ms`. `None` = no limit.
    pub local_retention_ms: Option<i64>,
    /// Bytes of one record of a compressed batch.
    pub max_decompressed_message_bytes: usize,
    pub max_message_bytes: usize,
    pub max_compaction_lag_ms: i64,
    pub min_cleanable_dirty_ratio: f64,
    pub min_compaction_lag_ms: i64,
    pub message_timestamp_after_max_ms: i64,
    pub message_timestamp_before_max_ms: i64,
    /// `message.timestamp.type` is `LogAppendTime`.
    pub log_append_time: bool,
    pub min_insync_replicas: usize,
    pub remote_log_copy_disable: bool,
    pub remote_log_delete_on_disable: bool,
    pub remote_storage_enable: bool,
    /// `None` = for ever.
    pub retention_bytes: Option<u64>,
    /// `None` = for ever.
    pub retention_ms: Option<i64>,
    pub segment_bytes: u64,
    pub segment_index_bytes: usize,
    pub segment_jitter_ms: i64,
    pub segment_ms: i64,
    pub unclean_leader_election: bool,
}

impl Settings {
    pub fn resolve(layers: Layers<'_>) -> Self {
        let keys = Keys::of(layers);
        let policies = keys.text("cleanup.policy");
        let has = |policy: &str| rule::items(&policies).any(|item| item == policy);
        let remote_storage_enable = keys.flag(tiering::ENABLE);
        // A broker's file can name `compact` as the default after the topic was checked.
        let ignores_compact = remote_storage_enable
            && tiering::has_store(layers)
            && (layers.resource)(tiering::CLEANUP_POLICY).is_none();
        Self {
            delete: has("delete"),
            compact: has("compact") && !ignores_compact,
            compression_type: keys.text("compression.type"),
            compression_gzip_level: keys.number("compression.gzip.level"),
            compression_lz4_level: keys.number("compression.lz4.level"),
            compression_zstd_level: keys.number("compression.zstd.level"),
            delete_retention_ms: keys.number("delete.retention.ms"),
            delivery_delay_ms: keys.number("millrace.delivery.delay.ms"),
            delivery_at_max_ms: keys.number("millrace.delivery.at.max.ms"),
            delivery_held_bytes: keys.unsigned("millrace.delivery.held.bytes"),
            file_delete_delay_ms: keys.number("file.delete.delay.ms"),
            flush_messages: keys.number("flush.messages"),
            flush_ms: keys.number("flush.ms"),
            follower_throttled_replicas: keys.throttled("follower.replication.throttled.replicas"),
            leader_throttled_replicas: keys.throttled("leader.replication.throttled.replicas"),
            key_version_header: Some(keys.text("millrace.key.version.header"))
                .filter(|name| !name.is_empty()),
            index_interval_bytes: keys.unsigned("index.interval.bytes"),
            max_decompressed_message_bytes: keys.unsigned("max.decompressed.message.bytes")
                as usize,
            max_message_bytes: keys.unsigned("max.message.bytes") as usize,
            max_compaction_lag_ms: keys.number("max.compaction.lag.ms"),
            min_cleanable_dirty_ratio: keys.number("min.cleanable.dirty.ratio"),
            min_compaction_lag_ms: keys.number("min.compaction.lag.ms"),
            message_timestamp_after_max_ms: keys.number("message.timestamp.after.max.ms"),
            message_timestamp_before_max_ms: keys.number("message.timestamp.before.max.ms"),
            log_append_time: keys.text("message.timestamp.type") == "LogAppendTime",
            min_insync_replicas: keys.unsigned("min.insync.replicas") as usize,
            local_retention_bytes: u64::try_from(keys.local("retention.bytes")).ok(),
            local_retention_ms: Some(keys.local("retention.ms")).filter(|ms| *ms >= 0),
            remote_log_copy_disable: keys.flag(tiering::COPY_DISABLE),
            remote_log_delete_on_disable: keys.flag(tiering::DELETE_ON_DISABLE),
            remote_storage_enable,
            retention_bytes: u64::try_from(keys.number::<i64>("retention.bytes")).ok(),
            retention_ms: Some(keys.number("retention.ms")).filter(|ms| *ms >= 0),
            segment_bytes: keys.unsigned("segment.bytes"),
            segment_index_bytes: keys.unsigned("segment.index.bytes") as usize,
            segment_jitter_ms: keys.number("segment.jitter.ms"),
            segment_ms: keys.number("segment.ms"),
            unclean_leader_election: keys.text("unclean.leader.election.enable") == "true",
        }
    }
}

pub(super) struct Keys<'a> {
    catalogue: &'static Catalogue,
    layers: Layers<'a>,
}

impl<'a> Keys<'a> {
    pub(super) fn of(layers: Layers<'a>) -> Self {
        let catalogue = catalogue(Scope::Topic);
        Self { catalogue, layers }
    }

    pub(super) fn text(&self, name: &str) -> String {
        self.catalogue
            .value(name, self.layers)
            .map(|value| value.trim().to_owned())
            .unwrap_or_default()
    }

    pub(super) fn flag(&self, name: &str) -> bool {
        self.text(name).eq_ignore_ascii_case("true")
    }

    /// The local counterpart of the retention key `total`.
    fn local(&self, total: &str) -> i64 {
        match self.number(&format!("local.{total}")) {
            AS_TOTAL => self.number(total),
            local => local,
        }
    }

    fn throttled(&self, name: &str) -> ThrottledReplicas {
        ThrottledReplicas::parse(&self.text(name))
    }

    pub(super) fn number<T: FromStr + Default>(&self, name: &str) -> T {
        let default = || {
            self.catalogue
                .value(name, Layers::NONE)
                .and_then(|value| value.parse().ok())
                .unwrap_or_default()
        };
        self.text(name).parse().unwrap_or_else(|_| default())
    }

    /// For keys whose valid range starts at 0 or above.
    fn unsigned(&self, name: &str) -> u64 {
        u64::try_from(self.number::<i64>(name)).unwrap_or_default()
    }
}
