//! Decides when a log of messages is worth cleaning. Pure.
//!
//! A log is cleaned once it is half again as large as its unsettled messages. Cleaning copies those at most, so each
//! freed byte costs at most two written ones.

use machine::queue::Volume;

/// The bytes of a record beside the counted size of its message, if the envelope is small.
const RECORD_BYTES: u64 = 64;
/// A busy log is left alone until its garbage is this many times what it wrote since the last check.
const BUSY_FACTOR: u64 = 16;

/// The bytes that unsettled messages take in a log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Estimate {
    /// The bytes that the last pass left beyond the estimate, such as large headers and dead letters.
    unexplained_bytes: u64,
    /// The messages at that time.
    messages: u64,
}

impl Estimate {
    /// After a pass that has left `stored_bytes` for that volume. The same messages do not cause another pass.
    pub fn measured(stored_bytes: u64, volume: Volume) -> Self {
        Self {
            unexplained_bytes: stored_bytes.saturating_sub(Self::default().live_bytes(volume)),
            messages: volume.messages,
        }
    }

    pub fn live_bytes(self, volume: Volume) -> u64 {
        let remaining = u128::from(volume.messages.min(self.messages));
        let unexplained =
            u128::from(self.unexplained_bytes) * remaining / u128::from(self.messages.max(1));
        volume.bytes + volume.messages * RECORD_BYTES + u64::try_from(unexplained).unwrap_or(0)
    }

    pub fn is_cleaning_due(self, stored_bytes: u64, volume: Volume, slack_bytes: u64) -> bool {
        let live_bytes = self.live_bytes(volume);
        stored_bytes > live_bytes + live_bytes / 2 + slack_bytes
    }
}

/// The further garbage that a log may have after it wrote that much. A queue in order frees whole segments without a pass.
pub fn busy_slack_bytes(written_bytes: u64, segment_bytes: u64) -> u64 {
    written_bytes
        .saturating_mul(BUSY_FACTOR)
        .min(2 * segment_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn volume(messages: u64, each_bytes: u64) -> Volume {
        let bytes = messages * each_bytes;
        Volume { messages, bytes }
    }

    #[test]
    fn a_log_is_cleaned_beyond_one_and_a_half_times_its_messages() {
        let is_due = |stored| Estimate::default().is_cleaning_due(stored, volume(10, 936), 100);
        assert!(!is_due(15_100));
        assert!(is_due(15_101));
    }

    #[test]
    fn large_headers_cause_one_pass_and_count_only_while_their_messages_remain() {
        let (stored, backlog) = (1_000_000, volume(100, 10));
        assert!(Estimate::default().is_cleaning_due(stored, backlog, 0));
        let estimate = Estimate::measured(stored, backlog);
        assert!(!estimate.is_cleaning_due(stored, backlog, 0));
        assert!(estimate.is_cleaning_due(stored, volume(60, 10), 0));
        assert_eq!(estimate.live_bytes(volume(0, 0)), 0);
    }
}
