//! The bytes of the reservations that stand.
//!
//! The reservation of a read lapses after two periods. That read waits for another broker, or its owner has put it aside.

use std::time::{Duration, Instant};

const PERIOD: Duration = Duration::from_millis(500);

#[derive(Clone, Copy, Debug)]
pub(super) enum Purpose {
    Work,
    Read { period: u64 },
}

pub(super) struct Promised {
    work_bytes: usize,
    /// Of this period, and of the one before.
    read_bytes: [usize; 2],
    period: u64,
    period_end: Option<Instant>,
    next_late_read: Option<Instant>,
}

impl Promised {
    pub(super) const NOTHING: Self = Self {
        work_bytes: 0,
        read_bytes: [0; 2],
        period: 0,
        period_end: None,
        next_late_read: None,
    };

    pub(super) fn bytes(&self) -> usize {
        self.work_bytes + self.read_bytes.iter().sum::<usize>()
    }

    pub(super) fn has_work(&self) -> bool {
        self.work_bytes > 0
    }

    /// The purpose of a read that begins now.
    pub(super) fn read(&self) -> Purpose {
        Purpose::Read {
            period: self.period,
        }
    }

    /// Whether a read may take a part of the reserve now. Its result stays in memory, so the next one has to wait.
    pub(super) fn take_late_read(&mut self, now: Instant) -> bool {
        let is_due = self.next_late_read.is_none_or(|due| now >= due);
        if is_due {
            self.next_late_read = Some(now + 2 * PERIOD);
        }
        is_due
    }

    pub(super) fn add(&mut self, purpose: Purpose, bytes: usize) {
        if let Some(count) = self.count(purpose) {
            *count += bytes;
        }
    }

    pub(super) fn remove(&mut self, purpose: Purpose, bytes: usize) {
        if let Some(count) = self.count(purpose) {
            *count -= bytes;
        }
    }

    pub(super) fn age(&mut self, now: Instant) {
        if self.period_end.is_none_or(|end| now >= end) {
            self.read_bytes = [0, self.read_bytes[0]];
            self.period += 1;
            self.period_end = Some(now + PERIOD);
        }
    }

    fn count(&mut self, purpose: Purpose) -> Option<&mut usize> {
        match purpose {
            Purpose::Work => Some(&mut self.work_bytes),
            Purpose::Read { period } => {
                let age = usize::try_from(self.period - period).ok()?;
                self.read_bytes.get_mut(age)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_that_is_put_aside_lapses_and_work_does_not() {
        let (mut promised, now) = (Promised::NOTHING, Instant::now());
        let read = promised.read();
        promised.add(read, 16);
        promised.add(Purpose::Work, 100);
        let left = [0, 0, 1].map(|periods| {
            promised.age(now + periods * PERIOD);
            promised.bytes()
        });
        assert_eq!(left, [116, 116, 100]);
        promised.remove(read, 16);
        assert_eq!(promised.bytes(), 100);
    }
}
