//! The deletion of a share group, whose start offsets and records in flight are in another log.
//!
//! ```text
//! no members --begin_deletion--> closed to members --that state is deleted--> end_deletion
//! ```
//!
//! Only the first step can refuse, so a refused deletion changes nothing. The group goes last, so its name is free only when
//! a later group can inherit no state.

use super::{Command, Context, GroupId, Outcome, Record, ShareGroupStatus, State, Ticket};

impl State {
    /// Closes a share group without members. The record lets the next coordinator finish the deletion. `None` for any other group.
    pub fn begin_deletion(&mut self, id: &GroupId) -> Option<Record> {
        if self.share_group(id) != ShareGroupStatus::Empty {
            return None;
        }
        let record = Record::Deletion {
            group: id.clone(),
            is_pending: true,
        };
        self.apply(&record);
        Some(record)
    }

    /// Removes the group, and answers `ticket` as [`Command::Delete`] does.
    pub fn end_deletion(&mut self, id: &GroupId, ticket: Ticket, context: Context<'_>) -> Outcome {
        let mut outcome = self.run(id, ticket, Command::Delete, context);
        let record = Record::Deletion {
            group: id.clone(),
            is_pending: false,
        };
        self.apply(&record);
        outcome.records.push(record);
        outcome
    }

    /// The groups whose deletion has begun.
    pub fn deletions(&self) -> impl Iterator<Item = &GroupId> {
        self.deleting.iter()
    }

    pub fn is_deleting(&self, id: &str) -> bool {
        self.deleting.contains(id)
    }
}
