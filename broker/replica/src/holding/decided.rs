//! Selects the due records that their transactions allow to be handed over.
//!
//! Records are handed over in the order of their times. A record of an open transaction therefore holds back every record
//! that is due after it, until the transaction's marker is in the log.

use std::collections::BTreeMap;
use std::io;

use machine::replica::transactions::Transactions;
use model::Offset;

use super::ahead::{Ahead, Source};
use super::entry::Entry;
use crate::AbortedIndex;

pub(super) enum Decided {
    /// The batch that hands these over also ends the wait of the aborted records before them.
    Committed(Vec<Entry>),
    /// Every decided record is aborted. Empty if the first record belongs to an open transaction.
    Aborted(Vec<Entry>),
}

/// `ahead` must hold the records of `due`.
pub(super) fn decided(
    mut due: Vec<Entry>,
    ahead: &Ahead,
    transactions: &Transactions,
    index: &AbortedIndex,
) -> io::Result<Decided> {
    let is_open = |(producer_id, offset): Source| {
        let open = transactions.open().get(&producer_id);
        open.is_some_and(|open| open.first_offset <= offset)
    };
    if let Some(first_open) = due
        .iter()
        .position(|entry| ahead.source(entry).is_some_and(is_open))
    {
        due.truncate(first_open);
    }
    let mut is_aborted: BTreeMap<Source, bool> = BTreeMap::new();
    for source @ (producer_id, offset) in due.iter().filter_map(|entry| ahead.source(entry)) {
        if let std::collections::btree_map::Entry::Vacant(unknown) = is_aborted.entry(source) {
            let overlapping = index.overlapping(offset..Offset(offset.0 + 1))?;
            unknown.insert(
                overlapping
                    .iter()
                    .any(|aborted| aborted.producer_id == producer_id),
            );
        }
    }
    let is_committed = |entry: &Entry| {
        ahead
            .source(entry)
            .is_none_or(|source| is_aborted.get(&source) == Some(&false))
    };
    if !due.iter().any(is_committed) {
        return Ok(Decided::Aborted(due));
    }
    due.retain(is_committed);
    Ok(Decided::Committed(due))
}
