//! The chain's messages in queues. A publish may be repeated, so only their presence counts.

use std::collections::BTreeSet;

use amqp_wire::Table;
use bytes::Bytes;
use simulated_os::{time, trace};

use crate::client::amqp::{Connection, Error, Event};
use crate::client::back_off;
use crate::cluster::Cluster;

pub(super) struct Publisher {
    pub(super) queue: String,
    /// With the number of its publishes.
    connection: Option<(Connection, u64)>,
}

impl Publisher {
    pub(super) fn new(queue: String) -> Self {
        let connection = None;
        Self { queue, connection }
    }

    /// Returns after a confirm.
    pub(super) async fn publish(&mut self, cluster: &Cluster, body: &[u8]) {
        while !matches!(self.try_publish(cluster, body).await, Ok(true)) {
            back_off().await;
        }
    }

    async fn try_publish(&mut self, cluster: &Cluster, body: &[u8]) -> Result<bool, Error> {
        let (mut connection, published) = match self.connection.take() {
            Some(open) => open,
            None => {
                let mut connection = Connection::open(cluster).await;
                connection.begin_publishing(&self.queue).await?;
                (connection, 0)
            }
        };
        let (tag, mut is_confirmed) = (published + 1, false);
        connection.publish("", &self.queue, Table::default(), body);
        let answered = |_, is_ack| is_confirmed = is_ack;
        connection.await_confirms(tag..=tag, answered).await?;
        self.connection = Some((connection, tag));
        Ok(is_confirmed)
    }
}

/// The bodies in a queue that has no other client.
pub(super) async fn read(cluster: &Cluster, queue: &str) -> BTreeSet<Bytes> {
    let mut bodies = BTreeSet::new();
    while let Err(error) = try_read(cluster, queue, &mut bodies).await {
        trace::note("chain", format_args!("reading {queue} ends with {error}"));
        back_off().await;
    }
    bodies
}

async fn try_read(cluster: &Cluster, queue: &str, to: &mut BTreeSet<Bytes>) -> Result<(), Error> {
    let mut connection = Connection::open(cluster).await;
    loop {
        connection.get(queue).await?;
        match connection.next_event(time::now()).await? {
            Some(Event::Delivered(delivery)) => drop(to.insert(delivery.body)),
            _ => return Ok(()),
        }
    }
}
