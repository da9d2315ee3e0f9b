//! Reads the batches of a slab without its footer. They lie end to end, and each has its own CRC.

use std::sync::Arc;

use archive::{Error, Slab};
use bytes::{Buf, Bytes};
use model::Offset;
use model::archive::ObjectName;
use model::batch::{Batch, Header};

use super::Remote;

/// The size of one request. One batch may make it larger.
const READ_BYTES: usize = 4 << 20;

/// The boundary between two batches of a slab.
#[derive(Clone, Copy, Debug)]
pub struct Cursor {
    object: ObjectName,
    at: u64,
    /// The end of the batch before.
    next: Offset,
}

impl Cursor {
    pub fn start_of(slab: &Slab) -> Self {
        Self {
            object: slab.object,
            at: 0,
            next: Offset(slab.from),
        }
    }

    /// Checks and passes the whole batches at the front of `bytes`. The error says what is wrong.
    fn take(&mut self, mut bytes: Bytes, end: Offset) -> Result<Vec<Batch>, String> {
        let mut batches = Vec::new();
        loop {
            let batch = match Batch::parse(&bytes) {
                Ok(batch) => batch,
                // The next read begins with this batch.
                Err(_) if !batches.is_empty() => return Ok(batches),
                Err(why) => return Err(why.to_string()),
            };
            batch.verify_crc().map_err(|why| why.to_string())?;
            let (first, next) = (batch.header.base_offset, batch.header.next_offset());
            // A log may start inside a batch.
            if (self.at > 0 && first < self.next) || next <= self.next || next > end {
                return Err(format!("the batch at offset {first} is out of order"));
            }
            (self.at, self.next) = (self.at + batch.bytes.len() as u64, next);
            bytes.advance(batch.bytes.len());
            batches.push(batch);
        }
    }
}

impl Remote {
    /// The batches behind `cursor`, which moves past them. `None` at the slab's end.
    ///
    /// # Errors
    /// A request has failed, or the batches are missing or damaged.
    pub async fn salvage(
        self: &Arc<Self>,
        slab: &Slab,
        cursor: &mut Cursor,
    ) -> Result<Option<Vec<Batch>>, Error> {
        if cursor.at >= slab.bytes {
            return Ok(None);
        }
        let (stores, at) = (self.stores_of(&slab.object), cursor.at);
        let read = |len: usize| {
            let range = at..slab.bytes.min(at + len as u64);
            self.request(&slab.object, stores.unchecked(slab, range))
        };
        let mut bytes = read(READ_BYTES).await?;
        let size = Header::parse(&bytes).map_or(0, |first| first.size_bytes());
        if size > bytes.len() {
            bytes = read(size).await?;
        }
        let batches = cursor.take(bytes, Offset(slab.to));
        let batches = batches.map_err(|how| Error::damaged(&slab.object, &how))?;
        Ok(Some(batches))
    }

    /// Some batches from the one that has `from`. A caller that goes on behind them does not read the slab's start again.
    pub(super) async fn salvage_from(
        self: &Arc<Self>,
        slab: &Slab,
        from: Offset,
    ) -> Result<Vec<Batch>, Error> {
        let last = *self.last_salvage.lock();
        let last = last.filter(|last| last.object == slab.object && last.next <= from);
        let mut cursor = last.unwrap_or_else(|| Cursor::start_of(slab));
        while let Some(mut batches) = self.salvage(slab, &mut cursor).await? {
            batches.retain(|batch| batch.header.next_offset() > from);
            if !batches.is_empty() {
                *self.last_salvage.lock() = Some(cursor);
                return Ok(batches);
            }
        }
        Ok(Vec::new())
    }
}
