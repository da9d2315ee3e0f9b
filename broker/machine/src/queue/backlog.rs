//! Messages that wait in line. Only those at either end are kept in full; what lies between is packed, and costs what
//! tells each message from the one before it: under a byte where sizes are equal and messages come in bursts.

mod block;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;

pub(super) use self::block::Block;
use super::Message;

/// Messages that are packed together, and kept in full at either end. Snapshots with larger blocks are refused, so
/// this is part of their format.
const BLOCK_MESSAGES: usize = 256;

/// First in, first out. Two are equal when they hold the same messages, however these are packed.
#[derive(Clone, Debug, Default)]
pub(super) struct Backlog {
    /// Empty only when all is.
    head: VecDeque<Message>,
    blocks: VecDeque<Block>,
    tail: Vec<Message>,
    /// When the message that was pushed last had been enqueued.
    last_ms: i64,
    /// Position and `enqueued_ms` of messages that are older than the one before them and than all behind them, as one is
    /// that was put back to the end. The oldest of all is the first of these, or the head.
    overtaken: VecDeque<(u64, i64)>,
}

/// Messages as they are kept.
pub(super) enum Stored<'a> {
    Full(&'a Message),
    Packed(&'a Block),
}

impl Backlog {
    #[inline]
    pub(super) fn push(&mut self, message: Message) {
        self.note_age(&message);
        if self.blocks.is_empty() && self.tail.is_empty() && self.head.len() < BLOCK_MESSAGES {
            self.head.push_back(message);
            return;
        }
        self.tail.push(message);
        if self.tail.len() == BLOCK_MESSAGES {
            self.blocks.extend(Block::pack(&self.tail));
            self.tail.clear();
        }
    }

    #[inline]
    pub(super) fn pop(&mut self) -> Option<Message> {
        let message = self.head.pop_front()?;
        self.overtaken
            .pop_front_if(|(at, _)| *at == message.position);
        if self.head.is_empty() {
            self.refill();
        }
        Some(message)
    }

    /// Takes a message out, wherever it is. The newest are found soonest.
    ///
    /// If it was older than the one before it, those behind it may count for [`Self::oldest_ms`] only at the head.
    pub(super) fn withdraw(&mut self, position: u64) -> Option<Message> {
        let is_it = |message: &Message| message.position == position;
        let message = if let Some(at) = self.tail.iter().position(is_it) {
            self.tail.remove(at)
        } else if let Some(at) = self.head.iter().position(is_it) {
            self.head.remove(at)?
        } else {
            self.withdraw_packed(position)?
        };
        self.overtaken.retain(|(at, _)| *at != position);
        self.refill();
        Some(message)
    }

    pub(super) fn head(&self) -> Option<&Message> {
        self.head.front()
    }

    /// When the oldest was enqueued.
    pub(super) fn oldest_ms(&self) -> Option<i64> {
        let head_ms = self.head()?.enqueued_ms;
        let overtaken = self.overtaken.front();
        Some(overtaken.map_or(head_ms, |(_, ms)| head_ms.min(*ms)))
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = Message> + '_ {
        let packed = self.blocks.iter().flat_map(Block::unpack);
        let head = self.head.iter().copied();
        head.chain(packed).chain(self.tail.iter().copied())
    }

    /// As [`Self::iter`], but nothing is unpacked.
    pub(super) fn stored(&self) -> impl Iterator<Item = Stored<'_>> {
        let head = self.head.iter().map(Stored::Full);
        let packed = self.blocks.iter().map(Stored::Packed);
        head.chain(packed).chain(self.tail.iter().map(Stored::Full))
    }

    #[inline]
    fn note_age(&mut self, message: &Message) {
        let enqueued_ms = message.enqueued_ms;
        if enqueued_ms < std::mem::replace(&mut self.last_ms, enqueued_ms) {
            let older = self.overtaken.partition_point(|(_, ms)| *ms < enqueued_ms);
            self.overtaken.truncate(older);
            self.overtaken.push_back((message.position, enqueued_ms));
        }
    }

    fn refill(&mut self) {
        if !self.head.is_empty() {
            return;
        }
        if let Some(block) = self.blocks.pop_front() {
            self.head = block.unpack().into();
        } else {
            // A backlog that was drained gives its memory back.
            self.blocks.shrink_to_fit();
            self.overtaken.shrink_to_fit();
            self.head.extend(std::mem::take(&mut self.tail));
        }
    }

    fn withdraw_packed(&mut self, position: u64) -> Option<Message> {
        let blocks = self.blocks.iter().enumerate().rev();
        let mut spanning = blocks.filter(|(_, block)| block.spans(position));
        let (at, withdrawn, left) = spanning.find_map(|(at, block)| {
            let mut messages = block.unpack();
            let found = messages.iter().position(|m| m.position == position)?;
            Some((at, messages.remove(found), messages))
        })?;
        self.blocks.remove(at);
        if let Some(block) = Block::pack(&left) {
            self.blocks.insert(at, block);
        }
        Some(withdrawn)
    }
}

impl PartialEq for Backlog {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}
