//! The batches of all sessions that a link sends in one frame.

use tokio::time::Instant;

use crate::inflight::Permit;
use crate::links::Batch;
use crate::protocol::{Op, Request};
use crate::quorum::command::Batches;

/// Batches that a link puts into one frame.
const FRAME_BATCHES_MAX: usize = 1_024;
/// Bytes of publishes that a link puts into one frame; a larger batch goes alone.
const FRAME_BYTES_MAX: usize = 1 << 20;

/// A batch on its way to its link.
pub(super) struct Sent {
    pub(super) at: Instant,
    pub(super) batch: Batch,
}

/// What fits one frame, by session.
#[derive(Default)]
pub(super) struct Gathered {
    pub(super) batches: Batches,
    /// To give back with its answer.
    pub(super) permits: Vec<Permit>,
    /// When the oldest of it was sent.
    pub(super) since: Option<Instant>,
    /// Messages that are published or settled, and other requests.
    pub(super) count: usize,
    /// Bytes of memory that the published messages take.
    pub(super) bytes: usize,
    /// A client expects an answer to one of the requests.
    pub(super) is_awaited: bool,
}

impl Gathered {
    /// Adds `first`, and what fits of `waiting`.
    pub(super) fn add(&mut self, first: Sent, mut waiting: impl FnMut() -> Option<Sent>) {
        self.push(first);
        while self.permits.len() < FRAME_BATCHES_MAX
            && self.bytes < FRAME_BYTES_MAX
            && let Some(next) = waiting()
        {
            self.push(next);
        }
    }

    fn push(&mut self, Sent { at, batch }: Sent) {
        self.count += batch.requests.iter().map(count).sum::<usize>();
        self.bytes += batch.permit.bytes();
        self.is_awaited |= batch.requests.iter().any(is_awaited);
        self.permits.push(batch.permit);
        self.since.get_or_insert(at);
        match self.batches.last_mut() {
            Some((session, requests)) if *session == batch.session.number => {
                requests.extend(batch.requests);
            }
            _ => self.batches.push((batch.session.number, batch.requests)),
        }
    }
}

fn is_awaited(request: &Request) -> bool {
    !matches!(request.op, Op::Settle { .. } | Op::Written { .. })
}

fn count(request: &Request) -> usize {
    match &request.op {
        Op::Publish { messages, .. } => messages.len(),
        Op::Settle { positions, .. } => positions.len(),
        _ => 1,
    }
}
