//! Reads on in every partition of a topic, and hands out the records as they come: in order within a
//! partition.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use broker_partition::leaders::{Ends, Gone, Leaders, Run};
use broker_runtime::memory::PROCESS;
use futures::future::BoxFuture;
use futures::stream::{FuturesUnordered, StreamExt as _};
use model::batch::Record;
use model::{Offset, TopicId, TopicPartition};

use super::record::Place;
use super::start::Start;
use crate::budget::{Budget, Share};
use crate::deliveries::READ_BYTES_MAX;

/// What is read ahead over all partitions, but for one batch of each.
const READ_BYTES: usize = 512 << 10;

/// What was read of one partition.
struct Part {
    partition: i32,
    run: Run,
    /// The log started beyond the requested offset.
    is_overtaken: bool,
}

pub(crate) struct Reader {
    leaders: Leaders,
    topic: TopicId,
    /// Those from 0 on are read.
    partitions: i32,
    readings: FuturesUnordered<BoxFuture<'static, Result<Part, Gone>>>,
    /// Read and not handed out yet: one part at most of each partition.
    ready: VecDeque<Part>,
    /// See [`Self::take_passed`].
    passed: BTreeMap<i32, Offset>,
    memory: Share,
}

impl Reader {
    /// Begins in each partition at its offset.
    pub(crate) fn new(
        leaders: Leaders,
        budget: &Arc<Budget>,
        topic: TopicId,
        begins: &[Offset],
    ) -> Self {
        let reader = Self {
            leaders,
            topic,
            partitions: i32::try_from(begins.len()).unwrap_or(i32::MAX),
            readings: FuturesUnordered::new(),
            ready: VecDeque::new(),
            passed: BTreeMap::new(),
            memory: Share::of(budget),
        };
        for (partition, from) in (0..).zip(begins) {
            reader.read(partition, *from);
        }
        reader
    }

    /// The topic has so many partitions now: in those that are added everything is new.
    pub(crate) fn grow(&mut self, partitions: i32) {
        let added = self.partitions..partitions;
        self.partitions = self.partitions.max(partitions);
        for partition in added {
            self.read(partition, Offset(0));
        }
    }

    /// Waits until more is read. Cancel-safe.
    ///
    /// # Errors
    /// [`Gone`] when the topic is deleted.
    pub(crate) async fn more(&mut self) -> Result<(), Gone> {
        match self.readings.next().await {
            Some(part) => self.ready.push_back(part?),
            // All that was read is still to be handed out.
            None => std::future::pending().await,
        }
        self.count();
        Ok(())
    }

    /// After [`Self::more`]: its partition and the start of that log, if the read had to go on from there.
    pub(crate) fn overtaken(&self) -> Option<(i32, Offset)> {
        let part = self.ready.back().filter(|part| part.is_overtaken)?;
        Some((part.partition, part.run.start_offset()))
    }

    /// The next of what is read, and where it lies.
    pub(crate) fn next(&mut self) -> Option<(i32, Record)> {
        loop {
            let part = self.ready.front_mut()?;
            if let Some(record) = part.run.next() {
                return Some((part.partition, record));
            }
            let (partition, next) = (part.partition, part.run.next_offset());
            self.ready.pop_front();
            self.passed.insert(partition, next);
            self.count();
            self.read(partition, next);
        }
    }

    /// For partitions whose read was used up since the last time, an offset below which nothing is left to hand out. It is
    /// further than behind the last record where markers follow that.
    pub(crate) fn take_passed(&mut self) -> BTreeMap<i32, Offset> {
        std::mem::take(&mut self.passed)
    }

    /// What a message says of where its record lies.
    pub(crate) fn place(&self, partition: i32, record: &Record) -> Place {
        Place {
            offset: record.offset,
            partition: (self.partitions > 1).then_some(partition),
        }
    }

    fn count(&mut self) {
        let bytes = self.ready.iter().map(|part| part.run.bytes()).sum();
        self.memory.set(bytes);
    }

    /// The next records of a partition, when there are some.
    fn read(&self, partition: i32, from: Offset) {
        let leaders = self.leaders.clone();
        let place = TopicPartition {
            topic: self.topic,
            partition,
        };
        let partitions = usize::try_from(self.partitions).unwrap_or(1).max(1);
        let bytes_max = READ_BYTES / partitions;
        let mut from = from;
        self.readings.push(Box::pin(async move {
            loop {
                let read = || leaders.read(place, from, bytes_max);
                let size_of = |run: &Result<Run, Gone>| run.as_ref().map_or(0, Run::bytes);
                let run = PROCESS.bound_read(READ_BYTES_MAX, read, size_of).await?;
                let is_overtaken = run.start_offset() > from;
                if is_overtaken || !run.is_at_end() {
                    return Ok(Part {
                        partition,
                        run,
                        is_overtaken,
                    });
                }
                from = run.next_offset();
                leaders.moved(place, from).await;
            }
        }));
    }
}

/// Where a reader that begins at `start` begins in one partition.
pub(crate) async fn first(
    leaders: &Leaders,
    partition: TopicPartition,
    start: Start,
) -> Result<Offset, Gone> {
    if let Start::Time(timestamp) = start {
        return leaders.offset_for_time(partition, timestamp).await;
    }
    let ends = leaders.ends(partition).await?;
    Ok(match start {
        Start::First => ends.start,
        Start::Next | Start::Time(_) => ends.end,
        Start::Offset(offset) => Offset(offset).min(ends.end).max(ends.start),
        Start::Last => last_batch(leaders, partition, ends).await?,
    })
}

/// The first offset of the last batch with visible records. Transaction markers and aborted batches may follow it.
async fn last_batch(
    leaders: &Leaders,
    partition: TopicPartition,
    ends: Ends,
) -> Result<Offset, Gone> {
    const SKIPPED_MAX: usize = 64;
    let mut first = ends.end;
    for _ in 0..SKIPPED_MAX {
        if first <= ends.start {
            break;
        }
        let last = Offset(first.0 - 1);
        let mut run = leaders.read(partition, last, 1).await?;
        first = run.first_offset().max(ends.start);
        if run.next().is_some() {
            break;
        }
    }
    Ok(first)
}
