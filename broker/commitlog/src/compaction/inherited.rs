//! The compaction that a log has taken over by copying another log.
//!
//! Compaction removes a record because a later one has its key. So a copy is correct only together with those later records,
//! which an unclean election can lose.

use std::{fs, io, path::Path};

use model::{Epoch, Offset};

use crate::{Disk, checkpoint, log::files};

/// The default is that of a log which has copied no compacted records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Inherited {
    /// The source had compacted its records below this offset. The copy may end earlier.
    pub compacted_to: Offset,
    /// The leader epoch of the source's last record below `compacted_to`. It identifies all records up to there.
    pub epoch: Epoch,
}

impl Inherited {
    /// Storing the default needs no free space, so that a log on a full disk can be emptied.
    pub(crate) fn store(self, disk: &dyn Disk, dir: &Path) -> io::Result<()> {
        let path = dir.join(files::INHERITED);
        if self == Self::default() {
            return match fs::remove_file(path) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
                _ => disk.sync_directory(dir),
            };
        }
        let mut bytes = self.compacted_to.0.to_be_bytes().to_vec();
        bytes.extend(self.epoch.0.to_be_bytes());
        checkpoint::replace_sealed(disk, &path, &bytes)
    }

    /// `None` if the file is missing or damaged.
    pub(crate) fn load(dir: &Path) -> Option<Self> {
        let value = checkpoint::read_sealed::<12>(&dir.join(files::INHERITED))?;
        let (offset, epoch) = value.split_at_checked(8)?;
        Some(Self {
            compacted_to: Offset(i64::from_be_bytes(offset.try_into().ok()?)),
            epoch: Epoch(i32::from_be_bytes(epoch.try_into().ok()?)),
        })
    }
}
