//! Reads chosen records of a partition that this broker leads.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use broker_partition::{Handle, Limit, Pool, Read, ReadData, ReadError};
use model::Offset;
use model::batch::{self, Record};

use crate::decoded::{Decoded, weight};
use crate::{Error, Shares};

/// Bytes of one read of the log, unless its first batch is larger.
const READ_BYTES: usize = 64 << 10;
/// Bytes of batches that one call decodes. The records that it returns may keep them in memory.
const DECODED_BYTES_MAX: usize = 4 << 20;
/// A caller that cannot go on without tiered records waits this long for them.
const STORE_TIMEOUT: Duration = Duration::from_secs(10);

/// By offset.
pub(crate) type Originals = BTreeMap<i64, Record>;

impl Shares {
    /// Reads the first of `offsets`, which ascend, up to about `bytes_max`. Returns how many offsets it covers, at least
    /// one, and the records among them that the log still has.
    pub(crate) async fn originals(
        &self,
        replica: &Handle,
        offsets: Vec<i64>,
        bytes_max: usize,
    ) -> Result<(usize, Originals), Error> {
        let (readers, offsets) = (self.0.roster.readers(), Arc::new(offsets));
        let mut first = None;
        loop {
            let (handle, shares, wanted) = (replica.clone(), self.clone(), offsets.clone());
            let given = first.take();
            let reading =
                readers.run(move || read(&handle, &shares.0.decoded, &wanted, bytes_max, given));
            let (covered, found) = reading.await.ok_or(Error::NotLeader)??;
            match offsets.first() {
                Some(&offset) if covered == 0 => {
                    first = Some(read_patiently(replica, read_at(offset), readers).await);
                }
                _ => return Ok((covered, found)),
            }
        }
    }
}

/// Waits for the object store. A store that takes too long is an error.
pub(crate) async fn read_patiently(
    replica: &Handle,
    read: Read,
    readers: &Pool,
) -> Result<ReadData, ReadError> {
    let outcome = tokio::time::timeout(STORE_TIMEOUT, replica.read_anywhere(read, readers)).await;
    outcome.unwrap_or_else(|_| Err(ReadError::Store(ReadError::Loading.to_string())))
}

fn read_at(offset: i64) -> Read {
    Read {
        offset: Offset(offset),
        max_bytes: READ_BYTES,
        limit: Limit::HighWatermark,
        leader_epoch: None,
        last_fetched_epoch: None,
    }
}

/// Stops before a tiered record that is not in memory, so it may cover no offset. `first` is the read at the first offset,
/// if the caller has made it.
fn read(
    replica: &Handle,
    decoded: &Decoded,
    offsets: &[i64],
    bytes_max: usize,
    mut first: Option<Result<ReadData, ReadError>>,
) -> Result<(usize, Originals), Error> {
    let storage = |error: &dyn std::error::Error| Error::Storage(error.to_string());
    let (mut found, mut covered) = (Originals::new(), 0);
    let (mut bytes, mut decoded_bytes) = (0, 0);
    let log = (replica.partition(), replica.status().leader_epoch);
    while let Some(&offset) = offsets.get(covered) {
        if let Some((next, records)) = decoded.find(log, offset) {
            for &offset in offsets[covered..]
                .iter()
                .take_while(|offset| **offset < next)
            {
                if let Some(record) = records
                    .binary_search_by_key(&offset, |record| record.offset.0)
                    .ok()
                    .and_then(|index| records.get(index))
                {
                    bytes += size_bytes(record);
                    if bytes > bytes_max && !found.is_empty() {
                        return Ok((covered, found));
                    }
                    found.insert(offset, record.clone());
                }
                covered += 1;
            }
            continue;
        }
        let given = first.take().filter(|_| covered == 0);
        let (runs, high_watermark) = match given.unwrap_or_else(|| replica.read(read_at(offset))) {
            Ok(data) => (data.batches, data.high_watermark),
            Err(ReadError::Loading) => break,
            Err(ReadError::OffsetOutOfRange { start, .. }) if offset < start.0 => {
                covered = offsets.partition_point(|offset| *offset < start.0);
                continue;
            }
            Err(
                ReadError::Storage(why) | ReadError::Store(why) | ReadError::Damaged { why, .. },
            ) => {
                return Err(Error::Storage(why));
            }
            Err(_) => return Err(Error::NotLeader),
        };
        let before = covered;
        for run in runs {
            for batch in batch::split(run).map_err(|error| storage(&error))? {
                let next = batch.header.next_offset().0;
                let wanted = &offsets[covered
                    ..offsets
                        .partition_point(|offset| *offset < next)
                        .max(covered)];
                let Some(&last) = wanted.last() else { continue };
                let records = broker_partition::records(&batch).map_err(|error| storage(&error))?;
                decoded_bytes += records.payload_len();
                let spanned = batch.header.base_offset.0..next;
                if let Some(weight) = weight(&spanned, records.payload_len())
                    .filter(|_| wanted.len() as i64 * 2 < next - spanned.start)
                {
                    let all = records
                        .clone()
                        .collect::<Result<_, _>>()
                        .map_err(|error| storage(&error))?;
                    decoded.keep(log, spanned, all, weight);
                }
                for record in records {
                    let record = record.map_err(|error| storage(&error))?;
                    let offset = record.offset.0;
                    if let Ok(index) = wanted.binary_search(&offset) {
                        bytes += size_bytes(&record);
                        if bytes > bytes_max && !found.is_empty() {
                            return Ok((covered + index, found));
                        }
                        found.insert(offset, record);
                    }
                    if offset >= last {
                        break;
                    }
                }
                covered += wanted.len();
                if decoded_bytes >= DECODED_BYTES_MAX {
                    return Ok((covered, found));
                }
            }
        }
        if covered == before {
            // A new leader's high watermark may not have reached the record yet.
            if high_watermark.0 <= offset {
                return if covered > 0 {
                    Ok((covered, found))
                } else {
                    Err(Error::NotLeader)
                };
            }
            covered += 1;
        }
    }
    Ok((covered, found))
}

/// An upper bound of the record's size in a batch.
pub fn size_bytes(record: &Record) -> usize {
    let len = |bytes: &Option<bytes::Bytes>| bytes.as_ref().map_or(0, bytes::Bytes::len);
    let headers = record
        .headers
        .iter()
        .map(|(name, value)| name.len() + len(value) + 10);
    40 + len(&record.key) + len(&record.value) + headers.sum::<usize>()
}
