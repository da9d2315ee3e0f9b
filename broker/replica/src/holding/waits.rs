//! A small summary of the delayed records that wait at one offset of a log. A slab's footer has it for the slab's end.
//!
//! A release covers every earlier record up to its last one, in the order of times and offsets. So a record matters only if it
//! is due later than all that wait before it.

use std::collections::VecDeque;

use bytes::{Buf, BufMut};
use model::Offset;
use model::batch::Batch;

use super::{entry, waited};

/// Beyond this number, neighbours are merged. [`Waits::oldest`] then moves later than it could.
const STEPS_MAX: usize = 512;

/// Follows a log batch by batch, and names an offset below which no record waits.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Waits(VecDeque<Step>);

/// The delayed records from `from` to the next step. Both fields rise from step to step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Step {
    from: Offset,
    /// The time and the offset of the record that is released last.
    last: (i64, Offset),
}

impl Waits {
    /// The start of a batch. `None` if no record waits.
    pub fn oldest(&self) -> Option<Offset> {
        self.0.front().map(|step| step.from)
    }

    /// `batch` is the next one of the log.
    pub fn observe(&mut self, batch: &Batch) {
        let records = || batch.records().map_while(Result::ok);
        if batch.header.is_held() {
            let places = records().map(|record| (entry::due_ms(&record), record.offset));
            if let Some(last) = places.max() {
                let from = batch.header.base_offset;
                self.push(Step { from, last });
            }
        } else if batch.header.is_handed_over() {
            let released = records().filter_map(|record| waited(&record)).max();
            let covered = self.0.partition_point(|step| Some(step.last) <= released);
            self.0.drain(..covered);
        }
    }

    /// The local log starts at `start`. No release will follow for a record below it.
    pub fn start_at(&mut self, start: Offset) {
        self.0.retain(|step| step.last.1 >= start);
    }

    pub fn put(&self, out: &mut impl BufMut) {
        out.put_u32(u32::try_from(self.0.len()).unwrap_or(u32::MAX));
        for Step { from, last } in &self.0 {
            out.put_i64(from.0);
            out.put_i64(last.0);
            out.put_i64(last.1.0);
        }
    }

    /// `None` if the bytes end early.
    pub fn take(bytes: &mut impl Buf) -> Option<Self> {
        let mut steps = VecDeque::new();
        for _ in 0..bytes.try_get_u32().ok()? {
            let from = Offset(bytes.try_get_i64().ok()?);
            let last = (bytes.try_get_i64().ok()?, Offset(bytes.try_get_i64().ok()?));
            steps.push_back(Step { from, last });
        }
        Some(Self(steps))
    }

    fn push(&mut self, step: Step) {
        if self.0.back().is_some_and(|known| known.last >= step.last) {
            return;
        }
        if self.0.len() >= STEPS_MAX {
            self.thin_out();
        }
        self.0.push_back(step);
    }

    /// Merges the steps whose times are closest. A merged step ends late by a small part of the span of all times.
    fn thin_out(&mut self) {
        let time = |step: Option<&Step>| step.map_or(0, |step| step.last.0.max(0));
        let span_ms = time(self.0.back()).abs_diff(time(self.0.front()));
        let width_ms = span_ms / (STEPS_MAX as u64 / 2) + 1;
        let part = |step: &Step| time(Some(step)).unsigned_abs() / width_ms;
        let mut steps = Vec::from(std::mem::take(&mut self.0));
        steps.dedup_by(|later, earlier| {
            let is_near = part(later) == part(earlier);
            if is_near {
                earlier.last = later.last;
            }
            is_near
        });
        self.0 = steps.into();
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use model::batch::{self, Builder, DELIVER_AT, HELD_OFFSET};

    use super::*;

    fn held(offset: i64, due_ms: i64) -> Batch {
        let (mut builder, due) = (Builder::new(Offset(offset)), due_ms.to_string());
        let headers = [(DELIVER_AT.as_bytes(), Some(due.as_bytes()))];
        builder.push_with_headers(0, None, None, &headers);
        Batch::parse(&batch::hold(builder.build().unwrap())).unwrap()
    }

    fn release(offset: i64, due_ms: i64) -> Batch {
        let (place, due) = (offset.to_string(), due_ms.to_string());
        let headers = [
            (DELIVER_AT.as_bytes(), Some(due.as_bytes())),
            (HELD_OFFSET.as_bytes(), Some(place.as_bytes())),
        ];
        Batch::parse(&batch::hand_over_nothing(0, &headers).unwrap()).unwrap()
    }

    #[test]
    fn the_oldest_record_waits_until_its_own_release() {
        let mut waits = Waits::default();
        for (batch, oldest) in [
            (held(1, 50), Some(1)),
            (held(2, 30), Some(1)),
            (held(3, 70), Some(1)),
            (release(2, 30), Some(1)),
            (release(1, 50), Some(3)),
            (release(3, 70), None),
            (held(7, 10), Some(7)),
        ] {
            waits.observe(&batch);
            let mut bytes = Vec::new();
            waits.put(&mut bytes);
            waits = Waits::take(&mut bytes.as_slice()).unwrap();
            assert_eq!(waits.oldest(), oldest.map(Offset));
        }
        waits.start_at(Offset(8));
        assert_eq!(waits.oldest(), None);
    }

    #[test]
    fn a_steady_stream_stays_bounded_and_never_passes_a_waiting_record() {
        const WAITING: i64 = 3000;
        let mut waits = Waits::default();
        for offset in 0..5 * WAITING {
            waits.observe(&held(offset, offset));
            let released = offset - WAITING;
            if released >= 0 {
                waits.observe(&release(released, released));
                let oldest = waits.oldest().unwrap().0;
                assert!((released - WAITING / 20..=released + 1).contains(&oldest));
            }
            assert!(waits.0.len() <= STEPS_MAX);
        }
    }
}
