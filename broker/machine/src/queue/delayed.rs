//! Messages that nobody gets before their time: published with a delay, or come back to be tried again later.

use std::collections::BTreeMap;

use super::Machine;
use super::config::Kind;
use super::ready::{Message, NEVER};

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Delayed {
    /// By when they are due, then by position.
    by_due: BTreeMap<(i64, u64), Message>,
    bytes: u64,
}

impl Delayed {
    pub(super) fn add(&mut self, due_ms: i64, message: Message) {
        self.bytes += u64::from(message.size);
        self.by_due.insert((due_ms, message.position), message);
    }

    pub(super) fn len(&self) -> u64 {
        self.by_due.len() as u64
    }

    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    pub(super) fn next_ms(&self) -> i64 {
        let next = self.by_due.first_key_value();
        next.map_or(NEVER, |((due_ms, _), _)| *due_ms)
    }

    pub(super) fn positions(&self) -> impl Iterator<Item = u64> + '_ {
        self.by_due.values().map(|message| message.position)
    }

    /// With when they are due.
    pub(super) fn messages(&self) -> impl ExactSizeIterator<Item = (i64, &Message)> {
        let messages = self.by_due.iter();
        messages.map(|((due_ms, _), message)| (*due_ms, message))
    }

    pub(super) fn withdraw(&mut self, position: u64) -> bool {
        let mut keys = self.by_due.keys();
        let Some(key) = keys.find(|(_, at)| *at == position).copied() else {
            return false;
        };
        self.remove(key).is_some()
    }

    #[inline]
    fn pop_due(&mut self, now_ms: i64) -> Option<Message> {
        let (key, _) = self.by_due.first_key_value()?;
        let key = Some(*key).filter(|(due_ms, _)| *due_ms <= now_ms)?;
        self.remove(key)
    }

    fn remove(&mut self, key: (i64, u64)) -> Option<Message> {
        let message = self.by_due.remove(&key)?;
        self.bytes -= u64::from(message.size);
        Some(message)
    }
}

impl Machine {
    /// Makes ready what is due.
    #[inline]
    pub(super) fn release_due(&mut self, now_ms: i64) {
        while let Some(message) = self.delayed.pop_due(now_ms) {
            if message.redelivered && self.config.kind == Kind::Quorum {
                self.ready.put_first(message);
            } else {
                self.ready.put_back(message);
            }
        }
    }
}
