//! The record of the point that a broker of a standby has on its disk. Every function with a path blocks.
//!
//! ```text
//! standby/held          the state that the logs and spools have
//! standby/adopting      the state that they are being brought to; a restart finishes that
//! standby/spools/ID     the chunks of the metadata, of a shard or of a classic queue
//! standby/next/         a fetched step: `state`, the `additions` to partitions, and fresh `partitions/`
//! ```

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use archive::{Head, crc};
use bytes::Bytes;
use machine::metadata::restore::tiers::Stored;
use model::archive::{LogKey, ObjectName, PointRef};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::super::directory::{self, unless_missing};
use super::spool::Spool;

/// A state of another version counts as none, so the broker copies everything again.
const VERSION: u8 = 1;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct State {
    pub(super) lineage: Uuid,
    pub(super) step: Uuid,
    pub(super) timeline: Uuid,
    pub(super) point: PointRef,
    pub(super) is_final: bool,
    /// The metadata, and this broker's logs.
    pub(super) logs: BTreeMap<LogKey, Held>,
    /// Of all tiered partitions, because any broker may stage the image.
    pub(super) tiers: Vec<Stored>,
    /// About the size of `logs`.
    pub(super) bytes: u64,
    /// The size of the file `additions`.
    pub(super) added_bytes: u64,
}

/// One log. The fields are those of its head.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Held {
    /// Of the local log.
    pub(super) start: i64,
    pub(super) end: i64,
    pub(super) epoch: i64,
    pub(super) state: Bytes,
    pub(super) has_base: bool,
    pub(super) base: Option<ObjectName>,
    pub(super) place: Place,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Place {
    /// The log has no record.
    Nowhere,
    /// A partition's own directory. A fresh log is below `next` until its step is adopted.
    Log {
        is_fresh: bool,
    },
    Spool(Spool),
}

/// The paths below a data directory.
#[derive(Clone)]
pub(super) struct Folder(PathBuf);

impl Held {
    pub(super) fn of(head: &Head, start: i64, place: Place) -> Self {
        Self {
            start,
            end: head.end,
            epoch: head.epoch,
            state: head.state.clone(),
            has_base: head.has_base,
            base: Self::base_of(head),
            place,
        }
    }

    pub(super) fn base_of(head: &Head) -> Option<ObjectName> {
        head.base().filter(|_| head.has_base).map(|of| of.object)
    }

    pub(super) fn spool(&self) -> Option<Spool> {
        match self.place {
            Place::Spool(spool) => Some(spool),
            Place::Nowhere | Place::Log { .. } => None,
        }
    }

    /// The head for a layout, which needs neither slabs nor pieces.
    pub(super) fn head(&self) -> Head {
        Head {
            start: self.start,
            end: self.end,
            epoch: self.epoch,
            state: self.state.clone(),
            has_base: self.has_base,
            manifest: None,
            from: self.start,
            since: None,
            bytes: 0,
            wanted: None,
        }
    }
}

impl State {
    pub(super) fn spools(&self) -> impl Iterator<Item = Spool> {
        self.logs.values().filter_map(Held::spool)
    }

    /// `None` if the file is missing or damaged.
    pub(super) fn read(path: &Path) -> io::Result<Option<Self>> {
        let bytes = match fs::read(path) {
            Ok(bytes) => bytes,
            Err(error) => return unless_missing(Err(error)).map(|()| None),
        };
        let checked = bytes.split_last_chunk();
        let checked = checked.filter(|(body, sum)| crc(body) == u32::from_be_bytes(**sum));
        let body = checked.and_then(|(body, _)| body.strip_prefix(&[VERSION]));
        Ok(body.and_then(|body| postcard::from_bytes(body).ok()))
    }

    pub(super) fn write(&self, path: &Path) -> io::Result<()> {
        let mut bytes = vec![VERSION];
        bytes.extend(postcard::to_vec(self).map_err(io::Error::other)?);
        bytes.extend(crc(&bytes).to_be_bytes());
        let mut file = File::create(path)?;
        file.write_all(&bytes)?;
        durable::sync_all(&file)?;
        path.parent().map_or(Ok(()), sync)
    }
}

impl Folder {
    pub(super) fn of(data: &Path) -> Self {
        Self(directory::standby(data))
    }

    pub(super) fn held(&self) -> PathBuf {
        self.0.join("held")
    }

    pub(super) fn adopting(&self) -> PathBuf {
        self.0.join("adopting")
    }

    pub(super) fn next(&self) -> PathBuf {
        self.0.join("next")
    }

    pub(super) fn fetched(&self) -> PathBuf {
        self.next().join("state")
    }

    pub(super) fn additions(&self) -> PathBuf {
        self.next().join("additions")
    }

    pub(super) fn spools(&self) -> PathBuf {
        self.0.join("spools")
    }

    pub(super) fn spool(&self, id: Uuid) -> PathBuf {
        self.spools().join(id.to_string())
    }

    /// Leaves `next` empty. Its state goes first, so that a crash leaves no state without its files.
    pub(super) fn clear_next(&self) -> io::Result<()> {
        if self.fetched().try_exists()? {
            fs::remove_file(self.fetched())?;
            sync(&self.next())?;
        }
        unless_missing(fs::remove_dir_all(self.next()))?;
        fs::create_dir_all(self.spools())?;
        fs::create_dir(self.next())
    }

    pub(super) fn sync(&self) -> io::Result<()> {
        sync(&self.0)
    }

    /// Makes the broker copy everything again.
    pub(super) fn forget(&self) -> io::Result<()> {
        for path in [self.fetched(), self.adopting(), self.held()] {
            unless_missing(fs::remove_file(path))?;
        }
        Ok(())
    }
}

pub(super) fn sync(path: &Path) -> io::Result<()> {
    durable::sync_all(&File::open(path)?)
}
