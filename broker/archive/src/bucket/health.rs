//! The outcomes of the requests to a store.

use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;

use crate::Error;

/// Totals since the store was opened. A retry counts as a request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    pub requests: u64,
    pub failures: u64,
    pub bytes_written: u64,
    pub bytes_read: u64,
}

#[derive(Debug)]
pub(super) struct Health {
    identity: String,
    counts: Mutex<Counts>,
    last_failure: Mutex<Option<Error>>,
    needs_checksums: AtomicBool,
}

impl Health {
    pub(super) fn new(identity: String) -> Self {
        Self {
            identity,
            counts: Mutex::default(),
            last_failure: Mutex::default(),
            needs_checksums: AtomicBool::new(false),
        }
    }

    pub(super) fn identity(&self) -> &str {
        &self.identity
    }

    pub(super) fn counts(&self) -> Counts {
        *self.counts.lock()
    }

    pub(super) fn last_failure(&self) -> Option<Error> {
        self.last_failure.lock().clone()
    }

    /// Whether the store has ever refused an upload for the lack of a checksum.
    pub(super) fn needs_checksums(&self) -> bool {
        self.needs_checksums.load(Ordering::Relaxed)
    }

    pub(super) fn missed_checksum(&self) {
        self.needs_checksums.store(true, Ordering::Relaxed);
    }

    pub(super) fn attempted(&self) {
        self.counts.lock().requests += 1;
    }

    pub(super) fn read(&self, bytes: usize) {
        self.counts.lock().bytes_read += bytes as u64;
    }

    pub(super) fn wrote(&self, bytes: usize) {
        self.counts.lock().bytes_written += bytes as u64;
    }

    pub(super) fn succeeded(&self) {
        *self.last_failure.lock() = None;
    }

    pub(super) fn failed(&self, error: Error) -> Error {
        self.counts.lock().failures += 1;
        self.remember(error)
    }

    pub(super) fn remember(&self, error: Error) -> Error {
        *self.last_failure.lock() = Some(error.clone());
        error
    }
}
