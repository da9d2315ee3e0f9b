//! The open source of a pump: its channel and its consumer.

use std::sync::Arc;
use std::time::Duration;

use amqp_wire::method::{Method, basic};
use amqp_wire::{ShortStr, Value};
use tokio::time::Instant;

use super::{Plan, STREAM_OFFSET, Source, SourceQueue};
use crate::client::{Channel, Error, Peer};

/// After this long without an event or an acknowledgement, no delivery is on its way.
const QUIET_AFTER: Duration = Duration::from_millis(500);
/// A source that trickles is never quiet.
const DRAIN_MAX: Duration = Duration::from_secs(2);

pub(super) struct Inlet {
    pub(super) channel: Channel,
    pub(super) queue: SourceQueue,
    consumer: Consumer,
    pub(super) last_traffic: Instant,
    /// Set while the consumer waits to be cancelled.
    draining_since: Option<Instant>,
}

enum Consumer {
    None,
    Starting { prefetch: u16 },
    Active { tag: ShortStr, prefetch: u16 },
    Cancelling,
}

impl Inlet {
    pub(super) async fn open(source: &dyn Source) -> Result<Self, Error> {
        let queue = source.open().await?;
        Ok(Self {
            channel: queue.connection.channel().await?,
            queue,
            consumer: Consumer::None,
            last_traffic: Instant::now(),
            draining_since: None,
        })
    }

    pub(super) fn peer(&self) -> &Arc<Peer> {
        self.queue.connection.peer()
    }

    /// Whether deliveries may still come.
    pub(super) fn has_consumer(&self) -> bool {
        !matches!(self.consumer, Consumer::None)
    }

    pub(super) fn is_starting(&self) -> bool {
        matches!(self.consumer, Consumer::Starting { .. })
    }

    /// `None` unless the server has confirmed the consumer, and it is not being cancelled.
    pub(super) fn prefetch(&self) -> Option<u16> {
        match self.consumer {
            Consumer::Active { prefetch, .. } => Some(prefetch),
            _ => None,
        }
    }

    /// The answers come as events, because deliveries may keep the connection from reading for a while.
    pub(super) fn consume(&mut self, plan: &Plan, prefetch: u16, offset: Option<i64>) {
        let mut arguments = plan.consumer_arguments.clone();
        if let Some(offset) = offset {
            arguments.set(STREAM_OFFSET, Value::I64(offset));
        }
        let qos = basic::Qos {
            prefetch_count: prefetch,
            ..basic::Qos::default()
        };
        let consume = basic::Consume {
            queue: self.queue.name.as_str().into(),
            consumer_tag: plan.consumer_tag.as_str().into(),
            arguments,
            ..basic::Consume::default()
        };
        self.channel.send(&qos.into());
        self.channel.send(&consume.into());
        self.consumer = Consumer::Starting { prefetch };
    }

    /// Cancels the consumer once no delivery is on its way. RabbitMQ returns such a delivery to its quorum queue, and counts
    /// that. Until then the caller sends no acknowledgement, so the prefetch gets used up.
    pub(super) fn wind_down(&mut self, is_prefetch_used: bool, now: Instant) {
        let since = *self.draining_since.get_or_insert(now);
        if is_prefetch_used || now >= (self.last_traffic + QUIET_AFTER).min(since + DRAIN_MAX) {
            self.draining_since = None;
            self.cancel();
        }
    }

    /// The consumer is wanted after all.
    pub(super) fn go_on(&mut self) {
        self.draining_since = None;
    }

    pub(super) fn is_draining(&self) -> bool {
        self.draining_since.is_some()
    }

    fn cancel(&mut self) {
        if let Consumer::Active { tag, .. } = &self.consumer {
            let cancel = basic::Cancel {
                consumer_tag: tag.clone(),
                no_wait: false,
            };
            self.channel.send(&cancel.into());
            self.consumer = Consumer::Cancelling;
        }
    }

    pub(super) fn acknowledge(&mut self, delivery_tag: u64, multiple: bool) {
        self.last_traffic = Instant::now();
        let ack = basic::Ack {
            delivery_tag,
            multiple,
        };
        self.channel.send(&ack.into());
    }

    /// # Errors
    /// The server has cancelled the consumer.
    pub(super) fn take(&mut self, method: Method) -> Result<(), Error> {
        use basic::Method as M;
        match (method, &self.consumer) {
            (Method::Basic(M::ConsumeOk(ok)), &Consumer::Starting { prefetch }) => {
                let tag = ShortStr::truncated(&ok.consumer_tag);
                self.consumer = Consumer::Active { tag, prefetch };
            }
            (Method::Basic(M::CancelOk(_)), _) => self.consumer = Consumer::None,
            (Method::Basic(M::Cancel(_)), _) => {
                return Err(Error::Unusable(format!(
                    "the server has cancelled the consumer of queue '{}', which may be deleted",
                    self.queue.name
                )));
            }
            _ => {}
        }
        Ok(())
    }
}
