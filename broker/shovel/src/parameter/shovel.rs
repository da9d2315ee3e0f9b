//! The keys of a dynamic shovel.

use std::time::Duration;

use amqp_wire::{Properties, ShortStr};
use broker_queue_store::values;
use machine::value::{Table, Value};

use super::PAUSED;
use super::fields::{Endpoint, Fields, mismatch};
use crate::client::QueueDeclaration;
use crate::transfer::Limit;

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Shovel {
    pub(crate) source: Endpoint,
    pub(crate) origin: Origin,
    pub(crate) prefetch: u16,
    pub(crate) consumer_tag: String,
    pub(crate) consumer_arguments: amqp_wire::Table,
    pub(crate) limit: Limit,
    pub(crate) destination: Endpoint,
    pub(crate) queue: Option<QueueDeclaration>,
    /// These two replace a message's own. With `queue` they are ignored.
    pub(crate) exchange: Option<String>,
    pub(crate) routing_key: Option<String>,
    /// The ones that are set replace a message's own.
    pub(crate) properties: Properties,
    pub(crate) adds_forward_headers: bool,
    pub(crate) adds_timestamp: bool,
    pub(crate) drops_unroutable: bool,
    /// `None`: the shovel does not reconnect.
    pub(crate) reconnect_delay: Option<Duration>,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Origin {
    Queue(QueueDeclaration),
    Exchange { name: String, routing_key: String },
}

impl Shovel {
    pub(crate) fn read(name: &str, table: &Table) -> Result<Self, String> {
        let mut fields = Fields::new(name, table);
        check_protocol(&mut fields, "src-protocol")?;
        check_protocol(&mut fields, "dest-protocol")?;
        fields.flag(PAUSED)?;
        let prefetch = fields.either("src-prefetch-count", "prefetch-count");
        let properties = fields.either("dest-publish-properties", "publish-properties");
        let forward = fields.either("dest-add-forward-headers", "add-forward-headers");
        let timestamp = fields.either("dest-add-timestamp-header", "add-timestamp-header");
        let shovel = Self {
            origin: origin(&mut fields)?,
            source: fields.endpoint("src-uri", "src-ca-certificate")?,
            prefetch: fields.prefetch(prefetch)?,
            consumer_tag: fields.text("src-consumer-name")?.unwrap_or_default(),
            consumer_arguments: values::to_wire(&fields.table("src-consumer-args")?),
            limit: limit(&mut fields)?,
            destination: fields.endpoint("dest-uri", "dest-ca-certificate")?,
            queue: queue(
                &mut fields,
                ["dest-queue", "dest-queue-args", "dest-predeclared"],
            )?,
            exchange: fields.text("dest-exchange")?,
            routing_key: fields.text("dest-exchange-key")?,
            properties: read_properties(properties, &fields.table(properties)?)?,
            adds_forward_headers: fields.flag(forward)?,
            adds_timestamp: fields.flag(timestamp)?,
            drops_unroutable: fields.flag("dest-drop-unroutable")?,
            reconnect_delay: Some(fields.reconnect_delay()?).filter(|delay| !delay.is_zero()),
        };
        if shovel.queue.is_some() && shovel.exchange.as_ref().is_some_and(|of| !of.is_empty()) {
            return Err("Cannot specify 'dest-exchange' and 'dest-queue'".to_owned());
        }
        if fields.ack_mode()? == Some("no-ack") && matches!(shovel.limit, Limit::Messages(_)) {
            return Err("Cannot specify 'no-ack' and numerical 'delete-after'".to_owned());
        }
        fields.finish()?;
        Ok(shovel)
    }
}

/// RabbitMQ's protocol `local` differs from `amqp091` only inside RabbitMQ.
fn check_protocol(fields: &mut Fields<'_>, key: &'static str) -> Result<(), String> {
    match fields.choice(key, &["amqp10", "amqp091", "local"])? {
        Some("amqp10") => Err(format!(
            "{key} is amqp10, and AMQP 1.0 is not supported; use amqp091, or run this shovel on a RabbitMQ"
        )),
        _ => Ok(()),
    }
}

fn origin(fields: &mut Fields<'_>) -> Result<Origin, String> {
    let queue = queue(fields, ["src-queue", "src-queue-args", "src-predeclared"])?;
    let routing_key = fields.text("src-exchange-key")?.unwrap_or_default();
    match (queue, fields.name("src-exchange")?) {
        (Some(queue), None) => Ok(Origin::Queue(queue)),
        (None, Some(name)) => Ok(Origin::Exchange { name, routing_key }),
        (None, None) => Err("Must specify 'src-exchange' or 'src-queue'".to_owned()),
        (Some(_), Some(_)) => Err("Cannot specify 'src-exchange' and 'src-queue'".to_owned()),
    }
}

fn queue(
    fields: &mut Fields<'_>,
    [name, arguments, predeclared]: [&'static str; 3],
) -> Result<Option<QueueDeclaration>, String> {
    let arguments = values::to_wire(&fields.table(arguments)?);
    let arguments = (!fields.flag(predeclared)?).then_some(arguments);
    let name = fields.name(name)?;
    Ok(name.map(|name| QueueDeclaration { name, arguments }))
}

fn limit(fields: &mut Fields<'_>) -> Result<Limit, String> {
    let key = fields.either("src-delete-after", "delete-after");
    match fields.get(key) {
        None => Ok(Limit::None),
        Some(Value::String(text)) if text == "never" => Ok(Limit::None),
        Some(Value::String(text)) if text == "queue-length" => Ok(Limit::QueueLength),
        Some(Value::Int(count)) if *count >= 0 => Ok(Limit::Messages(count.unsigned_abs())),
        Some(other) => Err(mismatch(
            key,
            "a number greater than or equal to 0, \"never\" or \"queue-length\"",
            other,
        )),
    }
}

fn read_properties(name: &str, table: &Table) -> Result<Properties, String> {
    let mut fields = Fields::new(name, table);
    let mut text = |key| Ok::<_, String>(fields.text(key)?.as_deref().map(ShortStr::from));
    let mut properties = Properties {
        content_type: text("content_type")?,
        content_encoding: text("content_encoding")?,
        correlation_id: text("correlation_id")?,
        reply_to: text("reply_to")?,
        expiration: text("expiration")?,
        message_id: text("message_id")?,
        kind: text("type")?,
        user_id: text("user_id")?,
        app_id: text("app_id")?,
        cluster_id: text("cluster_id")?,
        ..Properties::default()
    };
    let mut octet = |key| {
        let number = fields.number(key, 0)?.map(u8::try_from).transpose();
        number.map_err(|_| format!("{key} should be at most 255"))
    };
    (properties.delivery_mode, properties.priority) = (octet("delivery_mode")?, octet("priority")?);
    properties.timestamp = fields.number("timestamp", 0)?.map(i64::unsigned_abs);
    fields.finish()?;
    Ok(properties)
}
