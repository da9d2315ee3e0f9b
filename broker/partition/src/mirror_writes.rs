//! The interface between the Kafka front and the links, for a producer's batch to a mirror.

use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use model::TopicPartition;

use crate::mirror::Screen;

/// One batch of a producer that may write to the topic.
pub struct MirrorWrite {
    pub partition: TopicPartition,
    pub batch: Bytes,
    pub timeout: Duration,
    /// Identifies the client's connection. Its batches for one partition keep their order.
    pub connection: usize,
    /// The checks before the batch is forwarded. `None` for a promoted topic.
    pub screen: Option<Screen>,
}

/// One partition's part of a produce response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MirrorAnswer {
    /// Kafka's error code.
    pub code: i16,
    pub message: Option<String>,
    pub base_offset: i64,
    pub log_append_time_ms: i64,
    pub log_start_offset: i64,
}

pub trait MirrorWrites: Send + Sync {
    /// Refuses or forwards the batch, in the order of the calls. `None` if the topic is promoted and its log takes the batch.
    fn write(&self, write: MirrorWrite) -> Option<BoxFuture<'static, MirrorAnswer>>;

    /// Whether a link may create a mirror of this name. A local topic would then be a conflict.
    fn expects<'a>(&'a self, topic: &'a str) -> BoxFuture<'a, bool>;
}
