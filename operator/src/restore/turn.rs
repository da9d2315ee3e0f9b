//! Lets one `Restore` of a namespace start at a time, so that each counts the jobs of those before it.

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};

static STARTING: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

/// The namespace has the turn until this is dropped.
pub(super) struct Turn(String);

impl Turn {
    pub(super) fn take(namespace: &str) -> Option<Self> {
        let is_free = starting().insert(namespace.to_owned());
        is_free.then(|| Self(namespace.to_owned()))
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        starting().remove(&self.0);
    }
}

fn starting() -> MutexGuard<'static, BTreeSet<String>> {
    STARTING.lock().unwrap_or_else(PoisonError::into_inner)
}
