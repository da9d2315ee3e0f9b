//! Paces a connection whose fetches read old records, by the broker's budget of background work.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::time::Duration;

use broker_runtime::background::{Background, Kind, Pacer};
use parking_lot::Mutex;
use tokio::time::Instant;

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
    steps: u64,
}

/// A paced fetch. It reads about one step of the budget from the disk, usually of one partition.
#[derive(Clone, Copy, Debug)]
pub(super) struct Step {
    pub(super) begins_at: Option<Instant>,
    /// The index of the partition that is read first. It is random, because the order of a client's partitions may rotate too.
    pub(super) first: usize,
}

impl CatchUp {
    /// `None` unless this fetch of so many `partitions` is paced.
    pub(super) fn begin(&self, partitions: usize) -> Option<Step> {
        let mut state = self.0.lock();
        let behind = state.as_mut().filter(|of| of.small_fetches_left > 0)?;
        behind.steps += 1;
        let scattered = BuildHasherDefault::<DefaultHasher>::new().hash_one(behind.steps);
        Some(Step {
            begins_at: behind.resume_at.take(),
            first: scattered as usize % partitions.max(1),
        })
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
            steps: 0,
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
#[allow(clippy::unwrap_used)]
mod tests {
    use std::collections::BTreeSet;

    use broker_runtime::background::STEP_BYTES;

    use super::*;

    #[test]
    fn consumer_of_an_idle_broker_gets_whole_fetches_without_a_pause() {
        let (catch_up, background) = (CatchUp::default(), Background::default());
        catch_up.end(&background, 50 << 20);
        assert!(catch_up.begin(12).is_none());
        assert_eq!(background.usage(Kind::CatchUp).bytes, 50 << 20);
    }

    #[test]
    fn paced_consumer_gets_small_fetches_until_it_has_caught_up() {
        let (catch_up, background) = (CatchUp::default(), Background::default());
        background.pin_lowest();
        catch_up.end(&background, 12 << 20);
        assert!(catch_up.begin(12).unwrap().begins_at.is_some());
        let firsts = (0..200).map(|_| catch_up.begin(12).unwrap().first);
        assert_eq!(firsts.collect::<BTreeSet<_>>(), (0..12).collect());
        catch_up.end(&background, 0);
        assert!(catch_up.begin(12).is_none());
    }

    #[test]
    fn fetches_grow_again_when_the_pauses_end() {
        let (catch_up, background) = (CatchUp::default(), Background::default());
        background.pin_lowest();
        catch_up.end(&background, STEP_BYTES);
        background.enable(false);
        for _ in 0..SMALL_FETCHES {
            assert!(catch_up.begin(1).is_some());
            catch_up.end(&background, STEP_BYTES);
        }
        assert!(catch_up.begin(1).is_none());
    }
}
