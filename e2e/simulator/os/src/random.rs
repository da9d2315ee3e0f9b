//! The one source of chance in a run.

use std::cell::RefCell;
use std::ops::RangeInclusive;
use std::time::Duration;

use fastrand::Rng;

thread_local! {
    static RNG: RefCell<Rng> = const { RefCell::new(Rng::with_seed(0)) };
}

pub(crate) fn seed(seed: u64) {
    RNG.set(Rng::with_seed(seed));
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
