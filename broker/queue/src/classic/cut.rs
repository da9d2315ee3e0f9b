//! A driver's queues at a cut of the backup.
//!
//! The driver passes the barrier after it has taken an input and before it carries that out. At a new cut it captures
//! only the queues that have changed since the last one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use broker_runtime::cut::Barrier;
use tokio::sync::oneshot;

use super::moving::Step;
use super::{Driver, Input};
use crate::links::Links;
use crate::protocol::QueueId;
use crate::store::capture::Capture;

/// The longest time for which settled messages stay on the disk for an upload.
const PIN_MS: i64 = 120_000;
/// After so many queues have left, no queue that comes is captured before the next cut.
const LEFT_MAX: usize = 4_096;

#[derive(Default)]
pub(super) struct Cuts {
    barrier: Barrier,
    /// The latest cut that the driver has passed.
    number: u64,
    pinned_until_ms: i64,
    /// The queues at that cut.
    captures: BTreeMap<QueueId, Arc<Capture>>,
    /// Since that cut, among the durable queues that are here.
    changed: BTreeSet<QueueId>,
    /// Since that cut. A queue that comes back is no longer as it was then.
    left: BTreeSet<QueueId>,
}

impl Cuts {
    pub(super) fn new(barrier: Barrier) -> Self {
        Self {
            barrier,
            ..Self::default()
        }
    }

    #[inline]
    pub(super) fn changed(&mut self, id: QueueId) {
        if self.number > 0 {
            self.changed.insert(id);
        }
    }

    pub(super) fn left(&mut self, id: QueueId) {
        if self.number > 0 {
            self.captures.remove(&id);
            self.changed.remove(&id);
            if self.left.len() < LEFT_MAX {
                self.left.insert(id);
            }
        }
    }

    fn may_have_left(&self, id: QueueId) -> bool {
        self.left.len() >= LEFT_MAX || self.left.contains(&id)
    }
}

impl Driver {
    /// Blocks while the barrier is closed.
    #[inline]
    pub(super) fn pass(&mut self, now_ms: i64) {
        let cut = self.cuts.barrier.pass();
        if cut != self.cuts.number {
            self.begin_cut(cut, now_ms);
        }
    }

    fn begin_cut(&mut self, cut: u64, now_ms: i64) {
        self.write(now_ms);
        self.context.links.pins().begin(cut);
        let mut changed = std::mem::take(&mut self.cuts.changed);
        if self.cuts.number == 0 {
            changed.extend(self.queues.keys());
        }
        (self.cuts.number, self.cuts.pinned_until_ms) = (cut, now_ms.saturating_add(PIN_MS));
        self.cuts.left.clear();
        for id in changed {
            self.capture_at_cut(id);
        }
    }

    /// Also for a queue that has just come here: the metadata at the cut may have known that before this driver.
    pub(super) fn capture_at_cut(&mut self, id: QueueId) {
        if self.cuts.number == 0 || self.cuts.may_have_left(id) {
            return;
        }
        let (queue, context) = (self.queues.get_mut(&id), &self.context);
        let capture = queue.and_then(|queue| queue.capture(context, true));
        match capture {
            Some(capture) => self.cuts.captures.insert(id, Arc::new(capture)),
            None => self.cuts.captures.remove(&id),
        };
    }

    /// Ends the pins when their time is over, or the disk is nearly full.
    pub(super) fn expire_pins(&self, now_ms: i64) {
        let (links, cut) = (&self.context.links, self.cuts.number);
        if links.pins().have_held(cut)
            && (now_ms >= self.cuts.pinned_until_ms || links.pressure().disk().spare_bytes() == 0)
        {
            links.pins().release(cut);
        }
    }
}

/// The durable queues of one driver at that cut.
pub(crate) async fn noted(
    links: &Links,
    driver: usize,
    cut: u64,
) -> Option<Vec<(QueueId, Arc<Capture>)>> {
    let noting = move |driver: &mut Driver| {
        let captures = driver.cuts.captures.iter();
        let captures = captures.map(|(id, capture)| (*id, capture.clone()));
        (driver.cuts.number == cut).then(|| captures.collect())
    };
    ask(links, driver, noting).await
}

/// A queue as it is now. With `ends_slab`, the capture's epoch is a new one for a slab.
pub(crate) async fn present(links: &Links, id: QueueId, ends_slab: bool) -> Option<Capture> {
    let capturing = move |driver: &mut Driver| {
        let queue = driver.queues.get_mut(&id)?;
        let mut capture = queue.capture(&driver.context, false)?;
        if ends_slab {
            capture.epoch = queue.begin_slab_epoch();
            driver.cuts.changed(id);
        }
        Some(capture)
    };
    ask(links, links.driver_of(id), capturing).await
}

async fn ask<T: Send + 'static>(
    links: &Links,
    index: usize,
    step: impl FnOnce(&mut Driver) -> Option<T> + Send + 'static,
) -> Option<T> {
    let (answer, answered) = oneshot::channel();
    // The caller may have stopped waiting.
    let step = Step(Box::new(move |driver| drop(answer.send(step(driver)))));
    let driver = links.drivers().get(index);
    let driver = driver.filter(|_| links.tell_image(index))?;
    driver.send(Input::Backup(step)).ok()?;
    answered.await.ok()?
}

#[cfg(test)]
mod tests {
    use super::{Cuts, LEFT_MAX};

    #[test]
    fn queues_that_come_and_go_between_two_cuts_take_bounded_memory() {
        let mut cuts = Cuts {
            number: 1,
            ..Cuts::default()
        };
        let ids = 0..2 * LEFT_MAX as u64;
        for id in ids.clone() {
            cuts.changed(id);
            cuts.left(id);
        }
        assert_eq!((cuts.changed.len(), cuts.left.len()), (0, LEFT_MAX));
        assert!(ids.into_iter().all(|id| cuts.may_have_left(id)));
    }
}
