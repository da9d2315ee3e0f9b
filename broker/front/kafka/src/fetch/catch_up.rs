//! Paces a connection whose fetches read old records, by the broker's budget of background work.

use std::time::Duration;

use broker_runtime::background::{Background, Kind, Pacer, STEP_BYTES};
use parking_lot::Mutex;
use tokio::time::Instant;

/// The least that a paced fetch reads of each partition. A smaller read would go through the page cache.
const PARTITION_BYTES_MIN: usize = 384 << 10;
/// Fetches stay small until this many in a row had no pause. So a consumer that small fetches limit gets large ones again.
const SMALL_FETCHES: u8 = 8;

/// The state of one connection. It is empty until a fetch is behind.
#[derive(Debug, Default)]
pub(crate) struct CatchUp(Mutex<Option<Behind>>);

#[derive(Debug)]
struct Behind {
    pacer: Pacer,
    /// The next fetch waits until then.
    resume_at: Option<Instant>,
    small_fetches_left: u8,
}

impl CatchUp {
    /// The end of the pause before this fetch, and the most that it reads of each of its `partitions`.
    pub(super) fn begin(&self, partitions: usize) -> (Option<Instant>, usize) {
        match self.0.lock().as_mut() {
            Some(behind) if behind.small_fetches_left > 0 => (
                behind.resume_at.take(),
                (STEP_BYTES / partitions.max(1)).max(PARTITION_BYTES_MIN),
            ),
            _ => (None, usize::MAX),
        }
    }

    /// Counts the bytes of the partitions that this fetch has not read to their ends.
    pub(super) fn end(&self, background: &Background, behind_bytes: usize) {
        let mut state = self.0.lock();
        if behind_bytes == 0 {
            *state = None;
            return;
        }
        let behind = state.get_or_insert_with(|| Behind {
            pacer: background.pacer(Kind::CatchUp),
            resume_at: None,
            small_fetches_left: 0,
        });
        match behind.pacer.after(behind_bytes) {
            Duration::ZERO => {
                behind.small_fetches_left = behind.small_fetches_left.saturating_sub(1);
            }
            pause => {
                behind.resume_at = Some(Instant::now() + pause);
                behind.small_fetches_left = SMALL_FETCHES;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consumer_of_an_idle_broker_gets_whole_fetches_without_a_pause() {
        let (catch_up, background) = (CatchUp::default(), Background::default());
        catch_up.end(&background, 50 << 20);
        assert_eq!(catch_up.begin(12), (None, usize::MAX));
        assert_eq!(background.usage(Kind::CatchUp).bytes, 50 << 20);
    }

    #[test]
    fn paced_consumer_gets_small_fetches_until_it_has_caught_up() {
        let (catch_up, background) = (CatchUp::default(), Background::default());
        background.pin_lowest();
        catch_up.end(&background, 12 << 20);
        let (resume_at, bytes_max) = catch_up.begin(12);
        assert!(resume_at.is_some());
        assert_eq!(bytes_max, PARTITION_BYTES_MIN);
        catch_up.end(&background, 0);
        assert_eq!(catch_up.begin(12), (None, usize::MAX));
    }

    #[test]
    fn fetches_grow_again_when_the_pauses_end() {
        let (catch_up, background) = (CatchUp::default(), Background::default());
        background.pin_lowest();
        catch_up.end(&background, STEP_BYTES);
        background.enable(false);
        for _ in 0..SMALL_FETCHES {
            assert_eq!(catch_up.begin(1).1, STEP_BYTES);
            catch_up.end(&background, STEP_BYTES);
        }
        assert_eq!(catch_up.begin(1), (None, usize::MAX));
    }
}
