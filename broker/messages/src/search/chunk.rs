//! The result of one read. Batches stay compressed until their turn, so a search holds one inflated batch at a time.

use broker_queue::browse::Shown;
use model::batch::Batch;

use super::entry::Entry;

pub(super) struct Chunk {
    /// The offset that was read from. It differs from the requested one if the log no longer has that.
    pub(super) from: i64,
    pub(super) pieces: Vec<Piece>,
}

pub(super) enum Piece {
    Topic(Batch),
    Stream(Batch),
    Queue(Shown),
}

type Entries = Box<dyn Iterator<Item = Result<Entry, String>>>;

impl Chunk {
    pub(super) fn end(&self) -> i64 {
        self.pieces
            .last()
            .map_or(self.from, |last| last.offsets().end.max(self.from))
    }
}

impl Piece {
    pub(super) fn offsets(&self) -> std::ops::Range<i64> {
        match self {
            Self::Topic(batch) | Self::Stream(batch) => {
                batch.header.base_offset.0..batch.header.next_offset().0
            }
            Self::Queue(shown) => shown.place..shown.place + 1,
        }
    }

    /// The messages within `offsets`. The leader has replaced aborted batches with control batches.
    pub(super) fn open(self, offsets: std::ops::Range<i64>) -> Result<Entries, String> {
        let own = self.offsets();
        let (batch, entry): (_, fn(_) -> _) = match self {
            _ if own.end <= offsets.start || offsets.end <= own.start => {
                return Ok(Box::new(std::iter::empty()));
            }
            Self::Queue(shown) => return Ok(Box::new(std::iter::once(Ok(Entry::of_queue(shown))))),
            Self::Topic(batch) => (batch, Entry::of_topic),
            Self::Stream(batch) => (batch, Entry::of_stream),
        };
        if batch.header.is_control() {
            return Ok(Box::new(std::iter::empty()));
        }
        let damaged =
            move |why: String| format!("the batch at offset {} cannot be read: {why}", own.start);
        let records =
            broker_partition::records(&batch).map_err(|error| damaged(error.to_string()))?;
        let within = records
            .skip_while(
                move |record| matches!(record, Ok(record) if record.offset.0 < offsets.start),
            )
            .take_while(
                move |record| !matches!(record, Ok(record) if record.offset.0 >= offsets.end),
            );
        Ok(Box::new(within.map(move |record| {
            record
                .map(entry)
                .map_err(|error| damaged(error.to_string()))
        })))
    }
}
