//! The tombstones and transaction markers that compaction has purged from a log.
//!
//! A tombstone or a marker changes the meaning of earlier records. A copy of the log that has those records and lacks the
//! tombstone or marker is wrong. [`Purged`] lets a copy find out whether it can have missed one.

use std::{hash::Hasher, io, path::Path};

use model::Offset;
use siphasher::sip::SipHasher13;

use crate::{Disk, checkpoint, log::files};

/// A summary of the purged offsets. Two logs with equal values lack the same tombstones and markers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Purged {
    /// The log lacks no tombstone or marker from this offset on.
    pub below: Offset,
    /// The sum of a hash of each purged offset, which does not depend on the order of the purges.
    pub digest: u64,
}

/// The tombstones and markers that one compaction may purge.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PurgeLimit {
    pub below: Offset,
    /// Each stays for this long after its delete horizon.
    pub delay_ms: i64,
}

impl PurgeLimit {
    pub(crate) const NONE: Self = Self {
        below: Offset(i64::MAX),
        delay_ms: 0,
    };

    pub(crate) fn allows(self, offset: Offset, horizon_ms: i64, now_ms: i64) -> bool {
        offset < self.below && horizon_ms.saturating_add(self.delay_ms) <= now_ms
    }
}

impl Purged {
    /// Whether a copy that continues at `next` may lack a tombstone or a marker for one of its records.
    ///
    /// It does not if it was begun from a log with the same purges, which had lost those records before.
    pub fn may_be_missed(self, next: Offset, begun_from: Self) -> bool {
        next < self.below && self != begun_from
    }

    /// For a log without the file: an older release may have purged anything that it has compacted.
    pub(crate) fn unknown(compacted_to: Offset, compacted_bytes: u64) -> Self {
        match compacted_to > Offset(0) {
            true => Self {
                below: compacted_to,
                digest: hash(&[compacted_to.0.cast_unsigned(), compacted_bytes]),
            },
            false => Self::default(),
        }
    }

    pub(crate) fn add(&mut self, offset: Offset) {
        self.below = self.below.max(Offset(offset.0.saturating_add(1)));
        self.digest = self.digest.wrapping_add(hash(&[offset.0.cast_unsigned()]));
    }

    pub(crate) fn store(self, disk: &dyn Disk, dir: &Path) -> io::Result<()> {
        let bytes = [self.below.0.to_be_bytes(), self.digest.to_be_bytes()].concat();
        checkpoint::replace_sealed(disk, &dir.join(files::PURGED), &bytes)
    }

    /// `None` if the file is missing or damaged.
    pub(crate) fn load(dir: &Path) -> Option<Self> {
        let value = checkpoint::read_sealed::<16>(&dir.join(files::PURGED))?;
        let (below, digest) = value.split_at_checked(8)?;
        Some(Self {
            below: Offset(i64::from_be_bytes(below.try_into().ok()?)),
            digest: u64::from_be_bytes(digest.try_into().ok()?),
        })
    }
}

fn hash(values: &[u64]) -> u64 {
    let mut hasher = SipHasher13::new();
    for value in values {
        hasher.write(&value.to_be_bytes());
    }
    hasher.finish()
}
