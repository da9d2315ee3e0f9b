//! Writes the logs of restored classic queues. The broker then opens them as after a crash.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use commitlog::{Resources, Shutdown};

use crate::protocol::QueueId;
use crate::store::archived::Expected;
use crate::store::copy::{Inbound, Part};
use crate::{Config, classic, store};

/// Every method blocks.
pub struct ClassicLayout {
    dir: PathBuf,
    resources: Resources,
    /// Those that still lack messages.
    queues: BTreeMap<QueueId, Filling>,
}

struct Filling {
    expected: Expected,
    log: Option<Inbound>,
}

impl ClassicLayout {
    /// `directory` is the data directory.
    pub fn new(directory: &Path, config: &Config) -> io::Result<Self> {
        let dir = directory.join("queues");
        durable::create_directory(&dir)?;
        Ok(Self {
            dir,
            resources: classic::resources(config),
            queues: BTreeMap::new(),
        })
    }

    /// Removes the queue's files. `unsettled` is that of its capture.
    pub fn begin(&mut self, id: QueueId, unsettled: &[u8]) -> io::Result<()> {
        store::remove(&self.dir.join(id.to_string())).map_err(failed)?;
        let expected = Expected::new(unsettled).map_err(|error| failed(error.into()))?;
        if expected.missing() > 0 {
            let log = None;
            self.queues.insert(id, Filling { expected, log });
        }
        Ok(())
    }

    /// Syncs and closes the queue's log with its last message.
    pub fn take(&mut self, id: QueueId, chunk: Bytes) -> io::Result<()> {
        self.append(id, chunk).map_err(failed)
    }

    /// The first queue that lacks messages, and how many.
    pub fn incomplete(&self) -> Option<(QueueId, u64)> {
        let (id, queue) = self.queues.first_key_value()?;
        Some((*id, queue.expected.missing()))
    }

    /// Makes the names of the queues' directories durable.
    pub fn sync(&self) -> io::Result<()> {
        durable::sync_directory(&self.dir)
    }

    fn append(&mut self, id: QueueId, chunk: Bytes) -> Result<(), store::Error> {
        let Some(queue) = self.queues.get_mut(&id) else {
            return Ok(());
        };
        let log = match queue.log.take() {
            Some(log) => log,
            None => Inbound::new(store::Config {
                dir: self.dir.join(id.to_string()),
                opened_after: Shutdown::Clean,
                cache_bytes_max: 0,
                resources: self.resources.clone(),
            })?,
        };
        queue.log.insert(log).append(Part {
            messages: queue.expected.take(chunk)?,
            needed_from: 0,
        })?;
        if queue.expected.missing() == 0
            && let Some(log) = self.queues.remove(&id).and_then(|queue| queue.log)
        {
            log.into_store().close()?;
        }
        Ok(())
    }
}

fn failed(error: store::Error) -> io::Error {
    io::Error::other(classic::causes(&error))
}
