//! The summaries that a clean stop leaves, and the faults that come before the next start.

use std::{fs::File, time::Duration};

use commitlog::Shutdown;

use crate::{event::NodeId, plan::Promise, world::World};

/// The kernel's file times advance at least this often. The broker's stop waits as long.
const FILE_TIME_STEP: Duration = Duration::from_millis(10);

impl World {
    /// Ends a clean stop. Some stops leave no mark, and some are followed by a power loss.
    pub(crate) fn store_summaries(&mut self, n: NodeId) {
        let node = &mut self.nodes[n];
        node.has_lost_power = false;
        node.summaries.store();
        // In real time, because a fingerprint has real file times.
        std::thread::sleep(FILE_TIME_STEP);
        if !self.is_rough() || self.is_quiet() {
            return;
        }
        match self.plan.dice.roll(4) {
            0 => self.nodes[n].left = Shutdown::Unclean,
            1 | 2 if self.plan.promise == Promise::Synced => self.cut_power_after_stop(n),
            _ => {}
        }
    }

    /// The broker does not sync the summaries and the watermarks, but the kernel may have written either back.
    fn cut_power_after_stop(&mut self, n: NodeId) {
        let node = &self.nodes[n];
        node.volume.cancel_loss();
        let watermarks = node.root.join("watermarks");
        for (directory, name) in [
            (&node.root, "log-summaries"),
            (&watermarks, "high-watermarks"),
        ] {
            if self.plan.dice.chance(850)
                && let Ok(file) = File::open(directory.join(name))
            {
                durable::sync_all(&file).unwrap();
                durable::sync_directory(directory).unwrap();
                durable::sync_directory(&node.root).unwrap();
            }
        }
        self.fault_us = self.now_us;
        self.cut_power_now(n);
    }

    pub(crate) fn count_resumed(&mut self, n: NodeId) {
        let node = &self.nodes[n];
        let event = match (node.left, node.has_lost_power) {
            (Shutdown::Clean, _) => "resumed",
            (Shutdown::Unclean, false) => "resumed after a crash",
            (Shutdown::Unclean, true) => "resumed after a power loss",
        };
        self.count(event);
    }
}
