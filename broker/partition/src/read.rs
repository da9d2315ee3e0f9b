//! Reading: beside appends, straight from the log.

use bytes::{Buf, Bytes};
use commitlog::{Fetched, FileRange, Reader, headers_in};
use machine::replica::divergence;
use model::{
    BrokerId, Epoch, Offset,
    batch::{self, Batch, Record, Records, txn::Aborted},
};
use replica::{AbortedIndex, epoch_end};

use super::{
    handle::{Shared, Snapshot},
    inflate,
};

/// A range to read.
#[derive(Clone, Copy, Debug)]
pub struct Read {
    pub offset: Offset,
    /// The first batch comes whole however small this is.
    pub max_bytes: usize,
    pub limit: Limit,
    /// What the caller believes the leader epoch to be; checked when given.
    pub leader_epoch: Option<Epoch>,
    /// Epoch of the last record the caller has; looked at for divergence when given.
    pub last_fetched_epoch: Option<Epoch>,
}

/// How far a read may go.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// What is committed and, where the topic delays delivery, due.
    HighWatermark,
    /// As [`Self::HighWatermark`], and below every transaction that is not decided.
    LastStable,
    /// All that is committed, with the delayed records as they are stored. Only links read so.
    Stored,
    LogEnd,
}

#[derive(Clone, Debug)]
pub struct ReadData {
    /// Batches that come before `batches` and stay in the page cache. Only [`super::ClientReads`] gives any.
    pub files: Vec<FileRange>,
    /// Each one whole batch or a run of them.
    pub batches: Vec<Bytes>,
    /// With [`Limit::LastStable`]: the aborted transactions that overlap the batches.
    pub aborted: Vec<Aborted>,
    pub high_watermark: Offset,
    pub last_stable_offset: Offset,
    pub log_start: Offset,
    /// The caller's log parted from this one: largest epoch at or below the asked one, and its end.
    /// No batches then.
    pub diverging: Option<(Epoch, Offset)>,
}

impl ReadData {
    /// Bytes of all batches.
    pub fn size_bytes(&self) -> usize {
        let files: usize = self.files.iter().map(FileRange::size_bytes).sum();
        files + self.batches.iter().map(Bytes::len).sum::<usize>()
    }

    /// The offset after the last batch.
    pub fn next_offset(&self) -> Option<Offset> {
        match self.batches.last() {
            Some(run) => Some(headers_in(run).last()?.next_offset()),
            None => Some(self.files.last()?.next_offset()),
        }
    }

    /// Drops the batches and their aborted transactions.
    pub fn clear(&mut self) {
        self.files.clear();
        self.batches.clear();
        self.aborted.clear();
    }

    /// The batches, with a control batch of the same offsets in the place of each aborted one.
    pub(super) fn without_aborted(self) -> Result<Vec<Bytes>, batch::Invalid> {
        if self.aborted.is_empty() {
            return Ok(self.batches);
        }
        let committed = batch::txn::Committed::new(self.aborted);
        let mut shown = Vec::new();
        for run in self.batches {
            shown.extend(batch::split(run)?.into_iter().map(|batch| {
                match committed.is_aborted(&batch.header) {
                    true => batch::hide(&batch.header),
                    false => batch.bytes,
                }
            }));
        }
        Ok(shown)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    #[error("this broker does not lead the partition")]
    NotLeader {
        leader: Option<BrokerId>,
        epoch: Epoch,
    },
    #[error("offset is outside [{start}, {end}]")]
    OffsetOutOfRange { start: Offset, end: Offset },
    /// A leader has no such offset, or none of such an epoch. Nobody else has either if it still leads in `epoch`: who
    /// tells that to a reader makes sure first ([`broker_metadata::Handle::leadership`]).
    #[error("offset is beyond {end}")]
    Beyond {
        epoch: Epoch,
        start: Offset,
        end: Offset,
    },
    /// The caller's leader epoch is older than this replica's.
    #[error("leader epoch is old, {0} is current")]
    FencedEpoch(Epoch),
    /// The caller's leader epoch is newer than this replica's.
    #[error("leader epoch is not known here yet, {0} is current")]
    UnknownEpoch(Epoch),
    /// A new leader does not know yet how far its predecessor had come.
    #[error("offset is not available yet")]
    NotAvailable,
    #[error("{0}")]
    Storage(String),
    /// The disk gives back other bytes than were written.
    #[error("{why}")]
    Damaged { offset: Offset, why: String },
    /// The batches are on their way from the object store. The replica's progress wakes the reader when it should ask again.
    #[error("the records are being loaded from the object store")]
    Loading,
    /// The records are not deleted, but the object store does not give them.
    #[error("{0}")]
    Store(String),
}

/// A record found by its time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimedOffset {
    pub offset: Offset,
    /// Milliseconds since 1970.
    pub timestamp: i64,
    pub epoch: Epoch,
}

/// See [`super::Handle::read`]. `fetch` gets the limit and reads the log. It may leave batches in their files only if
/// [`is_shown_as_stored`].
pub(super) fn read(
    replica: &Shared,
    now: &Snapshot,
    read: &Read,
    fetch: impl FnOnce(Offset) -> Result<Fetched, commitlog::Error>,
) -> Result<ReadData, ReadError> {
    let (reader, index) = (&replica.reader, &replica.aborted);
    let (mut data, limit) = begin(replica, now, read)?;
    if let Some(limit) = limit {
        let fetched = fetch(limit)?;
        data.files = fetched.files;
        data.batches = shown(fetched.batches, now, read)?;
    }
    if let Some(range) = committed_range(&data, index, read) {
        let aborted = index.overlapping(range);
        data.aborted = aborted.map_err(|error| ReadError::Storage(error.to_string()))?;
    }
    still_retained(reader, read, data)
}

/// See [`super::Handle::read_cached`].
pub(super) fn read_cached(
    replica: &Shared,
    now: &Snapshot,
    read: &Read,
) -> Result<Option<ReadData>, ReadError> {
    let (reader, index) = (&replica.reader, &replica.aborted);
    let (mut data, limit) = begin(replica, now, read)?;
    if let Some(limit) = limit {
        match reader.read_cached(read.offset, limit, read.max_bytes)? {
            Some(batches) => data.batches = shown(batches, now, read)?,
            None => return Ok(None),
        }
    }
    if let Some(range) = committed_range(&data, index, read) {
        let Some(aborted) = index.overlapping_cached(range) else {
            return Ok(None);
        };
        data.aborted = aborted;
    }
    still_retained(reader, read, data).map(Some)
}

/// Retention may have deleted the batches since they were read, and their entries in the aborted index with them.
fn still_retained(reader: &Reader, read: &Read, data: ReadData) -> Result<ReadData, ReadError> {
    if read.limit != Limit::LastStable || data.size_bytes() == 0 {
        return Ok(data);
    }
    let start = reader.start_offset();
    if read.offset < start {
        return Err(ReadError::OffsetOutOfRange {
            start,
            end: reader.end_offset(),
        });
    }
    Ok(data)
}

/// The offsets of the batches, if the reader needs their aborted transactions.
fn committed_range(
    data: &ReadData,
    index: &AbortedIndex,
    read: &Read,
) -> Option<std::ops::Range<Offset>> {
    if read.limit != Limit::LastStable || !index.reaches(read.offset) {
        return None;
    }
    let Some(run) = data.batches.last() else {
        return Some(read.offset..data.files.last()?.next_offset());
    };
    let last = headers_in(run).last();
    Some(read.offset..last.map_or(data.last_stable_offset, |header| header.next_offset()))
}

/// Whether no batch of this read has to be replaced by a marker.
pub(super) fn is_shown_as_stored(now: &Snapshot, read: &Read) -> bool {
    read.offset >= now.hidden_upto || read.limit == Limit::Stored
}

/// What was read, with nothing in it of what waits for its time.
fn shown(batches: Vec<Bytes>, now: &Snapshot, read: &Read) -> Result<Vec<Bytes>, ReadError> {
    if is_shown_as_stored(now, read) {
        return Ok(batches);
    }
    let mut shown = Vec::with_capacity(batches.len());
    for mut run in batches {
        let mut open = 0;
        while open < run.len() {
            let batch =
                Batch::parse(&run.slice(open..)).map_err(|e| ReadError::Storage(e.to_string()))?;
            if !batch.header.is_held() {
                open += batch.bytes.len();
                continue;
            }
            if open > 0 {
                shown.push(run.split_to(open));
            }
            run.advance(batch.bytes.len());
            shown.push(batch::hide(&batch.header));
            open = 0;
        }
        if !run.is_empty() {
            shown.push(run);
        }
    }
    Ok(shown)
}

/// Refuses a reader that believes in another leader epoch (KIP-320).
pub(super) fn check_epoch(now: &Snapshot, believed: Option<Epoch>) -> Result<(), ReadError> {
    match believed {
        Some(epoch) if epoch < now.leader_epoch => Err(ReadError::FencedEpoch(now.leader_epoch)),
        Some(epoch) if epoch > now.leader_epoch => Err(ReadError::UnknownEpoch(now.leader_epoch)),
        _ => Ok(()),
    }
}

/// The answer to a read, without batches.
pub(super) fn empty(now: &Snapshot, read: &Read, log_start: Offset) -> ReadData {
    ReadData {
        files: Vec::new(),
        batches: Vec::new(),
        aborted: Vec::new(),
        // As far as a reader of this kind can come.
        high_watermark: match read.limit {
            Limit::HighWatermark | Limit::LastStable => now.readable_end,
            Limit::Stored | Limit::LogEnd => now.high_watermark,
        },
        last_stable_offset: now.last_stable_offset,
        log_start,
        diverging: None,
    }
}

/// The batches of a read end at or below this offset. `end` is the log's end.
pub(super) fn limit(now: &Snapshot, read: &Read, end: Offset) -> Offset {
    match read.limit {
        Limit::HighWatermark => now.readable_end,
        Limit::LastStable => now.last_stable_offset,
        Limit::Stored => now.high_watermark,
        Limit::LogEnd => end,
    }
}

/// Everything but the batches, and how far they may go; no limit when there are to be none.
/// An offset that only the object store has is out of the range from the local start on.
fn begin(
    replica: &Shared,
    now: &Snapshot,
    read: &Read,
) -> Result<(ReadData, Option<Offset>), ReadError> {
    check_epoch(now, read.leader_epoch)?;
    let reader = &replica.reader;
    let mut data = empty(now, read, replica.log_start());
    if let Some(epoch) = read.last_fetched_epoch {
        let known = epoch_end(reader, now.leader_epoch, epoch);
        // Newer than anything here: there is no place where the two logs can have parted.
        if known.0 == Epoch::UNKNOWN {
            return Err(ReadError::OffsetOutOfRange {
                start: data.log_start,
                end: reader.end_offset(),
            });
        }
        data.diverging = divergence::diverging(Some(epoch), read.offset, known);
        if data.diverging.is_some() {
            return Ok((data, None));
        }
    }
    let end = reader.end_offset();
    if read.offset < data.log_start || read.offset > end {
        return Err(ReadError::OffsetOutOfRange {
            start: data.log_start,
            end,
        });
    }
    let start = reader.start_offset();
    if read.offset < start {
        return Err(ReadError::OffsetOutOfRange { start, end });
    }
    Ok((data, Some(limit(now, read, end))))
}

/// The first local offset that clients may see.
fn local_start(replica: &Shared) -> Offset {
    replica.reader.start_offset().max(replica.log_start())
}

/// The first record as new as asked.
pub(super) fn offset_for_time(
    replica: &Shared,
    timestamp: i64,
) -> Result<Option<TimedOffset>, ReadError> {
    let (reader, start) = (&replica.reader, local_start(replica));
    let mut from = start;
    while let Some(batch) = reader.batch_for_time_from(from, timestamp)? {
        let found = find(&batch, |r| r.timestamp >= timestamp && r.offset >= start)?;
        if found.is_some() {
            return Ok(found);
        }
        // The log begins inside it, behind the records that are as new.
        from = batch.header.next_offset();
    }
    Ok(None)
}

/// The first of the records with the newest timestamp. Where delivery is delayed, of those below
/// `waits_from`: the newest are then those of the last batch.
pub(super) fn max_timestamp(
    replica: &Shared,
    waits_from: Option<Offset>,
) -> Result<Option<TimedOffset>, ReadError> {
    let (reader, start) = (&replica.reader, local_start(replica));
    let Some(mut batch) = reader.newest_batch()? else {
        return max_timestamp_from(reader, start);
    };
    if let Some(end) = waits_from.filter(|end| *end <= batch.header.base_offset) {
        let last = Offset(end.0 - 1).max(start);
        let runs = reader.read_until(last, end, 1)?;
        match runs.into_iter().next() {
            Some(run) => {
                batch = Batch::parse(&run).map_err(|e| ReadError::Storage(e.to_string()))?
            }
            None => return Ok(None),
        }
    }
    let newest = batch.header.max_timestamp;
    match find(&batch, |r| r.timestamp == newest && r.offset >= start)? {
        None if batch.header.base_offset < start => max_timestamp_from(reader, start),
        found => Ok(found),
    }
}

/// As [`max_timestamp`] when the newest record that the indexes know was deleted.
fn max_timestamp_from(reader: &Reader, start: Offset) -> Result<Option<TimedOffset>, ReadError> {
    let Some(run) = reader.read(start, 1)?.into_iter().next() else {
        return Ok(None);
    };
    // The log may start inside this batch, so its header does not tell the newest record that is left.
    let first = Batch::parse(&run).map_err(|e| ReadError::Storage(e.to_string()))?;
    let later = reader.newest_batch_from(first.header.next_offset())?;
    let mut newest: Option<TimedOffset> = None;
    for batch in [Some(first), later].iter().flatten() {
        for record in records(batch)? {
            let record = record.map_err(|e| ReadError::Storage(e.to_string()))?;
            if record.offset >= start && newest.is_none_or(|n| record.timestamp > n.timestamp) {
                newest = Some(TimedOffset {
                    offset: record.offset,
                    timestamp: record.timestamp,
                    epoch: batch.header.leader_epoch,
                });
            }
        }
    }
    Ok(newest)
}

/// The records of a batch, inflated where they are compressed. May take a while for a large one.
///
/// # Errors
/// [`ReadError::Storage`] when they cannot be inflated.
pub fn records(batch: &Batch) -> Result<Records, ReadError> {
    let codec = batch.header.compression();
    if codec == 0 {
        return Ok(batch.records());
    }
    let payload = batch.payload();
    let max = inflate::bytes_max(payload.len());
    let payload = inflate::inflate(codec, &payload, max);
    let payload = payload.map_err(|e| ReadError::Storage(e.to_string()))?;
    Ok(Records::of_payload(batch.header, payload))
}

pub(super) fn find(
    batch: &Batch,
    wanted: impl Fn(&Record) -> bool,
) -> Result<Option<TimedOffset>, ReadError> {
    for record in records(batch)? {
        let record = record.map_err(|e| ReadError::Storage(e.to_string()))?;
        if wanted(&record) {
            return Ok(Some(TimedOffset {
                offset: record.offset,
                timestamp: record.timestamp,
                epoch: batch.header.leader_epoch,
            }));
        }
    }
    Ok(None)
}

impl From<commitlog::Error> for ReadError {
    fn from(error: commitlog::Error) -> Self {
        match error {
            commitlog::Error::OutOfRange { start, end, .. } => {
                Self::OffsetOutOfRange { start, end }
            }
            commitlog::Error::Corrupt { offset, .. } => Self::Damaged {
                offset,
                why: error.to_string(),
            },
            _ => Self::Storage(error.to_string()),
        }
    }
}
