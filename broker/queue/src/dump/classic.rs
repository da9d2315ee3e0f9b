//! A classic queue holds the persistent messages without a settlement, as after a restart. The log is read twice: for their
//! positions, and then for the messages.

use std::io;
use std::path::Path;

use bytes::Bytes;
use roaring::RoaringTreemap;

use super::{Dumped, Segments, Sink};
use crate::shared_store::Reader;
use crate::store::position;
use crate::store::record::Entry;

/// Gives the messages of the queue whose log is in `dir` to `sink`, in the order of their arrival.
pub fn read(dir: &Path, sink: &mut dyn Sink) -> io::Result<()> {
    let log = match Segments::open(dir) {
        Ok(log) => log,
        Err(error) => {
            sink.damage(format!("cannot list {}: {error}", dir.display()));
            return Ok(());
        }
    };
    let mut left = unsettled(&log, sink);
    let mut shared = Reader::new(dir);
    let records = log.batches().flatten().flat_map(|batch| batch.records());
    for record in records.flatten() {
        let at = position(record.offset);
        if !left.contains(at) {
            continue;
        }
        let Ok(Entry::Message(mut message, reference)) = Entry::parse(&record) else {
            continue;
        };
        if let Some(reference) = reference {
            let Ok(Some(body)) = shared.read(reference) else {
                continue;
            };
            message.body = Bytes::copy_from_slice(body);
        }
        left.remove(at);
        sink.message(Dumped {
            position: at,
            time_ms: Some(record.timestamp).filter(|time_ms| *time_ms > 0),
            dead_letter: None,
            message,
        })?;
    }
    if let Some(first) = left.min() {
        let (dir, lost) = (dir.display(), left.len());
        sink.damage(format!(
            "{dir} has no intact body for {lost} of the messages, first at position {first}"
        ));
    }
    Ok(())
}

fn unsettled(log: &Segments, sink: &mut dyn Sink) -> RoaringTreemap {
    let mut positions = RoaringTreemap::new();
    for batch in log.batches() {
        let batch = match batch {
            Ok(batch) => batch,
            Err(damage) => {
                damage.report(sink);
                continue;
            }
        };
        for record in batch.records() {
            let entry = record
                .ok()
                .and_then(|record| Some((record.offset, Entry::parse(&record).ok()?)));
            match entry {
                Some((at, Entry::Message(message, _)))
                    if message.persistent && at >= log.start() =>
                {
                    positions.insert(position(at));
                }
                Some((_, Entry::Settled(settled))) => {
                    for at in settled {
                        positions.remove(at);
                    }
                }
                Some(_) => {}
                None => sink.damage(format!(
                    "the batch at position {} has a record that this build cannot read",
                    batch.header.base_offset
                )),
            }
        }
    }
    positions
}
