//! Ends what is due, and what has lost its broker or its virtual host, in steps of bounded size.

use std::collections::BTreeSet;

use super::{Effect, Session, Table};
use crate::sessions::state::{Registration, split};

/// Sessions that one step ends, so that its records stay within a batch.
const STEP_SESSIONS_MAX: usize = 256;
const STEP_BYTES_MAX: usize = 256 << 10;

impl Table {
    pub(in crate::sessions) fn next_deadline_ms(&self) -> Option<i64> {
        self.deadlines.first().map(|(at_ms, _)| *at_ms)
    }

    /// Sends the wills and ends the sessions that are due, as many as fit a step.
    pub(in crate::sessions) fn elapse(&mut self, now_ms: i64) {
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
    pub(in crate::sessions) fn drop_owners(
        &mut self,
        serves: impl Fn(Registration) -> bool,
        now_ms: i64,
    ) -> bool {
        let Some(registration) = self
            .by_registration
            .keys()
            .copied()
            .find(|registration| !serves(*registration))
        else {
            return false;
        };
        let (mut budget, mut connections) = (Budget::default(), Vec::new());
        while let Some(key) = self
            .by_registration
            .get(&registration)
            .and_then(BTreeSet::first)
            .cloned()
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
        self.effects.push(Effect::Evict {
            registration,
            connections,
        });
        true
    }

    /// Forgets some sessions of a deleted virtual host, without their wills.
    pub(in crate::sessions) fn drop_scopes(&mut self, exists: impl Fn(&str) -> bool) {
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
}

/// Counts the writes of one step.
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
