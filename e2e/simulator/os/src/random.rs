//! All chance in a run.

use std::cell::RefCell;
use std::future::poll_fn;
use std::mem::swap;
use std::ops::RangeInclusive;
use std::pin::pin;
use std::time::Duration;

use fastrand::Rng;

thread_local! {
    static RNG: RefCell<Rng> = const { RefCell::new(Rng::with_seed(0)) };
}

pub(crate) fn seed(seed: u64) {
    RNG.set(Rng::with_seed(seed));
}

/// Gives `future` chance of its own, so that it draws the same numbers whatever else runs.
pub async fn apart<T>(seed: u64, future: impl Future<Output = T>) -> T {
    let (mut future, mut own) = (pin!(future), Rng::with_seed(seed));
    poll_fn(|context| {
        RNG.with_borrow_mut(|rng| swap(rng, &mut own));
        let polled = future.as_mut().poll(context);
        RNG.with_borrow_mut(|rng| swap(rng, &mut own));
        polled
    })
    .await
}

pub fn below(bound: u64) -> u64 {
    RNG.with_borrow_mut(|rng| rng.u64(..bound))
}

pub fn within(range: RangeInclusive<u64>) -> u64 {
    RNG.with_borrow_mut(|rng| rng.u64(range))
}

pub fn one_in(count: u64) -> bool {
    below(count) == 0
}

pub fn index(len: usize) -> usize {
    below(len as u64) as usize
}

pub fn pick<T>(items: &[T]) -> &T {
    &items[index(items.len())]
}

pub fn millis(range: RangeInclusive<u64>) -> Duration {
    micros(range.start() * 1_000..=range.end() * 1_000)
}

pub fn micros(range: RangeInclusive<u64>) -> Duration {
    Duration::from_micros(within(range))
}

pub fn fill(bytes: &mut [u8]) {
    RNG.with_borrow_mut(|rng| rng.fill(bytes));
}
