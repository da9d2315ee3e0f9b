//! Numbers and bytes of a snapshot, read as they are needed: it may be larger than memory.

use std::io::{self, Read};

use bytes::Bytes;

pub(in crate::quorum) struct Input<'a> {
    from: &'a mut dyn Read,
}

impl<'a> Input<'a> {
    pub(in crate::quorum) fn new(from: &'a mut dyn Read) -> Self {
        Self { from }
    }

    pub(in crate::quorum) fn uint(&mut self) -> io::Result<u64> {
        let mut number = 0_u64;
        for shift in (0..64).step_by(7) {
            let mut next = [0];
            self.from.read_exact(&mut next)?;
            number |= u64::from(next[0] & 0x7f) << shift;
            if next[0] < 0x80 {
                return Ok(number);
            }
        }
        Err(io::ErrorKind::InvalidData.into())
    }

    /// Allocates no more than what is there.
    pub(in crate::quorum) fn bytes(&mut self) -> io::Result<Bytes> {
        let len = self.uint()?;
        let mut bytes = Vec::new();
        (&mut *self.from).take(len).read_to_end(&mut bytes)?;
        if bytes.len() as u64 != len {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        Ok(bytes.into())
    }
}
