//! A topic's keys in the words of the log and of the replica machine.

use api::config::topic;
use commitlog::{Policy, Resources, Retention};
use machine::delivery::Delay;
use machine::metadata::image::Partition;
use machine::metadata::link::Phase;
use machine::replica::Rules;
use machine::replica::mirror::Mirroring;
use model::{BrokerId, TopicPartition};

use super::Config;

/// Settings of one topic.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Settings {
    topic: topic::Settings,
    /// See [`Delay`].
    due_up_to_ms: Option<i64>,
    /// The replicas that a move is adding. Such settings are those of one partition.
    adding: Vec<BrokerId>,
    is_moved_by_controller: bool,
    is_under_replicated: bool,
    /// See [`Partition::in_sync_max`].
    in_sync_max: usize,
    /// See [`crate::Handle::retention_due`].
    pub(super) is_retention_guarded: bool,
    pub(super) mirror: Option<MirrorPhase>,
    /// See [`machine::metadata::seal`].
    pub(super) seals: Vec<uuid::Uuid>,
}

/// The parts of the metadata that the replicas of a mirror obey.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct MirrorPhase {
    pub(super) phase: Phase,
    pub(super) epoch: u32,
    pub(super) own_producers_from: Option<i64>,
}

/// What slows the copying to a replica that is not in sync.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Limit {
    pub(super) rate: Option<Rate>,
    /// The copy is background work. One that restores durability is not.
    pub(super) yields: bool,
}

/// Which rate holds for that copying.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rate {
    /// The topic's configs name the replica.
    Configured,
    /// The controller is adding the replica.
    Move,
}

/// The least the catalogue allows is 1 MiB; a segment never has to hold less than a batch.
const SEGMENT_BYTES_MIN: u64 = 1 << 14;

impl Settings {
    pub(super) fn new(topic: topic::Settings, due_up_to_ms: Option<i64>) -> Self {
        Self {
            topic,
            due_up_to_ms,
            adding: Vec::new(),
            is_moved_by_controller: false,
            is_under_replicated: false,
            in_sync_max: usize::MAX,
            is_retention_guarded: false,
            mirror: None,
            seals: Vec::new(),
        }
    }

    pub(super) fn mirroring(&self, partition: i32) -> Option<Mirroring> {
        let of = self.mirror.as_ref()?;
        Mirroring::of(&of.phase, of.epoch, partition, of.own_producers_from)
    }

    /// Until its promotion a mirror follows the start of its source instead.
    fn applies_retention(&self) -> bool {
        let is_promoted = |of: &MirrorPhase| matches!(of.phase, Phase::Promoted { .. });
        self.topic.delete && self.mirror.as_ref().is_none_or(is_promoted)
    }

    /// The settings of a partition that the controller or a client is moving.
    pub(super) fn during_move(&self, partition: &Partition) -> Self {
        Self {
            adding: partition.adding.clone(),
            is_moved_by_controller: partition.moved_for.is_some(),
            is_under_replicated: partition.is_under_replicated(),
            in_sync_max: match partition.moved_for {
                Some(_) => partition.in_sync_max(),
                None => self.in_sync_max,
            },
            ..self.clone()
        }
    }

    pub(super) fn delay(&self) -> Delay {
        Delay {
            ms: self.topic.delivery_delay_ms,
            due_up_to_ms: self.due_up_to_ms,
        }
    }

    pub(super) fn topic(&self) -> &topic::Settings {
        &self.topic
    }

    /// The broker's time replaces the producer's: the topic says so, or has a delivery delay, which counts
    /// from a time that the log itself has to tell.
    pub(super) fn stamps_appends(&self) -> bool {
        self.topic.log_append_time || self.topic.delivery_delay_ms > 0
    }

    /// Every append is synced before it is acknowledged. Larger intervals are covered by the
    /// background sync, which is more eager than any of them.
    pub(super) fn synced_only(&self) -> bool {
        self.topic.flush_messages <= 1
    }

    /// The rate that holds for what the leader on `this` broker sends to `follower`.
    pub(super) fn leader_limit(
        &self,
        partition: TopicPartition,
        this: BrokerId,
        follower: BrokerId,
    ) -> Option<Limit> {
        let named = &self.topic.leader_throttled_replicas;
        self.limit(follower, named.names(partition.partition, this.0))
    }

    /// The rate that holds for what `this` broker takes as a follower.
    pub(super) fn follower_limit(
        &self,
        partition: TopicPartition,
        this: BrokerId,
    ) -> Option<Limit> {
        let named = &self.topic.follower_throttled_replicas;
        self.limit(this, named.names(partition.partition, this.0))
    }

    fn limit(&self, follower: BrokerId, is_named: bool) -> Option<Limit> {
        let is_new = self.adding.contains(&follower);
        let rate = match is_new && self.is_moved_by_controller {
            true => Some(Rate::Move),
            false => is_named.then_some(Rate::Configured),
        };
        let yields = is_new && !self.is_under_replicated;
        (yields || rate.is_some()).then_some(Limit { rate, yields })
    }

    /// Whether a tiered partition writes slabs and applies its local retention.
    pub(super) fn copies_to_store(&self) -> bool {
        self.topic.remote_storage_enable && !self.topic.remote_log_copy_disable
    }

    /// Whether a tiered partition gives up the records that are only in the store.
    pub(super) fn ends_tiering(&self) -> bool {
        !self.topic.remote_storage_enable && self.topic.remote_log_delete_on_disable
    }

    /// The limits for the records on the disk that the store has too.
    pub(super) fn local_retention(&self) -> Retention {
        let t = &self.topic;
        let ms = t.local_retention_ms;
        Retention {
            ms: ms.map(|ms| ms.saturating_add(t.delivery_delay_ms)),
            bytes: t.local_retention_bytes,
        }
    }

    /// The age beyond which compaction does not wait for a failed record to be finished.
    pub(super) fn failed_records_retention(&self) -> Retention {
        let lag_max_ms = self.topic.max_compaction_lag_ms;
        Retention {
            ms: Some((self.topic.retention_ms).map_or(lag_max_ms, |ms| ms.min(lag_max_ms))),
            bytes: None,
        }
    }

    pub(super) fn rules(&self, config: &Config) -> Rules {
        Rules {
            in_sync_min: self.topic.min_insync_replicas.min(self.in_sync_max),
            lag_max_ms: config.lag_max_ms,
            synced_only: self.synced_only(),
        }
    }

    pub(super) fn log(&self, resources: &Resources) -> commitlog::Config {
        let t = &self.topic;
        commitlog::Config {
            segment_bytes: t.segment_bytes.max(SEGMENT_BYTES_MIN),
            // A record in the active segment is never compacted.
            segment_ms: if t.compact {
                t.segment_ms.min(t.max_compaction_lag_ms)
            } else {
                t.segment_ms
            },
            segment_jitter_ms: t.segment_jitter_ms,
            index_bytes_max: t.segment_index_bytes,
            index_interval_bytes: t.index_interval_bytes,
            // Without `delete` among the policies nothing goes by age or size.
            // Kept for as long as consumers of a topic without a delay could read it.
            retention_ms: t
                .retention_ms
                .filter(|_| self.applies_retention())
                .map(|ms| ms.saturating_add(t.delivery_delay_ms)),
            retention_bytes: t.retention_bytes.filter(|_| self.applies_retention()),
            compaction: t.compact.then_some(Policy {
                dirty_ratio_min: t.min_cleanable_dirty_ratio,
                lag_min_ms: t.min_compaction_lag_ms,
                lag_max_ms: t.max_compaction_lag_ms,
                tombstones_ms: t.delete_retention_ms,
            }),
            delete_delay_ms: t.file_delete_delay_ms,
            appends_are_checked: true,
            resources: resources.clone(),
            ..commitlog::Config::default()
        }
    }
}
