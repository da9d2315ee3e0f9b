//! The memory of the deliveries that are on their way to sockets, and the allowances for more.
//!
//! Backlogs and large messages stay below the bound at which publishers wait.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use broker_runtime::memory::{self, Level};
use parking_lot::Mutex;

/// A host that was refused asks again after this time.
pub(crate) const RETRY_MS: i64 = 50;
/// A host that has not asked for this long does not wait any more.
const WAITING_MS: i64 = 5 * RETRY_MS;
/// A host gets its allowance after this wait, because the holders may be shovels whose destination is away.
const OVERDUE_MS: i64 = 10_000;

/// A read for a client reserves the default size of the largest message.
pub(crate) const READ_BYTES_MAX: usize = 16 << 20;
const BYTES_MIN: usize = 4 * READ_BYTES_MAX;
const STEP_BYTES_MAX: usize = 64 << 20;

#[derive(Debug)]
pub(crate) struct Deliveries {
    bytes: AtomicUsize,
    /// The part of them that waits for other brokers.
    outbound_bytes: AtomicUsize,
    bytes_max: usize,
    memory: &'static memory::Budget,
    line: Mutex<Line>,
}

/// The host that has waited longest goes first.
#[derive(Debug, Default)]
struct Line {
    first: Option<Waiter>,
    last_overdue_ms: i64,
}

#[derive(Clone, Copy, Debug)]
struct Waiter {
    since_ms: i64,
    asked_ms: i64,
}

/// Counts its bytes until it is dropped.
#[derive(Debug)]
pub(crate) struct UnderWay {
    deliveries: Arc<Deliveries>,
    bytes: usize,
    is_outbound: bool,
}

impl Deliveries {
    pub(crate) fn new(queue_bytes_max: usize, memory: &'static memory::Budget) -> Arc<Self> {
        Arc::new(Self {
            bytes: AtomicUsize::new(0),
            outbound_bytes: AtomicUsize::new(0),
            bytes_max: queue_bytes_max.max(BYTES_MIN),
            memory,
            line: Mutex::default(),
        })
    }

    pub(crate) fn count(self: &Arc<Self>, bytes: usize) -> UnderWay {
        self.bytes.fetch_add(bytes, Ordering::Relaxed);
        UnderWay {
            deliveries: self.clone(),
            bytes,
            is_outbound: false,
        }
    }

    /// Marks counted bytes as being for another broker.
    pub(crate) fn mark_outbound(self: &Arc<Self>, bytes: usize) -> UnderWay {
        self.outbound_bytes.fetch_add(bytes, Ordering::Relaxed);
        UnderWay {
            deliveries: self.clone(),
            bytes,
            is_outbound: true,
        }
    }

    /// An allowance of at least `wanted` bytes, for a host that has waited `since_ms`. The host counts what it uses.
    pub(crate) fn allow(&self, wanted: u64, since_ms: i64, now_ms: i64) -> Option<u64> {
        let (bytes, level) = (self.bytes.load(Ordering::Relaxed), self.memory.level());
        let bytes_max = match level {
            // Nine tenths of the queues' bound disconnect a consumer that is only busy.
            Level::Ample => self.bytes_max / 8 * 7,
            _ => level.bound(self.bytes_max / 2),
        };
        let free = bytes_max.saturating_sub(bytes);
        let allowance = wanted.max(self.step_bytes().min(free) as u64);
        let is_idle = bytes < self.step_bytes();
        let mut line = self.line.lock();
        if line
            .first(now_ms)
            .is_some_and(|first| first.since_ms < since_ms)
        {
            return is_idle.then_some(allowance);
        }
        if !is_idle && wanted > free as u64 {
            let is_overdue = now_ms - since_ms.max(line.last_overdue_ms) >= OVERDUE_MS;
            if !is_overdue || level == Level::Exhausted {
                line.first = Some(Waiter {
                    since_ms,
                    asked_ms: now_ms,
                });
                return None;
            }
            line.last_overdue_ms = now_ms;
        }
        line.first = None;
        Some(allowance)
    }

    /// Whether another broker should wait before it sends more. Two brokers must not wait for each other.
    pub(crate) fn is_overfull(&self) -> bool {
        let [all, outbound] =
            [&self.bytes, &self.outbound_bytes].map(|bytes| bytes.load(Ordering::Relaxed));
        self.memory.level() >= Level::Short && all.saturating_sub(outbound) >= self.step_bytes()
    }

    fn step_bytes(&self) -> usize {
        (self.bytes_max / 16).min(STEP_BYTES_MAX)
    }
}

impl Line {
    fn first(&self, now_ms: i64) -> Option<Waiter> {
        self.first
            .filter(|first| now_ms - first.asked_ms < WAITING_MS)
    }
}

impl Drop for UnderWay {
    fn drop(&mut self) {
        let bytes = match self.is_outbound {
            true => &self.deliveries.outbound_bytes,
            false => &self.deliveries.bytes,
        };
        bytes.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: usize = 1 << 20;
    const LARGE: u64 = 16 << 20;

    fn deliveries() -> (Arc<Deliveries>, &'static memory::Budget) {
        let memory = Box::leak(Box::new(memory::Budget::new(512 * MIB)));
        (Deliveries::new(128 * MIB, memory), memory)
    }

    #[test]
    fn the_longest_waiter_goes_first_when_its_message_fits() {
        let (deliveries, _) = deliveries();
        let _slow = deliveries.count(88 * MIB);
        let written = deliveries.count(10 * MIB);
        assert_eq!(deliveries.allow(1, 0, 0), Some(8 << 20));
        assert_eq!(deliveries.allow(LARGE, 1, 1), None);
        assert_eq!(deliveries.allow(1, 2, 2), None);
        drop(written);
        assert_eq!(deliveries.allow(LARGE, 1, 3), Some(LARGE));
        assert!(deliveries.allow(1, 2, 4).is_some());
    }

    #[test]
    fn holders_that_never_finish_delay_a_backlog_and_do_not_stop_it() {
        let (deliveries, _) = deliveries();
        let _stuck = deliveries.count(112 * MIB);
        let times = [OVERDUE_MS - 1, OVERDUE_MS, OVERDUE_MS + 1, 2 * OVERDUE_MS];
        let granted = times.map(|now_ms| deliveries.allow(LARGE, 0, now_ms).is_some());
        assert_eq!(granted, [false, true, false, true]);
    }

    #[test]
    fn one_message_at_a_time_is_delivered_from_the_reserve() {
        let (deliveries, memory) = deliveries();
        memory.record(450 * MIB, 0);
        assert_eq!(deliveries.allow(LARGE, 0, 0), Some(LARGE));
        let _first = deliveries.count(16 * MIB);
        assert_eq!(deliveries.allow(LARGE, 0, OVERDUE_MS), None);
        assert!(deliveries.is_overfull());
        let _outbound = deliveries.mark_outbound(16 * MIB);
        assert!(!deliveries.is_overfull());
    }
}
