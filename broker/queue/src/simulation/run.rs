//! What all parts of a run share: its chance, its trace, and the first promise that was broken.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hasher};
use std::sync::Arc;
use std::time::Duration;

use broker_runtime::process;
use parking_lot::Mutex;

use super::Outcome;

/// Cheap to clone.
#[derive(Clone)]
pub(super) struct Run(Arc<Mutex<Told>>);

struct Told {
    /// Of a SplitMix64.
    chance: u64,
    /// Things go wrong.
    is_rough: bool,
    /// Everything has been delivered.
    is_over: bool,
    prints: bool,
    /// A command has room for a message that needs an allowance.
    has_large_bodies: bool,
    trace: DefaultHasher,
    events: u64,
    counts: BTreeMap<&'static str, u64>,
    violation: Option<String>,
}

impl Run {
    pub(super) fn new(seed: u64, prints: bool) -> Self {
        Self(Arc::new(Mutex::new(Told {
            // Neighbouring seeds begin far from each other.
            chance: seed.wrapping_mul(0xa076_1d64_78bd_642f) ^ 0x9e37_79b9,
            is_rough: true,
            is_over: false,
            prints,
            has_large_bodies: false,
            trace: DefaultHasher::new(),
            events: 0,
            counts: BTreeMap::new(),
            violation: None,
        })))
    }

    // === chance ===

    pub(super) fn allow_large_bodies(&self) {
        self.0.lock().has_large_bodies = true;
    }

    pub(super) fn body_len(&self) -> usize {
        match self.index(200) {
            196.. if self.0.lock().has_large_bodies => 70_000,
            len => len,
        }
    }

    /// From 0 to `sides` - 1; 0 where there are none.
    pub(super) fn roll(&self, sides: u64) -> u64 {
        let mut told = self.0.lock();
        told.chance = told.chance.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = told.chance;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (z ^ (z >> 31)).checked_rem(sides).unwrap_or(0)
    }

    pub(super) fn between(&self, low: u64, high: u64) -> u64 {
        low + self.roll(high.saturating_sub(low) + 1)
    }

    pub(super) fn index(&self, len: usize) -> usize {
        usize::try_from(self.roll(len as u64)).unwrap()
    }

    /// True `per_mille` times in a thousand.
    pub(super) fn chance(&self, per_mille: u64) -> bool {
        self.roll(1000) < per_mille
    }

    pub(super) fn one_of<T: Copy>(&self, of: &[T]) -> Option<T> {
        of.get(self.index(of.len())).copied()
    }

    pub(super) fn ms(&self, low: u64, high: u64) -> Duration {
        Duration::from_micros(self.between(low * 1000, high * 1000))
    }

    pub(super) fn is_rough(&self) -> bool {
        self.0.lock().is_rough
    }

    /// Nothing goes wrong from now on.
    pub(super) fn calm(&self) {
        self.0.lock().is_rough = false;
        self.note(|| "all is mended".into());
    }

    /// Everything has been delivered, or something is broken.
    pub(super) fn is_over(&self) -> bool {
        let told = self.0.lock();
        told.is_over || told.violation.is_some()
    }

    pub(super) fn end(&self) {
        self.0.lock().is_over = true;
        self.note(|| "all is delivered".into());
    }

    // === what is told ===

    /// Into the trace.
    pub(super) fn note(&self, line: impl FnOnce() -> String) {
        let line = line();
        let at = process::elapsed().as_micros();
        let mut told = self.0.lock();
        told.events += 1;
        told.trace.write_u128(at);
        told.trace.write(line.as_bytes());
        if told.prints {
            println!("{at:>10} {line}");
        }
    }

    /// For who reads the trace only.
    pub(super) fn tell(&self, line: impl FnOnce() -> String) {
        if self.0.lock().prints {
            println!("{:>10}   {}", "", line());
        }
    }

    pub(super) fn count(&self, what: &'static str) {
        *self.0.lock().counts.entry(what).or_default() += 1;
    }

    /// A promise is broken. Only the first counts: others may follow from it.
    pub(super) fn broken(&self, how: String) {
        self.note(|| how.clone());
        self.0.lock().violation.get_or_insert(how);
    }

    pub(super) fn is_broken(&self) -> bool {
        self.0.lock().violation.is_some()
    }

    pub(super) fn outcome(&self) -> Outcome {
        let told = self.0.lock();
        Outcome {
            trace: told.trace.finish(),
            events: told.events,
            counts: told.counts.clone(),
            violation: told.violation.clone(),
        }
    }
}
