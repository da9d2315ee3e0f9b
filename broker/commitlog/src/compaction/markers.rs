//! Decides when compaction removes a transaction marker (KIP-534).
//!
//! A marker stays while the log has a batch of its transaction. The first compaction that finds no such batch sets the
//! marker's delete horizon. A compaction after that time removes the marker.

use std::collections::HashSet;

use model::Offset;
use model::batch::Header;
use model::batch::txn::Marker;

/// The state of one compaction, which reads the log from its start.
#[derive(Debug, Default)]
pub(super) struct Markers {
    /// The producers that had a transactional batch since their last marker.
    with_batches: HashSet<i64>,
    pub(super) removed_aborts: Vec<Offset>,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Action {
    Keep,
    SetDeleteHorizon,
    Remove,
}

impl Markers {
    pub(super) fn note_batch(&mut self, header: &Header) {
        if header.is_transactional() {
            self.with_batches.insert(header.producer_id);
        }
    }

    pub(super) fn decide(&mut self, header: &Header, marker: Marker, may_go: bool) -> Action {
        if self.with_batches.remove(&marker.producer.id) {
            return Action::Keep;
        }
        match header.delete_horizon_ms() {
            None => Action::SetDeleteHorizon,
            Some(_) if !may_go => Action::Keep,
            Some(_) => {
                if !marker.is_commit {
                    self.removed_aborts.push(header.base_offset);
                }
                Action::Remove
            }
        }
    }
}
