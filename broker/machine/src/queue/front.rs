//! What came back to a quorum queue and goes ahead of the rest: first in, first out.

use std::collections::VecDeque;

use super::ready::Message;

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Front {
    messages: VecDeque<Message>,
    /// When the oldest came in, then the oldest behind that one, and so on: they do not come back in the order
    /// in which they came in.
    oldest_ms: VecDeque<i64>,
    bytes: u64,
}

impl Front {
    pub(super) fn push(&mut self, message: Message) {
        let came_ms = message.enqueued_ms;
        while self.oldest_ms.pop_back_if(|ms| *ms > came_ms).is_some() {}
        self.oldest_ms.push_back(came_ms);
        self.bytes += u64::from(message.size);
        self.messages.push_back(message);
    }

    #[inline]
    pub(super) fn pop(&mut self) -> Option<Message> {
        let message = self.messages.pop_front()?;
        self.oldest_ms.pop_front_if(|ms| *ms == message.enqueued_ms);
        self.bytes -= u64::from(message.size);
        Some(message)
    }

    /// Messages and bytes.
    pub(super) fn volume(&self) -> (u64, u64) {
        (self.messages.len() as u64, self.bytes)
    }

    pub(super) fn head(&self) -> Option<&Message> {
        self.messages.front()
    }

    pub(super) fn oldest_ms(&self) -> Option<i64> {
        self.oldest_ms.front().copied()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Message> + '_ {
        self.messages.iter()
    }
}
