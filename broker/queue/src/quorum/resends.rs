//! Dead letters that a shard's leader has to publish again: all of them after an election, and those that were held for
//! want of a route. There may be more than memory holds, so each queue has only a few under way. Not replicated.

use std::collections::BTreeMap;
use std::sync::Arc;

use roaring::RoaringTreemap;

use crate::budget::Budget;
use crate::inflight::Inflight;
use crate::protocol::QueueId;

/// Bytes of the resent letters of one queue that are not confirmed or held yet.
const UNDER_WAY_BYTES_MAX: usize = 4 << 20;

#[derive(Default)]
pub(super) struct Resends(BTreeMap<QueueId, OfQueue>);

#[derive(Default)]
struct OfQueue {
    /// Never empty.
    positions: RoaringTreemap,
    under_way: Option<Arc<Inflight>>,
}

impl OfQueue {
    fn has_room(&self) -> bool {
        self.under_way.as_ref().is_none_or(|of| of.is_below_bound())
    }
}

impl Resends {
    pub(super) fn extend(&mut self, letters: impl IntoIterator<Item = (QueueId, u64)>) {
        for (queue, position) in letters {
            self.0.entry(queue).or_default().positions.insert(position);
        }
    }

    /// Whether [`Self::next`] has a letter.
    pub(super) fn is_ready(&self) -> bool {
        self.0.values().any(OfQueue::has_room)
    }

    /// The position of the oldest letter of a queue that has room, and where to count its bytes.
    pub(super) fn next(&mut self, budget: &Arc<Budget>) -> Option<(u64, Arc<Inflight>)> {
        let (&id, queue) = self.0.iter_mut().find(|(_, queue)| queue.has_room())?;
        let position = queue.positions.min()?;
        queue.positions.remove(position);
        let new = || Arc::new(Inflight::new(UNDER_WAY_BYTES_MAX, budget.clone()));
        let under_way = queue.under_way.get_or_insert_with(new).clone();
        if queue.positions.is_empty() {
            self.0.remove(&id);
        }
        Some((position, under_way))
    }
}
