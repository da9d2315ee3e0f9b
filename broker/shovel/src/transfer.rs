//! The pump: it consumes at a source, publishes at a destination, and acknowledges after the confirm.
//!
//! A delivery counts against the delivery limit of a quorum queue, which then drops the message. So the pump asks for a message
//! again as seldom as it can:
//!
//! - It consumes only after the destination is open, and publishes a refused message again from memory.
//! - When it has held refused messages for too long, it returns them and keeps a copy of the first. It consumes again
//!   when the destination has taken that copy, and acknowledges the original without publishing it.
//! - After a return it begins with a prefetch of 1, and doubles that as messages pass.
//!
//! [`window`] decides, and [`pump`] does the IO.

mod backoff;
mod copies;
mod inlet;
mod outlet;
mod pump;
mod window;
mod yielding;

use std::sync::Arc;
use std::time::Duration;

use amqp_wire::Table;
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

pub use self::yielding::Yielding;
use crate::client::{Connection, Delivery, Dialer, Error, Message, Peer, QueueDeclaration};

/// The consumer argument and the header with a stream's offset.
pub const STREAM_OFFSET: &str = "x-stream-offset";

pub struct Plan {
    /// Names the pump in the log.
    pub name: String,
    pub source: Box<dyn Source>,
    pub destination: Destination,
    /// `None` passes each message on as it is.
    pub rewrite: Option<Rewrite>,
    /// At least 1.
    pub prefetch: u16,
    /// Empty for a tag that the server chooses.
    pub consumer_tag: String,
    /// On a stream, each later consumer gets the [`STREAM_OFFSET`] after the last confirmed message.
    pub consumer_arguments: Table,
    /// The pump consumes only while this is true. See [`crate::Demand::gate`].
    pub gate: Option<watch::Receiver<bool>>,
    pub limit: Limit,
    /// The first wait after a failure. With `None` a failure ends the pump.
    pub reconnect_delay: Option<Duration>,
    /// A message without a route is counted and acknowledged, and does not hold up the others.
    pub drops_unroutable: bool,
    /// Makes the pump pause for live traffic. The source must not be a stream, whose depth is not a backlog.
    pub yielding: Option<Yielding>,
}

/// Prepares the queue that a pump consumes. It is asked again after each failure.
pub trait Source: Send + Sync {
    fn open(&self) -> BoxFuture<'_, Result<SourceQueue, Error>>;
}

pub struct SourceQueue {
    pub connection: Connection,
    pub name: String,
    pub ready: u64,
    /// A task that runs for as long as the pump has the queue open.
    pub companion: Option<AbortOnDropHandle<()>>,
}

/// A source that is one queue. Pumps may share a dialer, and each has one channel on its connection.
pub struct NamedQueue {
    pub dialer: Dialer,
    pub queue: QueueDeclaration,
}

pub enum Destination {
    /// Publishes by each message's exchange and routing key. The dialer must not be a source's.
    Amqp {
        dialer: Dialer,
        /// Declared before the first publish, and again after a message had no route.
        queue: Option<QueueDeclaration>,
    },
    /// Writes into one queue of this cluster, without routing or any check. Messages keep their exchange and routing key.
    Queue(LocalQueue),
}

#[derive(Clone)]
pub struct LocalQueue {
    pub queues: broker_queue::Queues,
    pub metadata: broker_metadata::Handle,
    pub vhost: Arc<str>,
    pub name: Arc<str>,
}

/// Gives the message to publish. `Ok(None)` drops the delivery. `Err` makes the pump [`State::Stuck`].
pub type Rewrite =
    Box<dyn Fn(&Delivery, Ends<'_>) -> Result<Option<Message>, String> + Send + Sync>;

#[derive(Clone, Copy)]
pub struct Ends<'a> {
    pub source: &'a Peer,
    pub destination: &'a Peer,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Limit {
    #[default]
    None,
    Messages(u64),
    /// The messages that are ready when the source is opened.
    QueueLength,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum State {
    #[default]
    Starting,
    /// Both ends are open. A closed gate does not change that.
    Running,
    /// The destination is short of memory or disk, or takes long to confirm.
    Blocked,
    /// The destination refuses a message. The pump tries it again.
    Refused(String),
    /// An end cannot be opened, or has failed. The pump tries again, unless it has ended.
    Failed(String),
    /// The next message can never move. The pump has returned it, and consumes nothing more.
    Stuck(String),
    /// Set by the owner of a pump that it does not start.
    Paused(String),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Progress {
    pub state: State,
    /// When `state` last changed, in milliseconds since 1970.
    pub since_ms: i64,
    /// Messages that the destination has confirmed.
    pub forwarded: u64,
    /// Messages that the rewrite or [`Plan::drops_unroutable`] has dropped.
    pub dropped: u64,
    /// Deliveries that are not acknowledged yet.
    pub pending: u64,
    /// Messages until the limit.
    pub remaining: Option<u64>,
    /// Whether the pump has a consumer at the source.
    pub is_consuming: bool,
    /// The stream offset of the first message that is not confirmed yet.
    pub next_offset: Option<i64>,
    pub source_uri: Option<String>,
    pub destination_uri: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    Stopped,
    LimitReached,
    /// Only without a [`Plan::reconnect_delay`]. The progress has the reason.
    Failed,
}

impl Plan {
    /// Moves every message unchanged, with RabbitMQ's default prefetch and delay.
    pub fn new(name: String, source: Box<dyn Source>, destination: Destination) -> Self {
        Self {
            name,
            source,
            destination,
            rewrite: None,
            prefetch: 1000,
            consumer_tag: String::new(),
            consumer_arguments: Table::default(),
            gate: None,
            limit: Limit::None,
            reconnect_delay: Some(Duration::from_secs(1)),
            drops_unroutable: false,
            yielding: None,
        }
    }

    /// After `stop` it takes a few seconds at most to settle what it holds. The caller then closes its dialers, which
    /// sends the last acknowledgements.
    pub fn run(
        self,
        progress: watch::Sender<Progress>,
        stop: CancellationToken,
    ) -> BoxFuture<'static, End> {
        Box::pin(pump::Pump::new(self, progress, stop).run())
    }
}

impl Source for NamedQueue {
    fn open(&self) -> BoxFuture<'_, Result<SourceQueue, Error>> {
        Box::pin(async move {
            let connection = self.dialer.connection().await?;
            let declared = connection.ensure_queue(&self.queue).await?;
            Ok(SourceQueue {
                connection,
                name: self.queue.name.clone(),
                ready: declared.message_count.into(),
                companion: None,
            })
        })
    }
}
