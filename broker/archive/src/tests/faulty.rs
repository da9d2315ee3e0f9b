//! A store in memory that fails on request.

use std::fmt;
use std::sync::Arc;

use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt};
use object_store::memory::InMemory;
use object_store::path::Path;
use object_store::{
    CopyOptions, GetOptions, GetResult, ListResult, MultipartUpload, ObjectMeta, ObjectStore,
    ObjectStoreExt, PutMode, PutMultipartOptions, PutOptions, PutPayload, PutResult, Result,
};
use parking_lot::Mutex;

use crate::Store;
use crate::bucket::Bucket;

#[derive(Debug, Default)]
pub(super) struct Faulty {
    pub(super) memory: InMemory,
    pub(super) faults: Mutex<Faults>,
}

#[derive(Debug, Default)]
pub(super) struct Faults {
    /// So many reads and listings succeed before one fails. A listing fails behind its first object.
    pub(super) reads_left: Option<usize>,
    pub(super) refuses_writes: bool,
    pub(super) loses_answers: bool,
    pub(super) ignores_conditions: bool,
}

pub(super) fn store() -> (Store, Arc<Faulty>) {
    let faulty = Arc::new(Faulty::default());
    let bucket = Bucket::over(faulty.clone(), "faulty".to_owned());
    (Store { bucket }, faulty)
}

fn injected() -> object_store::Error {
    object_store::Error::Generic {
        store: "faulty",
        source: "injected".into(),
    }
}

impl Faulty {
    pub(super) async fn paths(&self) -> Vec<Path> {
        let paths = self.memory.list(None).map_ok(|object| object.location);
        paths.try_collect().await.unwrap()
    }

    pub(super) async fn bytes(&self, path: &Path) -> Vec<u8> {
        let object = self.memory.get(path).await.unwrap();
        object.bytes().await.unwrap().into()
    }

    /// `None` deletes the object.
    pub(super) async fn replace(&self, path: &Path, bytes: Option<Vec<u8>>) {
        match bytes {
            Some(bytes) => drop(self.memory.put(path, bytes.into()).await.unwrap()),
            None => self.memory.delete(path).await.unwrap(),
        }
    }

    fn fails_read(&self) -> bool {
        let left = &mut self.faults.lock().reads_left;
        let is_due = *left == Some(0);
        *left = left.and_then(|left| left.checked_sub(1));
        is_due
    }
}

impl fmt::Display for Faulty {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("faulty")
    }
}

#[async_trait::async_trait]
impl ObjectStore for Faulty {
    async fn put_opts(
        &self,
        path: &Path,
        payload: PutPayload,
        mut options: PutOptions,
    ) -> Result<PutResult> {
        if self.faults.lock().refuses_writes {
            return Err(injected());
        }
        if self.faults.lock().ignores_conditions {
            options.mode = PutMode::Overwrite;
        }
        let put = self.memory.put_opts(path, payload, options).await;
        if self.faults.lock().loses_answers {
            return Err(injected());
        }
        put
    }

    async fn put_multipart_opts(
        &self,
        path: &Path,
        options: PutMultipartOptions,
    ) -> Result<Box<dyn MultipartUpload>> {
        if self.faults.lock().refuses_writes {
            return Err(injected());
        }
        self.memory.put_multipart_opts(path, options).await
    }

    async fn get_opts(&self, path: &Path, options: GetOptions) -> Result<GetResult> {
        if self.fails_read() {
            return Err(injected());
        }
        self.memory.get_opts(path, options).await
    }

    fn delete_stream(
        &self,
        paths: BoxStream<'static, Result<Path>>,
    ) -> BoxStream<'static, Result<Path>> {
        self.memory.delete_stream(paths)
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        let objects = self.memory.list(prefix);
        if self.fails_read() {
            return objects
                .take(1)
                .chain(stream::iter([Err(injected())]))
                .boxed();
        }
        objects
    }

    async fn list_with_delimiter(&self, prefix: Option<&Path>) -> Result<ListResult> {
        self.memory.list_with_delimiter(prefix).await
    }

    async fn copy_opts(&self, from: &Path, to: &Path, options: CopyOptions) -> Result<()> {
        self.memory.copy_opts(from, to, options).await
    }
}
