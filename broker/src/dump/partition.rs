//! The records of one partition, each once.
//!
//! The outcome of a transaction and the hand-over of a delayed record lie further on in the log. The first batch that needs
//! them causes one more scan, which gathers the [`Outcomes`].

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::path::Path;

use broker_queue::dump::{Damage, Segments};
use model::Offset;
use model::batch::txn::Marker;
use model::batch::{self, Batch, HELD_OFFSET, Header, Record};

use super::{Output, Uncommitted};

/// A larger batch is no transaction marker.
const MARKER_BYTES_MAX: usize = 80;

type Each<'a> = &'a mut dyn FnMut(&mut dyn Output, Record, Option<Uncommitted>) -> io::Result<()>;

/// The due time and the offset of a delayed record. Records are handed over in this order.
type Turn = (i64, Offset);

#[derive(Default)]
struct Outcomes {
    /// By producer and first offset, with the offset of the end.
    uncommitted: BTreeMap<(i64, Offset), (Offset, Uncommitted)>,
    /// The offset of a hand-over, and the last turn that it has served. Offsets ascend and turns descend.
    hand_overs: Vec<(Offset, Turn)>,
}

/// Gives `each` the records of the log in `dir`, and returns the log's offsets.
pub(super) fn read(
    dir: &Path,
    may_have_gaps: bool,
    output: &mut dyn Output,
    each: Each<'_>,
) -> io::Result<Range<i64>> {
    let mut log = match Segments::open(dir) {
        Ok(log) => log,
        Err(error) => {
            output.damage(format!("cannot list {}: {error}", dir.display()));
            return Ok(0..0);
        }
    };
    if !may_have_gaps {
        log.expect_no_gaps();
    }
    let (mut outcomes, mut end) = (None, log.start());
    for batch in log.batches() {
        let Ok(batch) = batch.map_err(|damage| damage.report(output)) else {
            continue;
        };
        let header = batch.header;
        end = end.max(header.next_offset());
        if header.is_control() {
            continue;
        }
        let outcomes = (header.is_transactional() || header.is_held())
            .then(|| &*outcomes.get_or_insert_with(|| Outcomes::of(log.batches())));
        let state = outcomes.and_then(|outcomes| outcomes.state(&header));
        let mut unreadable = None;
        let records =
            broker_partition::records(&batch).map_err(|error| unreadable = Some(error.to_string()));
        for record in records.into_iter().flatten() {
            match record {
                Err(error) => unreadable = Some(error.to_string()),
                Ok(record) if record.offset < log.start() => {}
                Ok(record)
                    if header.is_held()
                        && outcomes.is_some_and(|of| of.is_handed_over(&record)) => {}
                Ok(record) => each(output, record, state)?,
            }
        }
        if let Some(why) = unreadable {
            let (dir, offset) = (dir.display(), header.base_offset);
            output.damage(format!(
                "{dir} has an unreadable batch at offset {offset}: {why}"
            ));
        }
    }
    Ok(log.start().0..end.0)
}

impl Outcomes {
    fn of(batches: impl Iterator<Item = Result<Batch, Damage>>) -> Self {
        let (mut outcomes, mut open, mut end) = (Self::default(), BTreeMap::new(), Offset(0));
        for batch in batches {
            let batch = match batch {
                Ok(batch) => batch,
                Err(damage) => {
                    // Without its marker, an aborted transaction would share the commit of its producer's next one.
                    if damage
                        .batch_bytes
                        .is_none_or(|bytes| bytes <= MARKER_BYTES_MAX)
                    {
                        outcomes.leave_undecided(&mut open, end);
                    }
                    continue;
                }
            };
            let header = &batch.header;
            end = header.next_offset();
            if header.is_handed_over() {
                outcomes.note_hand_over(&batch);
            } else if let Some(marker) = Marker::of(&batch) {
                if let Some(first) = open
                    .remove(&header.producer_id)
                    .filter(|_| !marker.is_commit)
                {
                    outcomes
                        .uncommitted
                        .insert((header.producer_id, first), (end, Uncommitted::Aborted));
                }
            } else if header.is_transactional() && !header.is_control() {
                open.entry(header.producer_id).or_insert(header.base_offset);
            }
        }
        outcomes.leave_undecided(&mut open, end);
        outcomes
    }

    /// `open` has the first offset of each producer's transaction.
    fn leave_undecided(&mut self, open: &mut BTreeMap<i64, Offset>, end: Offset) {
        for begun in std::mem::take(open) {
            self.uncommitted
                .insert(begun, (end, Uncommitted::Undecided));
        }
    }

    fn note_hand_over(&mut self, batch: &Batch) {
        let turns = batch.records().flatten().filter_map(|record| {
            let (_, waited_at) = record
                .headers
                .iter()
                .rfind(|(name, _)| name == HELD_OFFSET)?;
            let waited_at = str::from_utf8(waited_at.as_deref()?).ok()?.parse().ok()?;
            Some((due_ms(&record), Offset(waited_at)))
        });
        if let Some(last) = turns.max() {
            let kept = self.hand_overs.partition_point(|(_, turn)| *turn > last);
            self.hand_overs.truncate(kept);
            self.hand_overs.push((batch.header.base_offset, last));
        }
    }

    fn state(&self, header: &Header) -> Option<Uncommitted> {
        let (producer, offset) = (header.producer_id, header.base_offset);
        let (&(owner, _), &(end, state)) =
            self.uncommitted.range(..=(producer, offset)).next_back()?;
        (header.is_transactional() && owner == producer && offset < end).then_some(state)
    }

    /// Whether a later batch has delivered or discarded this delayed record.
    fn is_handed_over(&self, record: &Record) -> bool {
        let later = self
            .hand_overs
            .partition_point(|(offset, _)| *offset < record.offset);
        let turn = (due_ms(record), record.offset);
        self.hand_overs
            .get(later)
            .is_some_and(|(_, last)| turn <= *last)
    }
}

fn due_ms(record: &Record) -> i64 {
    batch::deliver_at(&record.headers).unwrap_or(i64::MIN)
}
