//! The unconfirmed dead letters of one queue, and when they make it refuse publishes. Pure.
//!
//! With `at-least-once` they count against the length limits at once, as in RabbitMQ. Otherwise they have left the
//! queue, and count only while the oldest is overdue. A letter never makes the queue drop a message.

#[cfg(test)]
mod tests;

use imbl::OrdMap;
use machine::metadata::image::Queue;
use machine::queue::{Machine, Overflow, Reason, Volume};

use super::is_at_least_once;
use crate::pack::Packed;

/// Longer than a destination takes to elect a leader.
const OVERDUE_AFTER_SECONDS: i64 = 10;

#[derive(Clone, Debug, Default)]
pub(crate) struct Tally {
    all: Volume,
    /// Those that a length limit has pushed out. Every publish to a full `drop-head` queue makes one.
    pushed_out: Volume,
    /// The number of letters by the second of their death.
    by_second: OrdMap<i64, u64>,
}

impl Tally {
    pub(crate) fn volume(&self) -> Volume {
        self.all
    }

    pub(crate) fn add(&mut self, reason: Reason, size: u32, died_ms: i64) {
        for volume in self.volumes(reason) {
            volume.messages += 1;
            volume.bytes += u64::from(size);
        }
        *self.by_second.entry(died_ms / 1_000).or_default() += 1;
    }

    /// Takes back an [`Self::add`] with the same arguments.
    pub(crate) fn remove(&mut self, reason: Reason, size: u32, died_ms: i64) {
        for volume in self.volumes(reason) {
            volume.messages -= 1;
            volume.bytes -= u64::from(size);
        }
        let second = died_ms / 1_000;
        match self.by_second.get_mut(&second) {
            Some(count) if *count > 1 => *count -= 1,
            _ => drop(self.by_second.remove(&second)),
        }
    }

    fn volumes(&mut self, reason: Reason) -> impl Iterator<Item = &mut Volume> {
        let pushed_out = (reason == Reason::MaxLen).then_some(&mut self.pushed_out);
        std::iter::once(&mut self.all).chain(pushed_out)
    }

    /// Whether the letters leave no room for `message`, which has `size` bytes that limits count.
    #[inline]
    pub(crate) fn refuses(
        &self,
        queue: &Queue,
        machine: &Machine,
        (message, size): (&Packed, u32),
        now_ms: i64,
    ) -> bool {
        let letters = self.counted(queue, now_ms);
        if letters.messages == 0 {
            return false;
        }
        let config = machine.config();
        // A `drop-head` queue makes room among its ready messages by itself.
        let (len, bytes) = match config.overflow {
            Overflow::DropHead => (0, 0),
            Overflow::RejectPublish | Overflow::RejectPublishDlx => machine.counted(),
        };
        let exceeds = |times: u64| {
            let is_over =
                |max: Option<u64>, sum| max.is_some_and(|max| sum > max.saturating_mul(times));
            is_over(config.length_max, len + letters.messages + 1)
                || is_over(
                    config.length_bytes_max,
                    bytes + letters.bytes + u64::from(size),
                )
        };
        exceeds(1) && allowance(message, queue).is_some_and(exceeds)
    }

    #[inline]
    fn counted(&self, queue: &Queue, now_ms: i64) -> Volume {
        match self.by_second.get_min() {
            Some((oldest, _)) if now_ms / 1_000 - oldest > OVERDUE_AFTER_SECONDS => self.all,
            Some(_) if is_at_least_once(queue) => Volume {
                messages: self.all.messages - self.pushed_out.messages,
                bytes: self.all.bytes - self.pushed_out.bytes,
            },
            _ => Volume::default(),
        }
    }
}

/// The multiple of the queue's limits up to which it takes the message; `None` for no limit. Publishers may fill all queues
/// of a dead-letter cycle, which would otherwise refuse each other's letters for ever.
fn allowance(message: &Packed, queue: &Queue) -> Option<u64> {
    match message.unpack().deaths {
        Some(deaths) if deaths.entries.iter().any(|death| death.queue == queue.name) => None,
        Some(deaths) if !deaths.entries.is_empty() => Some(2),
        _ => Some(1),
    }
}
