//! Makes the pump of a dynamic shovel.

use std::sync::{Arc, Weak};

use amqp_wire::method::queue;
use amqp_wire::{Properties, Table, Value};
use broker_runtime::clock::wall_ms;
use futures::future::BoxFuture;
use parking_lot::Mutex;

use crate::Key;
use crate::client::{Delivery, Dialer, Error, Message, Peer};
use crate::headers::{self, text};
use crate::parameter::{Origin, Shovel};
use crate::transfer::{Destination, Ends, NamedQueue, Plan, Source, SourceQueue};

pub(crate) fn plan(key: &Key, cluster_name: &str, shovel: Shovel, [from, to]: [Dialer; 2]) -> Plan {
    let source: Box<dyn Source> = match shovel.origin.clone() {
        Origin::Queue(queue) => Box::new(NamedQueue {
            dialer: from,
            queue,
        }),
        Origin::Exchange { name, routing_key } => Box::new(BoundQueue {
            dialer: from,
            exchange: name,
            routing_key,
            declared: Mutex::default(),
        }),
    };
    let destination = Destination::Amqp {
        dialer: to,
        queue: shovel.queue.clone(),
    };
    let mut plan = Plan {
        prefetch: shovel.prefetch,
        consumer_tag: shovel.consumer_tag.clone(),
        consumer_arguments: shovel.consumer_arguments.clone(),
        limit: shovel.limit,
        reconnect_delay: shovel.reconnect_delay,
        drops_unroutable: shovel.drops_unroutable,
        ..Plan::new(key.to_string(), source, destination)
    };
    let rewriter = Rewriter::new(key, cluster_name, shovel);
    plan.rewrite = Some(Box::new(move |delivery, ends| {
        rewriter.rewrite(delivery, ends).map(Some)
    }));
    plan
}

/// An exclusive queue that is bound to the source's exchange. It lasts as long as its connection.
struct BoundQueue {
    dialer: Dialer,
    exchange: String,
    routing_key: String,
    /// The peer identifies the connection.
    declared: Mutex<(Weak<Peer>, String)>,
}

impl Source for BoundQueue {
    fn open(&self) -> BoxFuture<'_, Result<SourceQueue, Error>> {
        Box::pin(async move {
            let connection = self.dialer.connection().await?;
            let peer = Arc::downgrade(connection.peer());
            let (owner, known) = self.declared.lock().clone();
            let declare = |name: &str| queue::Declare {
                queue: name.into(),
                passive: !name.is_empty(),
                exclusive: true,
                ..queue::Declare::default()
            };
            let known = if owner.ptr_eq(&peer) { &*known } else { "" };
            let declared = match connection.declare_queue(declare(known)).await {
                Err(error) if error.is_not_found() => connection.declare_queue(declare("")).await?,
                declared => declared?,
            };
            let name = declared.queue.to_string();
            *self.declared.lock() = (peer, name.clone());
            let bind = queue::Bind {
                queue: declared.queue,
                exchange: self.exchange.as_str().into(),
                routing_key: self.routing_key.as_str().into(),
                ..queue::Bind::default()
            };
            connection.call(bind.into()).await?;
            Ok(SourceQueue {
                connection,
                name,
                ready: declared.message_count.into(),
                companion: None,
            })
        })
    }
}

struct Rewriter {
    exchange: Option<amqp_wire::ShortStr>,
    routing_key: Option<amqp_wire::ShortStr>,
    /// `None` if the shovel sets none.
    properties: Option<Properties>,
    /// The entry of `x-shovelled`, without the URIs.
    forward_entry: Option<Table>,
    adds_timestamp: bool,
}

impl Rewriter {
    fn new(key: &Key, cluster_name: &str, shovel: Shovel) -> Self {
        let (exchange, routing_key) = match &shovel.queue {
            Some(queue) => (Some(""), Some(queue.name.as_str())),
            None => (shovel.exchange.as_deref(), shovel.routing_key.as_deref()),
        };
        Self {
            exchange: exchange.map(Into::into),
            routing_key: routing_key.map(Into::into),
            forward_entry: (shovel.adds_forward_headers)
                .then(|| forward_entry(key, cluster_name, &shovel)),
            adds_timestamp: shovel.adds_timestamp,
            properties: Some(shovel.properties).filter(|set| *set != Properties::default()),
        }
    }

    fn rewrite(&self, delivery: &Delivery, ends: Ends<'_>) -> Result<Message, String> {
        let own = &delivery.message;
        let mut message = Message {
            exchange: self.exchange.as_ref().unwrap_or(&own.exchange).clone(),
            routing_key: self
                .routing_key
                .as_ref()
                .unwrap_or(&own.routing_key)
                .clone(),
            properties: own.properties.clone(),
            body: own.body.clone(),
        };
        if self.properties.is_none() && self.forward_entry.is_none() && !self.adds_timestamp {
            return Ok(message);
        }
        let mut properties = headers::properties_of(own)?;
        if let Some(set) = &self.properties {
            properties = overridden(properties, set.clone());
        }
        if let Some(mut entry) = self.forward_entry.clone() {
            entry.set("src-uri", text(&ends.source.uri));
            entry.set("dest-uri", text(&ends.destination.uri));
            headers::prepend(
                properties.headers.get_or_insert_default(),
                "x-shovelled",
                entry,
            );
        }
        if self.adds_timestamp {
            let headers = properties.headers.get_or_insert_default();
            headers.set("x-shovelled-timestamp", Value::I64(wall_ms() / 1000));
        }
        message.properties = properties.to_bytes();
        Ok(message)
    }
}

fn forward_entry(key: &Key, cluster_name: &str, shovel: &Shovel) -> Table {
    let (queue, exchange, routing_key) = match &shovel.origin {
        Origin::Queue(queue) => (Some(&*queue.name), None, None),
        Origin::Exchange { name, routing_key } => (None, Some(&**name), Some(&**routing_key)),
    };
    let fields = [
        ("shovelled-by", Some(cluster_name)),
        ("shovel-type", Some("dynamic")),
        ("shovel-name", Some(&*key.name)),
        ("shovel-vhost", Some(&*key.vhost)),
        ("src-queue", queue),
        ("src-exchange", exchange),
        ("src-exchange-key", routing_key),
        (
            "dest-queue",
            shovel.queue.as_ref().map(|queue| &*queue.name),
        ),
        ("dest-exchange", shovel.exchange.as_deref()),
        ("dest-exchange-key", shovel.routing_key.as_deref()),
    ];
    let present = |(name, value): (&str, Option<&str>)| Some((name.into(), text(value?)));
    Table(fields.into_iter().filter_map(present).collect())
}

fn overridden(own: Properties, set: Properties) -> Properties {
    Properties {
        content_type: set.content_type.or(own.content_type),
        content_encoding: set.content_encoding.or(own.content_encoding),
        headers: own.headers,
        delivery_mode: set.delivery_mode.or(own.delivery_mode),
        priority: set.priority.or(own.priority),
        correlation_id: set.correlation_id.or(own.correlation_id),
        reply_to: set.reply_to.or(own.reply_to),
        expiration: set.expiration.or(own.expiration),
        message_id: set.message_id.or(own.message_id),
        timestamp: set.timestamp.or(own.timestamp),
        kind: set.kind.or(own.kind),
        user_id: set.user_id.or(own.user_id),
        app_id: set.app_id.or(own.app_id),
        cluster_id: set.cluster_id.or(own.cluster_id),
    }
}
