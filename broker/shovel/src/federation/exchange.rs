//! A federated exchange keeps a durable queue at its upstream, which has this cluster's bindings:
//!
//! ```text
//! upstream exchange -(our bindings)-> "QUEUE A" or "QUEUE B" -> QUEUE => our exchange
//! ```
//!
//! AMQP cannot list bindings. So each start builds one of the two internal exchanges anew, and then deletes the other with
//! its stale bindings. One of them is complete at every moment.

use std::sync::Arc;

use amqp_wire::method::{exchange, queue};
use amqp_wire::{Table, Value};
use broker_metadata as metadata;
use broker_queue_store::values;
use futures::future::BoxFuture;
use machine::metadata::image::{Exchange, ExchangeKind};
use tokio_util::task::AbortOnDropHandle;

use super::RECEIVED_FROM;
use super::bindings::{Binder, Hop};
use crate::Key;
use crate::catalog::PURPOSE;
use crate::client::{Connection, Dialer, Error, Message, QueueDeclaration};
use crate::headers::{self, text};
use crate::parameter::Upstream;
use crate::transfer::{Plan, Source, SourceQueue};

/// A name has 255 bytes, and an internal exchange's is two bytes longer than the queue's.
const QUEUE_NAME_BYTES_MAX: usize = 253;

#[derive(Clone)]
pub(crate) struct UpstreamExchange {
    pub(crate) key: Key,
    pub(crate) upstream: Upstream,
    pub(crate) exchange: Arc<Exchange>,
    pub(crate) cluster_name: Arc<str>,
    pub(crate) metadata: metadata::Handle,
    pub(crate) dialer: Dialer,
}

impl UpstreamExchange {
    pub(crate) fn plan(&self, local: Dialer) -> Plan {
        let mut plan = super::plan(&self.key, &self.upstream, Box::new(self.clone()), local);
        // After an unbind the queue still has messages that nobody wants here. They must not stop the others.
        plan.drops_unroutable = true;
        let (key, cluster_name) = (self.key.clone(), Arc::clone(&self.cluster_name));
        let options = self.upstream.options.clone();
        plan.rewrite = Some(Box::new(move |delivery, ends| {
            let mut properties = super::properties_of(delivery, options.trusts_user_id)?;
            let headers = properties.headers.get_or_insert_default();
            let hops = headers::entries(headers, RECEIVED_FROM).count();
            if i64::try_from(hops).unwrap_or(i64::MAX) >= options.max_hops
                || headers::has_visited(headers, RECEIVED_FROM, &cluster_name, &key.vhost)
            {
                return Ok(None);
            }
            let mut entry = super::visit("exchange", &key.upstream_name, delivery, ends);
            if let Some(name) = &ends.source.cluster_name {
                entry.set("cluster-name", text(name));
            }
            entry.set("vhost", text(&ends.source.vhost));
            headers::prepend(headers, RECEIVED_FROM, entry);
            Ok(Some(Message {
                exchange: (*key.name).into(),
                properties: properties.to_bytes(),
                ..delivery.message.clone()
            }))
        }));
        plan
    }

    /// Removes the upstream's resources of a link that has ended for good. A queue with messages stays, without bindings.
    pub(crate) async fn clean_up(&self) -> Result<(), Error> {
        let connection = self.dialer.connection().await?;
        let queue = QueueDeclaration {
            name: self.queue_name(&connection),
            arguments: None,
        };
        // A link through another upstream of the same broker has the same queue.
        if connection.ensure_queue(&queue).await?.consumer_count > 0 {
            return Ok(());
        }
        for suffix in ['A', 'B'] {
            delete_exchange(&connection, &queue.name, suffix).await?;
        }
        let left = connection.ensure_queue(&queue).await?.message_count;
        if left > 0 {
            let why = format!("queue '{}' still has {left} messages", queue.name);
            return Err(Error::Unusable(why));
        }
        let delete = queue::Delete {
            queue: queue.name.as_str().into(),
            ..queue::Delete::default()
        };
        connection.call(delete.into()).await.map(drop)
    }

    fn queue_name(&self, connection: &Connection) -> String {
        let Key {
            vhost,
            name,
            upstream_name,
            ..
        } = &self.key;
        let suffix = match (**vhost == *connection.peer().vhost, name == upstream_name) {
            (true, true) => String::new(),
            (true, false) => format!(":{name}"),
            (false, _) => format!(":{vhost}:{name}"),
        };
        let full = format!(
            "federation: {upstream_name} -> {}{suffix}",
            self.cluster_name
        );
        if full.len() <= QUEUE_NAME_BYTES_MAX {
            return full;
        }
        format!("federation: {} -> {}", self.key.id(), self.cluster_name)
    }

    fn queue_arguments(&self) -> Table {
        let (mut arguments, options) = (purpose(), &self.upstream.options);
        arguments.set("x-queue-type", options.queue_type.into());
        for (name, ms) in [
            ("x-expires", options.expires_ms),
            ("x-message-ttl", options.message_ttl_ms),
        ] {
            if let Some(ms) = ms {
                arguments.set(name, Value::I64(ms));
            }
        }
        arguments
    }

    async fn ensure_exchange(&self, connection: &Connection) -> Result<(), Error> {
        if connection.has_exchange(&self.key.upstream_name).await? {
            return Ok(());
        }
        let declare = exchange::Declare {
            exchange: (*self.key.upstream_name).into(),
            kind: kind_name(self.exchange.kind).into(),
            durable: self.exchange.durable,
            auto_delete: self.exchange.auto_delete,
            arguments: values::to_wire(&self.exchange.arguments),
            ..exchange::Declare::default()
        };
        connection.call(declare.into()).await.map(drop)
    }

    /// Gives the internal exchange `suffix` every binding, and then deletes the exchange `other`.
    async fn switch(
        &self,
        connection: &Connection,
        queue: &str,
        [suffix, other]: [char; 2],
    ) -> Result<Binder, Error> {
        let internal = format!("{queue} {suffix}");
        let declare = exchange::Declare {
            exchange: internal.as_str().into(),
            kind: "fanout".into(),
            durable: true,
            auto_delete: true,
            internal: true,
            arguments: purpose(),
            ..exchange::Declare::default()
        };
        let bind = queue::Bind {
            queue: queue.into(),
            exchange: internal.as_str().into(),
            ..queue::Bind::default()
        };
        let mut channel = connection.channel().await?;
        if !connection.has_exchange(&internal).await? {
            channel.call(declare.into()).await?;
        }
        channel.call(bind.into()).await?;
        let hop = Hop {
            key: self.key.clone(),
            cluster_name: Arc::clone(&self.cluster_name),
            upstream: Arc::clone(connection.peer()),
            max_hops: self.upstream.options.max_hops,
            suffix,
        };
        let mut binder = Binder::new(channel, internal, hop);
        binder.catch_up(&self.metadata.image()).await?;
        delete_exchange(connection, queue, other).await?;
        Ok(binder)
    }
}

impl Source for UpstreamExchange {
    fn open(&self) -> BoxFuture<'_, Result<SourceQueue, Error>> {
        Box::pin(async move {
            let connection = self.dialer.connection().await?;
            let queue = QueueDeclaration {
                name: self.queue_name(&connection),
                arguments: Some(self.queue_arguments()),
            };
            let declared = connection.ensure_queue(&queue).await?;
            self.ensure_exchange(&connection).await?;
            let name = queue.name;
            let has_a = connection.has_exchange(&format!("{name} A")).await?;
            // An interrupted start leaves both, and either may be the complete one.
            if has_a && connection.has_exchange(&format!("{name} B")).await? {
                self.switch(&connection, &name, ['A', 'B']).await?;
            }
            let order = if has_a { ['B', 'A'] } else { ['A', 'B'] };
            let binder = self.switch(&connection, &name, order).await?;
            let following = tokio::spawn(binder.follow(self.metadata.watch()));
            Ok(SourceQueue {
                connection,
                name,
                ready: declared.message_count.into(),
                companion: Some(AbortOnDropHandle::new(following)),
            })
        })
    }
}

fn purpose() -> Table {
    Table(vec![(PURPOSE.into(), "federation".into())])
}

async fn delete_exchange(connection: &Connection, queue: &str, suffix: char) -> Result<(), Error> {
    let delete = exchange::Delete {
        exchange: format!("{queue} {suffix}").as_str().into(),
        ..exchange::Delete::default()
    };
    match connection.call(delete.into()).await {
        Err(error) if !error.is_not_found() => Err(error),
        _ => Ok(()),
    }
}

fn kind_name(kind: ExchangeKind) -> &'static str {
    match kind {
        ExchangeKind::Direct => "direct",
        ExchangeKind::Fanout => "fanout",
        ExchangeKind::Topic => "topic",
        ExchangeKind::Headers => "headers",
        ExchangeKind::ConsistentHash => "x-consistent-hash",
        ExchangeKind::ModulusHash => "x-modulus-hash",
        ExchangeKind::Random => "x-random",
        ExchangeKind::LocalRandom => "x-local-random",
        ExchangeKind::DelayedMessage => "x-delayed-message",
        ExchangeKind::RecentHistory => "x-recent-history",
    }
}
