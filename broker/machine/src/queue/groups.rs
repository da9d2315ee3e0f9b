//! Messages that share a key (`x-group-key`): one of them is out at a time, and they go in order, over however many
//! consumers the queue has. One that comes back, or waits to be tried again, keeps the others of its key waiting.
//!
//! The machine knows a key by a number; 0 is that of messages without one.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::Machine;
use super::ready::Message;
use crate::routing::hash;

/// Messages that are looked at for one delivery, to find one whose key is free.
const LOOKED_AT_MAX: usize = 10_000;

/// What of a message its key is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum GroupKey {
    RoutingKey,
    /// A header with that name.
    Header(Arc<str>),
}

/// The number of a key.
pub fn group(key: &str) -> u64 {
    hash::text(key).max(1)
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Groups {
    open: BTreeMap<u64, Group>,
    len: u64,
    bytes: u64,
}

/// A key of which a message is on its way.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Group {
    /// The one that may be delivered, or is.
    pub(super) first: u64,
    /// In order.
    pub(super) behind: VecDeque<Message>,
}

impl Groups {
    /// Ready messages that wait for others of their key.
    pub(super) fn len(&self) -> u64 {
        self.len
    }

    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// When the oldest came in of those that are next of their keys.
    pub(super) fn oldest_ms(&self) -> Option<i64> {
        if self.len == 0 {
            return None;
        }
        let behind = self.open.values().filter_map(|group| group.behind.front());
        behind.map(|message| message.enqueued_ms).min()
    }

    pub(super) fn positions(&self) -> impl Iterator<Item = u64> + '_ {
        let behind = self.open.values().flat_map(|group| &group.behind);
        behind.map(|message| message.position)
    }

    pub(super) fn iter(&self) -> impl ExactSizeIterator<Item = (u64, &Group)> {
        self.open.iter().map(|(key, group)| (*key, group))
    }

    pub(super) fn restore(&mut self, key: u64, group: Group) {
        self.len += group.behind.len() as u64;
        let sizes = group.behind.iter().map(|message| u64::from(message.size));
        self.bytes += sizes.sum::<u64>();
        self.open.insert(key, group);
    }

    /// The message, if it may go now; otherwise it waits here.
    fn admit(&mut self, message: Message) -> Option<Message> {
        let Some(group) = self.open.get_mut(&message.group) else {
            let first = message.position;
            let behind = VecDeque::new();
            self.open.insert(message.group, Group { first, behind });
            return Some(message);
        };
        if group.first == message.position {
            return Some(message);
        }
        self.len += 1;
        self.bytes += u64::from(message.size);
        group.behind.push_back(message);
        None
    }

    /// A message is gone for good; the next of its key.
    fn close(&mut self, message: &Message) -> Option<Message> {
        let group = self.open.get_mut(&message.group)?;
        if group.first != message.position {
            return None;
        }
        let Some(next) = group.behind.pop_front() else {
            self.open.remove(&message.group);
            return None;
        };
        group.first = next.position;
        self.len -= 1;
        self.bytes -= u64::from(next.size);
        Some(next)
    }

    /// Ends the key of a message that is out; what waits behind it.
    pub(super) fn take(&mut self, key: u64) -> VecDeque<Message> {
        let behind = self.open.remove(&key).map(|group| group.behind);
        let behind = behind.unwrap_or_default();
        let sizes = behind.iter().map(|message| u64::from(message.size));
        self.bytes -= sizes.sum::<u64>();
        self.len -= behind.len() as u64;
        behind
    }

    /// Takes out the oldest message that waits here.
    pub(super) fn pop_oldest(&mut self) -> Option<Message> {
        let waiting = self.open.values_mut().filter_map(|group| {
            let oldest = group.behind.front()?.position;
            Some((oldest, &mut group.behind))
        });
        let (_, behind) = waiting.min_by_key(|(oldest, _)| *oldest)?;
        let message = behind.pop_front()?;
        self.len -= 1;
        self.bytes -= u64::from(message.size);
        Some(message)
    }

    /// Forgets what waits here, and each key whose message is not `out` either.
    pub(super) fn clear(&mut self, out: &BTreeSet<u64>) {
        self.open.retain(|_, group| out.contains(&group.first));
        for group in self.open.values_mut() {
            group.behind.clear();
        }
        (self.len, self.bytes) = (0, 0);
    }

    pub(super) fn withdraw(&mut self, position: u64) -> bool {
        for group in self.open.values_mut() {
            let mut behind = group.behind.iter();
            if let Some(at) = behind.position(|message| message.position == position)
                && let Some(message) = group.behind.remove(at)
            {
                self.len -= 1;
                self.bytes -= u64::from(message.size);
                return true;
            }
        }
        false
    }
}

impl Machine {
    /// The next message that may be delivered. `None` also at a message that `may_go` refuses.
    #[inline]
    pub(super) fn pop_ready(
        &mut self,
        may_go: impl Fn(&super::Consumers, &Message) -> bool,
    ) -> Option<Message> {
        for _ in 0..LOOKED_AT_MAX {
            if !may_go(&self.consumers, self.ready.head()?) {
                return None;
            }
            let message = self.ready.pop()?;
            if message.group == 0 {
                return Some(message);
            }
            if self.parking.follow(&message) {
                continue;
            }
            if let Some(message) = self.groups.admit(message) {
                return Some(message);
            }
        }
        None
    }

    /// `message` is gone for good, by whatever way: the next one of its key may go.
    #[inline]
    pub(super) fn gone(&mut self, message: &Message) {
        if message.group != 0
            && let Some(next) = self.groups.close(message)
        {
            self.ready.put_back(next);
        }
    }
}
