//! A queue for the backup.

use super::Hosted;
use crate::classic::Context;
use crate::store::capture::Capture;
use crate::sync::Job;

impl Hosted {
    pub(in crate::classic) fn is_backed_up(&self) -> bool {
        self.queue.durable && self.queue.exclusive.is_none()
    }

    /// Begins the sync that the capture needs. `None` for a queue that is not backed up or is out of service.
    pub(in crate::classic) fn capture(&mut self, context: &Context, pins: bool) -> Option<Capture> {
        if !self.is_backed_up() || !self.restored || self.outage.is_some() {
            return None;
        }
        let mut volume = self.machine.volume();
        volume.messages += self.letters.as_ref().map_or(0, |letters| letters.len());
        // The queue's next write meets the same failure.
        let (capture, sync) = self.store.capture(volume).ok()?;
        if pins {
            self.store.pin(context.links.pins());
        }
        if let Some(task) = sync {
            let job = Job {
                queue: self.queue.id,
                bodies: self.store.begin_sync_of_bodies(),
                task,
                waiting: Vec::new(),
            };
            context.syncer.submit(job).ok()?;
        }
        Some(capture)
    }

    pub(in crate::classic) fn begin_slab_epoch(&mut self) -> i64 {
        self.store.begin_slab_epoch()
    }
}
