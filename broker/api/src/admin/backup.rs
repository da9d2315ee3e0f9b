//! The continuous backup: its state, its window, and named backups.

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupStatus {
    pub state: BackupState,
    /// One sentence with the cause and the fix. A store can have one also while the backup is off.
    pub problem: Option<String>,
    /// The store's URL, and its endpoint if it has one.
    pub store: Option<String>,
    pub timeline: Option<String>,
    pub interval_ms: u64,
    pub window_ms: u64,
    /// The cluster's clock, in milliseconds since 1970.
    pub now_ms: i64,
    pub oldest: Option<BackupPoint>,
    pub newest: Option<BackupPoint>,
    /// The newest point at which every log had a leader or a home.
    pub newest_whole: Option<BackupPoint>,
    /// The latest periods of the window without a point, oldest first.
    pub gaps: Vec<BackupGap>,
    /// Logs that the last point has as of their last upload. At most [`super::NAMES_MAX`].
    pub behind: Vec<String>,
    pub behind_count: u64,
    /// Logs whose older part is still being uploaded. No new point can be restored before they are complete.
    pub incomplete_count: u64,
    pub backups: Vec<NamedBackup>,
    #[serde(default)]
    pub tiering: TieringStatus,
    /// The patterns of `millrace.backup.exclude` that match no topic.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unmatched_excludes: Vec<String>,
    /// When the controller last found every object of the newest point and of the tiered partitions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub verified_ms: Option<i64>,
    /// The last missing or damaged object that this controller has learnt of. Earlier points may still need it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_damage: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_damage_ms: Option<i64>,
    /// The cluster started empty, although its store has a recent backup of an earlier cluster. One sentence with the ways out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unrestored: Option<String>,
}

/// The partitions whose older records are in the object store. Tiering works also while the backup is off.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TieringStatus {
    pub partitions: u64,
    /// The size of their slabs.
    pub bytes: u64,
    /// Partitions that still read objects of an earlier timeline. At 0 the cluster is self-contained.
    pub inherited_partitions: u64,
    /// Why slabs cannot be written, copied or read, with the fix.
    pub problem: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BackupState {
    #[default]
    Off,
    /// No point can be restored yet.
    Starting,
    /// The newest point is recent and whole.
    Current,
    /// The newest point is recent, and has some logs as of an earlier time.
    Partial,
    /// The newest point is overdue.
    Stale,
    /// Points are overdue, or the newest one needs a missing or damaged object. `problem` has the cause.
    Failing,
    /// A copy of this cluster writes to the same timeline.
    Collided,
    #[serde(other)]
    Unknown,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupPoint {
    pub number: u64,
    pub time_ms: i64,
}

/// The times of the points before and after a period without points.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupGap {
    pub from_ms: i64,
    pub to_ms: i64,
}

/// A point that is kept beyond the window.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NamedBackup {
    pub name: String,
    pub state: NamedBackupState,
    pub timeline: Option<String>,
    pub point: Option<BackupPoint>,
    pub keep_ms: Option<i64>,
    pub keep_until_ms: Option<i64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NamedBackupState {
    /// It waits for the next whole point.
    Pending,
    Ready,
    /// The point needs an object that is missing or damaged.
    Damaged,
    Expired,
    /// The point is in an earlier timeline, from which this cluster deletes nothing.
    EarlierTimeline,
    #[serde(other)]
    Unknown,
}

/// Asks for a named backup. A repeated request keeps the point, and only changes `keep_ms`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct NamedBackupSpec {
    /// From the point's time on. Without it the backup is kept until it is deleted.
    pub keep_ms: Option<i64>,
}

impl BackupState {
    /// The name in JSON.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Off => "off",
            Self::Starting => "starting",
            Self::Current => "current",
            Self::Partial => "partial",
            Self::Stale => "stale",
            Self::Failing => "failing",
            Self::Collided => "collided",
            Self::Unknown => "unknown",
        }
    }
}
