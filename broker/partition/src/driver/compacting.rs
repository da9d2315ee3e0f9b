//! A replica's log is compacted: begun here, done by the cleaner, put in place here.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use commitlog::{Compacted, Error};
use machine::replica::needs::{Cleaning, Needs, Room};
use model::Offset;
use replica::is_of_the_disk;

use super::hosted::Hosted;
use crate::{CompactionDue, cleaner::Pending, clock};

/// A log's compaction that is under way; dropped, it ends.
#[derive(Debug, Default)]
pub(super) struct Compacting {
    stop: Option<Arc<AtomicBool>>,
    /// The last one failed, and that was said.
    failing: bool,
    /// The offset of the last [`crate::Handle::release_compaction`] to this leader.
    released: Offset,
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
        let (needs, wall_ms) = (self.needs(), clock::wall_ms());
        // Only the leader knows the groups' failed records.
        let released = match self.local.machine().is_leading() {
            true => self.compacting.released,
            false => self.local.leader_compacted_to(),
        };
        let begun = (self.local).begin_compaction_for(self.guard(needs, released), now_ms, wall_ms);
        match begun.and_then(|task| self.ask_groups(&needs, wall_ms).map(|()| task)) {
            Ok(None) => {}
            Ok(Some(task)) => {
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

    /// Shows the records whose compaction waits only for the groups.
    fn ask_groups(&self, needs: &Needs, wall_ms: i64) -> Result<(), Error> {
        let log = self.local.log();
        let wanted = needs.limit(Cleaning::Compaction).min(log.active_base());
        let is_due = |upto| log.begin_compaction(upto, wall_ms).map(|due| due.is_some());
        let waits = self.local.machine().is_leading()
            && self.local.fault().is_none()
            && self.waits_for_groups(Cleaning::Compaction)
            && is_due(wanted)?;
        let overdue = || {
            let overdue = match self.context.space.room() {
                Room::Enough => {
                    log.start_after(self.settings().failed_records_retention(), wall_ms, wanted)?
                }
                Room::Tight | Room::Exhausted => wanted,
            };
            Ok::<_, Error>(if is_due(overdue)? { overdue } else { Offset(0) })
        };
        let due = waits.then(overdue).transpose()?;
        *self.shared.compaction_due.lock() = due.map(|overdue| CompactionDue { wanted, overdue });
        Ok(())
    }

    pub(super) fn release_compaction(&mut self, below: Offset, now_ms: i64) {
        if self.local.machine().is_leading() {
            let has_grown = std::mem::replace(&mut self.compacting.released, below) < below;
            if has_grown {
                self.compact(now_ms);
            }
        }
    }

    /// The groups may fail other records under another leader.
    pub(super) fn forget_compaction_release(&mut self) {
        self.compacting.released = Offset(0);
        *self.shared.compaction_due.lock() = None;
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
        let before = self.local.log().compacted_to();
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
        if !self.context.keeps_for_backup() {
            self.count_unbacked(before..self.local.log().compacted_to());
        }
        // The followers of a guarded topic compact only as far as their leader.
        self.news.watermark_moved |= self.local.machine().is_leading();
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
