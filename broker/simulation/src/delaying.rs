//! Records with a delivery time. The log gets exactly one release for each, and none is deleted while it waits [I18].

use std::collections::BTreeSet;

use model::TopicPartition;
use model::batch::Batch;

use crate::event::NodeId;
use crate::record::{self, Value};
use crate::world::World;

/// Wall clocks differ by less than this. With the skew of the other clock, every record would be due on some broker.
const WALL_SKEW_MS: i64 = 200;

/// The delayed records of a log that it has not released yet.
#[derive(Debug, Default)]
pub(crate) struct Releases {
    waiting: BTreeSet<Value>,
    released: BTreeSet<Value>,
}

impl Releases {
    /// `batch` is the next one of the log.
    pub(crate) fn observe(&mut self, batch: &Batch) -> Result<(), String> {
        if !batch.header.claims_delivery() {
            return Ok(());
        }
        for (offset, value) in record::records(batch) {
            if batch.header.is_held() {
                self.waiting.insert(record::release_of(value));
            } else if self.released.insert(value) {
                self.waiting.remove(&value);
            } else {
                return Err(format!("[I18] {value:x} is released again at {offset}"));
            }
        }
        Ok(())
    }

    pub(crate) fn check_none_waits(&self) -> Result<(), String> {
        let first = self.waiting.first();
        first.map_or(Ok(()), |value| {
            Err(format!("[I18] {value:x} is never released"))
        })
    }

    /// For a log in which no record is due any more.
    pub(crate) fn check_log(log: &[Batch]) -> Result<(), String> {
        let mut releases = Self::default();
        log.iter().try_for_each(|batch| releases.observe(batch))?;
        releases.check_none_waits()
    }
}

impl World {
    pub(crate) fn wall_ms(&self, n: NodeId) -> i64 {
        record::TIMESTAMP + self.now_ms() + self.nodes[n].skew_ms % WALL_SKEW_MS
    }

    /// A leader releases the records that are due. False when power went.
    pub(crate) fn release(&mut self, n: NodeId, partition: TopicPartition, now_ms: i64) -> bool {
        let (wall_ms, is_full) = (self.wall_ms(n), self.nodes[n].disk.is_full());
        let local = &mut self.nodes[n].hosted.get_mut(&partition).unwrap().local;
        if is_full {
            local.hand_over_later(now_ms);
            return true;
        }
        let before = local.log().end_offset();
        let effects = local.hand_over(now_ms, wall_ms, false);
        if local.log().end_offset() > before {
            self.count("release");
        }
        let survives = self.survives(n);
        if survives {
            self.act(n, partition, effects);
        }
        survives
    }
}
