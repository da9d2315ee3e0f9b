//! The object that records one instant of a cluster. It is written last, and only if its number is free.

use std::collections::BTreeMap;

use model::archive::{LogKey, ManifestRef, ObjectName, PointRef, Window};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::{Extent, Head};

/// From this feature level on, every writer applies [`Head::tiered`].
const TIERED_HEADS_LEVEL: i16 = 11;

/// The beginning of a point, which can be read by itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Summary {
    pub timeline: Uuid,
    pub cluster_id: String,
    pub point: PointRef,
    /// Drawn by each controller, and logged in the metadata before its first point.
    pub writer: Uuid,
    /// The metadata's feature level. A build below it cannot restore the point.
    pub level: i16,
    /// The newest point, up to this one, that has the heads of all logs.
    pub checkpoint: u64,
    /// The oldest point that a restore of this one reads.
    pub first_needed: u64,
    /// Logs whose older part is not uploaded yet. A point with such a log cannot be restored.
    pub incomplete: u64,
    /// The length of [`Point::behind`].
    pub behind: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Point {
    pub summary: Summary,
    pub body: Body,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Body {
    /// The window with this point in it.
    pub window: Window,
    /// Logs without a leader or a home, with their names for people. They are as of their last upload.
    pub behind: Vec<(LogKey, String)>,
    /// All heads in a checkpoint, and otherwise those that changed. `None` is a deleted log.
    pub heads: Vec<(LogKey, Option<Head>)>,
    pub parcels: Vec<Parcel>,
    /// Manifests in the metadata that no head names. A later point may name them.
    pub reserved: Vec<ManifestRef>,
}

/// An object with the new parts of many logs. The pieces of one log are in order, also from one parcel to the next.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Parcel {
    pub object: ObjectName,
    pub pieces: Vec<Piece>,
}

/// The location of one [`crate::Chunk`] in a parcel.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Piece {
    pub log: LogKey,
    pub from: i64,
    pub to: i64,
    pub extent: Extent,
}

/// A point with the heads of all its logs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Catalog {
    pub summary: Summary,
    pub window: Window,
    pub behind: Vec<(LogKey, String)>,
    pub heads: BTreeMap<LogKey, Head>,
    pub reserved: Vec<ManifestRef>,
}

impl Summary {
    pub fn is_restorable(&self) -> bool {
        self.incomplete == 0
    }

    /// Whether every log is from the point's instant.
    pub fn is_whole(&self) -> bool {
        self.is_restorable() && self.behind == 0
    }
}

impl Catalog {
    /// The manifest without which `log` cannot be restored.
    ///
    /// A restore leaves the slabs of a tiered partition in the store. A point below feature level 11 may lack
    /// [`Head::tiered`], so the slabs of each of its partitions count.
    pub fn needed_manifest(&self, log: LogKey) -> Option<ManifestRef> {
        let head = self.heads.get(&log)?;
        let may_be_tiered =
            self.summary.level < TIERED_HEADS_LEVEL && matches!(log, LogKey::Partition(_));
        let prefix = head.prefix().filter(|_| may_be_tiered);
        head.base().or(prefix)
    }

    /// The catalog of `point`. `before` is that of the point before it, which a checkpoint does not need.
    pub fn of(before: Option<Self>, point: Point) -> Self {
        let Point { summary, body } = point;
        let before = before.filter(|_| summary.checkpoint != summary.point.number);
        let mut heads = before.map(|before| before.heads).unwrap_or_default();
        for (log, head) in body.heads {
            match head {
                Some(head) => heads.insert(log, head),
                None => heads.remove(&log),
            };
        }
        Self {
            summary,
            window: body.window,
            behind: body.behind,
            heads,
            reserved: body.reserved,
        }
    }
}
