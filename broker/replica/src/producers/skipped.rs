//! The file that names the damaged parts of a log whose batches the producer snapshots do not count.
//!
//! It holds the first offset of each part. A log without damage has no such file.

use std::path::Path;
use std::{fs, io};

use model::Offset;

const FILE: &str = "producers-skipped";

/// Empty if the file is missing or torn.
pub(super) fn load(directory: &Path) -> Vec<Offset> {
    let bytes = fs::read(directory.join(FILE)).unwrap_or_default();
    let sealed = bytes.split_last_chunk();
    let Some((bytes, _)) = sealed.filter(|(bytes, seal)| **seal == commitlog::seal_of(bytes))
    else {
        return Vec::new();
    };
    let offsets = bytes.as_chunks().0.iter();
    Vec::from_iter(offsets.map(|offset| Offset(i64::from_be_bytes(*offset))))
}

/// Replaces the file durably. Without offsets, it removes the file.
pub(super) fn store(directory: &Path, offsets: &[Offset]) -> io::Result<()> {
    let path = directory.join(FILE);
    if offsets.is_empty() {
        return fs::remove_file(path);
    }
    let mut bytes = Vec::from_iter(offsets.iter().flat_map(|offset| offset.0.to_be_bytes()));
    bytes.extend(commitlog::seal_of(&bytes));
    durable::replace(&path, &bytes)
}
