//! The thresholds of memory and disk at which publishers wait, changed while the broker runs. As in RabbitMQ a change
//! is for one broker, and lasts until it restarts.

use std::sync::atomic::Ordering;

use super::Queues;
use super::budget::available;

/// A bound of memory below this counts as 0, which raises the alarm at once. RabbitMQ counts its whole process, so
/// scripts expect that of any tiny bound; here only messages count.
const MEMORY_BYTES_MIN: usize = 1 << 20;

/// So does a part of the memory below this, however many bytes that is on a large machine.
const MEMORY_PART_MIN: f64 = 0.001;

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Threshold {
    Bytes(u64),
    /// So many times the memory of the machine or container.
    OfMemory(f64),
}

impl Threshold {
    fn bytes(self) -> u64 {
        match self {
            Self::Bytes(bytes) => bytes,
            Self::OfMemory(factor) => (available::memory_bytes() as f64 * factor) as u64,
        }
    }
}

impl Queues {
    /// Bytes of messages in this broker's memory now.
    pub fn memory_bytes(&self) -> usize {
        self.links.budget().used_bytes()
    }

    /// Bytes of messages in memory at which publishers wait.
    pub fn memory_bytes_max(&self) -> usize {
        self.links.budget().bytes_max()
    }

    /// Takes the place of `millrace.queue.memory.bytes`.
    pub fn set_memory_max(&self, threshold: Threshold) {
        let bytes = usize::try_from(threshold.bytes()).unwrap_or(usize::MAX);
        let tiny = bytes < MEMORY_BYTES_MIN
            || matches!(threshold, Threshold::OfMemory(part) if part < MEMORY_PART_MIN);
        let bytes = if tiny { 0 } else { bytes };
        tracing::info!(bytes, "the bound of memory for queues is changed");
        self.links.budget().set_bytes_max(bytes);
    }

    /// Free bytes of the disk below which publishers wait.
    pub fn disk_free_bytes_min(&self) -> u64 {
        self.links.disk_free_bytes_min().load(Ordering::Relaxed)
    }

    /// Takes the place of `millrace.disk.free.limit.bytes` for AMQP's publishers, from the next look at the disk on.
    pub fn set_disk_free_min(&self, threshold: Threshold) {
        let bytes = threshold.bytes();
        tracing::info!(bytes, "the limit of free disk for queues is changed");
        let limit = self.links.disk_free_bytes_min();
        limit.store(bytes, Ordering::Relaxed);
    }
}
