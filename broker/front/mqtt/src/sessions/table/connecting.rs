//! A CONNECT: whether the table admits it, how it takes its session, and how it is undone.

use std::sync::Arc;

use super::records::{IN_FLIGHT, SUBSCRIPTIONS, WILL, decode};
use super::{Effect, Head, Part, Session, Table};
use crate::sessions::state::{Claim, Owner, Previous, Reply};

impl Table {
    /// Has the rights of a client checked before it takes a session that may be another user's.
    pub(super) fn answer_stranger(
        &self,
        key: &str,
        claim: &Claim,
        clean_start: bool,
        now_ms: i64,
    ) -> Option<Reply> {
        let session = self.sessions.get(key)?;
        let has_user = session.head.user.is_some();
        if claim.is_checked
            || self.has_expired(session, now_ms)
            || (has_user && session.head.user == claim.user)
        {
            return None;
        }
        let subscriptions: Vec<_> = match clean_start {
            true => Vec::new(),
            false => decode(&session.subscriptions).unwrap_or_default(),
        };
        (has_user || !subscriptions.is_empty()).then_some(Reply::Foreign {
            has_user,
            subscriptions,
        })
    }

    pub(super) fn has_expired(&self, session: &Session, now_ms: i64) -> bool {
        let can_expire = !self.is_held || session.head.expiry_s == 0;
        can_expire && session.head.ends_at_ms.is_some_and(|at_ms| at_ms <= now_ms)
    }

    /// The answer to a CONNECT that changes nothing.
    pub(super) fn answer_early(
        &self,
        key: &str,
        (owner, expiry_s): (Owner, u32),
        displaces: impl Fn(Owner) -> bool,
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
            Some(present) if !displaces(present) => Some(Reply::InUse(present)),
            // A late repeat, after the connection has ended.
            None if session.head.connection == owner.connection => Some(Reply::Fenced),
            // Known sessions have room beyond the limit, so that new ones do not lock them out.
            _ => (will_bytes > 0 && self.bytes + will_bytes > 2 * self.limits.bytes_max)
                .then_some(Reply::Full),
        }
    }

    pub(super) fn connect(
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
                registration: former.registration,
                connections: vec![former.connection],
            });
        }
        let has_ended = clean_start || self.has_expired(&session, now_ms);
        if has_ended || session.head.will_at_ms.is_some_and(|at_ms| at_ms <= now_ms) {
            self.send_will(key, &mut session);
        }
        if has_ended {
            self.set(
                SUBSCRIPTIONS,
                key,
                &mut session.subscriptions,
                Part::default(),
            );
            self.set(IN_FLIGHT, key, &mut session.in_flight, Part::default());
            session.shared_marks = Box::default();
        } else {
            head.is_resumed = head.is_resumed.map(|_| true);
            head.is_unsaved = head.is_resumed.is_none() || session.head.is_unsaved;
            head.former_expiry_s = session.head.expiry_s;
            head.former_ends_at_ms = session.head.ends_at_ms;
            if head.is_resumed.is_some() && head.user != session.head.user {
                head.former_user = Some(session.head.user.take().unwrap_or_default());
            }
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

    /// Leaves the session as it was before its owner's CONNECT.
    pub(super) fn withdraw(&mut self, key: &str, session: &mut Session, now_ms: i64) {
        let (will, will_at_ms) = session
            .cancelled_will
            .take()
            .map(|cancelled| *cancelled)
            .unzip();
        self.set(WILL, key, &mut session.will, will.unwrap_or_default());
        let head = &mut session.head;
        if let Some(former) = head.former_user.take() {
            head.user = (!former.is_empty()).then_some(former);
        }
        (head.owner, head.expiry_s, head.will_at_ms) = (None, head.former_expiry_s, will_at_ms);
        head.ends_at_ms = if head.expiry_s == 0 {
            Some(now_ms)
        } else {
            head.former_ends_at_ms
        };
        self.write_head(key, session);
    }
}
