//! Streams one object into the store. A small one takes one request, and a large one goes in parts.

use std::mem;

use bytes::Bytes;
use model::archive::ObjectName;
use object_store::MultipartUpload;
use tokio::task::JoinSet;

use crate::bucket::{Bucket, READ_BYTES_MAX};
use crate::store::path_of;
use crate::{Error, Extent, frame};

/// From the beginning of an upload to the object's deadline.
pub(crate) const DEADLINE_MS: i64 = 3_600_000;
/// Some stores demand that all parts but the last have one size.
pub(crate) const PART_BYTES: usize = 8 << 20;
/// Parts that are sent while the next one fills.
const PARTS_IN_FLIGHT: usize = 2;

/// Dropping it abandons the object.
pub(crate) struct Upload {
    bucket: Bucket,
    object: ObjectName,
    len: u64,
    part: Vec<u8>,
    multipart: Option<Box<dyn MultipartUpload>>,
    in_flight: JoinSet<Result<(), Error>>,
    /// Set during a write, so a write that fails or is cancelled ends the upload.
    broken: Option<Error>,
}

impl Upload {
    pub(crate) fn new(bucket: Bucket, object: ObjectName) -> Self {
        Self {
            bucket,
            object,
            len: 0,
            part: Vec::new(),
            multipart: None,
            in_flight: JoinSet::new(),
            broken: None,
        }
    }

    pub(crate) fn object(&self) -> ObjectName {
        self.object
    }

    pub(crate) fn len(&self) -> u64 {
        self.len
    }

    pub(crate) async fn append(&mut self, bytes: &[u8]) -> Result<Extent, Error> {
        self.broken.clone().map_or(Ok(()), Err)?;
        if bytes.len() as u64 > READ_BYTES_MAX {
            let text = "a record above 1 GiB cannot be backed up: exclude its topic, or delete it";
            return Err(Error::new(text));
        }
        let extent = Extent {
            at: self.len,
            len: bytes.len() as u32,
            crc: frame::crc(bytes),
        };
        let mut rest = bytes;
        while self.part.len() + rest.len() > PART_BYTES {
            let (front, back) = rest.split_at(PART_BYTES - self.part.len());
            self.part.reserve_exact(front.len());
            self.part.extend_from_slice(front);
            self.broken = Some(cancelled());
            self.broken = self.send_part().await.err();
            self.broken.clone().map_or(Ok(()), Err)?;
            rest = back;
        }
        // Doubling alone could reserve two parts.
        let needed = self.part.len() + rest.len();
        if needed > self.part.capacity() {
            let capacity = needed.next_power_of_two().min(PART_BYTES);
            self.part.reserve_exact(capacity - self.part.len());
        }
        self.part.extend_from_slice(rest);
        self.len += bytes.len() as u64;
        Ok(extent)
    }

    pub(crate) async fn finish(mut self) -> Result<(), Error> {
        self.broken.clone().map_or(Ok(()), Err)?;
        let path = path_of(&self.object);
        if self.multipart.is_some() {
            self.send_part().await?;
            self.await_parts(0).await?;
        }
        let Some(multipart) = &mut self.multipart else {
            let bytes = mem::take(&mut self.part).into();
            return self.bucket.put(&path, bytes).await;
        };
        let completed = self.bucket.noted(multipart.complete().await);
        // After a lost answer the store refuses the retry, because the upload is over.
        if let Err(error) = completed
            && self.bucket.size(&path).await != Ok(self.len)
        {
            return Err(self.bucket.still_failing(error));
        }
        self.multipart = None;
        Ok(())
    }

    async fn send_part(&mut self) -> Result<(), Error> {
        self.await_parts(PARTS_IN_FLIGHT - 1).await?;
        let multipart = match self.multipart.take() {
            Some(multipart) => multipart,
            None => self.bucket.begin(&path_of(&self.object)).await?,
        };
        let part = Bytes::from(mem::take(&mut self.part));
        let (bucket, len) = (self.bucket.clone(), part.len());
        let sent = self.multipart.insert(multipart).put_part(part.into());
        let task = async move { bucket.written(len, sent.await) };
        self.in_flight.spawn(task);
        Ok(())
    }

    /// Waits until at most so many parts are in flight.
    async fn await_parts(&mut self, left: usize) -> Result<(), Error> {
        while self.in_flight.len() > left {
            if let Some(joined) = self.in_flight.join_next().await {
                joined.map_err(|_| cancelled())??;
            }
        }
        Ok(())
    }
}

impl Drop for Upload {
    /// No listing shows the parts of an unfinished upload, so no sweep would remove them.
    fn drop(&mut self) {
        let runtime = tokio::runtime::Handle::try_current();
        if let (Some(mut multipart), Ok(runtime)) = (self.multipart.take(), runtime) {
            runtime.spawn(async move { drop(multipart.abort().await) });
        }
    }
}

pub(crate) fn cancelled() -> Error {
    Error::new("a request to the object store was cancelled: try again")
}
