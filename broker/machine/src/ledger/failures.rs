//! Failed deliveries to a Kafka group. Its members commit a failed record too, so a commit alone is no receipt.
//!
//! The ledger notes a delivery that was reported as failed before it hears of its commit. These failure entries, and the progress
//! in the group's retry inbox, are in the [`Store`] under keys of their own. The store is on disk, so they need no memory bound.

use serde::{Deserialize, Serialize};

use super::{Entry, Event, Key, Ledger, Note, Outcome, State, Store};

/// Present once the ledger has had a failure entry. Without it, a commit looks for none.
const HAS_FAILURES: Key = *b"has had failures";
/// The values of a failure entry.
const RETRIED: u64 = 0;
const REJECTED: u64 = 1;
/// No delivery has this attempt.
const ABANDONED: u16 = u16::MAX - 1;

/// The place of one delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Place {
    /// [`Self::INBOX`], or the first bytes of the id of the group's retry inbox.
    pub topic: [u8; 4],
    pub partition: u32,
    pub offset: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failure {
    pub event: Event,
    /// `None` if the report does not name its delivery.
    pub place: Option<Place>,
    /// The failed attempts before this one. It names the delivery where `place` does not.
    pub attempt: u16,
    /// The reason for the dead letter, after the last attempt.
    pub rejection: Option<String>,
}

/// A record of the group's retry inbox.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retry {
    pub offset: u64,
    /// The failed attempts before this one.
    pub attempt: u16,
    pub event: Event,
}

impl Failure {
    /// The attempt of a report that names neither its delivery nor its attempt. It stands for the next commit without another failure.
    pub const ANY_ATTEMPT: u16 = u16::MAX - 2;
}

impl Place {
    /// The ledger's own inbox.
    pub const INBOX: [u8; 4] = *b"inbx";

    fn at(self, offset: u64) -> Self {
        Self { offset, ..self }
    }

    fn key(self) -> Key {
        let log = u64::from(u32::from_be_bytes(self.topic)) << 32 | u64::from(self.partition);
        (u128::from(log) << 64 | u128::from(self.offset)).to_be_bytes()
    }

    fn progress_key(self) -> Key {
        self.at(u64::MAX).key()
    }
}

impl Ledger {
    /// May be repeated. A rejected event leaves the ledger, so a later copy is admitted.
    pub fn fail(&mut self, store: &mut impl Store, failure: &Failure, now_ms: i64) {
        let event = &failure.event;
        let has_receipt = |ledger: &Self, store: &mut _| {
            let entry = ledger.entry(store, &event.key);
            entry.is_some_and(|entry| matches!(entry.state, State::Recorded { .. }))
        };
        let key = match failure.place {
            Some(place) if place.offset >= self.progress(store, place) => Some(place.key()),
            Some(place) if place.topic != Place::INBOX => None,
            // Kafka Connect names the first delivery in the reports of retries and replays too.
            _ => (!has_receipt(self, store)).then(|| attempt_key(event, failure.attempt)),
        };
        if let Some(key) = key {
            if number(store, &key) == Some(REJECTED) {
                return;
            }
            let end = failure.rejection.as_ref().map_or(RETRIED, |_| REJECTED);
            self.put_number(store, key, end);
            self.put_number(store, HAS_FAILURES, 0);
        }
        let Some(reason) = failure.rejection.as_deref() else {
            return;
        };
        // A report that was sent twice ends in two dead letters. A later copy of the event may hold the key at the second one.
        if !event.place.is_empty() {
            let origin = origin_key(event);
            if self.entry(store, &origin).is_some() {
                return;
            }
            // The entry expires with the next receipt that the ledger gives.
            let state = State::Recorded {
                number: self.horizon.first + self.horizon.receipts(),
                at_ms: now_ms,
                token: 0,
            };
            let entry = Entry {
                identity: 0,
                version: 0,
                state,
            };
            self.put(store, origin, Some(entry));
        }
        self.reject(store, event, reason, now_ms);
    }

    /// An administrator's answer for a pending event whose retry was deleted. False if the event is not pending.
    pub fn abandon(&mut self, store: &mut impl Store, event: &Event, now_ms: i64) -> bool {
        let is_freed = self.reject(store, event, "resolved-as-not-happened", now_ms);
        if is_freed && self.terms.refuses_renamed {
            self.put_number(store, attempt_key(event, ABANDONED), REJECTED);
        }
        is_freed
    }

    /// The administrator did not know the key of its content, so that key is still in the store.
    pub(super) fn is_abandoned(store: &mut impl Store, event: &Event) -> bool {
        store.get(&attempt_key(event, ABANDONED)).is_some()
    }

    fn reject(&mut self, store: &mut impl Store, event: &Event, reason: &str, now_ms: i64) -> bool {
        let Some(holder) = number(store, &event.key) else {
            return false;
        };
        self.free(store, event, holder);
        let note = Note::new(Outcome::Rejected, event, now_ms);
        self.journal.add(note.because(Some(reason)));
        true
    }

    /// Gives receipts for the committed records of the ledger's inbox from `first` on, unless they have failed.
    pub fn commit(
        &mut self,
        store: &mut impl Store,
        (partition, first, end): (u32, u64, u64),
        events: &[Event],
        now_ms: i64,
    ) -> bool {
        let moves = self.inbox.commit(partition, first, end);
        if moves {
            let topic = Place::INBOX;
            let places = (first..).map(|offset| Place {
                topic,
                partition,
                offset,
            });
            let deliveries = places.zip(events).map(|(place, event)| (place, 0, event));
            self.end_deliveries(store, deliveries, now_ms);
        }
        moves
    }

    /// The same for the group's retry inbox, below `end`. May be repeated. Returns the first offset that is not decided.
    pub fn commit_retries(
        &mut self,
        store: &mut impl Store,
        end: Place,
        retries: &[Retry],
        now_ms: i64,
    ) -> u64 {
        let first = self.progress(store, end);
        if end.offset > first {
            let new = retries.iter().filter(|retry| retry.offset >= first);
            let new = new.map(|retry| (end.at(retry.offset), retry.attempt, &retry.event));
            self.end_deliveries(store, new, now_ms);
            self.put_number(store, end.progress_key(), end.offset);
        }
        first.max(end.offset)
    }

    fn end_deliveries<'a>(
        &mut self,
        store: &mut impl Store,
        deliveries: impl Iterator<Item = (Place, u16, &'a Event)>,
        now_ms: i64,
    ) {
        let has_failures = store.get(&HAS_FAILURES).is_some();
        for (place, attempt, event) in deliveries {
            let of_attempts =
                [attempt, Failure::ANY_ATTEMPT].map(|attempt| attempt_key(event, attempt));
            let mut keys = [place.key()].into_iter().chain(of_attempts);
            match keys.find(|key| has_failures && store.get(key).is_some()) {
                Some(key) => self.put(store, key, None),
                None => self.record(store, event, now_ms),
            }
        }
    }

    /// The first offset of that partition whose delivery is not decided.
    fn progress(&self, store: &mut impl Store, place: Place) -> u64 {
        let known = match place.topic {
            Place::INBOX => self.inbox.committed.get(place.partition as usize).copied(),
            _ => number(store, &place.progress_key()),
        };
        known.unwrap_or(0)
    }

    /// Stores a number in the `holder` of a pending entry, because a pending entry never expires.
    fn put_number(&mut self, store: &mut impl Store, key: Key, holder: u64) {
        let entry = Entry {
            identity: 0,
            version: 0,
            state: State::Pending { holder },
        };
        self.put(store, key, Some(entry));
    }
}

fn number(store: &mut impl Store, key: &Key) -> Option<u64> {
    match store.get(key)?.state {
        State::Pending { holder } => Some(holder),
        State::Uncertain | State::Recorded { .. } => None,
    }
}

/// The lowest byte tells it from the event's own key and from that of its result.
fn attempt_key(event: &Event, attempt: u16) -> Key {
    (u128::from_le_bytes(event.key) ^ (u128::from(attempt) << 8 | 1)).to_le_bytes()
}

/// Differs for each copy of an event in the inbox.
fn origin_key(event: &Event) -> Key {
    let place = event.place.bytes().fold(0_u64, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3)
    });
    (u128::from_le_bytes(event.key) ^ (u128::from(place) << 64 | 4)).to_le_bytes()
}
