//! The sessions of one partition. Pure: it takes commands and the time, and returns effects.

mod connecting;
mod describing;
mod expiry;
mod records;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::state::{Command, InFlight, Owner, Previous, Registration, Reply, Will};
use crate::config::FOR_EVER;
use crate::subscriptions::Subscription;
use records::{IN_FLIGHT, SUBSCRIPTIONS, WILL, decode, due_key, encode};

/// How long an expired session is remembered. Its queue expires by itself, and must not be taken for a session until then.
const EXPIRED_MS: i64 = 60_000;

/// The memory of a session, apart from its key and its encoded parts.
const SESSION_BYTES: usize = 400;

#[derive(Clone, Copy, Debug)]
pub(super) struct Limits {
    /// Counts only the sessions that have an expiry.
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
    Evict {
        registration: Registration,
        connections: Vec<u64>,
    },
}

#[derive(Debug)]
pub(super) struct Table {
    limits: Limits,
    sessions: BTreeMap<Arc<str>, Session>,
    due_wills: BTreeMap<(Arc<str>, u64), Part>,
    by_registration: BTreeMap<Registration, BTreeSet<Arc<str>>>,
    deadlines: BTreeSet<(i64, Arc<str>)>,
    /// The sessions that have marks of shared messages.
    sharing: BTreeSet<Arc<str>>,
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
    in_flight: Part,
    /// Decoded from `in_flight`.
    shared_marks: Box<[u64]>,
    will: Part,
    /// The delayed will that the last CONNECT has cancelled, and its time. It counts again if that CONNECT fails.
    cancelled_will: Option<Box<(Part, i64)>>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Head {
    owner: Option<Owner>,
    /// The number of the last owner.
    connection: u64,
    /// The user of the last owner. Needs level 11.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    user: Option<Box<str>>,
    /// The user before the last CONNECT, if that has changed it. Empty for a session that had none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    former_user: Option<Box<str>>,
    /// Whether the owner resumed the session, kept for a repeated CONNECT. `None`: there was no record.
    is_resumed: Option<bool>,
    /// The session began without a record, and has saved no subscriptions yet.
    is_unsaved: bool,
    expiry_s: u32,
    /// The expiry before the last CONNECT. 0 for a session that began with it.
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
        SESSION_BYTES
            + key.len()
            + self.head.user.as_deref().map_or(0, str::len)
            + self.head.former_user.as_deref().map_or(0, str::len)
            + self.subscriptions.len()
            + self.in_flight.len()
            + size_of_val(&*self.shared_marks)
            + self.will.len()
    }

    fn previous(&self) -> Previous {
        match self.head.is_resumed {
            Some(true) if self.head.is_unsaved => {
                Previous::Unsaved(decode(&self.in_flight).unwrap_or_default())
            }
            Some(true) => Previous::Resumed {
                subscriptions: decode(&self.subscriptions).unwrap_or_default(),
                in_flight: decode(&self.in_flight).unwrap_or_default(),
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
            by_registration: BTreeMap::new(),
            deadlines: BTreeSet::new(),
            sharing: BTreeSet::new(),
            lasting: 0,
            is_held: false,
            bytes: 0,
            effects: Vec::new(),
        }
    }

    pub(super) fn take_effects(&mut self) -> Vec<Effect> {
        std::mem::take(&mut self.effects)
    }

    /// Builds the indexes and sends the due wills. Call it after the last [`Self::load`].
    pub(super) fn lead(&mut self) {
        for (key, mut session) in std::mem::take(&mut self.sessions) {
            if let Some(in_flight) = decode::<InFlight>(&session.in_flight) {
                session.shared_marks = in_flight.sent.shared_marks.into();
            }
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
                evicted,
                claim,
            } => {
                if let Some(claim) = &claim
                    && let Some(reply) = self.answer_stranger(key, claim, clean_start, now_ms)
                {
                    return reply;
                }
                let will = will.as_ref().map(encode).unwrap_or_default();
                let displaces =
                    |present: Owner| is_forced && evicted.is_none_or(|of| of == present.connection);
                if let Some(reply) =
                    self.answer_early(key, (owner, expiry_s), displaces, will.len())
                {
                    return reply;
                }
                let head = Head {
                    owner: Some(owner),
                    connection: owner.connection,
                    user: claim.and_then(|claim| claim.user),
                    expiry_s,
                    ..Head::default()
                };
                Reply::Connected(self.connect(key, head, clean_start, will, now_ms))
            }
            Command::Save {
                connection,
                subscriptions,
                in_flight,
                user,
            } => self.with_owned(key, connection, |table, session| {
                if session.head.user.is_none() && user.is_some() {
                    session.head.user = user;
                    table.write_head(key, session);
                }
                table.save(key, session, subscriptions, in_flight)
            }),
            Command::Disconnect {
                connection,
                expiry_s,
                sends_will,
                in_flight,
                user,
            } => self.with_owned(key, connection, |table, session| {
                session.head.user = session.head.user.take().or(user);
                table.save(key, session, None, in_flight);
                if !sends_will {
                    table.set(WILL, key, &mut session.will, Part::default());
                }
                session.head.expiry_s = expiry_s;
                table.disconnect(key, session, now_ms);
                Reply::Done
            }),
            Command::DiscardWill { connection } => {
                self.with_owned(key, connection, |table, session| {
                    table.set(WILL, key, &mut session.will, Part::default());
                    Reply::Done
                })
            }
            Command::Withdraw { connection } => {
                self.with_owned(key, connection, |table, session| {
                    table.withdraw(key, session, now_ms);
                    Reply::Done
                })
            }
            Command::FindTaken { marks } => {
                let asked = BTreeSet::from_iter(marks);
                let sessions = self.sharing.iter().filter_map(|key| self.sessions.get(key));
                let taken = sessions.flat_map(|session| session.shared_marks.iter().copied());
                Reply::Taken(taken.filter(|mark| asked.contains(mark)).collect())
            }
            Command::List {
                prefix,
                after,
                limit,
            } => Reply::Listed(self.list(&prefix, after.as_deref(), limit, now_ms)),
            Command::Describe => Reply::Described(self.describe(key, now_ms).map(Box::new)),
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

    fn save(
        &mut self,
        key: &str,
        session: &mut Session,
        subscriptions: Option<Vec<Subscription>>,
        in_flight: Option<InFlight>,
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
        if let Some(in_flight) = in_flight {
            let part = if in_flight.is_empty() {
                Part::default()
            } else {
                encode(&in_flight)
            };
            if part.len() > session.in_flight.len()
                && self.bytes + part.len() > 2 * self.limits.bytes_max
            {
                return Reply::Full;
            }
            self.set(IN_FLIGHT, key, &mut session.in_flight, part);
            session.shared_marks = in_flight.sent.shared_marks.into();
        }
        Reply::Done
    }

    /// The session has lost its owner. [`Self::elapse`] sends the will and ends the session, also if that is due at once.
    fn disconnect(&mut self, key: &str, session: &mut Session, now_ms: i64) {
        let after = |seconds: u32| now_ms + i64::from(seconds) * 1_000;
        session.cancelled_will = None;
        let head = &mut session.head;
        (head.owner, head.former_user) = (None, None);
        head.ends_at_ms = (head.expiry_s != FOR_EVER).then(|| after(head.expiry_s));
        head.will_at_ms =
            decode::<Will>(&session.will).map(|will| after(will.delay_s.min(head.expiry_s)));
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
        self.sharing.remove(&key);
        self.lasting -= usize::from(session.head.expiry_s > 0);
        if let Some(owner) = session.head.owner
            && let Some(keys) = self.by_registration.get_mut(&owner.registration)
            && keys.remove(&key)
            && keys.is_empty()
        {
            self.by_registration.remove(&owner.registration);
        }
        if let Some(at_ms) = session.deadline_ms() {
            self.deadlines.remove(&(at_ms, key));
        }
        Some(session)
    }

    fn put(&mut self, key: Arc<str>, session: Session) {
        self.bytes += session.bytes(&key);
        if !session.shared_marks.is_empty() {
            self.sharing.insert(key.clone());
        }
        self.lasting += usize::from(session.head.expiry_s > 0);
        if let Some(owner) = session.head.owner {
            self.by_registration
                .entry(owner.registration)
                .or_default()
                .insert(key.clone());
        }
        self.deadlines
            .extend(session.deadline_ms().map(|at_ms| (at_ms, key.clone())));
        self.sessions.insert(key, session);
    }
}
