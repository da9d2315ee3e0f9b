//! Fences the late writes of a session's former connections and wills.
//!
//! A writer takes a fencing token, then confirms that it still speaks for its session, and then writes under that token. Each token
//! ends the session's earlier one. So a write that was delayed anywhere cannot replace a later write of the same client.

use std::collections::HashMap;
use std::hash::BuildHasher as _;

use serde::{Deserialize, Serialize};

/// At this number all tokens are forgotten, and each writer takes a new one. They fill 9 MB.
const TOKENS_MAX: usize = 450_000;

/// Holds only at the coordinator that gave it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Token {
    /// The hash of the session's key. Each coordinator has its own random hash function.
    session: u64,
    number: u64,
}

#[derive(Debug, Default)]
pub(super) struct Tokens {
    /// The number of each session's latest token.
    latest: HashMap<u64, u64>,
    count: u64,
}

impl Tokens {
    pub(super) fn take(&mut self, session: &str) -> Token {
        if self.latest.len() >= TOKENS_MAX {
            self.latest.clear();
        }
        self.count += 1;
        let (session, number) = (self.latest.hasher().hash_one(session), self.count);
        self.latest.insert(session, number);
        Token { session, number }
    }

    pub(super) fn holds(&self, token: Token) -> bool {
        self.latest.get(&token.session) == Some(&token.number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_latest_token_of_each_session_holds() {
        let mut tokens = Tokens::default();
        let taken = ["a", "b", "a"].map(|session| tokens.take(session));
        assert_eq!(taken.map(|token| tokens.holds(token)), [false, true, true]);
    }

    #[test]
    fn the_token_of_another_coordinator_does_not_hold() {
        let (mut former, mut present) = (Tokens::default(), Tokens::default());
        let late = former.take("a");
        present.take("a");
        assert!(!present.holds(late));
    }

    #[test]
    fn a_forgotten_token_never_holds_again() {
        let mut tokens = Tokens::default();
        let first = tokens.take("a");
        for session in 0..TOKENS_MAX {
            tokens.take(&session.to_string());
        }
        assert!(tokens.latest.len() < TOKENS_MAX);
        tokens.take("a");
        assert!(!tokens.holds(first));
    }
}
