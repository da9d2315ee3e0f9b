//! Closing every log of a driver. What has to be on the disk is synced together: ten thousand logs one after
//! another take longer than an orderly stop may.

use std::sync::atomic::Ordering;

use model::TopicPartition;

use super::{Driver, Hosted};

impl Driver {
    /// To the cluster, a broker that skips an assignment has stopped before it saw that image. During a drain, a replica
    /// that serves clients still has to learn when to send them elsewhere.
    pub(super) fn skips_assignment(&self, partition: TopicPartition) -> bool {
        let is_stopping = self.mailbox.is_stopping();
        if !is_stopping && !self.mailbox.is_draining() {
            return false;
        }
        let hosted = self.hosted.get(&partition);
        hosted.is_some_and(|hosted| is_stopping || !hosted.serves_clients())
    }

    /// Whether all logs were left as a start after a clean shutdown needs them.
    pub(super) fn close(&mut self) -> bool {
        let context = self.context.clone();
        // In one go, so that the fetchers tell the leaders in a few requests.
        for hosted in self.hosted.values_mut() {
            hosted.unfollow();
        }
        let hosted = self.hosted.values_mut();
        let prepared = hosted.filter_map(|hosted| match hosted.is_known_damaged() {
            true => hosted.local.prepare_close(),
            false => hosted.local.prepare_suspend(),
        });
        let prepared: Vec<_> = prepared.collect();
        let is_synced = context.file_system.sync(prepared.len());
        for prepared in prepared {
            prepared.put(is_synced);
        }
        let unsynced = self.hosted.values_mut().filter_map(|hosted| {
            // A log that refuses does so again when it is closed, as one does whose sync has failed.
            hosted.local.log_mut().begin_sync().ok().flatten()
        });
        let unsynced = unsynced.collect();
        let _seen_when_closed = commitlog::run_all(unsynced, &context.file_system);
        let mut cleanly = self.opened_all;
        context.roster.all_closed(self.hosted.keys().copied());
        for (_, hosted) in self.hosted.drain() {
            cleanly &= match hosted.is_known_damaged() {
                true => hosted.close(),
                false => hosted.close_by(|local| local.suspend(&context.summaries)),
            };
        }
        context.watermarks.store();
        cleanly
    }
}

impl Hosted {
    fn serves_clients(&self) -> bool {
        self.local.machine().is_leading() || self.shared.nearby.is_read()
    }

    /// Such a log gets no summary, so that the next start checks its end.
    fn is_known_damaged(&self) -> bool {
        self.shared.suspected.load(Ordering::Acquire) || !self.scrubbing.told.is_empty()
    }
}
