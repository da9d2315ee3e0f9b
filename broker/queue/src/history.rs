//! What exchanges of type `x-recent-history` remember, and how whoever is bound to one gets it. They remember in topics,
//! as stream queues do (`machine::metadata::topology`).

use std::sync::Arc;
use std::time::Duration;

use broker_contract::Gate;
use broker_partition::leaders::Gone;
use machine::metadata::image::{Destination, Queue, QueueKind, Vhost};
use machine::routing::{self, recent_history};
use model::{Offset, TopicId, TopicPartition};
use tokio::time::timeout;

use super::dead_letter::copies;
use super::ledger::with_parts;
use super::message::Message;
use super::{Event, Queues, stream};

/// Bytes that are read at once.
const READ_BYTES: usize = 512 << 10;

/// For so long a new binding waits for what its source remembers, whose topic may have no leader.
const RECALL_TIMEOUT: Duration = Duration::from_secs(10);

impl Queues {
    /// Gives a destination that was just bound to `source` what that remembers, oldest first, and waits until it is
    /// there. What is published meanwhile may come twice, as in RabbitMQ. Most exchanges remember nothing.
    pub async fn replay_history(&self, vhost: &str, source: &str, to: &Destination) {
        let image = self.links.image();
        let Some(vhost) = image.vhosts.get(vhost) else {
            return;
        };
        let Some(history) = vhost.histories.get(source) else {
            return;
        };
        let exchange = vhost.exchanges.get(source);
        let count = exchange.and_then(|of| recent_history::length(&of.arguments).ok());
        let QueueKind::Stream { topic, .. } = history.kind else {
            return;
        };
        let given = self.give(vhost, topic, count.unwrap_or(0), to);
        // Gone: the exchange is deleted, or forgets just now.
        if timeout(RECALL_TIMEOUT, given).await.is_err() {
            tracing::warn!(
                exchange = source,
                ?to,
                "bound without all that the exchange remembers: its topic, or a queue, does not answer"
            );
        }
    }

    async fn give(
        &self,
        vhost: &Arc<Vhost>,
        topic: TopicId,
        count: u64,
        to: &Destination,
    ) -> Result<(), Gone> {
        let Some(streams) = self.links.streams() else {
            return Ok(());
        };
        let leaders = streams.leaders();
        let partition = 0;
        let place = TopicPartition { topic, partition };
        let ends = leaders.ends(place).await?;
        let first = ends.end.0.saturating_sub_unsigned(count);
        let mut from = Offset(first).max(ends.start);
        let (mut session, mut events) = self.open();
        let channel = session.open_channel();
        let mut routes = routing::Cache::default();
        let mut published = 0;
        while from < ends.end {
            let run = leaders.read(place, from, READ_BYTES).await?;
            if run.is_at_end() {
                break;
            }
            from = run.next_offset();
            for record in run.take_while(|record| record.offset < ends.end) {
                let message = stream::published(record);
                let targets = match to {
                    Destination::Queue(name) => {
                        // The default exchange finds the queue's checks.
                        let routed = message.routed(
                            "",
                            &[name.to_string()],
                            vhost,
                            &mut routes,
                            self.links.broker(),
                        );
                        let passes = routed.is_none_or(|routed| self.passes(&routed, &message));
                        vhost
                            .queues
                            .get(name)
                            .filter(|_| passes)
                            .cloned()
                            .into_iter()
                            .collect()
                    }
                    Destination::Exchange(name) => self.targets(vhost, name, &message, &mut routes),
                };
                published += 1;
                session.publish(channel, Some(published), &targets, message);
            }
            session.flush();
            session.capacity().await;
        }
        while published > 0 {
            for event in events.recv().await {
                if let Event::Confirmed { confirms, .. } = event {
                    published -= confirms.len() as u64;
                }
            }
        }
        Ok(())
    }

    /// The message was published before the binding, so it has not met the checks behind it.
    fn passes(&self, routed: &routing::Routed, message: &Message) -> bool {
        let image = self.links.image();
        let mut gates = Gate::of_route(&image, routed);
        gates.all(|gate| {
            with_parts(message, |parts| {
                gate.inspect(self.checks(), &image, false)
                    .check(parts)
                    .is_ok()
            })
        })
    }

    /// Whom an exchange gives a message.
    fn targets(
        &self,
        vhost: &Arc<Vhost>,
        exchange: &str,
        message: &Message,
        routes: &mut routing::Cache,
    ) -> Vec<Arc<Queue>> {
        let mut keys = vec![message.routing_key.to_string()];
        keys.extend(copies(&message.headers()));
        let blind = message.blind_copies.iter().flat_map(|keys| keys.iter());
        keys.extend(blind.map(ToString::to_string));
        let routed = message.routed(exchange, &keys, vhost, routes, self.links.broker());
        let Some(routed) = routed.filter(|routed| self.passes(routed, message)) else {
            return Vec::new();
        };
        routed
            .queues
            .iter()
            .chain(&routed.histories)
            // It has waited already.
            .chain(routed.later.iter().flat_map(|later| &later.queues))
            .cloned()
            .collect()
    }
}
