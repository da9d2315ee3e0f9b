//! The sessions of one partition. Pure: it takes commands and the time, and returns effects.
//!
//! A session has up to four records, so that a step of QoS 2 does not write the subscriptions or the will again. A record's
//! key is a letter for its kind and the session's key. A will that is due has a record of its own until it is sent.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::state::{Command, Flights, Life, Owner, Previous, Reply, Will, split};
use crate::config::FOR_EVER;
use crate::subscriptions::Subscription;

/// How long an expired session is remembered. Its queue expires by itself, and must not be taken for a session until then.
const EXPIRED_MS: i64 = 60_000;

/// What a session takes in memory beside its key and its encoded parts.
const SESSION_BYTES: usize = 400;

/// Sessions that one step ends, so that its records stay within a batch.
const STEP_SESSIONS_MAX: usize = 256;
const STEP_BYTES_MAX: usize = 256 << 10;

const HEAD: char = 'h';
const SUBSCRIPTIONS: char = 's';
const FLIGHTS: char = 'f';
const WILL: char = 'w';
/// Followed by the connection's number in 16 hexadecimal digits.
const DUE_WILL: char = 'd';

#[derive(Clone, Copy, Debug)]
pub(super) struct Limits {
    /// Of those that have an expiry.
    pub(super) sessions_max: usize,
    pub(super) bytes_max: usize,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Effect {
    /// Without a value it is a tombstone.
    Write { key: String, value: Option<Vec<u8>> },
    /// Answered with [`Command::WillSent`].
    SendWill {
        key: Arc<str>,
        connection: u64,
        will: Will,
    },
    /// These connections have lost their sessions, and may not know it.
    Evict { life: Life, connections: Vec<u64> },
}

#[derive(Debug)]
pub(super) struct Table {
    limits: Limits,
    sessions: BTreeMap<Arc<str>, Session>,
    due_wills: BTreeMap<(Arc<str>, u64), Part>,
    by_life: BTreeMap<Life, BTreeSet<Arc<str>>>,
    deadlines: BTreeSet<(i64, Arc<str>)>,
    lasting: usize,
    /// No session expires in a restored cluster that is held.
    pub(super) is_held: bool,
    bytes: usize,
    effects: Vec<Effect>,
}

/// A part of a session, as it is stored. Empty if the session has none.
type Part = Box<[u8]>;

#[derive(Debug, Default)]
struct Session {
    head: Head,
    subscriptions: Part,
    flights: Part,
    will: Part,
    /// The delayed will that the last CONNECT has cancelled, and its time. It counts again if that CONNECT fails.
    cancelled_will: Option<Box<(Part, i64)>>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Head {
    owner: Option<Owner>,
    /// The number of the last owner.
    connection: u64,
    /// What the owner found, for a repeated CONNECT. `None`: there was no record.
    is_resumed: Option<bool>,
    /// It began without a record, and has saved no subscriptions yet.
    is_unsaved: bool,
    expiry_s: u32,
    /// Before the last CONNECT. 0 for a session that began with it.
    former_expiry_s: u32,
    former_ends_at_ms: Option<i64>,
    /// Without an owner: when the will is due, and when the session ends.
    will_at_ms: Option<i64>,
    ends_at_ms: Option<i64>,
}

impl Session {
    fn deadline_ms(&self) -> Option<i64> {
        let has_queue = self.head.expiry_s > 0 && !self.subscriptions.is_empty();
        let forgotten = self
            .head
            .ends_at_ms
            .map(|at| at + if has_queue { EXPIRED_MS } else { 0 });
        self.head.will_at_ms.or(forgotten)
    }

    fn bytes(&self, key: &str) -> usize {
        SESSION_BYTES + key.len() + self.subscriptions.len() + self.flights.len() + self.will.len()
    }

    fn previous(&self) -> Previous {
        match self.head.is_resumed {
            Some(true) if self.head.is_unsaved => {
                Previous::Unsaved(decode(&self.flights).unwrap_or_default())
            }
            Some(true) => Previous::Resumed {
                subscriptions: decode(&self.subscriptions).unwrap_or_default(),
                flights: decode(&self.flights).unwrap_or_default(),
            },
            Some(false) => Previous::Ended,
            None => Previous::Unknown,
        }
    }
}

impl Table {
    pub(super) fn new(limits: Limits) -> Self {
        Self {
            limits,
            sessions: BTreeMap::new(),
            due_wills: BTreeMap::new(),
            by_life: BTreeMap::new(),
            deadlines: BTreeSet::new(),
            lasting: 0,
            is_held: false,
            bytes: 0,
            effects: Vec::new(),
        }
    }

    pub(super) fn take_effects(&mut self) -> Vec<Effect> {
        std::mem::take(&mut self.effects)
    }

    /// Applies a stored record. `None` if it is not one of this table.
    pub(super) fn load(&mut self, key: &str, value: Option<&[u8]>) -> Option<()> {
        let (kind, key) = (key.chars().next()?, key.get(1..)?);
        let part = Part::from(value.unwrap_or_default());
        if kind == DUE_WILL {
            let due = (
                key.get(16..)?.into(),
                u64::from_str_radix(key.get(..16)?, 16).ok()?,
            );
            match value {
                Some(_) => self.due_wills.insert(due, part),
                None => self.due_wills.remove(&due),
            };
        } else if value.is_some() || self.sessions.contains_key(key) {
            // Compaction may leave a part before its head.
            let session = self.sessions.entry(key.into()).or_default();
            match (kind, value) {
                (HEAD, None) => drop(self.sessions.remove(key)),
                (HEAD, Some(head)) => session.head = decode(head)?,
                (SUBSCRIPTIONS, _) => session.subscriptions = part,
                (FLIGHTS, _) => session.flights = part,
                (WILL, _) => session.will = part,
                _ => return None,
            }
        }
        Some(())
    }

    /// After the last [`Self::load`].
    pub(super) fn lead(&mut self) {
        for (key, session) in std::mem::take(&mut self.sessions) {
            self.put(key, session);
        }
        for ((key, connection), will) in &self.due_wills {
            self.bytes += will.len();
            let (key, connection) = (key.clone(), *connection);
            // A client that is back may have replaced the retained will by now.
            let is_back = self
                .sessions
                .get(&key)
                .is_some_and(|session| session.head.connection != connection);
            if let Some(mut will) = decode::<Will>(will) {
                will.retain &= !is_back;
                self.effects.push(Effect::SendWill {
                    key,
                    connection,
                    will,
                });
            }
        }
    }

    pub(super) fn run(&mut self, key: &Arc<str>, command: Command, now_ms: i64) -> Reply {
        match command {
            Command::Connect {
                owner,
                clean_start,
                expiry_s,
                will,
                is_forced,
            } => {
                let will = will.as_ref().map(encode).unwrap_or_default();
                if let Some(reply) =
                    self.answer_early(key, (owner, expiry_s), is_forced, will.len())
                {
                    return reply;
                }
                let head = Head {
                    owner: Some(owner),
                    connection: owner.connection,
                    expiry_s,
                    ..Head::default()
                };
                Reply::Connected(self.connect(key, head, clean_start, will, now_ms))
            }
            Command::Save {
                connection,
                subscriptions,
                flights,
            } => self.with_owned(key, connection, |table, session| {
                table.save(key, session, subscriptions, flights)
            }),
            Command::Disconnect {
                connection,
                expiry_s,
                sends_will,
                flights,
            } => self.with_owned(key, connection, |table, session| {
                table.save(key, session, None, flights);
                if !sends_will {
                    table.set(WILL, key, &mut session.will, Part::default());
                }
                session.head.expiry_s = expiry_s;
                table.disconnect(key, session, now_ms);
                Reply::Done
            }),
            Command::Withdraw { connection } => {
                self.with_owned(key, connection, |table, session| {
                    table.withdraw(key, session, now_ms);
                    Reply::Done
                })
            }
            Command::WillHandedOver => Reply::Done,
            Command::WillSent { connection } => {
                if let Some(will) = self.due_wills.remove(&(key.clone(), connection)) {
                    self.bytes -= will.len();
                    self.write(due_key(key, connection), None);
                }
                Reply::Done
            }
        }
    }

    pub(super) fn next_deadline_ms(&self) -> Option<i64> {
        self.deadlines.first().map(|(at_ms, _)| *at_ms)
    }

    /// Sends the wills and ends the sessions that are due, as many as fit a step.
    pub(super) fn elapse(&mut self, now_ms: i64) {
        let mut budget = Budget::default();
        while let Some((_, key)) = self
            .deadlines
            .first()
            .filter(|(at_ms, _)| *at_ms <= now_ms)
            .cloned()
            && let Some(mut session) = self.take(&key)
        {
            let has_room = budget.spend(&session);
            if session.head.will_at_ms.take().is_some() {
                self.send_will(&key, &mut session);
                self.write_head(&key, &session);
                self.put(key, session);
            } else if self.is_held && session.head.expiry_s > 0 {
                session.head.ends_at_ms = Some(now_ms + i64::from(session.head.expiry_s) * 1_000);
                self.put(key, session);
            } else {
                self.erase(&key, session);
            }
            if !has_room {
                return;
            }
        }
    }

    /// Disconnects the owners on brokers that do not serve, as many as fit a step. True if there may be more.
    pub(super) fn drop_owners(&mut self, serves: impl Fn(Life) -> bool, now_ms: i64) -> bool {
        let Some(life) = self.by_life.keys().copied().find(|life| !serves(*life)) else {
            return false;
        };
        let (mut budget, mut connections) = (Budget::default(), Vec::new());
        while let Some(key) = self.by_life.get(&life).and_then(BTreeSet::first).cloned()
            && let Some(mut session) = self.take(&key)
        {
            let has_room = budget.spend(&session);
            connections.push(session.head.connection);
            self.disconnect(&key, &mut session, now_ms);
            self.put(key, session);
            if !has_room {
                break;
            }
        }
        self.effects.push(Effect::Evict { life, connections });
        true
    }

    /// Forgets some sessions of a deleted virtual host, without their wills.
    pub(super) fn drop_scopes(&mut self, exists: impl Fn(&str) -> bool) {
        let mut from = String::new();
        while let Some((key, _)) = self
            .sessions
            .range::<str, _>((
                std::ops::Bound::Included(&*from),
                std::ops::Bound::Unbounded,
            ))
            .next()
        {
            let (key, scope) = (key.clone(), split(key).0);
            if exists(scope) {
                from = format!("{scope}\u{1}");
            } else if self.effects.len() >= STEP_SESSIONS_MAX {
                return;
            } else if let Some(session) = self.take(&key) {
                self.erase(&key, session);
            }
        }
    }

    /// The answer to a CONNECT that changes nothing.
    fn answer_early(
        &self,
        key: &str,
        (owner, expiry_s): (Owner, u32),
        is_forced: bool,
        will_bytes: usize,
    ) -> Option<Reply> {
        let known = self.sessions.get(key);
        let becomes_lasting =
            expiry_s > 0 && known.is_none_or(|session| session.head.expiry_s == 0);
        if becomes_lasting && self.lasting >= self.limits.sessions_max {
            return Some(Reply::Full);
        }
        let Some(session) = known else {
            return (self.bytes + will_bytes > self.limits.bytes_max).then_some(Reply::Full);
        };
        match session.head.owner {
            Some(present) if present == owner => Some(Reply::Connected(session.previous())),
            Some(present) if !is_forced => Some(Reply::InUse(present)),
            // A late repeat, after the connection has ended.
            None if session.head.connection == owner.connection => Some(Reply::Fenced),
            // Known sessions have room beyond the limit, so that new ones do not lock them out.
            _ => (will_bytes > 0 && self.bytes + will_bytes > 2 * self.limits.bytes_max)
                .then_some(Reply::Full),
        }
    }

    fn connect(
        &mut self,
        key: &Arc<str>,
        mut head: Head,
        clean_start: bool,
        will: Part,
        now_ms: i64,
    ) -> Previous {
        let found = self.take(key);
        head.is_resumed = (clean_start || found.is_some()).then_some(false);
        let mut session = found.unwrap_or_default();
        if let Some(former) = session.head.owner {
            self.disconnect(key, &mut session, now_ms);
            self.effects.push(Effect::Evict {
                life: former.life,
                connections: vec![former.connection],
            });
        }
        let is_due = |at_ms: Option<i64>| at_ms.is_some_and(|at_ms| at_ms <= now_ms);
        let can_expire = !self.is_held || session.head.expiry_s == 0;
        let has_ended = clean_start || (can_expire && is_due(session.head.ends_at_ms));
        if has_ended || is_due(session.head.will_at_ms) {
            self.send_will(key, &mut session);
        }
        if has_ended {
            self.set(
                SUBSCRIPTIONS,
                key,
                &mut session.subscriptions,
                Part::default(),
            );
            self.set(FLIGHTS, key, &mut session.flights, Part::default());
        } else {
            head.is_resumed = head.is_resumed.map(|_| true);
            head.is_unsaved = head.is_resumed.is_none() || session.head.is_unsaved;
            head.former_expiry_s = session.head.expiry_s;
            head.former_ends_at_ms = session.head.ends_at_ms;
        }
        let pending = session.head.will_at_ms.filter(|_| !session.will.is_empty());
        session.cancelled_will = pending.map(|at_ms| Box::new((session.will.clone(), at_ms)));
        self.set(WILL, key, &mut session.will, will);
        session.head = head;
        self.write_head(key, &session);
        let previous = session.previous();
        self.put(key.clone(), session);
        previous
    }

    fn save(
        &mut self,
        key: &str,
        session: &mut Session,
        subscriptions: Option<Vec<Subscription>>,
        flights: Option<Flights>,
    ) -> Reply {
        if let Some(subscriptions) = subscriptions {
            let part = if subscriptions.is_empty() {
                Part::default()
            } else {
                encode(&subscriptions)
            };
            if part.len() > session.subscriptions.len()
                && self.bytes + part.len() > self.limits.bytes_max
            {
                return Reply::Full;
            }
            self.set(SUBSCRIPTIONS, key, &mut session.subscriptions, part);
            if std::mem::take(&mut session.head.is_unsaved) {
                self.write_head(key, session);
            }
        }
        if let Some(flights) = flights {
            let part = if flights.is_empty() {
                Part::default()
            } else {
                encode(&flights)
            };
            if part.len() > session.flights.len()
                && self.bytes + part.len() > 2 * self.limits.bytes_max
            {
                return Reply::Full;
            }
            self.set(FLIGHTS, key, &mut session.flights, part);
        }
        Reply::Done
    }

    /// The session has lost its owner. [`Self::elapse`] sends the will and ends the session, also if that is due at once.
    fn disconnect(&mut self, key: &str, session: &mut Session, now_ms: i64) {
        let after = |seconds: u32| now_ms + i64::from(seconds) * 1_000;
        session.cancelled_will = None;
        let head = &mut session.head;
        head.owner = None;
        head.ends_at_ms = (head.expiry_s != FOR_EVER).then(|| after(head.expiry_s));
        head.will_at_ms =
            decode::<Will>(&session.will).map(|will| after(will.delay_s.min(head.expiry_s)));
        self.write_head(key, session);
    }

    /// Leaves the session as it was before its owner's CONNECT.
    fn withdraw(&mut self, key: &str, session: &mut Session, now_ms: i64) {
        let (will, will_at_ms) = session
            .cancelled_will
            .take()
            .map(|cancelled| *cancelled)
            .unzip();
        self.set(WILL, key, &mut session.will, will.unwrap_or_default());
        let head = &mut session.head;
        (head.owner, head.expiry_s, head.will_at_ms) = (None, head.former_expiry_s, will_at_ms);
        head.ends_at_ms = if head.expiry_s == 0 {
            Some(now_ms)
        } else {
            head.former_ends_at_ms
        };
        self.write_head(key, session);
    }

    fn send_will(&mut self, key: &Arc<str>, session: &mut Session) {
        let (Some(will), connection) = (decode(&session.will), session.head.connection) else {
            return;
        };
        self.write(due_key(key, connection), Some(session.will.to_vec()));
        self.bytes += session.will.len();
        self.due_wills
            .insert((key.clone(), connection), session.will.clone());
        self.set(WILL, key, &mut session.will, Part::default());
        self.effects.push(Effect::SendWill {
            key: key.clone(),
            connection,
            will,
        });
    }

    fn erase(&mut self, key: &str, mut session: Session) {
        for (kind, part) in [
            (SUBSCRIPTIONS, &mut session.subscriptions),
            (FLIGHTS, &mut session.flights),
            (WILL, &mut session.will),
        ] {
            self.set(kind, key, part, Part::default());
        }
        self.write(format!("{HEAD}{key}"), None);
    }

    fn with_owned(
        &mut self,
        key: &Arc<str>,
        connection: u64,
        change: impl FnOnce(&mut Self, &mut Session) -> Reply,
    ) -> Reply {
        let Some(mut session) = self.take(key) else {
            return Reply::Fenced;
        };
        let reply = match session.head.owner {
            Some(owner) if owner.connection == connection => change(self, &mut session),
            _ => Reply::Fenced,
        };
        self.put(key.clone(), session);
        reply
    }

    /// Takes a session out of the table and its indexes, until [`Self::put`].
    fn take(&mut self, key: &str) -> Option<Session> {
        let (key, session) = self.sessions.remove_entry(key)?;
        self.bytes -= session.bytes(&key);
        self.lasting -= usize::from(session.head.expiry_s > 0);
        if let Some(owner) = session.head.owner
            && let Some(keys) = self.by_life.get_mut(&owner.life)
            && keys.remove(&key)
            && keys.is_empty()
        {
            self.by_life.remove(&owner.life);
        }
        if let Some(at_ms) = session.deadline_ms() {
            self.deadlines.remove(&(at_ms, key));
        }
        Some(session)
    }

    fn put(&mut self, key: Arc<str>, session: Session) {
        self.bytes += session.bytes(&key);
        self.lasting += usize::from(session.head.expiry_s > 0);
        if let Some(owner) = session.head.owner {
            self.by_life
                .entry(owner.life)
                .or_default()
                .insert(key.clone());
        }
        self.deadlines
            .extend(session.deadline_ms().map(|at_ms| (at_ms, key.clone())));
        self.sessions.insert(key, session);
    }

    fn set(&mut self, kind: char, key: &str, part: &mut Part, new: Part) {
        if *part != new {
            self.write(
                format!("{kind}{key}"),
                (!new.is_empty()).then(|| new.to_vec()),
            );
            *part = new;
        }
    }

    fn write_head(&mut self, key: &str, session: &Session) {
        self.write(format!("{HEAD}{key}"), Some(encode(&session.head).into()));
    }

    fn write(&mut self, key: String, value: Option<Vec<u8>>) {
        self.effects.push(Effect::Write { key, value });
    }
}

/// What one step has written.
#[derive(Default)]
struct Budget {
    sessions: usize,
    bytes: usize,
}

impl Budget {
    /// Whether the step has room for another session after this one.
    fn spend(&mut self, session: &Session) -> bool {
        self.sessions += 1;
        self.bytes += session.will.len();
        self.sessions < STEP_SESSIONS_MAX && self.bytes < STEP_BYTES_MAX
    }
}

fn due_key(key: &str, connection: u64) -> String {
    format!("{DUE_WILL}{connection:016x}{key}")
}

fn encode(value: &impl Serialize) -> Part {
    // These types always serialise.
    serde_json::to_vec(value).unwrap_or_default().into()
}

fn decode<T: DeserializeOwned>(part: &[u8]) -> Option<T> {
    (!part.is_empty()).then(|| serde_json::from_slice(part).ok())?
}
