//! The names of a backup's parts, which both the metadata and the object store keep.
//!
//! Points hold these types in a positional format. A new field needs a new version of that format.

use std::fmt;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::{ShardId, TopicPartition};

/// One of the logs that make up a cluster's durable state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub enum LogKey {
    Metadata,
    Shard(ShardId),
    /// A durable classic queue, by its id.
    Classic(u64),
    Partition(TopicPartition),
}

/// An immutable object: a parcel, a slab or a manifest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ObjectName {
    pub timeline: Uuid,
    /// A point or the metadata must first name the object before this time. So an older object without a name is garbage.
    pub deadline_ms: i64,
    pub id: Uuid,
}

/// A manifest, with the range of its log that its slabs cover.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ManifestRef {
    pub object: ObjectName,
    pub start: i64,
    /// The first position that the slabs do not cover.
    pub end: i64,
    /// The leader epoch or the term of the last position.
    pub epoch: i64,
    /// The size of all slabs.
    pub bytes: u64,
    /// The number of slabs that lie in another timeline than the manifest.
    #[serde(default)]
    pub inherited: u32,
    /// No delayed record below this offset waits at `end`. `None` if none waits at all.
    #[serde(default)]
    pub waits_from: Option<i64>,
}

/// A point of a timeline. Numbers start at 1 and have no gaps, and times never go back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct PointRef {
    pub number: u64,
    pub time_ms: i64,
}

/// One link of a chain that only one cluster can continue. It tells a cluster from a copy of its disks, also without points.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claim {
    pub timeline: Uuid,
    /// Numbers start at 1 and have no gaps.
    pub number: u64,
    pub token: Uuid,
}

/// The points of a timeline that can be restored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Window {
    pub oldest: Option<PointRef>,
    pub newest: Option<PointRef>,
    /// The newest point at which every log had a leader or a home.
    pub newest_whole: Option<PointRef>,
    /// The latest periods without a point, oldest first.
    pub gaps: Vec<Gap>,
    /// Points that are kept beyond the window.
    pub named: Vec<NamedPoint>,
}

/// The times of the points before and after a period without points.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gap {
    pub from_ms: i64,
    pub to_ms: i64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NamedPoint {
    pub name: String,
    /// The index of the metadata entry that asked for it. It tells a name from an earlier use of that name.
    pub asked: u64,
    pub point: PointRef,
    pub keep_until_ms: Option<i64>,
}

impl ManifestRef {
    /// Whether the manifest and all its slabs lie in this timeline.
    #[must_use]
    pub fn is_within(&self, timeline: Uuid) -> bool {
        self.object.timeline == timeline && self.inherited == 0
    }
}

impl fmt::Display for LogKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Metadata => f.write_str("the metadata"),
            Self::Shard(shard) => write!(f, "shard {shard}"),
            Self::Classic(id) => write!(f, "classic queue {id}"),
            Self::Partition(partition) => write!(f, "partition {partition}"),
        }
    }
}

/// The object's path below the store's URL.
impl fmt::Display for ObjectName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (deadline_ms, id) = (self.deadline_ms, self.id.simple());
        write!(f, "{}/objects/{deadline_ms:013}-{id}", self.timeline)
    }
}
