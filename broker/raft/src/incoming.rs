//! A snapshot that arrives in chunks. The file of a transfer that fails, is replaced or falls silent is removed.

#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

use std::io::{self, Write};
use std::sync::Arc;
use std::time::Duration;

use broker_runtime::clock::sleep;
use broker_runtime::task::spawn_blocking;
use bytes::Bytes;
use parking_lot::Mutex;

use super::GroupId;
use super::snapshot::{Shelf, Stored};
use super::types::{LogId, Vote};

#[cfg(test)]
mod tests;

/// A transfer is given up when no chunk has come from one check to the next. The leader then starts it again.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// The transfer of one group. Cheap to clone.
#[derive(Clone)]
pub(super) struct Incoming(Arc<Shared>);

struct Shared {
    group: GroupId,
    shelf: Arc<Shelf>,
    transfer: Mutex<Option<Transfer>>,
}

pub(super) struct Chunk {
    /// The sender's vote and the snapshot's last entry. Chunks that differ in these belong to different files.
    pub(super) of: (Vote, Option<LogId>),
    pub(super) offset: u64,
    pub(super) is_last: bool,
    pub(super) bytes: Bytes,
}

struct Transfer {
    of: (Vote, Option<LogId>),
    stored: Stored,
    offset: u64,
    /// A chunk has come since the last check.
    has_moved: bool,
}

impl Incoming {
    pub(super) fn new(group: GroupId, shelf: Arc<Shelf>) -> Self {
        Self(Arc::new(Shared {
            group,
            shelf,
            transfer: Mutex::new(None),
        }))
    }

    /// Writes a chunk; one at offset 0 begins a new transfer. Returns the snapshot after its last chunk.
    pub(super) async fn receive(&self, chunk: Chunk) -> io::Result<Option<Stored>> {
        let shared = Arc::clone(&self.0);
        spawn_blocking(move || shared.write(&chunk)).await?
    }

    /// Removes transfers that have fallen silent, for as long as it is polled.
    pub(super) async fn expire(self) {
        loop {
            sleep(CHECK_INTERVAL).await;
            // Locked: a chunk is being written.
            let silent = self.0.transfer.try_lock().and_then(|mut transfer| {
                transfer.take_if(|transfer| !std::mem::take(&mut transfer.has_moved))
            });
            if let Some(transfer) = silent {
                let (group, bytes) = (self.0.group.0, transfer.offset);
                tracing::info!(group, bytes, "removing an interrupted snapshot transfer");
                // Removing a large file takes time.
                drop(spawn_blocking(move || drop(transfer)).await);
            }
        }
    }
}

impl Shared {
    fn write(&self, chunk: &Chunk) -> io::Result<Option<Stored>> {
        let mut current = self.transfer.lock();
        if chunk.offset == 0 {
            // First, since the new file may need the room.
            *current = None;
            *current = Some(Transfer {
                of: chunk.of,
                stored: self.shelf.temporary(self.group)?,
                offset: 0,
                has_moved: true,
            });
        }
        let is_next = |t: &mut Transfer| t.of == chunk.of && t.offset == chunk.offset;
        let Some(mut transfer) = current.take_if(is_next) else {
            return Err(io::Error::other("a snapshot chunk came out of order"));
        };
        transfer.stored.file.write_all(&chunk.bytes)?;
        if chunk.is_last {
            return Ok(Some(transfer.stored));
        }
        transfer.offset += chunk.bytes.len() as u64;
        transfer.has_moved = true;
        *current = Some(transfer);
        Ok(None)
    }
}
