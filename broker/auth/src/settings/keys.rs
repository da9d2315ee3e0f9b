//! Looks keys up with Kafka's listener prefixes, and remembers which were read.

use std::cell::RefCell;
use std::collections::BTreeSet;

use broker_config::{Config, Problem};

pub(super) struct Keys<'a> {
    pub(super) config: &'a Config,
    read: RefCell<BTreeSet<String>>,
}

/// The keys as one listener sees them.
#[derive(Clone, Copy)]
pub(super) struct Scoped<'a> {
    keys: &'a Keys<'a>,
    listener: &'a str,
    mechanism: Option<&'a str>,
}

impl<'a> Keys<'a> {
    pub(super) fn new(config: &'a Config) -> Self {
        Self {
            config,
            read: RefCell::default(),
        }
    }

    /// An empty value counts as none.
    pub(super) fn get(&self, key: &str) -> Option<&'a str> {
        self.read.borrow_mut().insert(key.to_owned());
        self.config
            .setting(key)
            .map(str::trim)
            .filter(|value| !value.is_empty())
    }

    pub(super) fn is_true(&self, key: &str) -> bool {
        self.get(key)
            .is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    pub(super) fn lists(&self, key: &str, name: &str) -> bool {
        items(self.get(key)).any(|item| item.eq_ignore_ascii_case(name))
    }

    pub(super) fn was_read(&self, key: &str) -> bool {
        self.read.borrow().contains(key)
    }

    pub(super) fn of(&'a self, listener: &'a str) -> Scoped<'a> {
        Scoped {
            keys: self,
            listener,
            mechanism: None,
        }
    }
}

impl<'a> Scoped<'a> {
    pub(super) fn for_mechanism(self, mechanism: &'a str) -> Self {
        Self {
            mechanism: Some(mechanism),
            ..self
        }
    }

    pub(super) fn prefixed(self, key: &str) -> String {
        format!("listener.name.{}.{key}", self.listener.to_ascii_lowercase())
    }

    /// The most specific key that is set, and its value.
    pub(super) fn entry(self, key: &str) -> Option<(String, &'a str)> {
        let of_mechanism = self
            .mechanism
            .map(|name| self.prefixed(&format!("{}.{key}", name.to_ascii_lowercase())));
        let candidates = of_mechanism
            .into_iter()
            .chain([self.prefixed(key), key.to_owned()]);
        // Reads every candidate, so that a key which a more specific one overrides still counts as read.
        let set: Vec<_> = candidates
            .filter_map(|key| Some((self.keys.get(&key)?, key)))
            .collect();
        set.into_iter().next().map(|(value, key)| (key, value))
    }

    pub(super) fn get(self, key: &str) -> Option<&'a str> {
        self.entry(key).map(|(_, value)| value)
    }

    /// Only the key with this listener's prefix.
    pub(super) fn own(self, key: &str) -> Option<&'a str> {
        self.keys.get(&self.prefixed(key))
    }

    /// Names the key that the value came from.
    pub(super) fn refused(self, key: &str, reason: impl Into<String>) -> Problem {
        refused(
            &self
                .entry(key)
                .map_or_else(|| key.to_owned(), |(key, _)| key),
            reason,
        )
    }
}

pub(super) fn items(list: Option<&str>) -> impl Iterator<Item = &str> {
    list.unwrap_or_default()
        .split(',')
        .map(str::trim)
        .filter(|item| !item.is_empty())
}

pub(super) fn refused(key: &str, reason: impl Into<String>) -> Problem {
    Problem::Security {
        key: key.to_owned(),
        reason: reason.into(),
    }
}
