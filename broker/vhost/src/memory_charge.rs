//! Memory that one connection or channel holds, as a part of a total over the broker.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Leaves the total when it is dropped.
#[derive(Debug)]
pub struct MemoryCharge {
    total: Arc<AtomicUsize>,
    bytes: usize,
}

impl MemoryCharge {
    pub fn of(total: &Arc<AtomicUsize>) -> Self {
        Self {
            total: total.clone(),
            bytes: 0,
        }
    }

    pub fn own(&self) -> usize {
        self.bytes
    }

    pub fn total(&self) -> usize {
        self.total.load(Ordering::Relaxed)
    }

    pub fn add(&mut self, bytes: usize) {
        self.bytes += bytes;
        self.total.fetch_add(bytes, Ordering::Relaxed);
    }

    pub fn remove(&mut self, bytes: usize) {
        self.bytes -= bytes;
        self.total.fetch_sub(bytes, Ordering::Relaxed);
    }
}

impl Drop for MemoryCharge {
    fn drop(&mut self) {
        self.remove(self.bytes);
    }
}
