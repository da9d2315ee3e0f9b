//! Whether publishers have to wait: some broker is short of memory for bodies, or of disk.
//!
//! As in RabbitMQ a shortage anywhere holds publishers back everywhere, and only publishers: a session
//! that has published since the shortage began is blocked, one that consumes goes on. A shortage of
//! memory is told by `budget`, one of disk by [`disk`]; the other
//! brokers hear of it through `remote`.

pub(crate) mod disk;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use model::BrokerId;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use self::disk::DiskUse;
use super::classic::Input;
use super::links::Links;
use super::metrics::Metrics;

/// Bytes of publishes that a broker still passes to quorum queues during a disk shortage. As in RabbitMQ, the publish that
/// blocks a connection is then confirmed.
const GRACE_BYTES: u64 = 1 << 20;
/// The grace while no broker is short of disk.
const UNLIMITED: u64 = u64::MAX;

/// A broker repeats its shortage this often. A peer that took it for dead has forgotten the shortage.
pub(crate) const TELL_AGAIN: Duration = Duration::from_secs(5);
/// A shortage that is not repeated has ended. The notice of its end can be lost, or overtaken by an older one.
const TOLD_FOR: Duration = TELL_AGAIN.saturating_mul(3);

/// What there is too little of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shortage {
    Memory,
    Disk,
    Both,
}

impl Shortage {
    /// RabbitMQ's reason in `connection.blocked`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Memory => "low on memory",
            Self::Disk => "low on disk",
            Self::Both => "low on memory & disk",
        }
    }

    /// Memory, disk.
    fn new(memory: bool, disk: bool) -> Option<Self> {
        match (memory, disk) {
            (false, false) => None,
            (true, false) => Some(Self::Memory),
            (false, true) => Some(Self::Disk),
            (true, true) => Some(Self::Both),
        }
    }

    pub(crate) fn has_memory(self) -> bool {
        self != Self::Disk
    }

    pub(crate) fn has_disk(self) -> bool {
        self != Self::Memory
    }

    /// On the mesh: bit 0 memory, bit 1 disk.
    pub(crate) fn to_bits(shortage: Option<Self>) -> u8 {
        shortage.map_or(0, |shortage| {
            u8::from(shortage.has_memory()) | (u8::from(shortage.has_disk()) << 1)
        })
    }

    pub(crate) fn of_bits(bits: u8) -> Option<Self> {
        Self::new(bits & 1 != 0, bits & 2 != 0)
    }
}

/// The shortages of all brokers, as this one knows them.
pub(crate) struct Pressure {
    known: Mutex<Known>,
    /// This broker's own.
    here: watch::Sender<Option<Shortage>>,
    /// Anybody's.
    anywhere: watch::Sender<Option<Shortage>>,
    /// Raised when a shortage begins and when it ends: odd while there is one.
    episode: AtomicU64,
    /// The unused part of [`GRACE_BYTES`] during a disk shortage, and otherwise [`UNLIMITED`].
    grace_bytes: AtomicU64,
    disk: Arc<DiskUse>,
}

#[derive(Default)]
struct Known {
    here: Option<Shortage>,
    /// With the time of the last notice.
    others: BTreeMap<BrokerId, (Shortage, Instant)>,
}

impl Default for Pressure {
    fn default() -> Self {
        Self {
            known: Mutex::default(),
            here: watch::channel(None).0,
            anywhere: watch::channel(None).0,
            episode: AtomicU64::new(0),
            grace_bytes: AtomicU64::new(UNLIMITED),
            disk: Arc::default(),
        }
    }
}

impl Pressure {
    /// Number of the shortage that there is now, if any.
    pub(crate) fn episode(&self) -> Option<u64> {
        let episode = self.episode.load(Ordering::Relaxed);
        (episode % 2 == 1).then_some(episode)
    }

    pub(crate) fn disk(&self) -> &Arc<DiskUse> {
        &self.disk
    }

    /// Some broker is short of disk.
    pub(crate) fn lacks_disk(&self) -> bool {
        self.grace_bytes.load(Ordering::Relaxed) != UNLIMITED
    }

    /// Whether publishes of that size may go to a shard now. The last ones may exceed the grace.
    pub(crate) fn admits(&self, bytes: usize) -> bool {
        let take = |left: u64| match left {
            0 | UNLIMITED => None,
            left => Some(left.saturating_sub(bytes as u64)),
        };
        let grace = &self.grace_bytes;
        grace.try_update(Ordering::Relaxed, Ordering::Relaxed, take) != Err(0)
    }

    pub(crate) fn anywhere(&self) -> watch::Receiver<Option<Shortage>> {
        self.anywhere.subscribe()
    }

    pub(crate) fn here(&self) -> watch::Receiver<Option<Shortage>> {
        self.here.subscribe()
    }

    /// The brokers that are short of disk, in the order of their ids.
    pub(crate) fn full_disks(&self, this: BrokerId) -> Vec<BrokerId> {
        let known = self.known.lock();
        let others = known.others.iter().map(|(id, told)| (*id, told.0));
        let mut all: BTreeMap<_, _> = others.collect();
        all.extend(known.here.map(|shortage| (this, shortage)));
        all.retain(|_, shortage| shortage.has_disk());
        all.into_keys().collect()
    }

    pub(crate) fn set_here(&self, shortage: Option<Shortage>) {
        let mut known = self.known.lock();
        if known.here == shortage {
            return;
        }
        match shortage {
            Some(shortage) => tracing::warn!(
                reason = shortage.as_str(),
                "publishers of queues wait until there is room again"
            ),
            None => tracing::info!("publishers of queues may go on"),
        }
        known.here = shortage;
        self.here.send_replace(shortage);
        self.combine(&known);
    }

    /// Another broker has said so, or does not answer any more (`None`).
    pub(crate) fn set_other(&self, broker: BrokerId, shortage: Option<Shortage>) {
        let mut known = self.known.lock();
        match shortage {
            Some(shortage) => known.others.insert(broker, (shortage, Instant::now())),
            None => known.others.remove(&broker),
        };
        self.combine(&known);
    }

    fn expire_others(&self, now: Instant) {
        let mut known = self.known.lock();
        known.others.retain(|_, (_, told)| now < *told + TOLD_FOR);
        self.combine(&known);
    }

    fn combine(&self, known: &Known) {
        let all = || known.others.values().map(|told| told.0).chain(known.here);
        let now = Shortage::new(
            all().any(Shortage::has_memory),
            all().any(Shortage::has_disk),
        );
        let before = *self.anywhere.borrow();
        if before.is_some() != now.is_some() {
            self.episode.fetch_add(1, Ordering::Relaxed);
        }
        match (self.lacks_disk(), now.is_some_and(Shortage::has_disk)) {
            (false, true) => self.grace_bytes.store(GRACE_BYTES, Ordering::Relaxed),
            (true, false) => self.grace_bytes.store(UNLIMITED, Ordering::Relaxed),
            _ => {}
        }
        if before != now {
            self.anywhere.send_replace(now);
        }
    }
}

/// Watches the memory, and the disk of `dir`, for as long as there are queues.
pub(crate) async fn watch(links: Weak<Links>, dir: PathBuf, metrics: Metrics) {
    let watched = |links: Arc<Links>| (links.budget().clone(), links.pressure().disk().clone());
    let Some((budget, disk)) = links.upgrade().map(watched) else {
        return;
    };
    let (mut memory, mut full) = (false, false);
    let mut next_check = Instant::now();
    loop {
        let passed = tokio::select! {
            () = budget.passed() => true,
            () = disk.due(next_check) => {
                full = disk.is_short(&links, &dir).await.unwrap_or(full);
                next_check = Instant::now() + disk::CHECK_INTERVAL;
                false
            }
        };
        let Some(links) = links.upgrade() else {
            return;
        };
        memory = budget.is_short(memory);
        metrics.set_memory(budget.used_bytes());
        links.pressure().set_here(Shortage::new(memory, full));
        links.pressure().expire_others(Instant::now());
        if passed && budget.is_tight() {
            for driver in links.drivers() {
                // A driver that has ended has no caches.
                drop(driver.send(Input::Shrink));
            }
        }
    }
}

#[cfg(test)]
mod tests;
