//! Memory for large reads that is used again.
//!
//! The allocator gives such memory back to the kernel when it is freed. A fresh buffer then costs a page fault for every
//! page, which is more than the read itself.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use bytes::Bytes;

/// Holds the 1 MiB that clients ask of a partition by default, what a reader adds to find it, and padding to disk blocks.
pub(crate) const BUFFER_BYTES: usize = (1 << 20) + (32 << 10);

/// The buffers that are not in use.
#[derive(Debug)]
pub struct Buffers {
    spare_max: usize,
    spare: Mutex<Vec<Vec<u8>>>,
}

/// Memory with arbitrary content. Goes back to its [`Buffers`] when it is dropped.
pub(crate) struct Buffer {
    memory: Vec<u8>,
    home: Weak<Buffers>,
}

// === impl Buffers ===

impl Buffers {
    /// Keeps at most `bytes_max` of unused memory.
    pub fn new(bytes_max: usize) -> Arc<Self> {
        Arc::new(Self {
            spare_max: bytes_max / BUFFER_BYTES,
            spare: Mutex::default(),
        })
    }

    /// Frees the unused memory.
    pub fn clear(&self) {
        let _freed = std::mem::take(&mut *self.lock());
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Vec<u8>>> {
        self.spare.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

// === impl Buffer ===

impl Buffer {
    /// At least `len` bytes, from `buffers` if theirs are large enough.
    pub(crate) fn new(len: usize, buffers: Option<&Arc<Buffers>>) -> Self {
        let Some(buffers) = buffers.filter(|_| len <= BUFFER_BYTES) else {
            return Self {
                memory: vec![0; len],
                home: Weak::new(),
            };
        };
        let spare = buffers.lock().pop();
        Self {
            memory: spare.unwrap_or_else(|| vec![0; BUFFER_BYTES]),
            home: Arc::downgrade(buffers),
        }
    }

    pub(crate) fn memory(&mut self) -> &mut [u8] {
        &mut self.memory
    }

    /// The `len` bytes at `begin`, which the caller has written.
    pub(crate) fn freeze(self, begin: usize, len: usize) -> Bytes {
        Bytes::from_owner(self).slice(begin..begin + len)
    }
}

impl AsRef<[u8]> for Buffer {
    fn as_ref(&self) -> &[u8] {
        &self.memory
    }
}

impl Drop for Buffer {
    fn drop(&mut self) {
        if let Some(home) = self.home.upgrade() {
            let mut spare = home.lock();
            if spare.len() < home.spare_max {
                spare.push(std::mem::take(&mut self.memory));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn buffer_is_used_again_only_after_its_last_slice_is_dropped() {
        let buffers = Buffers::new(BUFFER_BYTES);
        let take = || Buffer::new(100, Some(&buffers)).freeze(0, 100);
        let first = take();
        let (address, slice) = (first.as_ptr(), first.slice(..10));
        drop(first);
        let second = take();
        assert_ne!(second.as_ptr(), address);
        drop(slice);
        drop(second);
        assert_eq!(buffers.lock().len(), 1);
        assert_eq!(take().as_ptr(), address);
        buffers.clear();
        assert!(buffers.lock().is_empty());
    }
}
