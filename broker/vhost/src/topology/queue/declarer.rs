//! Makes a client the user for whom a topic-fed queue reads.

use std::sync::Arc;

use broker_metadata::Freshness;
use machine::access::Action;
use machine::access::acl::Operation;
use machine::metadata::command::Command;
use machine::metadata::image::Queue;
use machine::metadata::security::{Mandate, Need};
use machine::metadata::topology::feed;
use machine::value::{Table, Value};
use tokio::time::Instant;

use crate::access::{Denied, Resource};
use crate::topology::Client;

pub(super) fn mandate(client: &Client, topic: &str) -> Arc<Mandate> {
    let need = Need::Topic {
        operation: Operation::Read,
        topic: topic.to_owned(),
        vhost: client.vhost.to_string(),
    };
    let (access, security) = (&client.access, &client.front.security);
    security.mandate(&access.permissions.origin, &access.login(), vec![need])
}

pub(super) fn may_dead_letter(client: &Client, queue: &Queue) -> Result<(), Denied> {
    if let Some(Value::String(letters)) = queue.arguments.get("x-dead-letter-exchange") {
        client.may(Action::Read, Resource::Queue(&queue.name))?;
        client.may(Action::Write, Resource::Exchange(letters))?;
    }
    Ok(())
}

/// For a client that declares an existing queue. It replaces a declarer that is unknown or has lost its right, if it
/// could have made the queue itself. The declaration succeeds either way.
///
/// The broker replaces nobody. It imports its definitions file at each start, which would undo a revocation.
pub(super) async fn take_over(client: &Client, queue: &Queue) {
    let metadata = &client.front.metadata;
    let Some(topic) = feed::source(&queue.arguments) else {
        return;
    };
    // The declaration of an existing queue needs no quorum.
    let is_current = metadata.freshness(Instant::now()) == Freshness::Current;
    if !is_current || metadata.image().level < feed::LEVEL {
        return;
    }
    let mandate = mandate(client, topic);
    if mandate.is_of_broker() {
        return;
    }
    let takes_over = metadata.feed_denial(queue).await.is_some();
    if !takes_over && !feed::lacks_declarer(&metadata.image(), queue) {
        return;
    }
    if metadata.check_mandate(&mandate).await.is_err() || may_dead_letter(client, queue).is_err() {
        return;
    }
    let command = Command::DeclareFedQueue {
        vhost: queue.vhost.to_string(),
        name: queue.name.to_string(),
        home: metadata.this_broker(),
        arguments: Table::clone(&queue.arguments),
        mandate,
        takes_over,
    };
    if let Err(error) = client.submit(command).await {
        tracing::debug!(queue = ?queue.name, %error, "the fed queue keeps its declarer");
    }
}
