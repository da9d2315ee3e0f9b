//! `queue.declare` of a stream.

use std::sync::Arc;

use machine::metadata::command::Command;
use machine::metadata::image::{Image, Queue, QueueKind};
use machine::value::Table;
use model::TopicId;
use uuid::Uuid;

use super::{Client, Error, arguments};
use crate::amqp::Config;
use crate::queue::stream::{self, Defaults};

/// What a declaration is compared with that names no topic.
pub(super) const ASKED: QueueKind = QueueKind::Stream {
    topic: TopicId(Uuid::nil()),
    owned: true,
};

/// The command that declares a stream queue, for those too who declare queues without a connection.
///
/// # Errors
/// What is wrong with the arguments.
pub(crate) fn command(
    config: &Config,
    image: &Image,
    vhost: &str,
    name: &str,
    arguments: Table,
) -> Result<Command, String> {
    if !arguments::are_stored(image, vhost, name, &arguments) {
        arguments::check_stream(vhost, name, &arguments).map_err(|error| error.to_string())?;
    }
    let defaults = Defaults {
        replication_factor: config.replication_factor,
        message_bytes_max: config.message_bytes_max,
    };
    stream::command(image, vhost, name, arguments, defaults).map_err(|invalid| invalid.to_string())
}

pub(super) async fn declare(
    client: &Client,
    name: &str,
    arguments: Table,
) -> Result<Arc<Queue>, Error> {
    let (config, image) = (&client.front.config, client.front.metadata.image());
    let command = command(config, &image, &client.vhost, name, arguments);
    let command = command.map_err(Error::InvalidArgument)?;
    client.submit(command).await?;
    client.queue(name)
}
