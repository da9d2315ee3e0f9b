//! Leases on keys, for consumers that use HTTP. The caller draws the token, so every call can be repeated.

use imbl::{OrdMap, OrdSet};
use serde::{Deserialize, Serialize};

use super::{Decision, Entry, Event, Key, Ledger, Note, Outcome, Stamp, State, Store};

pub const LEASE_MS_MAX: i64 = 3_600_000;
const CLAIMS_MAX: usize = 100_000;
/// Of the sources and ids of all claims and uncertain events, if each were as long as that of a new claim.
const TEXT_BYTES_MAX: usize = 16 << 20;

/// A hash of the caller's text. Never 0.
pub type Token = u64;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Claims {
    by_key: OrdMap<Key, Claim>,
    deadlines: OrdSet<(i64, Key)>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Claim {
    event: Event,
    token: Token,
    until_ms: i64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Claimed {
    Granted,
    /// Another token holds the key for this long.
    InProgress {
        left_ms: i64,
    },
    Uncertain,
    /// A suppression, a refusal, or no room.
    Declined(Decision),
}

impl Claims {
    pub(super) fn next_deadline_ms(&self) -> Option<i64> {
        self.deadlines.get_min().map(|(until_ms, _)| *until_ms)
    }

    fn insert(&mut self, claim: Claim) {
        self.remove(&claim.event.key);
        self.deadlines.insert((claim.until_ms, claim.event.key));
        self.by_key.insert(claim.event.key, claim);
    }

    fn remove(&mut self, key: &Key) -> Option<Claim> {
        let claim = self.by_key.remove(key)?;
        self.deadlines.remove(&(claim.until_ms, *key));
        Some(claim)
    }

    fn take(&mut self, key: &Key, token: Token) -> Option<Event> {
        self.by_key.get(key).filter(|claim| claim.token == token)?;
        self.remove(key).map(|claim| claim.event)
    }
}

impl Ledger {
    /// From level 10 on, a ledger holds fewer claims with a long source or id.
    pub fn lacks_room_for_claim(&self, event: &Event) -> bool {
        let held = self.claims.by_key.len() + self.uncertain.len();
        held * (event.source.len() + event.id.len()) > TEXT_BYTES_MAX
            && !self.claims.by_key.contains_key(&event.key)
    }

    /// The same token renews the lease.
    pub fn claim(
        &mut self,
        store: &mut impl Store,
        stamp: &Stamp,
        token: Token,
        lease_ms: i64,
        now_ms: i64,
    ) -> Claimed {
        let event = &stamp.event;
        // A renewal keeps the first event, whose keys the ledger holds.
        let first = self
            .claims
            .by_key
            .get(&event.key)
            .map_or(event, |held| &held.event);
        let claim = Claim {
            event: first.clone(),
            token,
            until_ms: now_ms + lease_ms.clamp(1, LEASE_MS_MAX),
        };
        let held = self
            .claims
            .by_key
            .get(&event.key)
            .map(|held| (held.token, held.until_ms));
        match (self.decide(store, stamp), held) {
            (Decision::Known(_) | Decision::Full, Some((holder, _))) if holder == token => {}
            (Decision::Known(_), Some((_, until_ms))) => {
                return Claimed::InProgress {
                    left_ms: until_ms - now_ms,
                };
            }
            (
                Decision::Known(Entry {
                    state: State::Uncertain,
                    ..
                }),
                _,
            ) => return Claimed::Uncertain,
            (Decision::Admitted, _) if self.claims.by_key.len() >= CLAIMS_MAX => {
                return Claimed::Declined(Decision::Full);
            }
            (Decision::Admitted, _) => self.admit(store, event, token),
            (decision, _) => return Claimed::Declined(decision),
        }
        self.claims.insert(claim);
        Claimed::Granted
    }

    /// Returns the receipt, or `None` if the claim is lost. A late confirmation ends the uncertainty of its own claim.
    pub fn confirm(
        &mut self,
        store: &mut impl Store,
        key: &Key,
        token: Token,
        result: Option<String>,
        now_ms: i64,
    ) -> Option<Entry> {
        if let Some(event) = self.take_claim(key, token) {
            self.write_receipt(
                store,
                Note {
                    result,
                    ..Note::new(Outcome::Recorded, &event, now_ms)
                },
                token,
            );
        }
        self.entry(store, key).filter(
            |entry| matches!(entry.state, State::Recorded { token: own, .. } if own == token),
        )
    }

    /// The caller has done nothing. That too ends the uncertainty of its own claim.
    pub fn release(&mut self, store: &mut impl Store, key: &Key, token: Token) {
        if let Some(event) = self.take_claim(key, token) {
            self.write(store, &event, None);
        }
    }

    fn take_claim(&mut self, key: &Key, token: Token) -> Option<Event> {
        if let Some(event) = self.claims.take(key, token) {
            self.pending -= 1;
            return Some(event);
        }
        self.uncertain
            .get(key)
            .filter(|uncertain| uncertain.token == token)?;
        self.uncertain.remove(key).map(|uncertain| uncertain.event)
    }

    pub(super) fn end_leases(&mut self, store: &mut impl Store, now_ms: i64) {
        while let Some((_, key)) = self
            .claims
            .deadlines
            .get_min()
            .copied()
            .filter(|(until_ms, _)| *until_ms <= now_ms)
            && let Some(Claim { event, token, .. }) = self.claims.remove(&key)
        {
            if self.terms.is_external {
                self.mark_uncertain(store, &event, token, now_ms);
            } else {
                self.free(store, &event, token);
            }
        }
    }
}
