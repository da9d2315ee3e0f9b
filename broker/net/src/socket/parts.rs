//! Output that is not copied into a connection's buffer. All consumers of a large body hold the same memory.

use std::collections::VecDeque;
use std::io::IoSlice;

use bytes::{Buf, Bytes, BytesMut};

/// The output that goes out before a connection's buffer, in order.
#[derive(Debug, Default)]
pub struct Parts {
    /// None is empty.
    parts: VecDeque<Bytes>,
    len: usize,
}

impl Parts {
    /// A shorter body is copied into the buffer.
    pub const BODY_BYTES_MIN: usize = 64 << 10;

    #[inline]
    pub fn len(&self) -> usize {
        self.len
    }

    #[inline]
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Appends the contents of `buffer`, and then `shared`. The buffer is empty afterwards, and takes what follows.
    pub fn share(&mut self, buffer: &mut BytesMut, shared: Bytes) {
        self.push(buffer.split().freeze());
        self.push(shared);
    }

    /// As [`Self::share`], with the first `len` bytes of `from`.
    pub fn share_from(&mut self, buffer: &mut BytesMut, from: &mut Self, mut len: usize) {
        self.push(buffer.split().freeze());
        while let Some(first) = from.parts.front().filter(|_| len > 0) {
            let part = first.slice(..len.min(first.len()));
            len -= part.len();
            from.advance(part.len());
            self.push(part);
        }
    }

    pub fn push(&mut self, part: Bytes) {
        if !part.is_empty() {
            self.len += part.len();
            self.parts.push_back(part);
        }
    }
}

impl From<Bytes> for Parts {
    fn from(part: Bytes) -> Self {
        let mut parts = Self::default();
        parts.push(part);
        parts
    }
}

impl Buf for Parts {
    #[inline]
    fn remaining(&self) -> usize {
        self.len
    }

    fn chunk(&self) -> &[u8] {
        self.parts.front().map_or(&[], |part| part)
    }

    fn chunks_vectored<'a>(&'a self, slices: &mut [IoSlice<'a>]) -> usize {
        for (slice, part) in slices.iter_mut().zip(&self.parts) {
            *slice = IoSlice::new(part);
        }
        slices.len().min(self.parts.len())
    }

    fn advance(&mut self, mut len: usize) {
        self.len -= len;
        while let Some(part) = self.parts.pop_front_if(|part| part.len() <= len) {
            len -= part.len();
        }
        match self.parts.front_mut() {
            Some(part) => part.advance(len),
            // An idle connection keeps no list.
            None => self.parts = VecDeque::new(),
        }
    }
}
