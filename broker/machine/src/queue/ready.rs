//! Ready messages in the order they are delivered.
//!
//! First `front` (returned to a quorum queue, in return order), then the lanes from the highest priority
//! down. In a lane, what came back to its original place precedes what was never delivered: it was taken
//! from the head.

use std::collections::BTreeMap;

use super::backlog::{Backlog, Stored};
use super::front::Front;

/// A deadline that never comes.
pub const NEVER: i64 = i64::MAX;

/// A message in full, as consumers hold it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Message {
    pub position: u64,
    /// Bytes that limits count.
    pub size: u32,
    pub enqueued_ms: i64,
    /// [`NEVER`] without TTL. A requeue keeps it.
    pub deadline_ms: i64,
    pub priority: u8,
    /// Deliveries that failed, of a quorum queue.
    pub delivery_count: u32,
    /// Deliveries that came back, failed or not, of a quorum queue.
    pub acquired_count: u32,
    pub redelivered: bool,
    /// See [`super::groups`].
    pub group: u64,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Ready {
    front: Front,
    /// From the highest priority down. Lanes appear with their first message and stay.
    lanes: Vec<Lane>,
    priority_max: u8,
    len: u64,
    bytes: u64,
    /// Messages with a TTL, so that queues without any never look for the expired.
    mortal: u64,
}

#[derive(Clone, Debug, Default, PartialEq)]
struct Lane {
    priority: u8,
    returned: BTreeMap<u64, Message>,
    fresh: Backlog,
}

impl Ready {
    pub(super) fn new(priority_max: u8) -> Self {
        Self {
            front: Front::default(),
            lanes: Vec::new(),
            priority_max,
            len: 0,
            bytes: 0,
            mortal: 0,
        }
    }

    pub(super) fn len(&self) -> u64 {
        self.len
    }

    pub(super) fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// A message that was never delivered (or, restored, may have been).
    #[inline]
    pub(super) fn push(&mut self, message: Message) {
        self.count_in(&message);
        self.lane(message.priority).fresh.push(message);
    }

    /// Back to its original place.
    pub(super) fn put_back(&mut self, message: Message) {
        self.count_in(&message);
        let lane = self.lane(message.priority);
        lane.returned.insert(message.position, message);
    }

    /// Behind what came back before, ahead of everything else.
    pub(super) fn put_first(&mut self, message: Message) {
        self.count_in(&message);
        self.front.push(message);
    }

    /// Behind everything of its priority.
    pub(super) fn put_last(&mut self, message: Message) {
        self.count_in(&message);
        self.lane(message.priority).fresh.push(message);
    }

    #[inline]
    pub(super) fn pop(&mut self) -> Option<Message> {
        let popped = match self.front.pop() {
            Some(message) => Some(message),
            None => self.lanes.iter_mut().find_map(Lane::pop),
        };
        popped.inspect(|message| self.count_out(message))
    }

    /// What [`Self::pop`] would give.
    #[inline]
    pub(super) fn head(&self) -> Option<&Message> {
        self.heads().next()
    }

    /// The messages and bytes that came back to a quorum queue.
    pub(super) fn front_volume(&self) -> (u64, u64) {
        self.front.volume()
    }

    /// As [`Self::pop`], but passes over those.
    pub(super) fn pop_behind_front(&mut self) -> Option<Message> {
        let popped = self.lanes.iter_mut().find_map(Lane::pop);
        popped.inspect(|message| self.count_out(message))
    }

    /// Takes a message out that was pushed and not taken since. Whether it was there.
    pub(super) fn withdraw(&mut self, position: u64) -> bool {
        let mut lanes = self.lanes.iter_mut();
        let withdrawn = lanes.find_map(|lane| lane.fresh.withdraw(position));
        if let Some(message) = &withdrawn {
            self.count_out(message);
        }
        withdrawn.is_some()
    }

    /// The first head that `dead` says yes to, taken out.
    #[inline]
    pub(super) fn pop_head_where(&mut self, dead: impl Fn(&Message) -> bool) -> Option<Message> {
        if self.mortal == 0 {
            return None;
        }
        let popped = if self.front.head().is_some_and(&dead) {
            self.front.pop()
        } else {
            let mut lanes = self.lanes.iter_mut();
            lanes.find(|lane| lane.head().is_some_and(&dead))?.pop()
        };
        popped.inspect(|message| self.count_out(message))
    }

    pub(super) fn next_deadline_ms(&self) -> i64 {
        if self.mortal == 0 {
            return NEVER;
        }
        self.heads()
            .map(|head| head.deadline_ms)
            .min()
            .unwrap_or(NEVER)
    }

    /// When the oldest of the heads came in.
    pub(super) fn head_ms(&self) -> Option<i64> {
        self.heads().map(|head| head.enqueued_ms).min()
    }

    pub(super) fn oldest_ms(&self) -> Option<i64> {
        let lanes = self.lanes.iter().filter_map(Lane::oldest_ms);
        lanes.chain(self.front.oldest_ms()).min()
    }

    pub(super) fn positions(&self) -> impl Iterator<Item = u64> + '_ {
        self.messages().map(|(_, message)| message.position)
    }

    /// Everything with where it waits, in the order of delivery.
    pub(super) fn messages(&self) -> impl Iterator<Item = (Place, Message)> + '_ {
        let front = self.front.iter().map(|message| (Place::Front, *message));
        let lanes = self.lanes.iter().flat_map(|lane| {
            let returned = lane.returned.values();
            let returned = returned.map(|message| (Place::Returned, *message));
            returned.chain(lane.fresh.iter().map(|message| (Place::Fresh, message)))
        });
        front.chain(lanes)
    }

    /// As [`Self::messages`], but nothing is unpacked.
    pub(super) fn stored(&self) -> impl Iterator<Item = (Place, Stored<'_>)> {
        let full = |place| move |message| (place, Stored::Full(message));
        let lanes = self.lanes.iter().flat_map(move |lane| {
            let returned = lane.returned.values().map(full(Place::Returned));
            returned.chain(lane.fresh.stored().map(|stored| (Place::Fresh, stored)))
        });
        self.front.iter().map(full(Place::Front)).chain(lanes)
    }

    pub(super) fn least_position(&self) -> Option<u64> {
        let least = self.stored().map(|(_, stored)| match stored {
            Stored::Full(message) => message.position,
            Stored::Packed(block) => block.least_position(),
        });
        least.min()
    }

    pub(super) fn clear(&mut self) {
        *self = Self::new(self.priority_max);
    }

    fn heads(&self) -> impl Iterator<Item = &Message> {
        let lanes = self.lanes.iter().filter_map(Lane::head);
        self.front.head().into_iter().chain(lanes)
    }

    #[inline]
    fn lane(&mut self, priority: u8) -> &mut Lane {
        let priority = priority.min(self.priority_max);
        let at = self.lanes.partition_point(|lane| lane.priority > priority);
        if self
            .lanes
            .get(at)
            .is_none_or(|lane| lane.priority != priority)
        {
            let lane = Lane {
                priority,
                ..Lane::default()
            };
            // Most queues have one.
            self.lanes.reserve_exact(1);
            self.lanes.insert(at, lane);
        }
        &mut self.lanes[at]
    }

    #[inline]
    fn count_in(&mut self, message: &Message) {
        self.len += 1;
        self.bytes += u64::from(message.size);
        self.mortal += u64::from(message.deadline_ms != NEVER);
    }

    #[inline]
    fn count_out(&mut self, message: &Message) {
        self.len -= 1;
        self.bytes -= u64::from(message.size);
        self.mortal -= u64::from(message.deadline_ms != NEVER);
    }
}

/// Where a ready message waits; a snapshot keeps it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Place {
    Front,
    Returned,
    Fresh,
}

impl Lane {
    #[inline]
    fn pop(&mut self) -> Option<Message> {
        if self.returned.is_empty() {
            return self.fresh.pop();
        }
        self.returned.pop_first().map(|(_, message)| message)
    }

    fn head(&self) -> Option<&Message> {
        let returned = self.returned.values().next();
        returned.or_else(|| self.fresh.head())
    }

    /// Positions ascend with time, so of what has come back the first is the oldest.
    fn oldest_ms(&self) -> Option<i64> {
        let returned = self.returned.values().next();
        let returned_ms = returned.map(|message| message.enqueued_ms);
        returned_ms.into_iter().chain(self.fresh.oldest_ms()).min()
    }
}
