//! A snapshot that leaves in chunks. The sender writes no file, because its disk may be full of the same bodies.

use std::io::{self, Write};

use broker_runtime::task::{JoinHandle, spawn_blocking};
use tokio::sync::mpsc::{self, error::TrySendError};

use super::snapshot::Stored;

/// Only the last chunk is shorter.
pub(super) const CHUNK_BYTES: usize = 1 << 20;
const CHUNKS_AHEAD: usize = 2;

/// Dropping it ends the reading thread.
pub(super) struct Outgoing {
    full: mpsc::Receiver<Vec<u8>>,
    /// Returns the last chunk.
    reading: JoinHandle<io::Result<Vec<u8>>>,
}

impl Outgoing {
    pub(super) fn of(stored: Stored) -> Self {
        Self::written_by(move |to| stored.copy_whole(to))
    }

    pub(super) fn written_by(
        write: impl FnOnce(&mut dyn Write) -> io::Result<()> + Send + 'static,
    ) -> Self {
        let (to, full) = mpsc::channel(CHUNKS_AHEAD);
        let reading = spawn_blocking(move || {
            let mut chunks = Chunks {
                to,
                chunk: Vec::new(),
            };
            write(&mut chunks).map(|()| chunks.chunk)
        });
        Self { full, reading }
    }

    /// Must not be called again after an error or the last chunk.
    pub(super) async fn next(&mut self) -> io::Result<Vec<u8>> {
        match self.full.recv().await {
            Some(chunk) => Ok(chunk),
            None => (&mut self.reading).await?,
        }
    }
}

struct Chunks {
    to: mpsc::Sender<Vec<u8>>,
    chunk: Vec<u8>,
}

impl Write for Chunks {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let room = CHUNK_BYTES - self.chunk.len();
        let taken = bytes.get(..room).unwrap_or(bytes);
        self.chunk.extend_from_slice(taken);
        if self.chunk.len() == CHUNK_BYTES {
            let chunk = std::mem::replace(&mut self.chunk, Vec::with_capacity(CHUNK_BYTES));
            // A simulation runs this on its only thread, where `blocking_send` panics.
            let is_sent = match self.to.try_send(chunk) {
                Err(TrySendError::Full(chunk)) => self.to.blocking_send(chunk).is_ok(),
                sent => sent.is_ok(),
            };
            if !is_sent {
                return Err(io::ErrorKind::BrokenPipe.into());
            }
        }
        Ok(taken.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use std::io::Read;
    use std::sync::Arc;

    use super::*;
    use crate::snapshot::{Preamble, Shelf};
    use crate::types::SnapshotMeta;
    use crate::{Completion, GroupId};

    #[tokio::test]
    async fn the_chunks_of_a_completed_snapshot_make_a_readable_file() {
        let dir = tempfile::tempdir().unwrap();
        let shelf = Shelf::open(dir.path()).unwrap();
        let preamble = Preamble {
            meta: SnapshotMeta::default(),
            clock_ms: 5,
        };
        let empty_bytes = {
            let mut empty = shelf.temporary(GroupId(1)).unwrap();
            empty.write(&preamble, |_| Ok(())).unwrap();
            usize::try_from(empty.file.metadata().unwrap().len()).unwrap()
        };
        // The second size ends exactly with a chunk.
        for added in [0, 5 * CHUNK_BYTES - empty_bytes - 1, 5 * CHUNK_BYTES] {
            let mut own = shelf.temporary(GroupId(1)).unwrap();
            own.write(&preamble, |out| out.write_all(&[7])).unwrap();
            own.completion = Some(Completion(Arc::new(move |from, to| {
                io::copy(from, to)?;
                to.write_all(&vec![7; added])
            })));
            let mut outgoing = Outgoing::of(own);
            let mut received = shelf.temporary(GroupId(1)).unwrap();
            loop {
                let chunk = outgoing.next().await.unwrap();
                received.file.write_all(&chunk).unwrap();
                if chunk.len() < CHUNK_BYTES {
                    break;
                }
            }
            let (read, reader) = received.read().unwrap();
            let mut state = Vec::new();
            received.consuming(reader).read_to_end(&mut state).unwrap();
            assert_eq!(read, preamble);
            assert!(state == vec![7; added + 1]);
        }
    }
}
