//! Reads and writes the memory of a stopped process.

use std::ffi::OsString;
use std::io;
use std::os::unix::ffi::OsStringExt as _;
use std::path::PathBuf;
use std::time::Duration;

/// An address and a length in the process.
pub(crate) type Range = (u64, u64);

const PAGE_BYTES: u64 = 4_096;

pub(crate) struct Memory(libc::pid_t);

impl Memory {
    pub(super) fn of(process: u32) -> Self {
        Self(process.cast_signed())
    }

    pub(crate) fn read(&self, ranges: &[Range]) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0_u8; ranges.iter().map(|range| range.1 as usize).sum()];
        let (local, remote) = (
            vector((bytes.as_mut_ptr() as u64, bytes.len() as u64)),
            vectors(ranges),
        );
        // SAFETY: the kernel writes only to `bytes`, and checks the remote ranges.
        let len = unsafe {
            libc::process_vm_readv(self.0, &local, 1, remote.as_ptr(), remote.len() as _, 0)
        };
        whole(len, bytes.len()).map(|()| bytes)
    }

    pub(crate) fn write(&self, ranges: &[Range], bytes: &[u8]) -> io::Result<()> {
        let (local, remote) = (
            vector((bytes.as_ptr() as u64, bytes.len() as u64)),
            vectors(ranges),
        );
        // SAFETY: the kernel only reads this process's memory, and checks the remote ranges.
        let len = unsafe {
            libc::process_vm_writev(self.0, &local, 1, remote.as_ptr(), remote.len() as _, 0)
        };
        whole(len, bytes.len())
    }

    pub(crate) fn write_at(&self, address: u64, bytes: &[u8]) -> io::Result<()> {
        self.write(&[(address, bytes.len() as u64)], bytes)
    }

    pub(crate) fn read_u32(&self, address: u64) -> io::Result<u32> {
        let bytes = self.read(&[(address, 4)])?;
        Ok(u32::from_ne_bytes(bytes.as_chunks().0[0]))
    }

    pub(crate) fn read_words(&self, address: u64, count: u64) -> io::Result<Vec<u64>> {
        let bytes = self.read(&[(address, 8 * count)])?;
        Ok(bytes
            .as_chunks()
            .0
            .iter()
            .copied()
            .map(u64::from_ne_bytes)
            .collect())
    }

    /// An array of `iovec`.
    pub(crate) fn read_ranges(&self, address: u64, count: u64) -> io::Result<Vec<Range>> {
        let words = self.read_words(address, 2 * count)?;
        Ok(words.chunks(2).map(|pair| (pair[0], pair[1])).collect())
    }

    /// A `timespec`.
    pub(crate) fn read_duration(&self, address: u64) -> io::Result<Duration> {
        let words = self.read_words(address, 2)?;
        Ok(Duration::from_secs(words[0]).saturating_add(Duration::from_nanos(words[1])))
    }

    pub(crate) fn read_path(&self, mut address: u64) -> io::Result<PathBuf> {
        let mut path = Vec::new();
        loop {
            let len = (PAGE_BYTES - address % PAGE_BYTES).min(256);
            let part = self.read(&[(address, len)])?;
            path.extend(part.iter().take_while(|byte| **byte != 0));
            if part.contains(&0) {
                return Ok(OsString::from_vec(path).into());
            }
            address += len;
        }
    }
}

fn vector((address, len): Range) -> libc::iovec {
    libc::iovec {
        iov_base: address as *mut _,
        iov_len: len as usize,
    }
}

fn vectors(ranges: &[Range]) -> Vec<libc::iovec> {
    ranges.iter().copied().map(vector).collect()
}

fn whole(copied: isize, wanted: usize) -> io::Result<()> {
    match usize::try_from(copied) == Ok(wanted) {
        true => Ok(()),
        false => Err(io::Error::from_raw_os_error(libc::EFAULT)),
    }
}
