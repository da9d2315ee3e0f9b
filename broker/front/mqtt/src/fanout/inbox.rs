//! The messages with QoS 0 that wait for one connection. A slow subscriber loses its oldest.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;

use broker_vhost::memory_charge::MemoryCharge;
use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::message::Arrived;

/// The memory overhead of a message.
const MESSAGE_BYTES: usize = 256;

/// The limit of one inbox while all inboxes together are over their limit.
const SHORT_ROOM_BYTES: usize = 64 << 10;

/// One message for all its subscribers.
pub(crate) struct Fanned {
    pub(crate) arrived: Arrived,
    charge: MemoryCharge,
}

#[derive(Default)]
pub(crate) struct Inbox {
    waiting: Mutex<Waiting>,
    changed: Notify,
}

#[derive(Default)]
struct Waiting {
    messages: VecDeque<Arc<Fanned>>,
    bytes: usize,
    /// The position of the last message, which several filters may match.
    last_position: Option<u64>,
    is_closed: bool,
}

impl Fanned {
    pub(super) fn new(arrived: Arrived, total: &Arc<AtomicUsize>) -> Arc<Self> {
        let mut charge = MemoryCharge::of(total);
        charge.add(MESSAGE_BYTES + arrived.message.size());
        Arc::new(Self { arrived, charge })
    }

    /// The bytes that an inbox may hold with this message. `None` if no inbox takes it.
    pub(super) fn room(&self, inbox_bytes_max: usize, total_max: usize) -> Option<usize> {
        let others = self.charge.total() - self.charge.own();
        if others <= total_max {
            return Some(inbox_bytes_max);
        }
        (self.charge.own() <= SHORT_ROOM_BYTES).then_some(inbox_bytes_max.min(SHORT_ROOM_BYTES))
    }
}

impl Inbox {
    /// An empty inbox takes a message of any size. Returns the number of messages that were dropped.
    pub(super) fn put(&self, fanned: &Arc<Fanned>, position: u64, room: Option<usize>) -> u64 {
        let mut waiting = self.waiting.lock();
        if waiting.last_position.replace(position) == Some(position) {
            return 0;
        }
        let Some(room) = room else {
            return 1;
        };
        let (was_empty, mut dropped) = (waiting.messages.is_empty(), 0);
        waiting.bytes += fanned.charge.own();
        while waiting.bytes > room
            && let Some(oldest) = waiting.messages.pop_front()
        {
            waiting.bytes -= oldest.charge.own();
            dropped += 1;
        }
        waiting.messages.push_back(fanned.clone());
        drop(waiting);
        if was_empty {
            self.changed.notify_one();
        }
        dropped
    }

    /// The oldest messages, up to the one that passes `bytes_max`.
    pub(crate) fn take(&self, bytes_max: usize) -> VecDeque<Arc<Fanned>> {
        let mut waiting = self.waiting.lock();
        if waiting.bytes <= bytes_max {
            waiting.bytes = 0;
            return std::mem::take(&mut waiting.messages);
        }
        let (mut taken, left) = (VecDeque::new(), waiting.bytes - bytes_max);
        while waiting.bytes > left
            && let Some(oldest) = waiting.messages.pop_front()
        {
            waiting.bytes -= oldest.charge.own();
            taken.push_back(oldest);
        }
        taken
    }

    /// Waits until it has a message or is closed. Cancel-safe.
    pub(crate) async fn filled(&self) {
        loop {
            let is_ready = {
                let waiting = self.waiting.lock();
                waiting.is_closed || !waiting.messages.is_empty()
            };
            if is_ready {
                return;
            }
            self.changed.notified().await;
        }
    }

    pub(super) fn close(&self) {
        self.waiting.lock().is_closed = true;
        self.changed.notify_one();
    }

    pub(super) fn is_closed(&self) -> bool {
        self.waiting.lock().is_closed
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::Ordering;

    use super::*;
    use crate::message::Message;

    fn fanned(payload: Vec<u8>, total: &Arc<AtomicUsize>) -> Arc<Fanned> {
        let message = Message {
            payload: payload.into(),
            ..Message::default()
        };
        Fanned::new(
            Arrived {
                message,
                copied_to: Vec::new(),
                is_by_filter: true,
            },
            total,
        )
    }

    #[test]
    fn a_full_inbox_drops_its_oldest_and_takes_each_message_once() {
        let (inbox, total) = (Inbox::default(), Arc::default());
        let put = |number: u8| {
            inbox.put(
                &fanned(vec![number], &total),
                number.into(),
                Some(2 * (MESSAGE_BYTES + 1)),
            )
        };
        assert_eq!([1, 2, 2, 3].map(put), [0, 0, 0, 1]);
        let taken = [1, usize::MAX].map(|bytes| {
            inbox
                .take(bytes)
                .iter()
                .map(|of| of.arrived.message.payload[0])
                .collect::<Vec<_>>()
        });
        assert_eq!(taken, [[2], [3]]);
        assert_eq!(total.load(Ordering::Relaxed), 0);
    }

    #[test]
    fn a_broker_that_holds_too_much_keeps_only_small_messages() {
        let total = Arc::default();
        let large = fanned(vec![0; 1 << 20], &total);
        assert_eq!(large.room(1 << 20, 1_000), Some(1 << 20));
        assert_eq!(
            fanned(vec![0], &total).room(1 << 20, 1_000),
            Some(SHORT_ROOM_BYTES)
        );
        assert_eq!(fanned(vec![0; 1 << 20], &total).room(1 << 20, 1_000), None);
    }
}
