//! Opening a queue's log: at a start, and again after the disk failed.
//!
//! At a start persistent messages without a settlement are what the queue has. The log is read twice, for which
//! they are and then for them, so that a backlog never lies in memory unpacked. Deliveries are not logged: after
//! a crash any message may have been seen, and all are marked as redelivered, as RabbitMQ does.
//!
//! After a failed sync the queue is still in memory, and what the log holds behind its recovery
//! point is in doubt: the system may show bytes there that never reached the disk. So that part is read
//! back, cut off and written again; only a sync of the new bytes says that they are safe. Nothing is cut that was
//! confirmed: the recovery point in the file may lag, so the store remembers how far it had come.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use commitlog::{Log, Shutdown};
use machine::queue::{Config, NEVER};
use model::Offset;
use model::batch::{self, Record};
use roaring::RoaringTreemap;

use super::read_ahead::Extent;
use super::record::{Entry, Unwritten};
use super::{Error, Store, offset, position};
use crate::message::Message;
use crate::pack::Packed;
use crate::shared_store::{HardLinks, Reader, Reference};

/// A message, and when it is due if it was published for later.
type Restored = (machine::queue::Message, Option<i64>);

/// What an earlier life has left in a log.
#[derive(Default)]
struct Left {
    /// Of persistent messages without a settlement.
    positions: RoaringTreemap,
    /// If the log ends with [`Entry::Closed`].
    delivered_to: Option<u64>,
}

impl Store {
    /// Opens what there is, and gives `restore` the messages, in order. After an error those are to be forgotten, and
    /// it can be tried again.
    pub fn open(
        &mut self,
        config: &Config,
        mut restore: impl FnMut(Restored),
    ) -> Result<(), Error> {
        if self.config.dir.exists() {
            let mut log = self.open_log()?;
            let Left {
                positions,
                delivered_to,
            } = left_in(&log)?;
            if positions.max() >= Some(position(log.reader().synced_offset())) {
                // They may have been confirmed: no sync that fails later is to put them in doubt.
                log.sync()?;
            }
            log.list_segments();
            self.next = position(log.end_offset());
            // An older one may end the log of a life that only delivered, and crashed.
            let delivered_to = delivered_to.filter(|_| self.config.opened_after == Shutdown::Clean);
            self.delivered_to = delivered_to.unwrap_or(self.next);
            let first = positions.min().unwrap_or(self.next);
            let mut shared = BTreeMap::new();
            scan(&log, offset(first), |record, entry| {
                let at = position(record.offset);
                if let Entry::Message(message, reference) = entry
                    && positions.contains(at)
                {
                    if let Some(reference) = reference {
                        shared.entry(reference.file).or_insert(at..at).end = at + 1;
                    }
                    restore(restored(
                        record,
                        &message,
                        reference,
                        config,
                        self.delivered_to,
                    ));
                }
                Ok(())
            })?;
            let dir = &self.config.dir;
            let links = HardLinks::restore(dir, shared);
            let links = links.map_err(commitlog::Error::io("remove shared bodies from", dir))?;
            self.links = (!links.is_empty()).then(|| Box::new(links));
            for position in positions {
                self.live.add(position);
            }
            self.log = Some(log);
            self.resume_lives();
        }
        self.closed = false;
        Ok(())
    }

    /// Opens the log anew after a failure. `needed` are the positions whose bodies must be readable; those
    /// of them in doubt are written again at the next append. After an error it can be tried again.
    pub fn reopen(&mut self, now_ms: i64, needed: impl Iterator<Item = u64>) -> Result<(), Error> {
        if let Some(log) = self.log.take() {
            self.synced_to = self.synced_to.max(log.reader().synced_offset());
        }
        self.closed = true;
        self.end_pass();
        self.outdate_captures();
        self.forget_ahead();
        self.config.opened_after = Shutdown::Unclean;
        if self.config.dir.exists() {
            let mut log = self.open_log()?;
            let sure = log
                .reader()
                .synced_offset()
                .max(self.synced_to.min(log.end_offset()));
            self.keep_doubtful(&log, position(sure), now_ms, needed)?;
            log.truncate_to(sure)?;
            self.log = Some(log);
        }
        self.closed = false;
        Ok(())
    }

    /// Gathers what lies at `sure` and behind to be written again.
    fn keep_doubtful(
        &mut self,
        log: &Log,
        sure: u64,
        now_ms: i64,
        needed: impl Iterator<Item = u64>,
    ) -> Result<(), Error> {
        let needed = needed.map(|position| self.place(position));
        let needed: BTreeSet<u64> = needed.filter(|at| *at >= sure).collect();
        let unwritten = self.unwritten.iter();
        let mut again: BTreeMap<u64, (i64, Packed)> = unwritten
            .map(|u| (u.at, (u.time_ms, u.message.clone())))
            .collect();
        let mut settled: BTreeSet<u64> = self.settled.iter().copied().collect();
        let mut shared = Reader::new(&self.config.dir);
        scan(log, offset(sure), |record, entry| {
            let at = position(record.offset);
            match entry {
                Entry::Message(mut message, reference) if needed.contains(&at) => {
                    if let Some(reference) = reference {
                        let Some(body) = shared.read(reference)? else {
                            return Ok(());
                        };
                        message.body = Bytes::copy_from_slice(body);
                    }
                    again
                        .entry(at)
                        .or_insert_with(|| (record.timestamp, Packed::from(&message)));
                }
                Entry::Settled(positions) => settled.extend(positions),
                Entry::Message(..) | Entry::Closed { .. } => {}
            }
            Ok(())
        })?;
        for at in needed {
            if let Some(message) = self.logged.get(at) {
                again.entry(at).or_insert((now_ms, message));
            }
        }
        // What lies before is from a try that knew of less: it is on the disk.
        let again = again.split_off(&sure).into_iter();
        self.unwritten = again
            .map(|(at, (time_ms, message))| Unwritten {
                at,
                time_ms,
                message,
                reference: None,
            })
            .collect();
        self.settled = settled.into_iter().collect();
        Ok(())
    }
}

/// Every entry from `from` on, in order.
pub(super) fn scan(
    log: &Log,
    from: Offset,
    mut each: impl FnMut(&Record, Entry) -> Result<(), Error>,
) -> Result<(), Error> {
    let mut from = from.max(log.start_offset());
    while from < log.end_offset() {
        let mut last = from;
        for run in log.read(from, Extent::MAX.bytes)? {
            for batch in batch::split(run)? {
                last = batch.header.next_offset();
                for record in batch.records() {
                    let record = record?;
                    each(&record, Entry::parse(&record)?)?;
                }
            }
        }
        if last <= from {
            break;
        }
        from = last;
    }
    Ok(())
}

fn left_in(log: &Log) -> Result<Left, Error> {
    let (mut left, start) = (Left::default(), log.start_offset());
    scan(log, start, |record, entry| {
        left.delivered_to = None;
        match entry {
            // The first batch may begin before the log does. A copy has no settlements for that part.
            Entry::Message(message, _) if message.persistent && record.offset >= start => {
                left.positions.insert(position(record.offset));
            }
            Entry::Message(..) => {}
            Entry::Settled(positions) => {
                for position in positions {
                    left.positions.remove(position);
                }
            }
            Entry::Closed { delivered_to } => left.delivered_to = Some(delivered_to),
        }
        Ok(())
    })?;
    Ok(left)
}

fn restored(
    record: &Record,
    message: &Message,
    reference: Option<Reference>,
    config: &Config,
    delivered_to: u64,
) -> Restored {
    let after = |ms: u64| {
        let ms = i64::try_from(ms).unwrap_or(NEVER);
        record.timestamp.saturating_add(ms)
    };
    let shared_bytes = reference.map_or(0, |reference| {
        u32::try_from(reference.len).unwrap_or(u32::MAX)
    });
    let delay_ms = message.delay_ms.unwrap_or(0);
    let expiration = message.expiration;
    let deadline_ms = expiration.map_or(NEVER, |ttl| after(ttl.saturating_add(delay_ms)));
    let restored = machine::queue::Message {
        position: position(record.offset),
        size: message.limited_size(config).saturating_add(shared_bytes),
        enqueued_ms: record.timestamp,
        deadline_ms,
        priority: message.priority.unwrap_or(0),
        delivery_count: 0,
        acquired_count: 0,
        redelivered: position(record.offset) < delivered_to,
        group: message.group(config.group_key.as_ref()),
    };
    (restored, message.delay_ms.map(after))
}
