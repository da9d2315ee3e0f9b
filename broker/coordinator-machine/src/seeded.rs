//! The seeds of the seeded tests of consumer groups and share groups.

use std::ops::Range;

/// `SEEDS` seeds from `SEED` on, as the environment gives them. Otherwise the first `count`.
pub(crate) fn seeds(count: u64) -> Range<u64> {
    let number = |name| std::env::var(name).ok()?.parse::<u64>().ok();
    let first = number("SEED");
    let count = number("SEEDS")
        .or_else(|| first.map(|_| 1))
        .unwrap_or(count);
    first.unwrap_or(0)..first.unwrap_or(0) + count
}
