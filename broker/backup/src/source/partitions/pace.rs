//! Fits the speed, the sizes and the deadlines of tiered uploads to `remote.log.manager.copy.max.bytes.per.second`.

use broker_partition::tier::RateLimiter;

/// A slab takes about so many seconds of the rate, so that slow uploads still free the disk in steps.
const SLAB_SECONDS: u64 = 10;
const SIZE_BYTES_MIN: u64 = 64 << 10;
/// A deadline allows for this rate, and for so many jobs that share the configured one.
const DEADLINE_BYTES_PER_SECOND: u64 = 1_000_000;
const SHARES: u64 = 16;

type Rate = Box<dyn Fn() -> Option<u64> + Send + Sync>;

/// The upload rate that all jobs of a broker share.
pub(super) struct Pace {
    rate: Rate,
    limiter: RateLimiter,
}

impl Pace {
    pub(super) fn new(rate: impl Fn() -> Option<u64> + Send + Sync + 'static) -> Self {
        Self {
            rate: Box::new(rate),
            limiter: RateLimiter::default(),
        }
    }

    fn rate(&self) -> Option<u64> {
        (self.rate)().map(|rate| rate.max(1))
    }

    /// Waits until the rate has covered all bytes that were admitted before.
    pub(super) async fn admit(&self, bytes: usize) {
        self.limiter.admit(bytes as u64, || self.rate()).await;
    }

    /// The sizes of a slab and of a block, given those without a rate.
    pub(super) fn sizes(&self, (slab, block): (u64, usize)) -> (u64, usize) {
        let rate = self.rate().unwrap_or(u64::MAX);
        let paced_slab = rate.saturating_mul(SLAB_SECONDS).max(SIZE_BYTES_MIN);
        let paced_block = usize::try_from(rate.max(SIZE_BYTES_MIN)).unwrap_or(block);
        (slab.min(paced_slab), block.min(paced_block))
    }

    /// The argument of [`archive::Slabs::allow_for`] for a job of this size.
    pub(super) fn allowance(&self, bytes: u64) -> u64 {
        let slowdown = self
            .rate()
            .map_or(1, |rate| SHARES * DEADLINE_BYTES_PER_SECOND / rate);
        bytes.saturating_mul(slowdown.max(1))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicBool, Ordering};

    use futures::FutureExt;

    use super::*;

    #[tokio::test]
    async fn a_block_waits_for_the_one_before_it_until_the_rate_is_lifted() {
        let is_limited = Arc::new(AtomicBool::new(true));
        let read = Arc::clone(&is_limited);
        let pace = Pace::new(move || read.load(Ordering::Relaxed).then_some(1));
        assert_eq!(pace.sizes((1 << 27, 1 << 22)), (64 << 10, 64 << 10));
        assert_eq!(pace.admit(1 << 20).now_or_never(), Some(()));
        assert_eq!(pace.admit(1).now_or_never(), None);
        is_limited.store(false, Ordering::Relaxed);
        assert_eq!(pace.admit(1).now_or_never(), Some(()));
        assert_eq!(pace.sizes((1 << 27, 1 << 22)), (1 << 27, 1 << 22));
    }
}
