//! Defaults that follow the memory limit and the size of the volume.
//!
//! The catalogue's defaults suit a large machine. A broker with less lowers them at start, so that all its bounds
//! fit together. No default is ever raised, and a key that is given is left alone.

use std::path::Path;

use api::config::{Scope, catalogue};
use broker_config::available;
use broker_runtime::disk::Disk;

use super::{Config, Problem};

/// Each key defaults to at most the memory limit divided by its number. With the two fifths of the queues and with read-ahead
/// they come to less than eight ninths of the limit; the rest is for the process itself, its connections and replication.
const MEMORY_SHARES: [(&str, u64); 8] = [
    // One request at a time may exceed `millrace.kafka.inflight.bytes`.
    ("socket.request.max.bytes", 5),
    ("millrace.kafka.inflight.bytes", 16),
    ("millrace.kafka.reply.bytes", 16),
    ("millrace.log.tail.bytes", 32),
    ("log.cleaner.dedupe.buffer.size", 32),
    ("millrace.amqp.contents.bytes", 32),
    ("millrace.kafka.group.bytes", 64),
    ("millrace.transaction.bytes", 32),
];

/// Only a broker with an object store uses this share.
const TIERED_SHARE: (&str, u64) = ("millrace.log.tiered.cache.bytes", 16);

/// Memory limit for each thread that decompresses batches: a batch may inflate to 64 MiB.
const BYTES_PER_INFLATER: u64 = 512 << 20;

const FREE_LIMIT: &str = "millrace.disk.free.limit.bytes";

/// What this process has to work with.
#[derive(Debug)]
pub(super) struct Resources {
    pub(super) memory_bytes: u64,
    /// `None` when the file system does not tell its size.
    pub(super) volume: Option<Disk>,
    /// The data directory has a write-ahead log, whose files take space already.
    pub(super) has_data: bool,
}

impl Resources {
    /// `log_dir` need not exist yet.
    pub(super) fn measure(log_dir: &Path) -> Self {
        let existing = log_dir.ancestors().find(|path| path.exists());
        let volume = Disk::holding(existing.unwrap_or_else(|| Path::new(".")));
        Self {
            memory_bytes: available::memory_bytes() as u64,
            volume: volume.ok().filter(|disk| disk.total_bytes > 0),
            has_data: log_dir.join("raft").exists(),
        }
    }
}

/// The defaults that are lower for this broker than the catalogue's.
///
/// # Errors
/// [`Problem::SmallVolume`] when the broker could not store a record.
pub(super) fn scaled_defaults(
    config: &Config,
    resources: &Resources,
) -> Result<Vec<(&'static str, u64)>, Problem> {
    let memory = resources.memory_bytes;
    let mut scaled = MEMORY_SHARES
        .map(|(key, divisor)| (key, memory / divisor))
        .to_vec();
    if has_store(config) {
        scaled.push((TIERED_SHARE.0, memory / TIERED_SHARE.1));
    }
    scaled.push((
        "millrace.partition.inflaters",
        (memory / BYTES_PER_INFLATER).max(1),
    ));
    // Each of the eight shards keeps its entries since the last snapshot in memory.
    scaled.push(("millrace.raft.snapshot.log.bytes", memory / 128));
    if let Some(volume) = resources.volume {
        // The size of a file does not scale: it bounds the Raft entries, which every broker must be able to store.
        let file = config.raft.wal_file_bytes as u64;
        // Publishers must wait before the write-ahead log has no room for another file.
        let free_limit = (volume.total_bytes / 8).max(file.saturating_add(file / 8));
        // The files and one spare take at most half of the volume.
        let files = (volume.total_bytes / 2 / file).saturating_sub(1).max(1);
        let reserve = free_limit.min(config.queue.disk_free_bytes_min);
        check_volume(config, volume, resources.has_data, reserve)?;
        scaled.extend([(FREE_LIMIT, free_limit), ("millrace.wal.files", files)]);
    }
    scaled.retain(|(key, value)| *value < default_of(key));
    Ok(scaled)
}

/// A new broker needs free space for two files of the write-ahead log, the reserve and some records. A broker with
/// data starts on a full volume, so that its users can read and delete.
fn check_volume(
    config: &Config,
    volume: Disk,
    has_data: bool,
    reserve: u64,
) -> Result<(), Problem> {
    let file = config.raft.wal_file_bytes as u64;
    let fixed = file.saturating_mul(2).saturating_add(reserve);
    let (bytes, needed_bytes) = if has_data {
        (volume.total_bytes, fixed)
    } else {
        (volume.free_bytes, fixed.saturating_add(file / 4))
    };
    if bytes >= needed_bytes {
        return Ok(());
    }
    Err(Problem::SmallVolume {
        path: config.log_dir.clone(),
        bytes,
        needed_bytes,
    })
}

/// Warns when keys that were given let the bounds exceed the memory limit.
pub(super) fn warn_of_overcommit(config: &Config, resources: &Resources) {
    let bounds_bytes = bounds_bytes(config);
    if bounds_bytes > resources.memory_bytes {
        tracing::warn!(
            bounds_bytes,
            limit_bytes = resources.memory_bytes,
            "the configured memory bounds exceed the memory limit, so the broker may be killed under load: lower millrace.queue.memory.bytes or millrace.kafka.*.bytes"
        );
    }
}

/// Warns when the bounds on open segment files leave no descriptors for connections.
pub(super) fn warn_of_open_files(config: &Config) {
    let (bounds, limit) = (open_files_bounds(config), available::open_files());
    if bounds >= limit {
        tracing::warn!(
            bounds,
            limit,
            "the bounds on open segment files reach the limit of the process, so opening files may fail: lower millrace.log.open.files or millrace.queue.open.files, or raise the limit"
        );
    }
}

fn open_files_bounds(config: &Config) -> usize {
    let partitions = broker_partition::Config::of(config).open_files_max;
    partitions.saturating_add(config.queue.open_files_max)
}

/// The sum of the broker-wide memory bounds.
fn bounds_bytes(config: &Config) -> u64 {
    let read_bytes = broker_kafka::Limits::from_config(config).read_bytes_max() as u64;
    MEMORY_SHARES
        .iter()
        .chain(has_store(config).then_some(&TIERED_SHARE))
        .map(|(key, _)| config.setting_or(key, default_of(key)))
        .chain([read_bytes])
        .fold(config.queue.memory_bytes_max as u64, u64::saturating_add)
}

fn has_store(config: &Config) -> bool {
    config.backup.store().is_some() || config.restore.is_some()
}

fn default_of(key: &str) -> u64 {
    let default = catalogue(Scope::Broker)
        .get(key)
        .and_then(|key| key.default);
    default.and_then(|text| text.parse().ok()).unwrap_or(0)
}

#[cfg(test)]
mod tests;
