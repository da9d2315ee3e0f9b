//! A broker's Raft files before any group runs, and before the broker talks to others.

mod damaged_copy;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use crate::rejoin::Goals;
use crate::snapshot::Shelf;
use crate::wal::{self, Record, Synced, Wal};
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
        let mut affected = Vec::new();
        let (wal, writer) = Wal::repair_and_open(&dir.join("wal"), wal_config, keep, |groups| {
            affected.extend(groups);
            goals.distrust(groups.iter().copied())?;
            if groups.is_empty() {
                damaged_copy::expire(dir);
            } else {
                damaged_copy::keep(dir);
            }
            Ok(())
        })?;
        let shelf = Arc::new(Shelf::open(&dir.join("snapshots"))?);
        for group in affected {
            // The log may now end before the snapshot. A survey must see the later of the two.
            let read = shelf
                .get(group)?
                .and_then(|stored| stored.read().ok()?.0.meta.last_log_id);
            let log = wal.log(group);
            if let Some(last) =
                read.filter(|last| log.lock().last().is_none_or(|own| own.index < last.index))
            {
                log.lock().purge(last);
                wal.write(vec![Record::purge(group, &last)], Box::new(drop));
            }
        }
        Ok(Self {
            dir: dir.to_owned(),
            wal,
            writer,
            shelf,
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
