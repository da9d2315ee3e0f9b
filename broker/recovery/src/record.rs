//! The file `history` of a data directory: a line of JSON, and a line with its CRC-32C.
//!
//! Older releases ignore the file.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::Path;

use model::BrokerId;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::fingerprint::Fingerprint;
use crate::history::{History, Seen};
use crate::judge::Stop;
use crate::plan::Order;

const FILE: &str = "history";

/// The past of this directory, and of the other brokers' directories.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Record {
    pub(crate) history: History,
    /// Of the last life.
    pub(crate) fingerprint: Option<Fingerprint>,
    pub(crate) seen: BTreeMap<BrokerId, Seen>,
    pub(crate) order: Option<Order>,
    /// The origin of the metadata under which this broker last held a lease. Raft cannot tell two clusters with the same id apart.
    #[serde(default)]
    pub(crate) origin: Option<Uuid>,
    /// By the level of those metadata, every broker makes statements.
    #[serde(default)]
    pub(crate) expects_statements: bool,
    /// The verdict that ended the last process, if it outlasts a restart.
    pub(crate) stop: Option<Stop>,
}

impl Record {
    /// A missing or damaged file gives an empty record.
    pub fn load(dir: &Path) -> io::Result<Self> {
        let path = dir.join(FILE);
        let bytes = match fs::read(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Self::default()),
            bytes => bytes?,
        };
        Ok(decode(&bytes).unwrap_or_else(|| {
            tracing::error!(path = %path.display(), "the history file is damaged, and the broker writes a new one; check the disk");
            let mut record = Self::default();
            record.history.is_cut = true;
            record
        }))
    }

    /// The id of the directory, if the file had one.
    pub fn incarnation(&self) -> Option<Uuid> {
        Some(self.history.incarnation).filter(|id| !id.is_nil())
    }

    /// The verdict that ended the last process: [`Stop::WentBack`] or [`Stop::Fenced`].
    pub fn stop(&self) -> Option<&Stop> {
        self.stop.as_ref()
    }

    pub(crate) fn adopt(&mut self, order: &Order) {
        (self.order, self.origin) = (Some(order.clone()), None);
    }

    /// Replaces the file durably. Blocks.
    pub(crate) fn store(&self, dir: &Path) -> io::Result<()> {
        let json = serde_json::to_string(self)?;
        let text = format!("{json}\n{}\n", seal(&json));
        durable::replace(&dir.join(FILE), text.as_bytes())
    }
}

fn seal(json: &str) -> String {
    let sum = crc_fast::checksum(crc_fast::CrcAlgorithm::Crc32Iscsi, json.as_bytes());
    format!("{sum:08x}")
}

fn decode(bytes: &[u8]) -> Option<Record> {
    let (json, sealed) = std::str::from_utf8(bytes)
        .ok()?
        .strip_suffix('\n')?
        .split_once('\n')?;
    serde_json::from_str(json)
        .ok()
        .filter(|_| sealed == seal(json))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_that_is_changed_at_any_byte_is_begun_anew() {
        let dir = tempfile::tempdir().expect("a directory");
        let record = Record {
            fingerprint: Fingerprint::of(dir.path()),
            seen: [(BrokerId(1), Seen::default())].into(),
            order: Some(Order::default()),
            stop: Some(Stop::WentBack(BrokerId(1))),
            ..Record::default()
        };
        record.store(dir.path()).expect("stored");
        assert_eq!(Record::load(dir.path()).expect("read"), record);
        let whole = fs::read(dir.path().join(FILE)).expect("read");
        for at in 0..whole.len() {
            let mut changed = whole.clone();
            changed[at] ^= 1 << (at % 8);
            assert_eq!(decode(&changed), None, "byte {at}");
        }
    }
}
