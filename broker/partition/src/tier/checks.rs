//! The exchange between a replica that wants to delete local records and the task that first reads them back from the store.
//!
//! The leader has their content checked. A follower deletes what its leader has deleted, once its own broker finds the
//! objects. So the leader has every record that a replica could upload again.

use std::ops::Range;
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};

use model::Offset;

use crate::Handle;
use crate::driver::Job;

#[derive(Debug, Default)]
pub(crate) struct Checks {
    /// The end of the segments that the replica wants to delete before any other replica has.
    expired_end: AtomicI64,
    /// See [`replica::Local::awaited_start`].
    leader_start: AtomicI64,
}

/// Local records whose deletion waits for a check of the store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Check {
    pub offsets: Range<Offset>,
    /// False if the leader has checked the content. The objects then only have to be there.
    pub has_content: bool,
}

impl Checks {
    pub(crate) fn set_expired_end(&self, end: Offset) {
        self.expired_end.store(end.0, Relaxed);
    }

    pub(crate) fn set_leader_start(&self, start: Offset) {
        self.leader_start.store(start.0, Relaxed);
    }

    pub(crate) fn leader_start(&self) -> Offset {
        Offset(self.leader_start.load(Relaxed))
    }
}

impl Handle {
    /// The check that this replica of a tiered partition waits for.
    pub fn due_check(&self) -> Option<Check> {
        let (tier, checks) = (self.tier()?, &self.0.pins.checks);
        let start = self.0.reader.start_offset().max(tier.start);
        let followed = checks.leader_start().min(tier.end());
        let expired = Offset(checks.expired_end.load(Relaxed)).min(tier.end());
        let has_content = followed <= start;
        let offsets = start..if has_content { expired } else { followed };
        (!offsets.is_empty()).then_some(Check {
            offsets,
            has_content,
        })
    }

    /// Allows one deletion of the records below `end`. A later deletion needs another check.
    pub fn pass_check(&self, end: Offset) {
        self.0.pins.checks.set_expired_end(Offset(0));
        let partition = self.partition();
        self.0.mailbox.send(Job::Checked { partition, end });
    }
}
