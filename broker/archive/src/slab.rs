//! Slabs, each a range of one log in an object of its own, and the manifests that list them.

use bytes::Bytes;
use model::archive::{LogKey, ManifestRef, ObjectName};
use serde::{Deserialize, Serialize};

/// A part of a log that is written, checked and read as a whole. Its bytes have the format of the log's kind.
///
/// The chunks of a log follow each other without a gap: `from` is the `to` of the chunk before, also where the log has
/// no record. A Raft snapshot is cut into chunks that all have the range of the whole.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Chunk {
    pub from: i64,
    pub to: i64,
    /// The newest timestamp of a partition's records. Only slabs keep it.
    pub max_time_ms: i64,
    pub bytes: Bytes,
}

/// A range of an object, with the CRC32C of its bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Extent {
    pub at: u64,
    pub len: u32,
    pub crc: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manifest {
    pub log: LogKey,
    /// In the order of the log.
    pub slabs: Vec<Slab>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Slab {
    pub object: ObjectName,
    pub from: i64,
    pub to: i64,
    /// The leader epoch or the term of the last position.
    pub epoch: i64,
    pub max_time_ms: i64,
    /// The size of the chunks.
    pub bytes: u64,
    pub footer: Extent,
    /// See [`ManifestRef::waits_from`]. The offset may lie in an earlier slab.
    #[serde(default)]
    pub waits_from: Option<i64>,
}

/// The end of a slab.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Footer {
    pub blocks: Vec<Block>,
    /// In the format of the log's kind. A partition has its epochs, aborts and producers here.
    pub extra: Bytes,
}

/// The location of one [`Chunk`] in a slab.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Block {
    pub from: i64,
    pub to: i64,
    pub max_time_ms: i64,
    pub extent: Extent,
}

impl Manifest {
    /// The reference by which points and the metadata name this manifest. `None` if it has no slab.
    pub(crate) fn reference(&self, object: ObjectName) -> Option<ManifestRef> {
        let (first, last) = (self.slabs.first()?, self.slabs.last()?);
        let sizes = self.slabs.iter().map(|slab| slab.bytes);
        let is_inherited = |slab: &&Slab| slab.object.timeline != object.timeline;
        let inherited = self.slabs.iter().filter(is_inherited).count();
        Some(ManifestRef {
            object,
            start: first.from,
            end: last.to,
            epoch: last.epoch,
            bytes: sizes.fold(0, u64::saturating_add),
            inherited: u32::try_from(inherited).unwrap_or(u32::MAX),
            waits_from: last.waits_from,
        })
    }
}
