//! The settings of transaction coordinators, by Kafka's names. They are read at the start.

use std::time::Duration;

use broker_config::Config;
use broker_coordinator::runtime::Options;
use broker_coordinator_machine::txn;

/// The time that the ISR may take for a record of the coordinator or for a marker.
pub(crate) const APPEND_TIMEOUT: Duration = Duration::from_secs(10);

fn partitions(config: &Config) -> i32 {
    config.setting_or("transaction.state.log.num.partitions", 50)
}

pub(crate) fn machine(config: &Config) -> txn::Config {
    let bytes: usize = config.setting_or("millrace.transaction.bytes", 256 << 20);
    txn::Config {
        timeout_max_ms: config.setting_or("transaction.max.timeout.ms", 900_000),
        id_expiration_ms: config.setting_or("transactional.id.expiration.ms", 604_800_000),
        // One broker may come to lead every partition.
        bytes_max: bytes / usize::try_from(partitions(config)).unwrap_or(1).max(1),
    }
}

pub(crate) fn options(config: &Config) -> Options {
    let in_sync_min: u32 = config.setting_or("transaction.state.log.min.isr", 2);
    let segment_bytes: u64 = config.setting_or("transaction.state.log.segment.bytes", 100 << 20);
    let topic_configs = [
        ("cleanup.policy", "compact".to_owned()),
        ("compression.type", "uncompressed".to_owned()),
        ("min.insync.replicas", in_sync_min.to_string()),
        ("segment.bytes", segment_bytes.to_string()),
        ("unclean.leader.election.enable", "false".to_owned()),
    ];
    let sweep_every = config.millis_or(
        "transaction.remove.expired.transaction.cleanup.interval.ms",
        Duration::from_secs(3600),
    );
    Options {
        partitions: partitions(config),
        replication_factor: config.setting_or("transaction.state.log.replication.factor", 3),
        topic_configs: topic_configs
            .map(|(key, value)| (key.to_owned(), value))
            .into(),
        append_timeout: APPEND_TIMEOUT,
        sweep_every: sweep_every.max(Duration::from_millis(1)),
    }
}
