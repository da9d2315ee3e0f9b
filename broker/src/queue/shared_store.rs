//! Bodies that several durable classic queues of this broker get are written once. Each queue logs the envelope and a
//! [`Reference`].
//!
//! Each *route*, a set of queues, has a file of its own, so no queue keeps bytes that were never meant for it. A queue has a
//! hard link to each file that it needs ([`HardLinks`]): the file system counts who does, and nothing has to be compacted.
//! Only one life of a broker writes to a file. A confirm waits for the body, the link and the log, in this order, so a
//! reference without a body is of a message that was never confirmed, or was settled, unless the disk has changed.
//!
//! Sharing is never needed: where it fails, or is not worth a file, queues log the body themselves.

mod file;
mod hard_links;
mod reference;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use machine::metadata::feature::Level;
use parking_lot::Mutex;

use self::file::BodyFile;
pub(super) use self::hard_links::{HardLinks, SyncTask};
pub(super) use self::reference::{Reader, Reference};
use super::pack::Pack;
use super::protocol::QueueId;

/// Older builds cannot read references.
pub(super) const LEVEL: Level = Level(8);

/// A smaller body saves little beside its reference.
const BODY_BYTES_MIN: usize = 64;
/// Bytes of bodies that a route must have had before it gets a file, which costs each of its queues a sync of a directory.
const ROUTE_BYTES_MIN: usize = 64 << 10;
/// Routes that are remembered, each with one open file at most.
const ROUTES_MAX: usize = 64;
/// A file takes no more beyond this.
const FILE_BYTES_MAX: u64 = 16 << 20;

/// Comes to each of several queues with the same pack: the first to store it does so for all.
#[derive(Debug)]
pub struct Copies {
    route: u64,
    stored: OnceLock<Option<Stored>>,
}

/// Where the bodies of a pack are.
#[derive(Debug)]
pub(super) struct Stored {
    pub(super) file: Arc<BodyFile>,
    /// For each message; `None` where its body is not shared.
    pub(super) references: Vec<Option<Reference>>,
}

/// The files that are being written. One for all drivers.
pub(crate) struct SharedStore {
    dir: PathBuf,
    routes: Mutex<Routes>,
}

#[derive(Default)]
struct Routes {
    known: BTreeMap<u64, Route>,
    uses: u64,
}

#[derive(Default)]
struct Route {
    /// Of bodies, since it is known.
    bytes: usize,
    file: Option<Arc<BodyFile>>,
    last_use: u64,
}

impl Copies {
    /// For a pack that goes to these queues; `None` for fewer than two.
    pub(super) fn among(queues: impl Iterator<Item = QueueId>) -> Option<Arc<Self>> {
        let mut route = DefaultHasher::new();
        let count = queues.map(|queue| queue.hash(&mut route)).count();
        (count > 1).then(|| {
            Arc::new(Self {
                route: route.finish(),
                stored: OnceLock::new(),
            })
        })
    }
}

impl PartialEq for Copies {
    fn eq(&self, other: &Self) -> bool {
        self.route == other.route
    }
}

impl SharedStore {
    /// Keeps its own names of files in `dir`, which is on the file system of the queues. Those of an earlier life go.
    pub(crate) fn open(dir: PathBuf) -> io::Result<Self> {
        match std::fs::remove_dir_all(&dir) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(Self {
                dir,
                routes: Mutex::default(),
            }),
        }
    }

    /// Writes the bodies of the persistent ones among `messages`, unless that was done for another of their `copies`.
    pub(super) fn store<'a>(&self, copies: &'a Copies, messages: &Pack) -> Option<&'a Stored> {
        let write = || {
            self.write(copies.route, messages).unwrap_or_else(|error| {
                tracing::warn!(dir = %self.dir.display(), %error, "bodies are not shared: each queue stores them");
                None
            })
        };
        copies.stored.get_or_init(write).as_ref()
    }

    fn write(&self, route: u64, messages: &Pack) -> io::Result<Option<Stored>> {
        let messages: Vec<_> = messages.iter().collect();
        let bodies = messages.iter().map(|message| {
            let (head, body) = message.open();
            (head.is_persistent() && body.len() >= BODY_BYTES_MIN).then_some(body)
        });
        let bodies: Vec<Option<&[u8]>> = bodies.collect();
        let bytes: usize = bodies.iter().flatten().map(|body| body.len()).sum();
        if bytes == 0 {
            return Ok(None);
        }
        let mut routes = self.routes.lock();
        let route = routes.used(route);
        route.bytes = route.bytes.saturating_add(bytes);
        if route.bytes < ROUTE_BYTES_MIN {
            return Ok(None);
        }
        // After an error it begins anew.
        let before = std::mem::take(&mut route.bytes);
        let file = match route
            .file
            .take()
            .filter(|file| file.takes_more(FILE_BYTES_MAX))
        {
            Some(file) => file,
            None => Arc::new(BodyFile::create(&self.dir)?),
        };
        let references = file.append(&bodies)?;
        (route.bytes, route.file) = (before, Some(file.clone()));
        Ok(Some(Stored { file, references }))
    }
}

impl Routes {
    /// Makes room by forgetting the one that was used longest ago.
    fn used(&mut self, route: u64) -> &mut Route {
        if self.known.len() >= ROUTES_MAX && !self.known.contains_key(&route) {
            let oldest = self.known.values().map(|known| known.last_use).min();
            self.known.retain(|_, known| Some(known.last_use) != oldest);
        }
        self.uses += 1;
        let route = self.known.entry(route).or_default();
        route.last_use = self.uses;
        route
    }
}
