//! The offset at which topic-fed queues are reading a partition. Retention waits for them only while they read.

use model::Offset;

/// A read counts until the end of the window after its own.
const WINDOW_MS: i64 = 5000;

/// The number of each of the last two windows, with the lowest offset that was read in it.
#[derive(Debug, Default)]
pub(crate) struct Feeds {
    current: Option<(i64, Offset)>,
    previous: Option<(i64, Offset)>,
}

impl Feeds {
    pub(crate) fn note(&mut self, offset: Offset, now_ms: i64) {
        let now = now_ms.div_euclid(WINDOW_MS);
        match &mut self.current {
            Some((window, lowest)) if *window == now => *lowest = offset.min(*lowest),
            current => self.previous = current.replace((now, offset)),
        }
    }

    pub(crate) fn first_read(&self, now_ms: i64) -> Option<Offset> {
        let now = now_ms.div_euclid(WINDOW_MS);
        let reads = self.current.into_iter().chain(self.previous);
        let recent = reads.filter(|(window, _)| (now - 1..=now).contains(window));
        recent.map(|(_, lowest)| lowest).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_slowest_queue_counts_until_it_has_not_read_for_a_whole_window() {
        let mut feeds = Feeds::default();
        for (offset, now_ms) in [(30, 0), (10, 1), (40, 2), (50, WINDOW_MS)] {
            feeds.note(Offset(offset), now_ms);
        }
        let first = |windows: i64| feeds.first_read(windows * WINDOW_MS).map(|first| first.0);
        assert_eq!([1, 2, 3, -1].map(first), [Some(10), Some(50), None, None]);
    }
}
