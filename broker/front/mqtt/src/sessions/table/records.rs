//! The records in which a table stores its sessions.
//!
//! A session has up to four records, so that a step of QoS 2 does not write the subscriptions or the will again. A record's
//! key is a letter for its kind and the session's key. A will that is due has a record of its own until it is sent.

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{Effect, Part, Session, Table};

const HEAD: char = 'h';
pub(super) const SUBSCRIPTIONS: char = 's';
pub(super) const IN_FLIGHT: char = 'f';
pub(super) const WILL: char = 'w';
/// Followed by the connection's number in 16 hexadecimal digits.
const DUE_WILL: char = 'd';

impl Table {
    /// Applies a stored record. `None` if it is not one of this table.
    pub(in crate::sessions) fn load(&mut self, key: &str, value: Option<&[u8]>) -> Option<()> {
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
                (IN_FLIGHT, _) => session.in_flight = part,
                (WILL, _) => session.will = part,
                _ => return None,
            }
        }
        Some(())
    }

    pub(super) fn erase(&mut self, key: &str, mut session: Session) {
        for (kind, part) in [
            (SUBSCRIPTIONS, &mut session.subscriptions),
            (IN_FLIGHT, &mut session.in_flight),
            (WILL, &mut session.will),
        ] {
            self.set(kind, key, part, Part::default());
        }
        self.write(format!("{HEAD}{key}"), None);
    }

    pub(super) fn set(&mut self, kind: char, key: &str, part: &mut Part, new: Part) {
        if *part != new {
            self.write(
                format!("{kind}{key}"),
                (!new.is_empty()).then(|| new.to_vec()),
            );
            *part = new;
        }
    }

    pub(super) fn write_head(&mut self, key: &str, session: &Session) {
        self.write(format!("{HEAD}{key}"), Some(encode(&session.head).into()));
    }

    pub(super) fn write(&mut self, key: String, value: Option<Vec<u8>>) {
        self.effects.push(Effect::Write { key, value });
    }
}

pub(super) fn due_key(key: &str, connection: u64) -> String {
    format!("{DUE_WILL}{connection:016x}{key}")
}

pub(super) fn encode(value: &impl Serialize) -> Part {
    // These types always serialise.
    serde_json::to_vec(value).unwrap_or_default().into()
}

pub(super) fn decode<T: DeserializeOwned>(part: &[u8]) -> Option<T> {
    (!part.is_empty()).then(|| serde_json::from_slice(part).ok())?
}
