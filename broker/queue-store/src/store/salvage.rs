//! Repairs a queue's damaged log, and finds out which messages it still has.

use std::ops::Range;

use bytes::Bytes;
use commitlog::{Damage, Shutdown};
use model::Offset;
use model::batch::Batch;
use roaring::RoaringTreemap;

use super::record::{Batches, Entry, Unwritten};
use super::recovery::scan;
use super::{Error, Store, position};
use crate::shared_store::Reader;

/// What a repaired log holds.
#[derive(Default)]
pub struct Inventory {
    /// Places of the messages whose bodies can be read.
    readable: RoaringTreemap,
    settled: RoaringTreemap,
    /// Every message below it was settled.
    start: u64,
}

impl Error {
    /// Whether stored bytes have changed or are unreadable, so that a retry cannot help.
    pub fn is_damage(&self) -> bool {
        match self {
            // A segment file was removed while the log was open.
            Self::Log(commitlog::Error::Io {
                doing: "open segment",
                source,
                ..
            }) => source.kind() == std::io::ErrorKind::NotFound,
            Self::Log(error) => error.is_damage(),
            Self::Batch(_) | Self::Record(_) => true,
            Self::Remove(_) | Self::Closed | Self::Incomplete(_) => false,
        }
    }
}

impl Store {
    /// Closes the log and rewrites it without its damaged batches. Messages of those batches that memory still has are
    /// written again. The log has to be opened afterwards.
    pub fn salvage(&mut self, now_ms: i64) -> Result<Vec<Damage>, Error> {
        if let Some(log) = self.log.take() {
            self.synced_to = self.synced_to.max(log.reader().synced_offset());
            log.abandon();
        }
        self.closed = true;
        self.end_pass();
        self.forget_lives()?;
        self.config.opened_after = Shutdown::Unclean;
        let refill = |offsets| self.batches_from_memory(offsets, now_ms);
        Ok(commitlog::salvage(&self.config.dir, is_usable, refill)?)
    }

    fn batches_from_memory(&self, offsets: Range<Offset>, now_ms: i64) -> Vec<Bytes> {
        let unwritten = self.unwritten.first().map_or(u64::MAX, |first| first.at);
        let end = position(offsets.end).min(unwritten);
        let cached = self.logged.since(position(offsets.start));
        let mut batches = Batches::default();
        for (at, message) in cached.take_while(|(at, _)| *at < end) {
            let unwritten = Unwritten {
                at,
                time_ms: now_ms,
                message,
                reference: None,
            };
            batches.message(&unwritten, 0);
        }
        batches.build()
    }

    /// Reads the whole log, and the shared bodies that it refers to.
    pub fn inventory(&self) -> Result<Inventory, Error> {
        let mut inventory = Inventory::default();
        let Some(log) = &self.log else {
            return Ok(inventory);
        };
        inventory.start = position(log.start_offset());
        let mut shared = Reader::new(&self.config.dir);
        scan(log, log.start_offset(), |record, entry| {
            match entry {
                Entry::Message(_, Some(reference)) if shared.read(reference)?.is_none() => {}
                Entry::Message(..) => {
                    inventory.readable.insert(position(record.offset));
                }
                Entry::Settled(positions) => inventory.settled.extend(positions),
                Entry::Closed { .. } => {}
            }
            Ok(())
        })?;
        Ok(inventory)
    }

    /// Whether the body of an unsettled message is in memory or in the log.
    pub fn has_body(&self, inventory: &Inventory, position: u64) -> bool {
        self.logged.has(position)
            || self.unlogged.has(position)
            || inventory.readable.contains(self.place(position))
    }
}

impl Inventory {
    /// The places in a damaged range that are not known to be settled. Each held one message at most.
    pub fn unsettled(&self, damage: &Damage) -> u64 {
        let start = position(damage.offsets.start).max(self.start);
        let end = position(damage.offsets.end).max(start);
        let below = |at: u64| at.checked_sub(1).map_or(0, |last| self.settled.rank(last));
        (end - start) - (below(end) - below(start))
    }
}

fn is_usable(batch: &Batch) -> bool {
    let mut records = batch.records();
    records.all(|record| record.is_ok_and(|record| Entry::parse(&record).is_ok()))
}
