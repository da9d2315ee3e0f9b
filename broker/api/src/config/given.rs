//! What is given to brokers in their file, against the catalogue: every value of a known key is of its type
//! and in its range, and a key that nobody knows is told. For the broker that starts and for whoever writes
//! its file.

use super::{Catalogue, Refused, Scope, protection};

/// Keys of our own begin with this: one that nobody knows is a mistake. Others may be meant for a part of
/// Kafka that is not here, or for a plug-in.
pub(super) const OWN: &str = "millrace.";
/// A name that differs in more letters is another name.
const TYPOS_MAX: usize = 3;

/// A key without effect: one that the catalogue does not have, or one of Kafka's that no broker reads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unknown {
    pub key: String,
    /// The key that was perhaps meant. Always `None` for a key of the catalogue.
    pub nearest: Option<&'static str>,
}

impl Catalogue {
    /// Whether `key=value` can be in a file of these keys. `Some`: it can, and nothing reads it.
    ///
    /// # Errors
    /// A value that the key cannot have; a key of our own that there is not; a request for a protection that
    /// brokers do not provide.
    pub fn check_given(&self, key: &str, value: &str) -> Result<Option<Unknown>, Refused> {
        let is_broker = self.scope == Scope::Broker;
        if let Some(protection) = protection::unsupported(key, value).filter(|_| is_broker) {
            let name = key.to_owned();
            return Err(Refused::Unprotected { name, protection });
        }
        let unprefixed = protection::unprefixed(key).filter(|_| is_broker);
        if let Some(definition) = self.get(unprefixed.unwrap_or(key)) {
            definition.check(value)?;
            let is_ignored = self.scope == Scope::Broker && !definition.has_effect();
            return Ok(is_ignored.then(|| Unknown {
                key: key.to_owned(),
                nearest: None,
            }));
        }
        let nearest = self.nearest(key);
        if key.starts_with(OWN) {
            return Err(Refused::Misnamed {
                name: key.to_owned(),
                advice: nearest.map_or_else(
                    || "remove it".to_owned(),
                    |nearest| format!("write {nearest} or remove it"),
                ),
            });
        }
        Ok(Some(Unknown {
            key: key.to_owned(),
            nearest,
        }))
    }

    /// Refuses a key that asks for encryption, authentication or authorization, for a caller that cannot obey it.
    ///
    /// # Errors
    /// [`Refused::NotInFile`].
    pub fn check_protection(&self, key: &str, value: &str) -> Result<(), Refused> {
        match protection::asked_for(key, value) {
            Some(protection) if self.scope == Scope::Broker => Err(Refused::NotInFile {
                name: key.to_owned(),
                protection,
            }),
            _ => Ok(()),
        }
    }

    fn nearest(&self, key: &str) -> Option<&'static str> {
        let letters = key.chars().count();
        let distances = self
            .public()
            // The distance is at least the difference in length, so a very long key costs no comparison.
            .filter(|known| known.name.len().abs_diff(letters) <= TYPOS_MAX)
            .map(|known| (distance(known.name, key), known.name));
        let (typos, name) = distances.min()?;
        (typos <= TYPOS_MAX).then_some(name)
    }
}

/// Letters to insert, remove or change to make one of the other (Levenshtein).
pub(crate) fn distance(one: &str, other: &str) -> usize {
    let other: Vec<char> = other.chars().collect();
    let mut row: Vec<usize> = (0..=other.len()).collect();
    for (i, a) in one.chars().enumerate() {
        let mut before = i;
        let mut left = i + 1;
        for (cell, b) in row.iter_mut().skip(1).zip(&other) {
            let change = before + usize::from(a != *b);
            before = *cell;
            left = change.min(before + 1).min(left + 1);
            *cell = left;
        }
        if let Some(first) = row.first_mut() {
            *first = i + 1;
        }
    }
    row.last().copied().unwrap_or(0)
}
