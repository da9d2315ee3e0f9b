//! Files of chunks as the store has them. Every function blocks.
//!
//! ```text
//! record: size of the label | size of the bytes | CRC of the label | label | bytes
//! ```

use std::fs::{File, OpenOptions};
use std::io::{self, BufReader, Read as _, Seek as _, SeekFrom, Write as _};
use std::ops::Range;
use std::path::Path;

use archive::{Chunk, crc};
use model::archive::LogKey;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

const HEAD_BYTES: u64 = 12;

/// The part of a file that belongs to a log at one point. A later point may have appended to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Spool {
    pub(super) id: Uuid,
    pub(super) bytes: u64,
}

#[derive(Serialize, Deserialize)]
struct Label {
    log: LogKey,
    from: i64,
    to: i64,
    is_from_slab: bool,
    crc: u32,
}

/// The error for files of the standby that are damaged or missing. The broker then copies everything again.
pub(super) fn loss(why: impl std::fmt::Display) -> io::Error {
    let text = format!("the standby's files are damaged, so they are copied again: {why}");
    io::Error::new(io::ErrorKind::UnexpectedEof, text)
}

pub(super) fn is_loss(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::UnexpectedEof
}

/// Returns the size of the record. The caller syncs.
pub(super) fn append(
    path: &Path,
    log: LogKey,
    chunk: &Chunk,
    is_from_slab: bool,
) -> io::Result<u64> {
    let label = Label {
        log,
        from: chunk.from,
        to: chunk.to,
        is_from_slab,
        crc: crc(&chunk.bytes),
    };
    let label = postcard::to_vec(&label).map_err(io::Error::other)?;
    let size = |bytes: &[u8]| u32::try_from(bytes.len()).map_err(io::Error::other);
    let numbers = [size(&label)?, size(&chunk.bytes)?, crc(&label)];
    let mut front: Vec<u8> = numbers.into_iter().flat_map(u32::to_be_bytes).collect();
    front.extend(label);
    let mut file = OpenOptions::new().create(true).append(true).open(path)?;
    file.write_all(&front)?;
    file.write_all(&chunk.bytes)?;
    Ok((front.len() + chunk.bytes.len()) as u64)
}

/// Gives `each` the records in that range of the file.
pub(super) fn read(
    path: &Path,
    mut range: Range<u64>,
    each: &mut dyn FnMut(LogKey, Chunk, bool) -> io::Result<()>,
) -> io::Result<()> {
    if range.is_empty() {
        return Ok(());
    }
    let mut file = File::open(path).map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => loss(path.display()),
        _ => error,
    })?;
    file.seek(SeekFrom::Start(range.start))?;
    let mut file = BufReader::new(file);
    while !range.is_empty() {
        let record = next(&mut file, &mut range).map_err(|error| match is_loss(&error) {
            true => loss(path.display()),
            false => error,
        });
        let (label, bytes) = record?;
        let chunk = Chunk {
            from: label.from,
            to: label.to,
            max_time_ms: -1,
            bytes: bytes.into(),
        };
        each(label.log, chunk, label.is_from_slab)?;
    }
    Ok(())
}

fn next(file: &mut BufReader<File>, range: &mut Range<u64>) -> io::Result<(Label, Vec<u8>)> {
    let damaged = || io::Error::from(io::ErrorKind::UnexpectedEof);
    let mut numbers = [[0; 4]; 3];
    file.read_exact(numbers.as_flattened_mut())?;
    let [label_size, size, label_crc] = numbers.map(u32::from_be_bytes);
    range.start += HEAD_BYTES + u64::from(label_size) + u64::from(size);
    if range.start > range.end {
        return Err(damaged());
    }
    let mut take = |size: u32, expected: u32| {
        let mut bytes = vec![0; size as usize];
        file.read_exact(&mut bytes)?;
        (crc(&bytes) == expected)
            .then_some(bytes)
            .ok_or_else(damaged)
    };
    let label = take(label_size, label_crc)?;
    let label: Label = postcard::from_bytes(&label).map_err(|_| damaged())?;
    let bytes = take(size, label.crc)?;
    Ok((label, bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_has_its_records_and_any_changed_byte_is_a_loss() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("spool");
        let chunk = |to| Chunk {
            from: 0,
            to,
            max_time_ms: -1,
            bytes: "bytes".into(),
        };
        let add = |to| append(&path, LogKey::Metadata, &chunk(to), false).unwrap();
        let (first, second) = (add(1), add(2));
        let chunks = |range| {
            let mut chunks = Vec::new();
            let mut each = |_, chunk, _| {
                chunks.push(chunk);
                Ok(())
            };
            read(&path, range, &mut each).map(|()| chunks)
        };
        assert_eq!(chunks(0..first).unwrap(), [chunk(1)]);
        assert_eq!(chunks(first..first + second).unwrap(), [chunk(2)]);
        let whole = std::fs::read(&path).unwrap();
        for at in 0..whole.len() {
            let mut changed = whole.clone();
            changed[at] ^= 1;
            std::fs::write(&path, changed).unwrap();
            assert!(is_loss(&chunks(0..first + second).unwrap_err()), "{at}");
        }
    }
}
