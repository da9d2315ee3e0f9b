//! Shows messages without delivering them: those that are ready in a queue, or those that it retains. Their order,
//! their delivery counts and the time until the queue expires stay as they are.

pub mod page;

use std::sync::Arc;

use broker_partition::leaders::Gone;
use machine::metadata::feature::Level;
use machine::metadata::image::{Queue, QueueKind};
use machine::metadata::topology::retention;
use model::TopicPartition;

use super::message::Message;
use super::stream::{self, Start};
use super::{Error, Queues};

/// From this level on every host knows how to browse.
const LEVEL: Level = Level(5);

/// A message and where it is.
#[derive(Clone, Debug, PartialEq)]
pub struct Shown {
    /// How many ready messages are before it; of a retained one, its offset.
    pub place: i64,
    pub redelivered: bool,
    /// Deliveries that failed, where the queue counts (quorum).
    pub delivery_count: u32,
    pub message: Message,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BrowseError {
    #[error("the queue is a stream; consume from it, which takes nothing away")]
    Stream,
    #[error("the queue retains nothing; declare a quorum queue with the argument x-retain")]
    RetainsNothing,
    #[error(
        "queues are browsed from level 5 of millrace.version on; raise it when every broker has this build"
    )]
    LevelTooLow,
    #[error(transparent)]
    Queue(#[from] Error),
}

impl Queues {
    /// Up to `count` ready messages behind the first `skip`, in the order of delivery; fewer where they are large.
    ///
    /// # Errors
    /// [`BrowseError`].
    pub async fn browse(
        &self,
        queue: &Arc<Queue>,
        skip: u32,
        count: u32,
    ) -> Result<Vec<Shown>, BrowseError> {
        if matches!(queue.kind, QueueKind::Stream { .. }) {
            return Err(BrowseError::Stream);
        }
        if self.links.image().level < LEVEL {
            return Err(BrowseError::LevelTooLow);
        }
        let (session, _events) = self.open();
        let page = session.caller().browse(queue, skip, count).await?;
        let shown = (i64::from(skip)..).zip(page).map(|(place, ready)| Shown {
            place,
            redelivered: ready.redelivered,
            delivery_count: ready.delivery_count,
            message: ready.message.unpack(),
        });
        Ok(shown.collect())
    }

    /// The encoded properties of a stream's messages at the `count` offsets before `before`, or before its end. The
    /// number is the first of those offsets. `None` at the stream's start. It reads only the first partition.
    ///
    /// # Errors
    /// The queue is no stream, or is deleted.
    pub async fn stream_properties(
        &self,
        queue: &Queue,
        before: Option<i64>,
        count: u32,
    ) -> Result<Option<(i64, Vec<bytes::Bytes>)>, Error> {
        let gone = |Gone| Error::NotFound(queue.name.clone());
        let (QueueKind::Stream { topic, .. }, Some(streams)) = (queue.kind, self.links.streams())
        else {
            return Err(gone(Gone));
        };
        let (leaders, partition) = (streams.leaders(), 0);
        let place = TopicPartition { topic, partition };
        let ends = leaders.ends(place).await.map_err(gone)?;
        let end = before.unwrap_or(ends.end.0);
        let first = (end - i64::from(count)).max(ends.start.0);
        let (mut from, mut properties) = (model::Offset(first), Vec::new());
        while from.0 < end {
            let run = leaders.read(place, from, page::BYTES_MAX).await;
            let run = run.map_err(gone)?;
            if run.is_at_end() {
                break;
            }
            from = run.next_offset();
            let records = run.take_while(|record| record.offset.0 < end);
            properties.extend(records.map(|record| stream::published(record).properties));
        }
        Ok((first < end).then_some((first, properties)))
    }

    /// Up to `count` retained messages from `start` on; fewer where they are large. Waits until their topic has a
    /// leader.
    ///
    /// # Errors
    /// [`BrowseError`].
    pub async fn browse_retained(
        &self,
        queue: &Queue,
        start: Start,
        count: u32,
    ) -> Result<Vec<Shown>, BrowseError> {
        let topic = retention::topic_of(&self.links.image(), queue);
        let found = topic.zip(self.links.streams());
        let (topic, streams) = found.ok_or(BrowseError::RetainsNothing)?;
        let (leaders, partition) = (streams.leaders(), 0);
        let place = TopicPartition { topic, partition };
        let gone = |Gone| Error::NotFound(queue.name.clone());
        let count = count.min(page::MESSAGES_MAX) as usize;
        let mut from = stream::first(leaders, place, start).await.map_err(gone)?;
        let (mut shown, mut room) = (Vec::new(), page::BYTES_MAX);
        while shown.len() < count && room > 0 {
            let run = leaders.read(place, from, room).await.map_err(gone)?;
            if run.is_at_end() {
                break;
            }
            from = run.next_offset();
            room = room.saturating_sub(run.bytes());
            let records = run.take(count - shown.len());
            shown.extend(records.map(|record| Shown {
                place: record.offset.0,
                redelivered: false,
                delivery_count: 0,
                message: stream::published(record),
            }));
        }
        Ok(shown)
    }
}
