//! The results of confirmations. The journal has each result for as long as its receipt lasts, so the [`Store`] keeps
//! only its offset there, in a second entry that expires with the receipt.

use serde::{Deserialize, Serialize};

use super::{Entry, Key, Ledger, State, Store};

/// Turns an event's key into that of its second entry.
const RESULT: u128 = 2;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KeptResult {
    /// JSON that the journal's topic may not have yet.
    Unwritten(String),
    /// The offset of its record in that topic.
    Journaled(u64),
}

impl Ledger {
    /// The newest note of the journal has the result of the receipt for `key`. A second entry keeps its offset in `token`.
    pub fn keep_result(&mut self, store: &mut impl Store, key: &Key) {
        if let Some(mut entry) = store.get(key)
            && let State::Recorded { token, .. } = &mut entry.state
        {
            *token = self.journal.end().saturating_sub(1);
            self.put(store, result_key(key), Some(entry));
        }
    }

    pub fn result(&self, store: &mut impl Store, key: &Key) -> Option<KeptResult> {
        let Entry {
            state: State::Recorded { token: offset, .. },
            ..
        } = self.entry(store, &result_key(key))?
        else {
            return None;
        };
        let Some(index) = offset.checked_sub(self.journal.start) else {
            return Some(KeptResult::Journaled(offset));
        };
        let note = self.journal.unwritten.get(usize::try_from(index).ok()?)?;
        note.result.map(str::to_owned).map(KeptResult::Unwritten)
    }
}

fn result_key(key: &Key) -> Key {
    (u128::from_le_bytes(*key) ^ RESULT).to_le_bytes()
}
