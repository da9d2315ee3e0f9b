//! A broker's Raft files before any group runs, and before the broker talks to others.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use crate::rejoin::Goals;
use crate::snapshot::Shelf;
use crate::wal::{self, Synced, Wal};
use crate::{Config, GroupId};

pub struct Storage {
    pub(super) dir: PathBuf,
    pub(super) wal: Wal,
    pub(super) writer: JoinHandle<()>,
    pub(super) shelf: Arc<Shelf>,
    pub(super) goals: Goals,
}

impl Storage {
    /// Reads and repairs the write-ahead log in `dir`. `keep` (the lock of the data directory) is held until the log's thread
    /// has ended. Blocks.
    pub fn open(dir: &Path, config: &Config, keep: impl Send + 'static) -> io::Result<Self> {
        let wal_config = wal::Config {
            file_bytes: config.wal_file_bytes,
            files_max: config.wal_files_max,
            waiting_bytes_max: config.wal_waiting_bytes_max,
            shrink_interval: Duration::from_secs(1),
        };
        let goals = Goals::new(dir);
        let (wal, writer) = Wal::repair_and_open(&dir.join("wal"), wal_config, keep, |hurt| {
            goals.distrust(hurt.iter().copied())
        })?;
        Ok(Self {
            dir: dir.to_owned(),
            wal,
            writer,
            shelf: Arc::new(Shelf::open(&dir.join("snapshots"))?),
            goals,
        })
    }

    pub fn synced(&self) -> Synced {
        self.wal.synced().clone()
    }

    /// Whether this broker has no entry of the metadata log.
    pub fn is_blank(&self) -> bool {
        let last = self.wal.log(GroupId::METADATA).lock().last();
        last.is_none_or(|last| last.index == 0)
    }

    /// Every group keeps its log, and rejoins as if it had lost it. Blocks.
    pub fn distrust(&self) -> io::Result<()> {
        self.goals.distrust(self.wal.groups())
    }
}
