//! Counts the publishes of clients by exchange, and by exchange and queue.
//!
//! A connection counts into its own [`PublishTally`], and adds that to the broker's [`PublishCounts`] once for each read of
//! its socket.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, HashMap, HashSet};
use std::hash::{BuildHasherDefault, Hasher};
use std::sync::{Arc, OnceLock};

use machine::metadata::image::Image;
use machine::routing::Routed;
use parking_lot::{Mutex, MutexGuard};

/// Exchanges and pairs beyond this are not counted until others are deleted.
const TABLE_BYTES_MAX: usize = 2 << 20;
/// Of one entry, with the slack of its map and without its name.
const EXCHANGE_BYTES: usize = 256;
const PAIR_BYTES: usize = 40;
/// Exchanges whose entries a connection keeps allocated between two reads.
const KEPT_EXCHANGES_MAX: usize = 32;

/// The totals of one broker. Cheap to clone. Counts nothing until it is enabled.
#[derive(Clone, Debug, Default)]
pub struct PublishCounts(Arc<OnceLock<Arc<Mutex<Table>>>>);

/// The publishes of one connection that are not in the totals yet. Adds them when it is dropped.
pub struct PublishTally {
    table: Option<Arc<Mutex<Table>>>,
    vhost: Arc<str>,
    exchanges: BTreeMap<Arc<str>, ExchangeCounts>,
    has_counted: bool,
}

#[derive(Clone, Debug, Default)]
pub struct ExchangeCounts {
    pub published: u64,
    pub unroutable: u64,
    queues: HashMap<u64, u64, BuildHasherDefault<IdHasher>>,
}

/// The virtual host and the name.
type ExchangeName = (Arc<str>, Arc<str>);

#[derive(Debug, Default)]
struct Table {
    exchanges: BTreeMap<ExchangeName, ExchangeCounts>,
    bytes: usize,
}

/// The cluster numbers its queues, so a client cannot choose ids that collide.
#[derive(Default)]
struct IdHasher(u64);

impl PublishCounts {
    /// Applies to the tallies that are made afterwards.
    pub fn enable(&self) {
        self.0.get_or_init(Arc::default);
    }

    pub fn is_enabled(&self) -> bool {
        self.0.get().is_some()
    }

    pub fn tally(&self, vhost: &Arc<str>) -> PublishTally {
        PublishTally {
            table: self.0.get().cloned(),
            vhost: Arc::clone(vhost),
            exchanges: BTreeMap::new(),
            has_counted: false,
        }
    }

    /// By virtual host and name.
    pub fn totals(&self) -> BTreeMap<ExchangeName, ExchangeCounts> {
        self.0
            .get()
            .map(|table| table.lock().exchanges.clone())
            .unwrap_or_default()
    }

    /// Whether an exchange that has no total may have received publishes.
    pub fn is_full(&self) -> bool {
        let largest = EXCHANGE_BYTES + usize::from(u8::MAX);
        self.0
            .get()
            .is_some_and(|table| table.lock().bytes + largest > TABLE_BYTES_MAX)
    }

    pub fn forget_deleted(&self, image: &Image) {
        let Some(table) = self.0.get().filter(|table| table.lock().bytes > 0) else {
            return;
        };
        let queues = image
            .vhosts
            .values()
            .flat_map(|vhost| vhost.queues.values());
        let ids: HashSet<u64, BuildHasherDefault<IdHasher>> =
            queues.map(|queue| queue.id).collect();
        let (mut table, mut bytes) = (table.lock(), 0);
        table.exchanges.retain(|(vhost, name), counts| {
            let exists = image
                .vhosts
                .get(vhost)
                .is_some_and(|vhost| vhost.exchanges.contains_key(name));
            if exists {
                // A queue may be newer than the image.
                counts
                    .queues
                    .retain(|id, _| ids.contains(id) || *id >= image.next_queue_id);
                counts.queues.shrink_to_fit();
                bytes += EXCHANGE_BYTES + name.len() + counts.queues.len() * PAIR_BYTES;
            }
            exists
        });
        table.bytes = bytes;
    }
}

impl PublishTally {
    /// Counts publishes that all took one route.
    pub fn count(&mut self, exchange: &str, routed: &Routed, is_unroutable: bool, messages: u64) {
        if self.table.is_none() {
            return;
        }
        self.has_counted = true;
        let counts = match self.exchanges.get_mut(exchange) {
            Some(counts) => counts,
            None => self.exchanges.entry(exchange.into()).or_default(),
        };
        counts.published += messages;
        counts.unroutable += if is_unroutable { messages } else { 0 };
        let later = routed.later.iter().flat_map(|later| &later.queues);
        for queue in routed.queues.iter().chain(later) {
            *counts.queues.entry(queue.id).or_default() += messages;
        }
    }

    /// Never waits. While the totals are being read, the counts stay here for the next call.
    pub fn flush(&mut self) {
        self.add_to_totals(Mutex::try_lock);
    }

    fn add_to_totals(&mut self, lock: impl Fn(&Mutex<Table>) -> Option<MutexGuard<'_, Table>>) {
        let Some(mut table) = self
            .table
            .as_deref()
            .filter(|_| self.has_counted)
            .and_then(lock)
        else {
            return;
        };
        self.has_counted = false;
        for (name, counts) in self
            .exchanges
            .iter_mut()
            .filter(|(_, counts)| counts.published > 0)
        {
            table.add((Arc::clone(&self.vhost), Arc::clone(name)), counts);
            let used = counts.queues.len();
            (counts.published, counts.unroutable) = (0, 0);
            counts.queues.clear();
            counts.queues.shrink_to(4 * used.max(4));
        }
        if self.exchanges.len() > KEPT_EXCHANGES_MAX {
            self.exchanges.clear();
        }
    }
}

impl Drop for PublishTally {
    fn drop(&mut self) {
        self.add_to_totals(|table| Some(table.lock()));
    }
}

impl ExchangeCounts {
    /// The id of each queue, and the publishes that were routed to it.
    pub fn queues(&self) -> impl Iterator<Item = (u64, u64)> + '_ {
        self.queues.iter().map(|(id, count)| (*id, *count))
    }
}

impl Table {
    fn add(&mut self, name: ExchangeName, counts: &ExchangeCounts) {
        let mut reserve = |bytes: usize| {
            let fits = self.bytes + bytes <= TABLE_BYTES_MAX;
            self.bytes += if fits { bytes } else { 0 };
            fits
        };
        let total = match self.exchanges.get_mut(&name) {
            Some(total) => total,
            None if reserve(EXCHANGE_BYTES + name.1.len()) => {
                self.exchanges.entry(name).or_default()
            }
            None => return,
        };
        total.published += counts.published;
        total.unroutable += counts.unroutable;
        for (id, count) in counts.queues() {
            if let Some(total) = total.queues.get_mut(&id) {
                *total += count;
            } else if reserve(PAIR_BYTES) {
                total.queues.insert(id, count);
            }
        }
    }
}

impl Hasher for IdHasher {
    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.write_u64((*byte).into());
        }
    }

    fn write_u64(&mut self, id: u64) {
        self.0 = (self.0 ^ id)
            .wrapping_mul(0x9e37_79b9_7f4a_7c15)
            .rotate_left(26);
    }

    fn finish(&self) -> u64 {
        self.0
    }
}
