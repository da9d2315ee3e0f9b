//! A replica's log is compacted: begun here, done by the cleaner, put in place here.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use commitlog::{Compacted, Error};
use replica::is_of_the_disk;

use super::hosted::Hosted;
use crate::{cleaner::Pending, clock};

/// A log's compaction that is under way; dropped, it ends.
#[derive(Debug, Default)]
pub(super) struct Compacting {
    stop: Option<Arc<AtomicBool>>,
    /// The last one failed, and that was said.
    failing: bool,
}

impl Compacting {
    /// Ends it soon. It is under way until the cleaner has said so: two of one log write the same files.
    pub(super) fn stop(&self) {
        if let Some(stop) = &self.stop {
            stop.store(true, Ordering::Relaxed);
        }
    }

    /// The cleaner has said so of the one with this `stop`. False when that was begun before the log was
    /// last opened.
    fn end(&mut self, stop: &Arc<AtomicBool>) -> bool {
        self.stop.take_if(|ours| Arc::ptr_eq(ours, stop)).is_some()
    }
}

impl Drop for Compacting {
    fn drop(&mut self) {
        self.stop();
    }
}

impl Hosted {
    /// Has the log compacted if that is due.
    pub(super) fn compact(&mut self, now_ms: i64) {
        if self.compacting.stop.is_some() || self.uncleanable {
            return;
        }
        let (kept, wall_ms) = (self.first_needed(), clock::wall_ms());
        match self.local.begin_compaction_below(kept, now_ms, wall_ms) {
            Ok(None) => {}
            Ok(Some(mut task)) => {
                if self.context.is_restore_held() {
                    task.compaction.keep_tombstones();
                    task.removes_markers = false;
                }
                let stop = Arc::new(AtomicBool::new(false));
                self.compacting.stop = Some(stop.clone());
                self.context.cleaner.run(Pending {
                    task,
                    stop,
                    mailbox: self.shared.mailbox.clone(),
                    partition: self.partition,
                    space: self.context.space.clone(),
                });
            }
            Err(error) => self.not_compacted(&error),
        }
    }

    /// The cleaner is through with the log.
    pub(super) fn compacted(
        &mut self,
        stop: &Arc<AtomicBool>,
        outcome: Result<Option<Compacted>, Error>,
        now_ms: i64,
    ) {
        if !self.compacting.end(stop) {
            return;
        }
        let finished = match outcome {
            Ok(Some(done)) => {
                self.compacting.failing = false;
                let unlisted = self.local.aborted().remove(done.removed_aborts());
                match unlisted.map_err(Error::io(
                    "rewrite the aborted transactions of",
                    self.local.directory(),
                )) {
                    Ok(()) => {
                        let log = self.local.log_mut();
                        self.shared.pins.rewrite(|| log.finish_compaction(done))
                    }
                    Err(error) => return self.not_compacted(&error),
                }
            }
            // The log was cut while it was read: that it ended early is no damage.
            Err(_) if stop.load(Ordering::Relaxed) => return,
            Ok(None) => return,
            Err(error) => {
                self.not_compacted(&error);
                return;
            }
        };
        if let Err(error) = finished {
            if is_of_the_disk(&error) {
                self.fail(&error, now_ms);
            } else {
                self.not_compacted(&error);
            }
        }
        self.context.roster.changed();
    }

    /// What failed for want of room is tried again; a log with records that cannot be read is not.
    fn not_compacted(&mut self, error: &Error) {
        self.uncleanable = !is_of_the_disk(error);
        if std::mem::replace(&mut self.compacting.failing, true) && !self.uncleanable {
            return;
        }
        tracing::error!(
            partition = %self.partition,
            error = error as &dyn std::error::Error,
            "log was not compacted and grows; {}",
            if self.uncleanable {
                "see to its disk, then restart this broker"
            } else {
                "it is tried again"
            }
        );
    }
}
