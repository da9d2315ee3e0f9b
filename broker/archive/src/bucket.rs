//! The requests to a store. Paths are below the store's URL.

use std::error::Error as _;
use std::fmt::Display;
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use object_store::path::Path;
use object_store::{MultipartUpload, ObjectMeta, ObjectStore, ObjectStoreExt, PutMode};
use parking_lot::Mutex;

use self::health::Health;
use self::keys::Keys;
use crate::location::Provider;
use crate::{Error, Location};

mod health;
mod keys;
mod provider;
mod token_service;
mod transport;

pub use health::Counts;

/// The files with the keys and the CA are read again after this time.
const REREAD_INTERVAL: Duration = Duration::from_secs(2);
/// The limit of what one request reads, and so of a chunk.
pub(crate) const READ_BYTES_MAX: u64 = 1 << 30;

#[derive(Clone)]
pub(crate) struct Bucket {
    client: Arc<Client>,
    health: Arc<Health>,
}

/// The time of an object's last write, by the store's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Modified(i64);

impl Modified {
    fn of(object: &ObjectMeta) -> Self {
        Self(object.last_modified.timestamp_micros())
    }
}

enum Client {
    Fixed(Arc<dyn ObjectStore>),
    Cloud(Box<Location>, Box<Mutex<Option<Connected>>>),
}

struct Connected {
    store: Arc<dyn ObjectStore>,
    keys: Keys,
    has_checksums: bool,
    read_at: Instant,
}

impl Bucket {
    pub(crate) fn open(location: &Location) -> Result<Self, Error> {
        if location.provider == Provider::Folder {
            return Ok(Self::over(provider::folder(location), location.identity()));
        }
        // A mounted Secret may be corrected while the broker runs. The environment cannot.
        if location.credentials_dir.is_none() {
            Keys::read(location)?;
        }
        let client = Client::Cloud(Box::new(location.clone()), Box::default());
        Ok(Self {
            client: Arc::new(client),
            health: Arc::new(Health::new(location.identity())),
        })
    }

    pub(crate) fn over(store: Arc<dyn ObjectStore>, identity: String) -> Self {
        Self {
            client: Arc::new(Client::Fixed(store)),
            health: Arc::new(Health::new(identity)),
        }
    }

    pub(crate) fn identity(&self) -> &str {
        self.health.identity()
    }

    pub(crate) fn counts(&self) -> Counts {
        self.health.counts()
    }

    pub(crate) fn last_failure(&self) -> Option<Error> {
        self.health.last_failure()
    }

    /// Keeps a failure as the latest, after the successful read that has confirmed it.
    pub(crate) fn still_failing(&self, error: Error) -> Error {
        self.health.remember(error)
    }

    pub(crate) async fn put(&self, path: &Path, bytes: Bytes) -> Result<(), Error> {
        let len = bytes.len();
        self.written(len, self.send(path, bytes, PutMode::Overwrite).await?)
    }

    /// Writes the object if there is none, and says whether it did. After a lost answer, `false` may be the caller's own object.
    pub(crate) async fn create(&self, path: &Path, bytes: Bytes) -> Result<bool, Error> {
        let len = bytes.len();
        match self.send(path, bytes, PutMode::Create).await? {
            Err(
                object_store::Error::AlreadyExists { .. }
                | object_store::Error::Precondition { .. },
            ) => self.noted(Ok(false)),
            result => self.written(len, result.map(|()| true)),
        }
    }

    /// Sends the object a second time if the store has refused it for the lack of a checksum.
    async fn send(
        &self,
        path: &Path,
        bytes: Bytes,
        mode: PutMode,
    ) -> Result<object_store::Result<()>, Error> {
        loop {
            let (had_checksum, store) = (self.health.needs_checksums(), self.store()?);
            let put = store.put_opts(path, bytes.clone().into(), mode.clone().into());
            let sent = put.await.map(drop);
            if sent.is_ok() || had_checksum == self.health.needs_checksums() {
                return Ok(sent);
            }
        }
    }

    pub(crate) async fn begin(&self, path: &Path) -> Result<Box<dyn MultipartUpload>, Error> {
        let store = self.store()?;
        self.noted(store.put_multipart(path).await)
    }

    /// The part of the range that the object has. `None` if there is no such object.
    pub(crate) async fn find(
        &self,
        path: &Path,
        range: Range<u64>,
    ) -> Result<Option<Bytes>, Error> {
        let (store, start) = (self.store()?, range.start);
        let read = match store.get_range(path, range).await {
            Err(object_store::Error::NotFound { .. }) => Ok(None),
            // Stores refuse a range that begins behind the end.
            Err(error) if cause(&error).is_none() => match store.head(path).await {
                Ok(object) if object.size <= start => Ok(Some(Bytes::new())),
                _ => Err(error),
            },
            read => read.map(Some),
        };
        let found = self.noted(read)?;
        self.health.read(found.as_ref().map_or(0, Bytes::len));
        Ok(found)
    }

    /// As [`Self::find`], for an object that must exist.
    pub(crate) async fn get(&self, path: &Path, range: Range<u64>) -> Result<Bytes, Error> {
        let found = self.find(path, range).await?;
        found.ok_or_else(|| Error::missing(path))
    }

    /// `None` if the object is missing.
    pub(crate) async fn modified(&self, path: &Path) -> Result<Option<Modified>, Error> {
        self.noted(match self.store()?.head(path).await {
            Err(object_store::Error::NotFound { .. }) => Ok(None),
            found => found.map(|object| Some(Modified::of(&object))),
        })
    }

    pub(crate) async fn size(&self, path: &Path) -> Result<u64, Error> {
        let store = self.store()?;
        self.noted(store.head(path).await.map(|object| object.size))
    }

    /// Calls `each` with the name and the time of each object in `folder`, in no order. It may leave out the names up to `after`.
    pub(crate) async fn list(
        &self,
        folder: &Path,
        after: Option<&Path>,
        mut each: impl FnMut(&str, Modified) + Send,
    ) -> Result<(), Error> {
        let store = self.store()?;
        let mut objects = match after {
            Some(after) => store.list_with_offset(Some(folder), after),
            None => store.list(Some(folder)),
        };
        let prefix = format!("{folder}/");
        loop {
            match objects.try_next().await {
                Ok(Some(object)) => {
                    if let Some(name) = object.location.as_ref().strip_prefix(&prefix) {
                        each(name, Modified::of(&object));
                    }
                }
                end => return self.noted(end.map(drop)),
            }
        }
    }

    /// The folders at the top.
    pub(crate) async fn folders(&self) -> Result<Vec<Path>, Error> {
        let store = self.store()?;
        let listed = self.noted(store.list_with_delimiter(None).await)?;
        Ok(listed.common_prefixes)
    }

    /// An object that is gone already counts as deleted.
    pub(crate) async fn delete(&self, paths: Vec<Path>) -> Result<(), Error> {
        let store = self.store()?;
        let mut deleted = store.delete_stream(stream::iter(paths).map(Ok).boxed());
        loop {
            match deleted.try_next().await {
                Ok(Some(_)) | Err(object_store::Error::NotFound { .. }) => {}
                end => return self.noted(end.map(drop)),
            }
        }
    }

    /// Records the outcome of a request that has sent `len` bytes.
    pub(crate) fn written<T>(
        &self,
        len: usize,
        result: object_store::Result<T>,
    ) -> Result<T, Error> {
        self.noted(result).inspect(|_| self.health.wrote(len))
    }

    /// Records the outcome of a request. The transport has counted the attempts that went through it.
    pub(crate) fn noted<T>(&self, result: object_store::Result<T>) -> Result<T, Error> {
        if matches!(*self.client, Client::Fixed(_)) {
            self.health.attempted();
        }
        match result {
            Ok(value) => {
                self.health.succeeded();
                Ok(value)
            }
            Err(error) => Err(cause(&error).unwrap_or_else(|| self.failed(&error))),
        }
    }

    fn failed(&self, error: &dyn Display) -> Error {
        let (store, error) = (self.identity(), one_line(error));
        let fix = match *self.client {
            Client::Fixed(_) => "check that the folder can be written and that its volume has room",
            Client::Cloud(..) => "check its endpoint and its keys",
        };
        let text = format!("a request to the object store {store} failed ({error}): {fix}");
        self.health.failed(Error::new(text))
    }

    fn store(&self) -> Result<Arc<dyn ObjectStore>, Error> {
        match &*self.client {
            Client::Fixed(store) => Ok(Arc::clone(store)),
            Client::Cloud(location, connected) => self
                .connect(location, &mut connected.lock())
                .map_err(|error| self.health.failed(error)),
        }
    }

    /// The client for the keys that the files have now.
    fn connect(
        &self,
        location: &Location,
        connected: &mut Option<Connected>,
    ) -> Result<Arc<dyn ObjectStore>, Error> {
        // A compatible store may refuse a checksum, so it gets one only after it has asked.
        let has_checksums = location.endpoint.is_none() || self.health.needs_checksums();
        connected.take_if(|known| known.has_checksums != has_checksums);
        let is_fresh = |known: &&Connected| known.read_at.elapsed() < REREAD_INTERVAL;
        if let Some(known) = connected.as_ref().filter(is_fresh) {
            return Ok(Arc::clone(&known.store));
        }
        let keys = Keys::read(location)?;
        let store = match connected.take().filter(|known| known.keys == keys) {
            Some(known) => known.store,
            None => provider::cloud(location, &keys, has_checksums, &self.health)?,
        };
        *connected = Some(Connected {
            store: Arc::clone(&store),
            keys,
            has_checksums,
            read_at: Instant::now(),
        });
        Ok(store)
    }
}

/// The transport's error inside that of the library.
fn cause(error: &object_store::Error) -> Option<Error> {
    let mut sources = std::iter::successors(error.source(), |&error| error.source());
    sources.find_map(|error| error.downcast_ref().cloned())
}

/// The beginning of a foreign message, fit for a status.
fn one_line(text: &dyn Display) -> String {
    const CHARS_MAX: usize = 300;
    let printable = |c: char| if c.is_control() { ' ' } else { c };
    let text = text.to_string();
    text.chars().take(CHARS_MAX).map(printable).collect()
}
