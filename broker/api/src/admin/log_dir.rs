//! The brokers' data directories.

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct LogDirs {
    pub dirs: Vec<LogDir>,
    /// Brokers whose directories are missing.
    pub unanswered: Vec<i32>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct LogDir {
    pub broker: i32,
    pub path: String,
    /// Of the file system. Absent if it cannot be read.
    pub total_bytes: Option<u64>,
    pub free_bytes: Option<u64>,
    pub replicas: Vec<ReplicaSize>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ReplicaSize {
    pub topic: String,
    pub partition: i32,
    pub bytes: u64,
}
