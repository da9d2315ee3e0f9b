//! `queue.declare` of a stream.

use std::sync::Arc;

use broker_queue::stream::Defaults;
use machine::metadata::command::Command;
use machine::metadata::image::{Queue, QueueKind};
use machine::value::Table;
use model::TopicId;
use uuid::Uuid;

use super::{Client, Error, arguments};

/// What a declaration is compared with that names no topic.
pub(super) const ASKED: QueueKind = QueueKind::Stream {
    topic: TopicId(Uuid::nil()),
    owned: true,
};

pub(super) async fn declare(
    client: &Client,
    name: &str,
    arguments: Table,
) -> Result<Arc<Queue>, Error> {
    let (config, image) = (&client.front.config, client.front.metadata.image());
    let defaults = Defaults {
        replication_factor: config.replication_factor,
        message_bytes_max: config.message_bytes_max,
    };
    let command = arguments::stream_command(&image, &client.vhost, name, arguments, defaults)?;
    if let Command::DeclareStream { topic, .. } = &command
        && !image.topic_names.contains_key(&*topic.name)
    {
        client.may_create_topic(&topic.name)?;
    }
    client.submit(command).await?;
    client.queue(name)
}
