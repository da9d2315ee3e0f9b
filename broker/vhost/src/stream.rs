//! What stream queues do not do, and what their consumers have to say (RabbitMQ: `rabbit_stream_queue`).

use amqp_wire::Table;
use broker_queue::ConsumeRequest;
use broker_queue::stream::{Filter, InvalidStart, STREAM_OFFSET, Selection, Start};
use broker_queue_store::values;
use broker_runtime::clock::wall_ms;
use machine::metadata::image::{Queue, QueueKind};

/// The queue is named with its virtual host. Texts are RabbitMQ's.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("basic.get not supported by stream queues {0}")]
    Get(String),
    #[error("queue.purge not supported by stream queues {0}")]
    Purge(String),
    #[error("automatic acknowledgement not supported by stream {0}")]
    NoAcknowledgement(String),
    #[error("consumer prefetch count is not set for stream {0}")]
    NoPrefetch(String),
    #[error(transparent)]
    Start(#[from] InvalidStart),
}

/// What a consumer reads; `None` when its queue is no stream.
pub fn selection(request: &ConsumeRequest, arguments: &Table) -> Result<Option<Selection>, Error> {
    let queue = &request.queue;
    if request.prefetch == 0 {
        refuse(queue, Error::NoPrefetch)?;
    }
    if request.no_ack {
        refuse(queue, Error::NoAcknowledgement)?;
    }
    if !is_stream(queue) {
        return Ok(None);
    }
    let arguments = values::from_wire(arguments);
    Ok(Some(Selection {
        start: Start::of(&arguments, STREAM_OFFSET, wall_ms())?,
        filter: Filter::of(&arguments),
        predicate: None,
    }))
}

/// Refuses what a stream queue does not do.
pub fn refuse(queue: &Queue, error: fn(String) -> Error) -> Result<(), Error> {
    if !is_stream(queue) {
        return Ok(());
    }
    let name = format!("queue '{}' in vhost '{}'", queue.name, queue.vhost);
    Err(error(name))
}

fn is_stream(queue: &Queue) -> bool {
    matches!(queue.kind, QueueKind::Stream { .. })
}
