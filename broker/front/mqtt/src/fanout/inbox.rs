//! The messages with QoS 0 that wait for one connection. A subscriber that does not take its output loses its oldest.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use broker_vhost::memory_charge::MemoryCharge;
use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::message::Arrived;

/// The memory overhead of a message.
const MESSAGE_BYTES: usize = 256;

/// The limit of one inbox while memory is short. A longer message is a large one.
const SHORT_ROOM_BYTES: usize = 64 << 10;

/// The bytes of the messages that the inboxes and outputs of a broker hold. Each kind has the limit for itself.
#[derive(Clone, Default)]
pub(super) struct Held {
    small: Arc<AtomicUsize>,
    large: Arc<AtomicUsize>,
}

/// One message for all its subscribers.
pub(crate) struct Fanned {
    pub(crate) arrived: Arrived,
    charge: MemoryCharge,
}

/// What the connection of an inbox waits for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Reader {
    /// Only for its turn. It loses no message to a later one, because the fan-out waits for it.
    Ready,
    /// For the cluster. The inbox bounds the number of its messages.
    #[default]
    Busy,
    /// For its client. The inbox bounds the bytes of its messages, apart from the largest.
    Stalled,
}

/// The limits that hold for one message.
#[derive(Clone, Copy, Debug)]
pub(super) struct Room {
    inbox_bytes_max: usize,
    memory: Memory,
}

/// The memory for one kind of message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Memory {
    Plenty,
    /// Stalled readers have had their part.
    Scarce,
    UsedUp,
}

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Put {
    pub(super) dropped: u64,
    /// The caller awaits [`Inbox::relieved`] before it puts the next message.
    pub(super) is_crowded: bool,
}

#[derive(Default)]
pub(crate) struct Inbox {
    waiting: Mutex<Waiting>,
    changed: Notify,
    relieved: Notify,
}

#[derive(Default)]
struct Waiting {
    messages: VecDeque<Arc<Fanned>>,
    bytes: usize,
    /// Of the largest message, if that is a large one.
    largest_bytes: usize,
    /// The fan-out waits until the inbox has at most so many bytes.
    awaited_bytes: Option<usize>,
    /// The position of the last message, which several filters may match.
    last_position: Option<u64>,
    reader: Reader,
    is_closed: bool,
}

impl Held {
    pub(super) fn large_bytes(&self) -> usize {
        self.large.load(Ordering::Relaxed)
    }
}

impl Fanned {
    pub(super) fn new(arrived: Arrived, held: &Held) -> Arc<Self> {
        let mut charge = MemoryCharge::of(match Self::is_large(&arrived) {
            true => &held.large,
            false => &held.small,
        });
        charge.add(MESSAGE_BYTES + arrived.message.size());
        Arc::new(Self { arrived, charge })
    }

    pub(super) fn is_large(arrived: &Arrived) -> bool {
        MESSAGE_BYTES + arrived.message.size() > SHORT_ROOM_BYTES
    }

    pub(super) fn room(&self, inbox_bytes_max: usize, total_max: usize) -> Room {
        // Large messages are taken back from stalled readers when others need their memory. Small ones are not.
        let stalled_max = match self.large_bytes() {
            0 => total_max / 2,
            _ => total_max,
        };
        let memory = match self.charge.total() {
            total if total <= stalled_max => Memory::Plenty,
            total if total - self.charge.own() <= total_max => Memory::Scarce,
            _ => Memory::UsedUp,
        };
        Room {
            inbox_bytes_max,
            memory,
        }
    }

    /// 0 unless it is a large message.
    fn large_bytes(&self) -> usize {
        let bytes = self.charge.own();
        if bytes > SHORT_ROOM_BYTES { bytes } else { 0 }
    }
}

impl Waiting {
    fn pop(&mut self) -> Option<Arc<Fanned>> {
        let oldest = self.messages.pop_front()?;
        self.bytes -= oldest.charge.own();
        if oldest.charge.own() == self.largest_bytes {
            self.largest_bytes = self
                .messages
                .iter()
                .map(|of| of.large_bytes())
                .max()
                .unwrap_or(0);
        }
        Some(oldest)
    }

    /// Drops the oldest messages beyond the reader's limit, but never the newest. Returns their number.
    fn shed(&mut self, bytes_max: usize, is_short: bool) -> u64 {
        let is_over = |of: &Self| match of.reader {
            Reader::Ready => false,
            _ if is_short => of.bytes > bytes_max,
            Reader::Busy => of.messages.len() > bytes_max / MESSAGE_BYTES,
            Reader::Stalled => of.bytes - of.largest_bytes > bytes_max,
        };
        let mut dropped = 0;
        while self.messages.len() > 1 && is_over(self) {
            self.pop();
            dropped += 1;
        }
        dropped
    }
}

impl Inbox {
    pub(super) fn put(&self, fanned: &Arc<Fanned>, position: u64, room: Room) -> Put {
        let mut waiting = self.waiting.lock();
        if waiting.last_position.replace(position) == Some(position) {
            return Put::default();
        }
        let is_ready = waiting.reader == Reader::Ready;
        let is_short = match waiting.reader {
            Reader::Stalled => room.memory != Memory::Plenty,
            Reader::Ready | Reader::Busy => room.memory == Memory::UsedUp,
        };
        if is_short && !is_ready && fanned.large_bytes() > 0 {
            return Put {
                dropped: 1,
                is_crowded: false,
            };
        }
        let bytes_max = match is_short {
            true => room.inbox_bytes_max.min(SHORT_ROOM_BYTES),
            false => room.inbox_bytes_max,
        };
        let was_empty = waiting.messages.is_empty();
        waiting.bytes += fanned.charge.own();
        waiting.largest_bytes = waiting.largest_bytes.max(fanned.large_bytes());
        waiting.messages.push_back(fanned.clone());
        let dropped = waiting.shed(bytes_max, is_short);
        let is_crowded = is_ready && waiting.bytes > bytes_max;
        waiting.awaited_bytes = is_crowded.then_some(bytes_max);
        drop(waiting);
        if was_empty {
            self.changed.notify_one();
        }
        Put {
            dropped,
            is_crowded,
        }
    }

    /// The oldest messages, up to the one that passes `bytes_max`.
    pub(crate) fn take(&self, bytes_max: usize) -> VecDeque<Arc<Fanned>> {
        let mut waiting = self.waiting.lock();
        let mut taken = VecDeque::new();
        if waiting.bytes <= bytes_max {
            (waiting.bytes, waiting.largest_bytes) = (0, 0);
            taken = std::mem::take(&mut waiting.messages);
        }
        let left = waiting.bytes.saturating_sub(bytes_max);
        while waiting.bytes > left
            && let Some(oldest) = waiting.pop()
        {
            taken.push_back(oldest);
        }
        if waiting.messages.is_empty() {
            waiting.messages = VecDeque::new();
        }
        self.relieve(&mut waiting);
        taken
    }

    pub(crate) fn set_reader(&self, reader: Reader) {
        let mut waiting = self.waiting.lock();
        waiting.reader = reader;
        self.relieve(&mut waiting);
    }

    /// A stalled reader stays stalled.
    pub(crate) fn note_busy(&self) {
        let mut waiting = self.waiting.lock();
        if waiting.reader == Reader::Ready {
            waiting.reader = Reader::Busy;
            self.relieve(&mut waiting);
        }
    }

    /// Applies the limit to the messages that came before the reader stalled. Returns the number that were dropped.
    pub(crate) fn trim(&self, bytes_max: usize) -> u64 {
        self.waiting.lock().shed(bytes_max, false)
    }

    /// Drops the large messages, if the inbox has such a reader. Returns their number.
    pub(super) fn drop_large(&self, reader: Reader) -> u64 {
        let mut waiting = self.waiting.lock();
        if waiting.reader != reader || waiting.largest_bytes == 0 {
            return 0;
        }
        let before = waiting.messages.len();
        waiting.messages.retain(|of| of.large_bytes() == 0);
        waiting.bytes = waiting.messages.iter().map(|of| of.charge.own()).sum();
        waiting.largest_bytes = 0;
        (before - waiting.messages.len()) as u64
    }

    fn relieve(&self, waiting: &mut Waiting) {
        let (bytes, is_ready) = (waiting.bytes, waiting.reader == Reader::Ready);
        if waiting
            .awaited_bytes
            .take_if(|awaited| !is_ready || bytes <= *awaited)
            .is_some()
        {
            self.relieved.notify_one();
        }
    }

    /// Waits until a crowded inbox has room, or its reader is no longer ready. Cancel-safe.
    pub(super) async fn relieved(&self) {
        while self.is_crowded() {
            self.relieved.notified().await;
        }
    }

    fn is_crowded(&self) -> bool {
        self.waiting.lock().awaited_bytes.is_some()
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
    use super::*;
    use crate::message::Message;

    fn fanned(payload: Vec<u8>, total: &Held) -> Arc<Fanned> {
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

    const LARGE: usize = 2 << 20;

    fn inbox(reader: Reader) -> Inbox {
        let inbox = Inbox::default();
        inbox.set_reader(reader);
        inbox
    }

    fn room(inbox_bytes_max: usize, memory: Memory) -> Room {
        Room {
            inbox_bytes_max,
            memory,
        }
    }

    /// The sizes of the payloads that the reader gets.
    fn kept(reader: Reader, memory: Memory, sizes: &[usize]) -> Vec<usize> {
        let (inbox, total) = (inbox(reader), Held::default());
        for (position, size) in (0..).zip(sizes) {
            inbox.put(
                &fanned(vec![0; *size], &total),
                position,
                room(1 << 20, memory),
            );
        }
        let taken = inbox.take(usize::MAX);
        taken
            .iter()
            .map(|of| of.arrived.message.payload.len())
            .collect()
    }

    #[test]
    fn a_full_inbox_drops_its_oldest_and_takes_each_message_once() {
        let (inbox, total) = (inbox(Reader::Stalled), Held::default());
        let room = room(2 * (MESSAGE_BYTES + 1), Memory::Plenty);
        let put = |number: u8| {
            inbox
                .put(&fanned(vec![number], &total), number.into(), room)
                .dropped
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
        assert_eq!(total.small.load(Ordering::Relaxed), 0);
    }

    #[test]
    fn only_a_stalled_reader_loses_a_large_message_and_only_to_another() {
        let sizes = [1, LARGE, 2, LARGE + 1, 3];
        assert_eq!(kept(Reader::Ready, Memory::Plenty, &sizes), sizes);
        assert_eq!(kept(Reader::Busy, Memory::Plenty, &sizes), sizes);
        assert_eq!(
            kept(Reader::Stalled, Memory::Plenty, &sizes[..3]),
            sizes[..3]
        );
        assert_eq!(kept(Reader::Stalled, Memory::Plenty, &sizes), sizes[2..]);
    }

    #[test]
    fn a_busy_reader_keeps_a_bounded_number() {
        assert_eq!(kept(Reader::Busy, Memory::Plenty, &[0; 5_000]).len(), 4_096);
    }

    #[test]
    fn a_crowded_inbox_holds_the_fan_out_only_while_its_reader_is_ready() {
        let reliefs: [fn(&Inbox); 3] = [
            |inbox| drop(inbox.take(1)),
            |inbox| inbox.set_reader(Reader::Stalled),
            Inbox::note_busy,
        ];
        for relief in reliefs {
            let (inbox, large) = (
                inbox(Reader::Ready),
                fanned(vec![0; LARGE], &Held::default()),
            );
            assert!(
                inbox
                    .put(&large, 0, room(1 << 20, Memory::Plenty))
                    .is_crowded
            );
            inbox.set_reader(Reader::Ready);
            assert!(inbox.is_crowded());
            relief(&inbox);
            assert!(!inbox.is_crowded());
        }
    }

    #[test]
    fn a_stalled_reader_gets_no_message_that_passes_the_limit() {
        let held = Held::default();
        let _first = fanned(vec![0; LARGE], &held);
        let memory = |size, total_max| fanned(vec![0; size], &held).room(1 << 20, total_max).memory;
        assert_eq!(
            [5 * LARGE, 3 * LARGE, LARGE].map(|total_max| memory(3 * LARGE, total_max)),
            [Memory::Plenty, Memory::Scarce, Memory::UsedUp]
        );
        assert_eq!(memory(1, LARGE), Memory::Plenty);
    }

    #[test]
    fn a_ready_reader_loses_nothing_while_memory_is_short() {
        let sizes = [40_000, LARGE, 40_001];
        assert_eq!(kept(Reader::Stalled, Memory::Scarce, &sizes), [40_001]);
        assert_eq!(kept(Reader::Busy, Memory::Scarce, &sizes), sizes);
        assert_eq!(kept(Reader::Busy, Memory::UsedUp, &sizes), [40_001]);
        assert_eq!(kept(Reader::Ready, Memory::UsedUp, &sizes), sizes);
    }

    #[test]
    fn large_messages_are_taken_back_only_from_the_named_reader() {
        let (inbox, held) = (inbox(Reader::Busy), Held::default());
        for (position, size) in (0..).zip([LARGE, 1, LARGE]) {
            inbox.put(
                &fanned(vec![0; size], &held),
                position,
                room(1 << 20, Memory::Plenty),
            );
        }
        assert_eq!(
            [Reader::Stalled, Reader::Busy].map(|reader| inbox.drop_large(reader)),
            [0, 2]
        );
        assert_eq!((held.large_bytes(), inbox.take(1).len()), (0, 1));
    }
}
