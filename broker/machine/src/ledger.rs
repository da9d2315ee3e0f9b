//! The ledger of one consumer: which events it was given, and which have had their effect.
//!
//! An event's [`Key`] is absent, pending, uncertain or recorded. The keys are in a [`Store`], because there may be more than
//! memory holds. Everything else is here, and is part of a shard's snapshot. The ledger parses no message: it compares the
//! [`Stamp`] that the sending broker has made.
//!
//! The serialized forms are positional. A new field needs a new feature level, and a new variant goes last.

mod claims;
mod failures;
mod horizon;
mod inbox;
mod journal;
mod notes;
mod results;
mod stamp;
mod terms;
#[cfg(test)]
mod tests;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use crate::metadata::feature::Level;

pub use claims::{Claimed, LEASE_MS_MAX, Token};
pub use failures::{Failure, Place, Retry};
pub use horizon::Horizon;
pub use inbox::Inbox;
pub use journal::{Journal, Note, Outcome};
pub use notes::{NoteRef, Notes, Texts};
pub use results::KeptResult;
pub use stamp::{Event, Key, SourceRecord, Stamp, Verdict};
pub use terms::{Delivery, Terms};

/// From this level on, a ledger follows its group's retries and dead letters, and a receipt keeps its result.
pub const OUTCOMES_LEVEL: Level = Level(10);

/// Uncertain keys at which a ledger admits nothing more.
const UNCERTAIN_MAX: usize = 100_000;

/// The keys of one ledger. A store that cannot read must stop its member, because the other members would decide otherwise.
pub trait Store {
    fn get(&mut self, key: &Key) -> Option<Entry>;

    /// `None` removes the key.
    fn put(&mut self, key: Key, entry: Option<Entry>);
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// See [`Event::identity`].
    pub identity: u32,
    pub version: i32,
    pub state: State,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum State {
    /// `holder` is the position of the message, or the token of the claim.
    Pending {
        holder: u64,
    },
    Uncertain,
    /// Receipts are numbered from 0. `token` is that of the claim, or 0.
    Recorded {
        number: u64,
        at_ms: i64,
        token: Token,
    },
}

/// The ledger's answer to an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Decision {
    Admitted,
    /// The key is there.
    Known(Entry),
    Rejected(String),
    UpdateRequired,
    /// The sender has to try again later.
    Full,
}

/// An effect that may or may not have happened.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Uncertain {
    pub event: Event,
    pub since_ms: i64,
    token: Token,
}

/// Cheap to clone.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Ledger {
    pub terms: Terms,
    pub horizon: Horizon,
    pub pending: u64,
    pub uncertain: OrdMap<Key, Uncertain>,
    pub journal: Journal,
    pub inbox: Inbox,
    claims: claims::Claims,
    /// A hash over all writes to the store, so that a digest of this state covers them.
    writes: u64,
}

impl Ledger {
    pub fn new(terms: Terms, now_ms: i64) -> Self {
        Self {
            horizon: Horizon::new(now_ms),
            pending: 0,
            uncertain: OrdMap::new(),
            journal: Journal::default(),
            inbox: Inbox::new(terms.delivery.partitions()),
            claims: claims::Claims::default(),
            writes: 0,
            terms,
        }
    }

    /// A leader whose metadata are behind may propose older terms. They are ignored.
    pub fn configure(&mut self, terms: Terms) {
        if terms.revision > self.terms.revision {
            self.terms = terms;
        }
    }

    /// An expired receipt is absent, also while the store still has it.
    pub fn entry(&self, store: &mut impl Store, key: &Key) -> Option<Entry> {
        store
            .get(key)
            .filter(|entry| !entry.is_below(self.horizon.first))
    }

    /// Changes nothing.
    pub fn decide(&self, store: &mut impl Store, stamp: &Stamp) -> Decision {
        let event = &stamp.event;
        let decision = match &stamp.verdict {
            Verdict::BadEnvelope(reason) => Decision::Rejected(reason.clone()),
            _ if !self.terms.accepts.contains(&event.version) => Decision::UpdateRequired,
            Verdict::UnknownVersion => Decision::UpdateRequired,
            Verdict::BadPayload(reason) => Decision::Rejected(reason.clone()),
            Verdict::Valid => match self.entry(store, &event.key) {
                Some(entry) if entry.identity == event.identity => Decision::Known(entry),
                Some(_) => Decision::Rejected("identity-conflict".to_owned()),
                None if event
                    .content
                    .is_some_and(|key| self.entry(store, &key).is_some())
                    && !Self::is_abandoned(store, event) =>
                {
                    Decision::Rejected("replay-under-new-id".to_owned())
                }
                None if self.is_full() => Decision::Full,
                None => Decision::Admitted,
            },
        };
        if self.journal.is_full() {
            Decision::Full
        } else {
            decision
        }
    }

    /// Other ledgers forget their oldest receipts. That could repeat an external effect.
    fn is_full(&self) -> bool {
        let keys = self.horizon.receipts() + self.pending + self.uncertain.len() as u64;
        self.uncertain.len() >= UNCERTAIN_MAX
            || (self.terms.is_external && keys >= self.terms.receipts_max)
    }

    /// Writes a suppression or a refusal to the journal, and returns it.
    pub fn decline(
        &mut self,
        event: &Event,
        decision: &Decision,
        now_ms: i64,
    ) -> Option<(Outcome, Option<String>)> {
        let (outcome, reason) = match decision {
            Decision::Admitted | Decision::Full => return None,
            Decision::Known(_) => (Outcome::Suppressed, None),
            Decision::Rejected(reason) => (Outcome::Rejected, Some(reason.clone())),
            Decision::UpdateRequired => (Outcome::UpdateRequired, None),
        };
        self.journal
            .add(Note::new(outcome, event, now_ms).because(reason.as_deref()));
        Some((outcome, reason))
    }

    /// Follows [`Decision::Admitted`].
    pub fn admit(&mut self, store: &mut impl Store, event: &Event, holder: u64) {
        self.pending += 1;
        self.write(store, event, Some(State::Pending { holder }));
    }

    /// The consumer has acknowledged the event.
    pub fn record(&mut self, store: &mut impl Store, event: &Event, now_ms: i64) {
        self.record_with_texts(store, event, event.texts(), now_ms);
    }

    /// As [`Self::record`]. `texts` stand for those of the event.
    pub fn record_with_texts(
        &mut self,
        store: &mut impl Store,
        event: &Event,
        texts: Texts<'_>,
        now_ms: i64,
    ) {
        let event = Event {
            source: String::new(),
            id: String::new(),
            place: String::new(),
            ..*event
        };
        let mut note = Note::of_owned(Outcome::Recorded, event, now_ms);
        match self.entry(store, &note.event.key) {
            Some(Entry {
                identity,
                version,
                state: State::Pending { .. },
            }) => {
                self.pending -= 1;
                // A record of an inbox is stamped again at its commit, and the contract may have changed since.
                (note.event.identity, note.event.version) = (identity, version);
            }
            // The message came while the ledger was not in force.
            None => {}
            Some(_) => return,
        }
        self.store_receipt(store, &note, 0);
        self.journal.add_with_texts(&note, texts);
    }

    /// The event has left without an effect, so a later copy is admitted. False if `holder` does not hold the key.
    pub fn free(&mut self, store: &mut impl Store, event: &Event, holder: u64) -> bool {
        let is_held = self.is_held(store, event, holder);
        if is_held {
            self.pending -= 1;
            self.write(store, event, None);
        }
        is_held
    }

    /// An external delivery or claim has ended without an answer. False if `holder` does not hold the key.
    pub fn mark_uncertain(
        &mut self,
        store: &mut impl Store,
        event: &Event,
        holder: u64,
        now_ms: i64,
    ) -> bool {
        let is_held = self.is_held(store, event, holder);
        if is_held {
            self.pending -= 1;
            self.write(store, event, Some(State::Uncertain));
            self.journal
                .add(Note::new(Outcome::Uncertain, event, now_ms));
            let token = if self.terms.delivery == Delivery::Http {
                holder
            } else {
                0
            };
            self.uncertain.insert(
                event.key,
                Uncertain {
                    event: event.clone(),
                    since_ms: now_ms,
                    token,
                },
            );
        }
        is_held
    }

    /// An administrator's answer to an uncertain key. False if the key is not uncertain.
    pub fn resolve(
        &mut self,
        store: &mut impl Store,
        key: &Key,
        happened: bool,
        remark: &str,
        now_ms: i64,
    ) -> bool {
        let Some(Uncertain { event, token, .. }) = self.uncertain.remove(key) else {
            return false;
        };
        let note = |outcome, reason| Note {
            result: Some(remark.to_owned()).filter(|remark| !remark.is_empty()),
            ..Note::new(outcome, &event, now_ms).because(Some(reason))
        };
        if happened {
            self.write_receipt(
                store,
                note(Outcome::Recorded, "resolved-as-happened"),
                token,
            );
        } else {
            self.write(store, &event, None);
            self.journal
                .add(note(Outcome::Rejected, "resolved-as-not-happened"));
        }
        true
    }

    /// Ends leases and forgets receipts whose time is over.
    pub fn advance(&mut self, store: &mut impl Store, now_ms: i64) {
        self.horizon
            .expire(now_ms.saturating_sub(self.terms.keep_ms));
        self.end_leases(store, now_ms);
    }

    /// As [`Self::advance`] in a held cluster, which forgets no receipt.
    pub fn advance_leases(&mut self, store: &mut impl Store, now_ms: i64) {
        self.end_leases(store, now_ms);
    }

    pub fn next_lease_end_ms(&self) -> Option<i64> {
        self.claims.next_deadline_ms()
    }

    pub fn next_deadline_ms(&self) -> Option<i64> {
        let expiry = self
            .horizon
            .oldest_ms()
            .map(|at| at.saturating_add(self.terms.keep_ms));
        expiry
            .into_iter()
            .chain(self.claims.next_deadline_ms())
            .min()
    }

    /// Events from before this time may have had an effect of which the ledger knows nothing.
    pub fn complete_since_ms(&self) -> Option<i64> {
        let began_ms = self.terms.is_external.then_some(self.horizon.began_ms);
        self.horizon.forgotten_ms.max(began_ms)
    }

    fn is_held(&self, store: &mut impl Store, event: &Event, holder: u64) -> bool {
        store
            .get(&event.key)
            .is_some_and(|entry| entry.state == State::Pending { holder })
    }

    fn write_receipt(&mut self, store: &mut impl Store, note: Note, token: Token) {
        self.store_receipt(store, &note, token);
        self.journal.add(note);
    }

    fn store_receipt(&mut self, store: &mut impl Store, note: &Note, token: Token) {
        let number = self.horizon.add(note.at_ms, &self.terms);
        self.write(
            store,
            &note.event,
            Some(State::Recorded {
                number,
                at_ms: note.at_ms,
                token,
            }),
        );
    }

    fn write(&mut self, store: &mut impl Store, event: &Event, state: Option<State>) {
        let entry = state.map(|state| Entry {
            identity: event.identity,
            version: event.version,
            state,
        });
        for key in std::iter::once(event.key).chain(event.content) {
            self.put(store, key, entry);
        }
    }

    fn put(&mut self, store: &mut impl Store, key: Key, entry: Option<Entry>) {
        let kind = match entry.map(|entry| entry.state) {
            None => 0,
            Some(State::Pending { .. }) => 1,
            Some(State::Uncertain) => 2,
            Some(State::Recorded { .. }) => 3,
        };
        let written = u128::from_le_bytes(key) as u64 ^ kind;
        self.writes = (self.writes.rotate_left(5) ^ written).wrapping_mul(0x517c_c1b7_2722_0a95);
        store.put(key, entry);
    }
}

impl Entry {
    /// Whether this is a receipt with a number below `first`.
    pub fn is_below(&self, first: u64) -> bool {
        matches!(self.state, State::Recorded { number, .. } if number < first)
    }
}
