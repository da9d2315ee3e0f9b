//! SUBSCRIBE and UNSUBSCRIBE, and the queues that destinations stand for.

use std::sync::Arc;

use amqp_wire::ReplyCode;
use amqp_wire::method::queue::Declare;
use broker_vhost::access::Subscribed;
use broker_vhost::consumer::{self, Wanted};
use broker_vhost::leaving::await_deletion;
use broker_vhost::outage::Outage;
use broker_vhost::topology::{self, BindingRequest, Client};
use machine::metadata::image::{self, Queue};
use stomp_wire::{Destination, Frame};
use tokio::time::timeout;

use super::Connection;
use crate::error::Error;
use crate::header;
use crate::subscription::{self, Ack, Options, Tag};

/// Names of declared queues that a connection remembers. Beyond it, it forgets them and declares again.
const DECLARED_MAX: usize = 1024;

/// Room beyond the limit for subscriptions that have ended, and whose queues have not said so yet.
const ENDING_MAX: usize = 10_000;

/// Unacknowledged deliveries outlive their subscription, so repeated subscriptions to a stream would add to them without end.
const UNACKED_MAX: usize = 1_000_000;

pub(super) struct Subscription {
    pub(super) tag: Tag,
    pub(super) queue: Arc<Queue>,
    pub(super) options: Options,
    /// Set if its queue was declared and bound for it. UNSUBSCRIBE may then delete that queue.
    pub(super) bound: Option<Subscribed>,
    /// The number of the receipt of its UNSUBSCRIBE, which follows its last delivery.
    pub(super) receipt: Option<u64>,
}

impl Connection {
    pub(super) async fn subscribe(&mut self, frame: &Frame) -> Result<(), Error> {
        let destination = header::destination(frame)?;
        let (tag, options) = (Tag::of(frame)?, Options::of(frame)?);
        if self.active.contains_key(&tag) {
            let tag = String::from_utf8_lossy(&tag.0);
            let detail = format!("A subscription identified by '{tag}' already exists.");
            return Err(Error::new("Duplicated subscription identifier", detail).fatal());
        }
        self.check_subscription_limit()?;
        let (exchange, key) = destination.address().unwrap_or_default();
        if exchange.is_empty() {
            self.declare_for(frame, &destination).await?;
            return self.attach(tag, key, options, None).await;
        }
        // A subscription that will be refused must not cost a queue.
        let bound = Subscribed {
            exchange: exchange.to_owned(),
            key: key.to_owned(),
        };
        self.client.may_subscribe(&bound).map_err(Error::of)?;
        let before = self.client.vhost();
        let queue = self
            .declare_for(frame, &destination)
            .await?
            .unwrap_or_default();
        let binding = BindingRequest {
            source: exchange.to_owned(),
            destination: image::Destination::Queue(queue.clone()),
            routing_key: key.to_owned(),
            arguments: machine::value::Table::default(),
        };
        let subscribed = async {
            // The consumer comes first: an auto-delete queue that never had one would stay.
            self.attach(tag, &queue, options, Some(bound)).await?;
            let late = Outage::Binding { action: "add" };
            let binding = change(&self.client, late, topology::bind(&self.client, binding));
            self.framed.beside(&self.client.front, binding).await?
        };
        let subscribed = subscribed.await;
        if subscribed.is_err()
            && !before.queues.contains_key(&queue)
            && let Err(error) = self.delete(&queue, true).await
        {
            tracing::debug!(?queue, detail = ?error.detail, "the queue of a refused subscription is not deleted");
        }
        subscribed
    }

    pub(super) async fn unsubscribe(&mut self, frame: &Frame) -> Result<(), Error> {
        let tag = Tag::of(frame)?;
        let consumer = self.active.remove(&tag);
        let Some((consumer, subscription)) =
            consumer.and_then(|of| Some((of, self.subscriptions.get(&of)?)))
        else {
            let detail = format!(
                "UNSUBSCRIBE must refer to an existing subscription.\nSubscription to {} not found.\n",
                tag.describe()
            );
            return Err(Error::new("No subscription found", detail));
        };
        let queue = subscription.queue.clone();
        let deletes = subscription.bound.is_some() && subscription::is_durable(frame);
        self.session.cancel(consumer);
        if deletes {
            self.delete(&queue.name, false).await?;
        } else if queue.auto_delete {
            // A SUBSCRIBE that follows with the same name must get a new queue, not the one that goes.
            let deletion = await_deletion(&self.client, vec![queue]);
            self.framed.beside(&self.client.front, deletion).await?;
        }
        if let Some(receipt) = header::receipt(frame)
            && let Some(subscription) = self.subscriptions.get_mut(&consumer)
        {
            subscription.receipt = Some(self.replies.open(Some(receipt)));
        }
        Ok(())
    }

    /// The private queue that `/temp-queue/NAME` stands for on this connection. The first use subscribes to it.
    pub(super) async fn temp_queue(&mut self, name: &str) -> Result<Arc<str>, Error> {
        let tag = Tag::of_temp_queue(name);
        if let Some(subscription) = self
            .active
            .get(&tag)
            .and_then(|of| self.subscriptions.get(of))
        {
            return Ok(subscription.queue.name.clone());
        }
        self.check_subscription_limit()?;
        let declare = Declare {
            exclusive: true,
            auto_delete: true,
            ..Declare::default()
        };
        let queue = self.declare(&declare).await?;
        self.attach(tag, &queue, Options::default(), None).await?;
        Ok(queue)
    }

    /// Returns the name of the queue that it has declared. The headers of only the first frame for a `/queue/` count.
    pub(super) async fn declare_for(
        &mut self,
        frame: &Frame,
        destination: &Destination,
    ) -> Result<Option<Arc<str>>, Error> {
        let exists = |name: &str| self.client.vhost().queues.contains_key(name);
        if matches!(destination, Destination::Queue(name) if self.declared.contains(name) && exists(name))
        {
            return Ok(None);
        }
        let Some(declare) = subscription::declaration(frame, destination, exists)? else {
            return Ok(None);
        };
        let queue = self.declare(&declare).await?;
        if let Destination::Queue(name) = destination {
            if self.declared.len() >= DECLARED_MAX {
                self.declared.clear();
            }
            self.declared.insert(name.clone());
        }
        Ok(Some(queue))
    }

    async fn declare(&mut self, declare: &Declare) -> Result<Arc<str>, Error> {
        self.flush()?;
        let (client, hosts) = (&self.client, self.session.caller());
        let late = Outage::DeclareQueue {
            name: declare.queue.to_string(),
            vhost: client.vhost.clone(),
        };
        let declaring = change(
            client,
            late,
            topology::queue::declare(client, &hosts, declare),
        );
        Ok(self.framed.beside(&client.front, declaring).await??.name)
    }

    async fn delete(&mut self, queue: &str, if_empty: bool) -> Result<(), Error> {
        let (client, hosts) = (&self.client, self.session.caller());
        let deletion = topology::queue::delete(client, &hosts, queue, false, if_empty);
        let deletion = change(client, Outage::DeleteQueue, deletion);
        self.framed.beside(&client.front, deletion).await?.map(drop)
    }

    fn check_subscription_limit(&self) -> Result<(), Error> {
        if self.unacked.len() >= UNACKED_MAX {
            let text = format!(
                "the connection has {UNACKED_MAX} unacknowledged messages; acknowledge some before the next subscription"
            );
            return Err(Error::coded(ReplyCode::NotAllowed, text));
        }
        let max = self.client.front.config.consumers_max;
        if self.active.len() < max && self.subscriptions.len() < max.saturating_add(ENDING_MAX) {
            return Ok(());
        }
        let text =
            format!("number of subscriptions has reached the limit of {max} of a connection");
        Err(Error::coded(ReplyCode::NotAllowed, text))
    }

    async fn attach(
        &mut self,
        tag: Tag,
        queue: &str,
        options: Options,
        bound: Option<Subscribed>,
    ) -> Result<(), Error> {
        let no_ack = options.ack == Ack::Auto;
        let wanted = Wanted {
            no_ack,
            exclusive: false,
            prefetch: options.prefetch,
            arguments: &options.arguments,
        };
        let channel = if no_ack {
            self.auto_channel
        } else {
            self.channel
        };
        let (queue, attaching) =
            consumer::attach(&self.client, &mut self.session, channel, queue, &wanted)
                .map_err(Error::of)?;
        let front = &self.client.front;
        let attached = timeout(front.config.operation_timeout, attaching.attached);
        (self.framed.beside(front, attached).await?)
            .map_err(|_| Error::of(Outage::late(&queue, consumer::CONSUMING)))?
            .map_err(|error| Error::of(consumer::refused(&queue, &error)))?;
        front.metrics.consumers.inc();
        self.active.insert(tag.clone(), attaching.consumer);
        let subscription = Subscription {
            tag,
            queue,
            options,
            bound,
            receipt: None,
        };
        self.subscriptions.insert(attaching.consumer, subscription);
        Ok(())
    }
}

/// Returns when the other brokers have the change too. `late` is the error if the metadata group does not answer in time.
fn change<T>(
    client: &Client,
    late: Outage,
    work: impl Future<Output = Result<T, topology::Error>>,
) -> impl Future<Output = Result<T, Error>> {
    Box::pin(async move {
        match timeout(client.front.config.operation_timeout, work).await {
            Ok(Ok(done)) => {
                client.front.metadata.await_others().await;
                Ok(done)
            }
            Ok(Err(topology::Error::Metadata(_))) | Err(_) => Err(Error::of(late)),
            Ok(Err(error)) => Err(Error::of(error)),
        }
    })
}
