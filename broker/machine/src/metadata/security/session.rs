//! Sessions of the web console. The metadata has only the hash of each token.

use std::sync::Arc;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

const PER_USER_MAX: usize = 20;
const TOTAL_MAX: usize = 10_000;

/// By the hash of the token.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Sessions(OrdMap<Arc<str>, Session>);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Session {
    pub user: Arc<str>,
    /// A keyed hash of the user's credentials and tags at the login. The session is void when they change.
    pub fingerprint: Arc<str>,
    pub expiry_ms: i64,
}

impl Sessions {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn get(&self, digest: &str, now_ms: i64) -> Option<&Session> {
        self.0
            .get(digest)
            .filter(|session| session.expiry_ms > now_ms)
    }

    /// Whether a new session of this user would end another one.
    pub fn is_full_for(&self, user: &str, now_ms: i64) -> bool {
        let open = || self.0.values().filter(|known| known.expiry_ms > now_ms);
        open().count() >= TOTAL_MAX
            || open().filter(|known| *known.user == *user).count() >= PER_USER_MAX
    }

    /// At a limit, the session that expires first makes room.
    pub fn open(&mut self, digest: Arc<str>, session: Session, now_ms: i64) {
        self.close_all(|known| known.expiry_ms <= now_ms);
        self.make_room(PER_USER_MAX, |known| known.user == session.user);
        self.make_room(TOTAL_MAX, |_| true);
        self.0.insert(digest, session);
    }

    pub fn close(&mut self, digest: &str) {
        self.0.remove(digest);
    }

    pub(super) fn close_all(&mut self, is_over: impl Fn(&Session) -> bool) {
        for (digest, session) in &self.0.clone() {
            if is_over(session) {
                self.close(digest);
            }
        }
    }

    fn make_room(&mut self, limit: usize, counts: impl Fn(&Session) -> bool) {
        let counted = || self.0.iter().filter(|(_, known)| counts(known));
        if counted().count() >= limit
            && let Some((first, _)) = counted().min_by_key(|(_, known)| known.expiry_ms)
        {
            self.close(&Arc::clone(first));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn session(user: &str, expiry_ms: i64) -> Session {
        Session {
            user: user.into(),
            fingerprint: "".into(),
            expiry_ms,
        }
    }

    #[test]
    fn the_twenty_first_session_of_a_user_ends_only_its_first() {
        let mut sessions = Sessions::default();
        sessions.open("other".into(), session("b", 50), 0);
        for n in 0..21 {
            sessions.open(n.to_string().into(), session("a", 100 + n), 0);
        }
        assert_eq!(
            ["0", "1", "20", "other"].map(|digest| sessions.get(digest, 0).is_some()),
            [false, true, true, true]
        );
    }

    #[test]
    fn an_expired_session_is_refused_and_the_next_login_removes_it() {
        let mut sessions = Sessions::default();
        sessions.open("old".into(), session("a", 10), 0);
        assert!(sessions.get("old", 9).is_some() && sessions.get("old", 10).is_none());
        sessions.open("new".into(), session("b", 20), 10);
        assert_eq!(sessions.0.len(), 1);
    }
}
