//! What of the partitions' configuration may change while they run.

use std::{
    io,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicI64, Ordering},
    },
};

use super::{Config, Roster, cleaner::Cleaner};

/// Times and rates that the drivers look at when they next act by them.
#[derive(Debug)]
pub(super) struct Tuning {
    compact_every_ms: AtomicI64,
    producers_expire_ms: AtomicI64,
    tier_copy_rate: AtomicI64,
    tier_fetch_rate: AtomicI64,
    sendfile: AtomicBool,
}

/// Changes them, and the threads that compact. Cheap to clone.
#[derive(Clone)]
pub struct Tuner {
    pub(super) tuning: Arc<Tuning>,
    pub(super) cleaner: Cleaner,
}

// === impl Tuning ===

impl Tuning {
    pub(super) fn new(config: &Config) -> Self {
        Self {
            compact_every_ms: AtomicI64::new(config.compact_every_ms),
            producers_expire_ms: AtomicI64::new(config.producers_expire_ms),
            tier_copy_rate: AtomicI64::new(config.tier_copy_rate),
            tier_fetch_rate: AtomicI64::new(config.tier_fetch_rate),
            sendfile: AtomicBool::new(config.sendfile),
        }
    }

    /// `log.cleaner.backoff.ms`.
    pub(super) fn compact_every_ms(&self) -> i64 {
        self.compact_every_ms.load(Ordering::Relaxed)
    }

    /// `producer.id.expiration.ms`.
    pub(super) fn producers_expire_ms(&self) -> i64 {
        self.producers_expire_ms.load(Ordering::Relaxed)
    }

    /// `millrace.kafka.sendfile`.
    pub(super) fn sendfile(&self) -> bool {
        self.sendfile.load(Ordering::Relaxed)
    }

    /// See [`Roster::tier_rates`].
    pub(super) fn tier_rates(&self) -> (Option<u64>, Option<u64>) {
        let limit = |rate: &AtomicI64| match rate.load(Ordering::Relaxed) {
            i64::MAX => None,
            rate => u64::try_from(rate).ok(),
        };
        (limit(&self.tier_copy_rate), limit(&self.tier_fetch_rate))
    }
}

impl Roster {
    /// Bytes a second at which this broker may copy tiered records to the store, and fetch them. `None` is no limit.
    pub fn tier_rates(&self) -> (Option<u64>, Option<u64>) {
        self.backup().tuning.tier_rates()
    }
}

// === impl Tuner ===

impl Tuner {
    /// Takes over what may change: `log.cleaner.{threads,dedupe.buffer.size,backoff.ms}`,
    /// `producer.id.expiration.ms`, `millrace.kafka.sendfile` and the rates of tiering.
    ///
    /// # Errors
    /// When a thread cannot be started; the others work.
    pub fn tune(&self, config: &Config) -> io::Result<()> {
        let Tuning {
            compact_every_ms,
            producers_expire_ms,
            tier_copy_rate,
            tier_fetch_rate,
            sendfile,
        } = &*self.tuning;
        compact_every_ms.store(config.compact_every_ms, Ordering::Relaxed);
        producers_expire_ms.store(config.producers_expire_ms, Ordering::Relaxed);
        tier_copy_rate.store(config.tier_copy_rate, Ordering::Relaxed);
        tier_fetch_rate.store(config.tier_fetch_rate, Ordering::Relaxed);
        sendfile.store(config.sendfile, Ordering::Relaxed);
        self.cleaner
            .resize(config.cleaners, config.cleaner_keys_bytes_max)
    }
}
