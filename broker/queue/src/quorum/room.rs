//! How much of a topic may come into a queue now. Only the leader asks, so members need not agree on it.

use machine::queue::{Machine, Volume};

/// Messages that are ready in a queue of what its topic has, and bytes of them; the backlog stays in the topic.
const READY_MAX: u64 = 2_000;
const READY_BYTES_MAX: u64 = 8 << 20;

/// Bytes of messages after which a command takes no more.
const COMMAND_BYTES: u64 = 512 << 10;

/// For the messages of one command.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Room {
    messages: u64,
    /// Left of the queue's own limit: beyond it the queue would drop or refuse something.
    limit_bytes: u64,
    /// The last message may exceed it.
    command_bytes: u64,
    /// An empty queue takes one message of any size, which would else wait for ever.
    is_empty: bool,
}

impl Room {
    /// `None` while more than half of what the queue may get is ready. A recall leaves half of the queue's limits to
    /// publishers. Unconfirmed dead `letters` take room too.
    pub(super) fn of(machine: &Machine, letters: Volume, is_recall: bool) -> Option<Self> {
        let share = |limit: Option<u64>| match limit {
            Some(limit) if is_recall => limit.div_ceil(2),
            limit => limit.unwrap_or(u64::MAX),
        };
        let config = machine.config();
        let (limit, limit_bytes) = (share(config.length_max), share(config.length_bytes_max));
        let is_low = machine.ready_len() <= limit.min(READY_MAX) / 2
            && machine.ready_bytes() <= limit_bytes.min(READY_BYTES_MAX) / 2;
        // Records of parked keys would be refused: the topic keeps them, and what is behind them.
        if !is_low || machine.is_parking_full() {
            return None;
        }
        let (len, bytes) = machine.counted();
        let (len, bytes) = (len + letters.messages, bytes + letters.bytes);
        Some(Self {
            messages: limit
                .saturating_sub(len)
                .min(READY_MAX - machine.ready_len()),
            limit_bytes: limit_bytes.saturating_sub(bytes),
            command_bytes: COMMAND_BYTES,
            is_empty: len == 0,
        })
    }

    /// For an inbox with so many unwritten messages and bytes.
    pub(super) fn of_inbox(len: u64, bytes: u64) -> Option<Self> {
        (len <= READY_MAX / 2 && bytes <= READY_BYTES_MAX / 2).then(|| Self {
            messages: READY_MAX - len,
            limit_bytes: u64::MAX,
            command_bytes: COMMAND_BYTES,
            is_empty: len == 0,
        })
    }

    /// What is left when a message of so many bytes has come in; `None` when it does not fit.
    pub(super) fn after(self, bytes: usize) -> Option<Self> {
        let bytes = bytes as u64;
        let fits = self.command_bytes > 0 && (self.is_empty || bytes <= self.limit_bytes);
        fits.then_some(Self {
            messages: self.messages.checked_sub(1)?,
            limit_bytes: self.limit_bytes.saturating_sub(bytes),
            command_bytes: self.command_bytes.saturating_sub(bytes),
            is_empty: false,
        })
    }
}

#[cfg(test)]
mod tests;
