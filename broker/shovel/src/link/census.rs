//! Counts the ready messages and the consumers of the source's queues by AMQP. These figures do not lag.

use std::collections::BTreeMap;
use std::sync::Arc;

use amqp_wire::method::{Method, queue};
use api::admin::LinkFinding;
use broker_link::Reason;
use futures::future::try_join_all;

use super::Links;
use super::finding::{Vhosts, blocker, counted, subject, unavailable};
use super::follow::Watch;
use super::source::Source;
use crate::client::{Connection, Error};
use crate::question::QueueName;

/// Channels that ask at once.
const CHANNELS: usize = 8;

#[derive(Clone, Copy)]
pub(super) struct Count {
    pub(super) ready: u64,
    pub(super) consumers: u64,
}

/// It lacks the queues that are deleted.
pub(super) type Census = BTreeMap<QueueName, Count>;

/// The queues that can be counted. An exclusive queue answers only its owner, and a stream has no ready messages.
pub(super) fn countable(watch: &Watch, vhosts: &Vhosts) -> Vec<QueueName> {
    let observed = watch.observed.lock();
    let queues = observed.within(vhosts);
    let queues = queues.filter(|(_, of)| !of.listed.exclusive && !of.listed.is_stream());
    queues.map(|(name, _)| name.clone()).collect()
}

pub(super) async fn count(source: &Source, queues: &[QueueName]) -> Result<Census, LinkFinding> {
    let mut by_vhost: BTreeMap<&Arc<str>, Vec<QueueName>> = BTreeMap::new();
    for name in queues {
        by_vhost.entry(&name.0).or_default().push(name.clone());
    }
    let mut census = Census::new();
    for (vhost, queues) in by_vhost {
        let failed = |error| {
            unavailable(format!(
                "the queues of '{vhost}' cannot be counted: {error}"
            ))
        };
        let connection = source.connection(vhost).await.map_err(failed)?;
        let mut asked = Vec::new();
        for share in queues.chunks(queues.len().div_ceil(CHANNELS)) {
            asked.push(count_in_turn(&connection, share));
        }
        census.extend(
            try_join_all(asked)
                .await
                .map_err(failed)?
                .into_iter()
                .flatten(),
        );
    }
    Ok(census)
}

async fn count_in_turn(connection: &Connection, queues: &[QueueName]) -> Result<Census, Error> {
    let (mut census, mut channel) = (Census::new(), connection.channel().await?);
    for name in queues {
        let declare = queue::Declare {
            queue: (&*name.1).into(),
            passive: true,
            ..queue::Declare::default()
        };
        match channel.call(declare.into()).await {
            Ok(Method::Queue(queue::Method::DeclareOk(ok))) => {
                let (ready, consumers) = (ok.message_count.into(), ok.consumer_count.into());
                census.insert(name.clone(), Count { ready, consumers });
            }
            Ok(other) => {
                return Err(Error::Protocol(format!(
                    "it answers queue.declare with {}",
                    other.name()
                )));
            }
            // RabbitMQ also answers 404 for a queue whose node is down, with another text.
            Err(Error::Closed { code: 404, text }) if text.contains("no queue") => {
                channel = connection.channel().await?;
            }
            Err(error) => return Err(error),
        }
    }
    Ok(census)
}

pub(super) fn has_consumers(name: &QueueName, count: u64) -> LinkFinding {
    let message = format!(
        "it has {} at the source; move them here",
        counted(count, "other consumer")
    );
    blocker(Reason::OtherConsumers, &subject(name), message)
}

impl Links {
    /// Counts while the pumps run. Their consumers come and go, so another client's consumer must show in each of three counts.
    pub(super) async fn count_beside_pumps(
        &self,
        (link, watch): (u64, &Watch),
        source: &Source,
        vhosts: &Vhosts,
    ) -> Result<(Census, Vec<LinkFinding>), LinkFinding> {
        let mut suspects = countable(watch, vhosts);
        let (mut census, mut findings) = (Census::new(), Vec::new());
        for _ in 0..3 {
            let before = consuming(watch, &suspects);
            let counts = count(source, &suspects).await?;
            self.exchange(link, watch, false).await;
            let after = consuming(watch, &suspects);
            let own = before
                .into_iter()
                .zip(after)
                .map(|(before, after)| u64::from(before || after));
            let others = suspects.into_iter().zip(own).filter_map(|(name, own)| {
                let others = counts.get(&name)?.consumers.saturating_sub(own);
                (others > 0).then(|| (has_consumers(&name, others), name))
            });
            (findings, suspects) = others.unzip();
            census.extend(counts);
            if suspects.is_empty() {
                break;
            }
        }
        Ok((census, findings))
    }
}

fn consuming(watch: &Watch, queues: &[QueueName]) -> Vec<bool> {
    let observed = watch.observed.lock();
    let pumps = queues
        .iter()
        .map(|name| observed.queues.get(name)?.pump.as_ref());
    pumps
        .map(|pump| pump.is_some_and(|pump| pump.is_consuming))
        .collect()
}
