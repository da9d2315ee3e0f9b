//! What a user may do in one virtual host: RabbitMQ's permissions to configure, write and read, and those by
//! topic (`rabbit_auth_backend_internal`).
//!
//! Answers are remembered, so that whoever publishes to the same exchange again and again costs no regular
//! expression.

pub mod acl;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::metadata::user::{Granted, TopicPermission};
use crate::policy::{self, Source};

/// Names that each pattern remembers its answer to; a full memory is emptied.
const KNOWN_MAX: usize = 1_024;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Action {
    Configure,
    Write,
    Read,
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Configure => "configure",
            Self::Write => "write",
            Self::Read => "read",
        })
    }
}

/// The rights of one user in one virtual host.
#[derive(Debug)]
pub struct Rights {
    /// `None`: everything is allowed.
    names: Option<Patterns>,
    /// By exchange: to write, to read.
    topics: BTreeMap<Arc<str>, Patterns>,
}

#[derive(Debug)]
struct Patterns {
    configure: Pattern,
    write: Pattern,
    read: Pattern,
}

/// A topic's pattern for one user and virtual host, whose names may stand in it as `{username}` and `{vhost}`.
pub fn expand(pattern: &str, user: &str, vhost: &str) -> String {
    let pattern = pattern.replace("{username}", &regex::escape(user));
    pattern.replace("{vhost}", &regex::escape(vhost))
}

/// A pattern, and what it has answered.
#[derive(Debug, Default)]
struct Pattern {
    /// `None` matches nothing.
    regex: Option<policy::Pattern>,
    known: BTreeMap<Box<str>, bool>,
}

impl Rights {
    /// Without a permission a `trusted` user may do everything, another one nothing.
    pub fn new(user: &str, vhost: &str, granted: &Granted, trusted: bool) -> Self {
        Self::of_client(user, vhost, None, granted, trusted)
    }

    /// As [`Self::new`]. The patterns of topics may have `{client_id}` for the id of an MQTT client.
    pub fn of_client(
        user: &str,
        vhost: &str,
        client_id: Option<&str>,
        granted: &Granted,
        trusted: bool,
    ) -> Self {
        let plain = |source: &Source| Pattern::new(source, source);
        let names = match &granted.permission {
            Some(permission) => Some(Patterns {
                configure: plain(&permission.configure),
                write: plain(&permission.write),
                read: plain(&permission.read),
            }),
            None if trusted => None,
            None => Some(Patterns {
                configure: Pattern::default(),
                write: Pattern::default(),
                read: Pattern::default(),
            }),
        };
        let expand = |source: &Source| {
            let pattern = expand(source, user, vhost);
            let of_client = client_id.map(|id| pattern.replace("{client_id}", &regex::escape(id)));
            Pattern::new(source, &of_client.unwrap_or(pattern))
        };
        let topics = granted.topics.iter();
        let topics = topics.map(|(exchange, permission)| {
            let TopicPermission { write, read } = &**permission;
            let patterns = Patterns {
                configure: Pattern::default(),
                write: expand(write),
                read: expand(read),
            };
            (Arc::clone(exchange), patterns)
        });
        Self {
            names,
            topics: topics.collect(),
        }
    }

    /// May it do that with the queue or exchange of this name?
    pub fn allow(&mut self, action: Action, name: &str) -> bool {
        match &mut self.names {
            None => true,
            Some(patterns) => patterns.of(action).matches(name),
        }
    }

    /// May it publish or bind to this topic exchange by that routing key?
    pub fn allow_topic(&mut self, action: Action, exchange: &str, routing_key: &str) -> bool {
        match self.topics.get_mut(exchange) {
            None => true,
            Some(patterns) => patterns.of(action).matches(routing_key),
        }
    }
}

impl Patterns {
    fn of(&mut self, action: Action) -> &mut Pattern {
        match action {
            Action::Configure => &mut self.configure,
            Action::Write => &mut self.write,
            Action::Read => &mut self.read,
        }
    }
}

impl Pattern {
    /// An empty one matches the empty name only. Patterns were checked when they were set.
    fn new(source: &Source, pattern: &str) -> Self {
        let pattern = if pattern.is_empty() { "^$" } else { pattern };
        Self {
            regex: source.compile_as(pattern).ok(),
            known: BTreeMap::new(),
        }
    }

    /// A match that reaches the bound on steps denies.
    fn matches(&mut self, name: &str) -> bool {
        if let Some(matches) = self.known.get(name) {
            return *matches;
        }
        let regex = self.regex.as_ref();
        let matches = regex.is_some_and(|regex| regex.matches(name) == Ok(true));
        if self.known.len() >= KNOWN_MAX {
            self.known.clear();
        }
        self.known.insert(name.into(), matches);
        matches
    }
}
