//! Reads a topic or a queue for a search. An error is a sentence that names the broker.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use broker_queue::browse::page::{MESSAGES_MAX, SKIP_MAX};
use broker_queue::stream::murmur2;
use machine::metadata::image::{Queue, QueueKind, Topic};
use model::{Offset, batch};
use tokio::time::{Instant, timeout};

use super::chunk::{Chunk, Piece};
use super::scan::Read;
use crate::{Browser, topic};

const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

pub(super) enum Source {
    Topic(Arc<Topic>),
    /// The topic of a stream, or of a queue's retained messages.
    Stream(Arc<Topic>),
    /// The ready messages, as one partition.
    Queue(Arc<Queue>),
}

#[derive(Clone, Copy)]
pub(super) enum Start {
    Offset(i64),
    TimeMs(i64),
    End,
}

/// A partition at the start of a search.
pub(super) struct Located {
    pub(super) offsets: Range<i64>,
    pub(super) position: i64,
}

impl Source {
    pub(super) fn partitions(&self) -> usize {
        match self {
            Self::Topic(topic) | Self::Stream(topic) => topic.partitions.len(),
            Self::Queue(_) => 1,
        }
    }

    /// Ties a cursor to this source and to the choice of partitions.
    pub(super) fn scope(&self, partition: Option<i32>) -> u32 {
        let id = match self {
            Self::Topic(topic) | Self::Stream(topic) => topic.id.0.as_u128(),
            Self::Queue(queue) => queue.id.into(),
        };
        murmur2(format!("{id} {}", partition.unwrap_or(-1)).as_bytes())
    }

    pub(super) async fn locate(
        &self,
        browser: &Browser,
        partition: i32,
        start: Start,
    ) -> Result<Located, String> {
        let mut position = match start {
            Start::Offset(offset) => offset,
            Start::TimeMs(_) | Start::End => i64::MAX,
        };
        let offsets = match self {
            Self::Topic(topic) | Self::Stream(topic) => {
                let (place, deadline) = (
                    topic::place(topic, partition),
                    Instant::now() + ANSWER_TIMEOUT,
                );
                if let Start::TimeMs(time_ms) = start {
                    let found = browser.leaders.offset_for_time(place, time_ms.max(0));
                    position = browser.ask_leader(place, deadline, found).await?.0;
                }
                let ends = browser
                    .ask_leader(place, deadline, browser.leaders.ends(place))
                    .await?;
                ends.start.0..ends.end.0
            }
            Self::Queue(queue) => {
                let stats = ask_host(browser, queue, browser.queues.stats(queue)).await?;
                0..i64::try_from(stats.ready).unwrap_or(i64::MAX)
            }
        };
        Ok(Located {
            position: position.min(offsets.end).max(offsets.start),
            offsets,
        })
    }

    pub(super) async fn read(&self, browser: &Browser, read: Read) -> Result<Chunk, String> {
        let (topic, piece): (_, fn(_) -> _) = match self {
            Self::Topic(topic) => (topic, Piece::Topic),
            Self::Stream(topic) => (topic, Piece::Stream),
            Self::Queue(queue) => return read_queue(browser, queue, read).await,
        };
        let place = topic::place(topic, read.partition);
        let reading = browser
            .leaders
            .read_batches(place, Offset(read.from), read.bytes_max);
        let (Offset(from), runs) = browser
            .ask_leader(place, Instant::now() + ANSWER_TIMEOUT, reading)
            .await?;
        let mut pieces = Vec::new();
        for run in runs {
            let batches = batch::split(run)
                .map_err(|error| format!("partition {}: {error}", read.partition))?;
            pieces.extend(batches.into_iter().map(piece));
        }
        Ok(Chunk { from, pieces })
    }
}

async fn read_queue(browser: &Browser, queue: &Arc<Queue>, read: Read) -> Result<Chunk, String> {
    let skip = u32::try_from(read.from)
        .ok()
        .filter(|skip| *skip <= SKIP_MAX);
    let skip = skip.ok_or_else(|| {
        format!("only the first {SKIP_MAX} ready messages of a queue can be read")
    })?;
    let count = u32::try_from(read.count)
        .unwrap_or(u32::MAX)
        .min(MESSAGES_MAX);
    let page = ask_host(browser, queue, browser.queues.browse(queue, skip, count)).await?;
    Ok(Chunk {
        from: read.from,
        pieces: page.into_iter().map(Piece::Queue).collect(),
    })
}

async fn ask_host<T, E: ToString>(
    browser: &Browser,
    queue: &Queue,
    question: impl Future<Output = Result<T, E>>,
) -> Result<T, String> {
    let why = match timeout(ANSWER_TIMEOUT, question).await {
        Ok(Ok(answer)) => return Ok(answer),
        Ok(Err(error)) => error.to_string(),
        Err(_) => broker_queue::Error::TimedOut(queue.name.clone()).to_string(),
    };
    Err(match (queue.kind, browser.queues.served_by(queue)) {
        (QueueKind::Classic { home: host }, _) | (_, Some(host)) => {
            format!("{why} (broker {host})")
        }
        (_, None) => format!("{why} (its shard has no leader)"),
    })
}
