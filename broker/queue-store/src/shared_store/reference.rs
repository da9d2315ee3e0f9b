//! What a queue logs in the place of a shared body, and reading the body by it.

use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::Path;

use bytes::{Buf, BufMut, BytesMut};
use crc_fast::CrcAlgorithm;

use crate::codec::{self, Malformed};

const EXTENSION: &str = ".bodies";
/// Neighbours are read together.
const READ_BYTES: usize = 64 << 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reference {
    pub file: u64,
    /// Where the body begins, and its length, in bytes.
    at: u64,
    pub len: u64,
    /// CRC-32C of the body.
    checksum: u32,
}

/// Reads bodies by the names that one queue has for their files.
pub struct Reader<'a> {
    dir: &'a Path,
    open: Option<Open>,
    body: Vec<u8>,
}

struct Open {
    id: u64,
    file: BufReader<File>,
    at: u64,
}

pub(super) fn file_name(id: u64) -> String {
    format!("{id:016x}{EXTENSION}")
}

/// The inverse of [`file_name`].
pub(super) fn file_id(name: &str) -> Option<u64> {
    u64::from_str_radix(name.strip_suffix(EXTENSION)?, 16).ok()
}

fn checksum(body: &[u8]) -> u32 {
    // A 32-bit checksum in a 64-bit return value.
    (crc_fast::checksum(CrcAlgorithm::Crc32Iscsi, body) & 0xffff_ffff) as u32
}

impl Reference {
    /// Bytes that it takes in a log, at most.
    pub const BYTES_MAX: usize = 32;

    pub(super) fn to(file: u64, at: u64, body: &[u8]) -> Self {
        Self {
            file,
            at,
            len: body.len() as u64,
            checksum: checksum(body),
        }
    }

    pub fn put(&self, out: &mut BytesMut) {
        out.put_u64(self.file);
        codec::put_uint(out, self.at);
        codec::put_uint(out, self.len);
        out.put_u32(self.checksum);
    }

    pub fn parse(mut input: &[u8]) -> Result<Self, Malformed> {
        Ok(Self {
            file: input.try_get_u64().map_err(|_| Malformed)?,
            at: codec::uint(&mut input)?,
            len: codec::uint(&mut input)?,
            checksum: input.try_get_u32().map_err(|_| Malformed)?,
        })
    }
}

impl<'a> Reader<'a> {
    pub fn new(dir: &'a Path) -> Self {
        Self {
            dir,
            open: None,
            body: Vec::new(),
        }
    }

    /// `None` where the file does not have it, or is not there. An error is the disk's, which may serve again.
    pub fn read(&mut self, reference: Reference) -> Result<Option<&[u8]>, commitlog::Error> {
        match self.fill(reference) {
            Ok(()) => {
                let body = &self.body[..];
                let found = Reference::to(reference.file, reference.at, body);
                Ok((found == reference).then_some(body))
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => {
                let path = self.dir.join(file_name(reference.file));
                Err(commitlog::Error::io("read", path)(error))
            }
        }
    }

    fn fill(&mut self, reference: Reference) -> io::Result<()> {
        let mut open = match self.open.take().filter(|open| open.id == reference.file) {
            Some(open) => open,
            None => {
                let file = File::open(self.dir.join(file_name(reference.file)))?;
                Open {
                    id: reference.file,
                    file: BufReader::with_capacity(READ_BYTES, file),
                    at: 0,
                }
            }
        };
        let distance = reference.at.wrapping_sub(open.at).cast_signed();
        open.file.seek_relative(distance)?;
        self.body.clear();
        let mut body = (&mut open.file).take(reference.len);
        open.at = reference.at + body.read_to_end(&mut self.body)? as u64;
        self.open = Some(open);
        Ok(())
    }
}
