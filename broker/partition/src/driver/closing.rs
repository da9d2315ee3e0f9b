//! Closing every log of a driver. What has to be on the disk is synced together: ten thousand logs one after
//! another take longer than an orderly stop may.

use std::sync::atomic::Ordering;

use model::TopicPartition;
use replica::Local;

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

    /// Whether all logs were left as a start after a clean shutdown needs them. The replicas are dropped with the driver,
    /// after its answer: freeing them takes as long as closing them, and a process that exits need not wait for that.
    pub(super) fn close(&mut self) -> bool {
        let context = &self.context;
        let replicas = self.hosted.iter_mut();
        let mut replicas: Vec<_> = replicas.map(|(at, hosted)| (*at, hosted)).collect();
        // A topic's replicas were allocated in this order, so each pass walks through memory instead of jumping.
        replicas.sort_unstable_by_key(|(partition, _)| *partition);
        // In one go, so that the fetchers tell the leaders in a few requests.
        for (_, hosted) in &mut replicas {
            hosted.unfollow();
        }
        let (mut prepared, mut unsynced) = (Vec::new(), Vec::new());
        for (_, hosted) in &mut replicas {
            prepared.extend(match hosted.is_known_damaged() {
                true => hosted.local.prepare_close(),
                false => hosted.local.prepare_suspend(),
            });
            // A log that refuses does so again when it is closed, as one does whose sync has failed.
            unsynced.extend(hosted.local.log_mut().begin_sync().ok().flatten());
        }
        let is_synced = context.file_system.sync(prepared.len());
        for prepared in prepared {
            prepared.put(is_synced);
        }
        let _seen_when_closed = commitlog::run_all(unsynced, &context.file_system);
        let mut cleanly = self.opened_all;
        let partitions = replicas.iter().map(|(partition, _)| *partition);
        context.roster.all_closed(partitions);
        for (_, hosted) in replicas {
            cleanly &= match hosted.is_known_damaged() {
                true => hosted.close_by(Local::flush),
                false => hosted.close_by(|local| local.suspend(&context.summaries)),
            };
        }
        context.watermarks.store();
        cleanly
    }
}

impl Hosted {
    fn serves_clients(&self) -> bool {
        self.local.machine().is_leading()
            || self.local.is_about_to_lead()
            || self.shared.nearby.is_read()
    }

    /// Such a log gets no summary, so that the next start checks its end.
    fn is_known_damaged(&self) -> bool {
        self.shared.suspected.load(Ordering::Acquire) || !self.scrubbing.told.is_empty()
    }
}
