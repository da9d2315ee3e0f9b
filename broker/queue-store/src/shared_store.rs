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
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use machine::metadata::feature::Level;
use parking_lot::Mutex;

use self::file::BodyFile;
pub use self::hard_links::{HardLinks, SyncTask};
pub use self::reference::{Reader, Reference};
use super::QueueId;
use super::pack::Pack;

/// Older builds cannot read references.
pub const LEVEL: Level = Level(8);

/// A smaller body saves little beside its reference.
const BODY_BYTES_MIN: usize = 64;
/// Bytes of bodies that a route must have had before it gets a file, which costs each of its queues a sync of a directory.
const ROUTE_BYTES_MIN: usize = 64 << 10;
/// Routes that are remembered, each with one open file at most. While all have one, others get none.
const ROUTES_MAX: usize = 64;
/// A file takes no more beyond this.
const FILE_BYTES_MAX: u64 = 16 << 20;
/// Nor after so many milliseconds without a message. While it does, its queues keep it, even empty ones.
pub const IDLE_MS: i64 = 3_000;

/// Comes to each of several queues with the same pack: the first to store it does so for all.
#[derive(Debug)]
pub struct Copies {
    route: u64,
    stored: OnceLock<Option<Stored>>,
}

/// Where the bodies of a pack are.
#[derive(Debug)]
pub struct Stored {
    pub file: Arc<BodyFile>,
    /// For each message; `None` where its body is not shared.
    pub references: Vec<Option<Reference>>,
}

/// The files that are being written. One for all drivers.
pub struct SharedStore {
    dir: PathBuf,
    routes: Mutex<BTreeMap<u64, Route>>,
    has_warned: AtomicBool,
}

#[derive(Default)]
struct Route {
    /// Of bodies, since it is known.
    bytes: usize,
    file: Option<Arc<BodyFile>>,
    /// Milliseconds since 1970.
    used_ms: i64,
}

impl Copies {
    /// For a pack that goes to these queues; `None` for fewer than two.
    pub fn among(queues: impl Iterator<Item = QueueId>) -> Option<Arc<Self>> {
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
    pub fn open(dir: PathBuf) -> io::Result<Self> {
        match std::fs::remove_dir_all(&dir) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(Self {
                dir,
                routes: Mutex::default(),
                has_warned: AtomicBool::new(false),
            }),
        }
    }

    /// Writes the bodies of the persistent ones among `messages`, unless that was done for another of their `copies`.
    pub fn store<'a>(
        &self,
        copies: &'a Copies,
        messages: &Pack,
        now_ms: i64,
    ) -> Option<&'a Stored> {
        let write = || {
            let written = self.write(copies.route, messages, now_ms);
            written.inspect_err(|error| self.warn(error)).ok().flatten()
        };
        copies.stored.get_or_init(write).as_ref()
    }

    /// A queue cannot use what was stored for it.
    pub fn give_up(&self, stored: &Stored, error: &(dyn std::error::Error + 'static)) {
        self.warn(error);
        self.close([stored.file.id]);
    }

    /// Writes no more to the files with these ids.
    pub fn close(&self, files: impl IntoIterator<Item = u64>) {
        for id in files {
            let is_it = |route: &Route| route.file.as_ref().is_some_and(|file| file.id == id);
            self.routes.lock().retain(|_, route| !is_it(route));
        }
    }

    /// Forgets the routes that have had nothing for [`IDLE_MS`].
    pub fn close_idle(&self, now_ms: i64) {
        let is_used = |route: &Route| (now_ms - route.used_ms).abs() < IDLE_MS;
        self.routes.lock().retain(|_, route| is_used(route));
    }

    /// Once: a file system without hard links would have it said for every message.
    fn warn(&self, error: &(dyn std::error::Error + 'static)) {
        if !self.has_warned.swap(true, Ordering::Relaxed) {
            tracing::warn!(dir = %self.dir.display(), error, "some bodies cannot be shared: each of their queues stores them");
        }
    }

    fn write(&self, route: u64, messages: &Pack, now_ms: i64) -> io::Result<Option<Stored>> {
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
        let Some(route) = remember(&mut routes, route) else {
            return Ok(None);
        };
        route.used_ms = now_ms;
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

/// Makes room by forgetting the one without a file that was used longest ago. `None` where all have one.
fn remember(routes: &mut BTreeMap<u64, Route>, route: u64) -> Option<&mut Route> {
    if routes.len() >= ROUTES_MAX && !routes.contains_key(&route) {
        let without_file = routes.iter().filter(|(_, known)| known.file.is_none());
        let oldest = *without_file.min_by_key(|(_, known)| known.used_ms)?.0;
        routes.remove(&oldest);
    }
    Some(routes.entry(route).or_default())
}
