//! Names of the metrics that alert rules and dashboards read. A rule and the code that counts use
//! the same constant's text, so a rename is a change here.
//!
//! Counters are named without `_total`: the exporter appends it.

/// Gauge, records. Labels `group`, `topic`, `partition`.
pub const GROUP_LAG_RECORDS: &str = "millrace_group_lag_records";
/// Gauge, seconds: age of the first record not committed yet, by the broker's append time. Absent
/// when the group never committed on the partition. Labels `group`, `topic`, `partition`.
pub const GROUP_LAG_SECONDS: &str = "millrace_group_lag_seconds";
/// Gauge, seconds: the same, of the topic's worst partition. Labels `group`, `topic`.
pub const GROUP_LAG_SECONDS_MAX: &str = "millrace_group_lag_seconds_max";
/// Gauge, records that are deleted and lie at or beyond the group's committed offset. It is 0 again once the group
/// commits past them. Labels `group`, `topic`.
pub const GROUP_OVERTAKEN_RECORDS: &str = "millrace_group_overtaken_records";
/// Counter: records that were deleted before the group committed them. Labels `group`, `topic`.
pub const GROUP_LOST_RECORDS: &str = "millrace_group_lost_records";
/// Gauge: the share of the topic's retention that the group's oldest unread record has used. Labels `group`, `topic`.
pub const GROUP_RETENTION_USED: &str = "millrace_group_retention_used_ratio";
/// Gauge, seconds until retention may delete that record. Labels `group`, `topic`.
pub const GROUP_TIME_TO_LOSS: &str = "millrace_group_time_to_loss_seconds";
/// Gauge, seconds for which a partition has had lag and no new commit. Labels `group`, `topic`.
pub const GROUP_STALLED: &str = "millrace_group_stalled_seconds";
/// Gauge: partitions that members of the group read and on which it has committed nothing: they have no
/// lag series. Labels `group`.
pub const GROUP_PARTITIONS_UNCOMMITTED: &str = "millrace_group_partitions_uncommitted";
/// Gauge. Labels `group`.
pub const GROUP_MEMBERS: &str = "millrace_group_members";
/// Gauge: the epoch of the group, or the generation of a classic group. Labels `group`.
pub const GROUP_EPOCH: &str = "millrace_group_epoch";
/// Gauge, always 1. Labels `group`, `type`, `state`.
pub const GROUP_STATE: &str = "millrace_group_state";

/// Gauge: 1 on the broker that leads the metadata group.
pub const CONTROLLER_ACTIVE: &str = "millrace_controller_active";
/// Gauge: 1 while the broker is known to the metadata group and not fenced. Labels `broker`.
pub const BROKER_UNFENCED: &str = "millrace_broker_unfenced";
/// Gauge: 1 while somebody holds the restart permit for the broker. Labels `broker`.
pub const BROKER_RESTART_PERMITTED: &str = "millrace_broker_restart_permitted";
/// Gauge, on the controller: Raft groups that miss a member, and lose their majority with one more.
pub const QUORUMS_CRITICAL: &str = "millrace_quorums_critical";
/// Gauge, seconds since 1970: the latest unclean election that this broker knows of, or 0.
pub const UNCLEAN_ELECTION_TIMESTAMP: &str = "millrace_unclean_election_timestamp_seconds";
/// Counter: records appended to a dead-letter topic, told by each partition's leader. Labels `topic`,
/// `partition`.
pub const DEAD_LETTER_TOPIC_RECORDS: &str = "millrace_dead_letter_topic_records";
/// Counter: messages a queue dead-lettered. Labels `vhost`, `queue`, `reason`.
pub const DEAD_LETTER_QUEUE_MESSAGES: &str = "millrace_dead_letter_queue_messages";
/// Counter: messages that a queue gave up and that nobody wanted: no dead-letter exchange, or one that led
/// nowhere. Labels `vhost`, `queue`, `reason`.
pub const QUEUE_DROPPED: &str = "millrace_queue_dropped_messages";

/// Gauge, messages. Labels `vhost`, `queue`.
pub const QUEUE_READY: &str = "millrace_queue_ready";
/// Gauge, messages. Labels `vhost`, `queue`.
pub const QUEUE_UNACKED: &str = "millrace_queue_unacked";
/// Gauge, messages that wait for their time: published with a delay, or to be tried again. Labels `vhost`, `queue`.
pub const QUEUE_DELAYED: &str = "millrace_queue_delayed";
/// Gauge. Labels `vhost`, `queue`.
pub const QUEUE_CONSUMERS: &str = "millrace_queue_consumers";
/// Gauge, dead letters of an at-least-once queue that no destination has confirmed. Absent when there are none.
/// Labels `vhost`, `queue`.
pub const QUEUE_HELD_LETTERS: &str = "millrace_queue_held_letters";
/// Counter: messages that entered the queue since this broker hosts it. Labels `vhost`, `queue`.
pub const QUEUE_PUBLISHED: &str = "millrace_queue_published_messages";
/// Counter: messages that were acknowledged since this broker hosts the queue. Labels `vhost`, `queue`.
pub const QUEUE_ACKNOWLEDGED: &str = "millrace_queue_acknowledged_messages";
/// Gauge, seconds since the oldest message came in that is ready. Absent when none is. Labels `vhost`, `queue`.
pub const QUEUE_OLDEST_READY_SECONDS: &str = "millrace_queue_oldest_ready_seconds";
/// Gauge, seconds since the oldest message came in that is delivered and not acknowledged. Absent when none is.
/// Labels `vhost`, `queue`.
pub const QUEUE_OLDEST_UNACKED_SECONDS: &str = "millrace_queue_oldest_unacked_seconds";
/// Histogram, seconds from when a queue took a message until it was acknowledged. Label `queue_type`: `classic` or
/// `quorum`.
pub const QUEUE_TIME_SECONDS: &str = "millrace_queue_time_seconds";
/// Gauge, messages that a queue holds because one before them failed, with the same key. Absent until there are
/// some. Labels `vhost`, `queue`.
pub const QUEUE_PARKED: &str = "millrace_queue_parked";
/// Gauge, keys of those messages. Labels `vhost`, `queue`.
pub const QUEUE_PARKED_KEYS: &str = "millrace_queue_parked_keys";
/// Gauge, records of its topic that have not come into a queue with `x-source-topic` yet. As a group's lag it counts
/// offsets: also those that are compacted away, or that its filter will keep out. A second old, ten after retention;
/// absent while a partition has no leader. Labels `vhost`, `queue`.
pub const QUEUE_SOURCE_LAG: &str = "millrace_queue_source_lag";
/// Counter, offsets of its topic that such a queue never got, on the leader of its shard. Labels `vhost`, `queue`.
pub const QUEUE_SOURCE_SKIPPED_RECORDS: &str = "millrace_queue_source_skipped_records";

/// Gauge by `link`, on the controller, as are the following ones. Absent until the first copy is complete, and after the promotion.
pub const LINK_LAG_SECONDS: &str = "millrace_link_lag_seconds";
pub const LINK_REMAINING_RECORDS: &str = "millrace_link_remaining_records";
/// The number of topics or virtual hosts that have stopped.
pub const LINK_STOPPED: &str = "millrace_link_stopped";
pub const LINK_PAUSED: &str = "millrace_link_paused";
/// 1 while the link cannot reach its source or lacks its credentials.
pub const LINK_UNREACHABLE: &str = "millrace_link_unreachable";

/// Gauge by `listener`, seconds since 1970.
pub const CERTIFICATE_EXPIRY_TIMESTAMP: &str = "millrace_certificate_expiry_timestamp_seconds";
/// Gauge by `listener`: 1 while the certificate files cannot be used, or the certificate has expired.
pub const CERTIFICATE_UNUSABLE: &str = "millrace_certificate_unusable";
/// Counter by `listener`.
pub const LOGINS_FAILED: &str = "millrace_logins_failed";
/// Counter by `stage`: `pending` or `console`.
pub const LOGINS_EVICTED: &str = "millrace_logins_evicted";
/// Counter.
pub const ACCESS_DENIED: &str = "millrace_access_denied";
/// Counter.
pub const AUDIT_EVENTS_DROPPED: &str = "millrace_audit_events_dropped";

/// Counter by `outcome`: `committed`, `aborted`, `fenced` or `timed_out`.
pub const TRANSACTIONS_ENDED: &str = "millrace_transactions_ended";
/// Gauge, bytes of the transactional ids that a broker coordinates.
pub const TRANSACTION_MEMORY_BYTES: &str = "millrace_transaction_memory_bytes";
/// Gauge, the bound of [`TRANSACTION_MEMORY_BYTES`].
pub const TRANSACTION_MEMORY_LIMIT_BYTES: &str = "millrace_transaction_memory_limit_bytes";
/// Counter of transactional ids that expired early at that bound.
pub const TRANSACTION_IDS_EVICTED: &str = "millrace_transaction_ids_evicted";
/// Counter of producers' requests that were refused at that bound.
pub const TRANSACTION_REQUESTS_REFUSED: &str = "millrace_transaction_requests_refused";
/// Gauge, seconds for which one open transaction has held back records that a group could otherwise read. Labels `group`,
/// `topic`, `partition`, `producer_id`, `transactional_id`.
pub const GROUP_HELD_BACK_SECONDS: &str = "millrace_group_held_back_seconds";

/// Counter by `kind`, `name`, `reason` and `mode`.
pub const CHECKS_FAILED: &str = "millrace_checks_failed";
/// Counter by `consumer` and `outcome`. The leader of the ledger's shard exports this and the following ones.
pub const LEDGER_OUTCOMES: &str = "millrace_ledger_outcomes";
pub const LEDGER_RECEIPTS: &str = "millrace_ledger_receipts";
pub const LEDGER_PENDING: &str = "millrace_ledger_pending";
pub const LEDGER_UNCERTAIN: &str = "millrace_ledger_uncertain";
/// Events that wait in the consumer's `.refused` queue.
pub const LEDGER_REFUSED: &str = "millrace_ledger_refused";
/// How far back duplicates are found. It equals [`LEDGER_KEEP_SECONDS`] unless the ledger is full.
pub const LEDGER_HORIZON_SECONDS: &str = "millrace_ledger_horizon_seconds";
pub const LEDGER_KEEP_SECONDS: &str = "millrace_ledger_keep_seconds";
/// Records that the journal or the inbox does not have yet.
pub const LEDGER_UNWRITTEN: &str = "millrace_ledger_unwritten";
/// Counter of outcomes that the journal will never have.
pub const LEDGER_JOURNAL_DROPPED: &str = "millrace_ledger_journal_dropped";
/// Gauge, the age of the newest point that a standby has applied.
pub const STANDBY_LAG_SECONDS: &str = "millrace_standby_lag_seconds";
