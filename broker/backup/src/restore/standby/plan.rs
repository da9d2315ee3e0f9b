//! Decides how a broker of a standby brings one log to the next point. No IO.

use archive::Head;
use broker_queue::backup::Live;
use model::archive::LogKey;

use super::state::{Held, Place};

#[cfg(test)]
mod tests;

/// The spool of a classic queue is replaced when it has twice the bytes of the store's copy, and these.
const GARBAGE_BYTES_MIN: u64 = 1 << 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Move {
    /// The log has no record, so it needs no file.
    Drop,
    /// The log has its end already.
    Keep,
    /// The pieces from this point on continue it.
    Pieces { first: u64 },
    /// The store's copy is read from the log's end on. With an epoch, the batch before that end must have it.
    Read { epoch: Option<i64> },
    /// The log is copied again, beside the old one.
    Fresh,
}

/// One log at the next point.
#[derive(Clone, Copy)]
pub(super) struct Target<'a> {
    pub(super) log: LogKey,
    pub(super) head: &'a Head,
    /// Set for a tiered partition: the records below this offset stay in the store.
    pub(super) local_from: Option<i64>,
}

impl Target<'_> {
    pub(super) fn start(&self) -> i64 {
        self.local_from.unwrap_or(0).max(self.head.start)
    }
}

/// `point` is the number of the point that the broker holds, if the target is a later one of the same timeline.
pub(super) fn decide(target: Target<'_>, held: Option<&Held>, point: Option<u64>) -> Move {
    let head = target.head;
    if head.start >= head.end {
        return Move::Drop;
    }
    let Some(held) = held.filter(|held| may_continue(target, held, point)) else {
        return Move::Fresh;
    };
    if (held.end, held.epoch) == (head.end, head.epoch) {
        return Move::Keep;
    }
    if target.start() >= held.end {
        return Move::Fresh;
    }
    if let Some(first) = point.and_then(|point| first_piece(head, held, point)) {
        return Move::Pieces { first };
    }
    match target.log {
        LogKey::Partition(_) if !head.has_base => Move::Read {
            epoch: Some(held.epoch),
        },
        LogKey::Classic(_) if held.epoch == head.epoch => Move::Read { epoch: None },
        _ => Move::Fresh,
    }
}

/// A new base is always taken. It is the only way in which a spool or a compacted log shrinks.
fn may_continue(target: Target<'_>, held: &Held, point: Option<u64>) -> bool {
    let head = target.head;
    let is_alike = held.place != Place::Nowhere
        && held.end <= head.end
        && (held.has_base, held.base) == (head.has_base, Held::base_of(head));
    is_alike
        && match target.log {
            // A tiered log was never trimmed past a delayed record that still waits.
            LogKey::Partition(_) => target.local_from.is_some() || held.start <= head.start,
            LogKey::Classic(_) => {
                point.is_some() && !is_wasteful(held, head) && has_no_returned_message(held, head)
            }
            LogKey::Metadata | LogKey::Shard(_) => point.is_some(),
        }
}

/// A head keeps its `since` only while each upload continues the one before.
fn first_piece(head: &Head, held: &Held, point: u64) -> Option<u64> {
    let since = head.since.filter(|_| head.from <= held.end)?.number;
    let slabs_end = head.manifest.map(|of| (of.end, of.epoch));
    (since <= point || slabs_end == Some((held.end, held.epoch))).then(|| since.max(point + 1))
}

fn is_wasteful(held: &Held, head: &Head) -> bool {
    let stored = head.bytes + head.base().map_or(0, |base| base.bytes);
    let spooled = held.spool().map_or(0, |spool| spool.bytes);
    spooled > stored.saturating_mul(2).saturating_add(GARBAGE_BYTES_MIN)
}

/// A settled message can come back after a crash of its broker, and the spool may lack it.
fn has_no_returned_message(held: &Held, head: &Head) -> bool {
    let end = held.end.cast_unsigned();
    let decoded = || {
        Live::decode(&held.state)
            .ok()
            .zip(Live::decode(&head.state).ok())
    };
    held.state == head.state
        || decoded().is_some_and(|(before, after)| after.is_subset_below(end, &before))
}
