//! How much a consumer may be given: what its prefetch leaves, and what its socket keeps up with.

use std::collections::VecDeque;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Window {
    credit: u32,
    /// Bytes of each delivery that is not on the socket yet.
    unwritten: VecDeque<usize>,
    unwritten_bytes: usize,
    unwritten_bytes_max: usize,
}

impl Window {
    pub(super) fn new(prefetch: u32, unwritten_bytes_max: u64) -> Self {
        Self {
            credit: prefetch,
            unwritten: VecDeque::new(),
            unwritten_bytes: 0,
            unwritten_bytes_max: usize::try_from(unwritten_bytes_max).unwrap_or(usize::MAX),
        }
    }

    /// One delivery may exceed the bytes.
    pub(super) fn has_room(&self) -> bool {
        self.credit > 0
            && (self.unwritten.is_empty() || self.unwritten_bytes < self.unwritten_bytes_max)
    }

    /// Whether only a settlement can make room.
    pub(super) fn is_full(&self) -> bool {
        self.credit == 0
    }

    pub(super) fn give(&mut self, bytes: usize) {
        self.credit = self.credit.saturating_sub(1);
        self.unwritten.push_back(bytes);
        self.unwritten_bytes += bytes;
    }

    /// However they ended.
    pub(super) fn settled(&mut self, count: usize) {
        let count = u32::try_from(count).unwrap_or(u32::MAX);
        self.credit = self.credit.saturating_add(count);
    }

    pub(super) fn written(&mut self, count: u32) {
        for _ in 0..count {
            let Some(bytes) = self.unwritten.pop_front() else {
                return;
            };
            self.unwritten_bytes -= bytes;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Window;

    #[test]
    fn a_consumer_gets_no_more_than_its_prefetch_and_what_its_socket_takes() {
        let mut window = Window::new(2, 100);
        window.give(150);
        assert!(!window.has_room(), "one delivery exceeded the bytes");
        window.written(1);
        assert!(window.has_room());
        window.give(1);
        window.written(1);
        assert!(!window.has_room(), "two are held");
        window.settled(1);
        assert!(window.has_room());
    }
}
