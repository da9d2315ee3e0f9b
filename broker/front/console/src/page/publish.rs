//! Sends one message to a topic, an exchange or a queue. With an offset in the query, the form starts as a copy of that message.

use std::collections::BTreeMap;

use api::admin::{Arguments, Message, NewRecord, Payload, Produce};
use axum::http::Method;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use machine::access::acl::Operation;
use serde_json::json;

use super::message::single::{self, SHOWN_BYTES_MAX};
use crate::input::{Input, arguments_text, at, pairs_text};
use crate::object::{Kind, Object};
use crate::problem::{Problem, Result};
use crate::view::{Card, Command, Field, Form, Notice, Page, Reply, Tone};
use crate::visit::Visit;

const ENCODINGS: [(&str, &str); 3] = [
    ("text", "Text"),
    ("base64", "Base64"),
    ("none", "No body: a tombstone"),
];
/// The prefixes of the headers that brokers add.
const BROKER_HEADERS: [&str; 6] = [
    "x-death",
    "x-first-death-",
    "x-last-death-",
    "x-delivery-count",
    "x-acquired-count",
    "x-stream-offset",
];
const TEXT_PROPERTIES: [&str; 10] = [
    "content_type",
    "content_encoding",
    "correlation_id",
    "reply_to",
    "expiration",
    "message_id",
    "type",
    "user_id",
    "app_id",
    "cluster_id",
];

pub(super) fn form(visit: &Visit) -> Result<Page> {
    let object = target(visit)?;
    let is_topic = object.kind == Kind::Topic;
    let model = if visit.query.has("offset") && visit.form.is_none() {
        Some(single::named(visit, Some(SHOWN_BYTES_MAX))?.2)
    } else {
        None
    };
    let draft = model.map(Draft::of).unwrap_or_default();
    let key = if is_topic {
        Field::text("key", "Key")
    } else {
        Field::text("key", "Routing key")
    };
    let form = Form::post(visit, "Publish")
        .cancel(object.page())
        .field((object.kind != Kind::Queue).then(|| key.value(&draft.key)))
        .field(is_topic.then(|| Field::text("partition", "Partition").example("by the key")))
        .field(Field::area("body", "Body", 8).value(&draft.body))
        .field(
            Field::select(
                "encoding",
                "The body is",
                ENCODINGS.into_iter().take(if is_topic { 3 } else { 2 }),
            )
            .value(draft.encoding),
        )
        .field(
            Field::area("headers", "Headers", 3)
                .value(if is_topic {
                    pairs_text(&draft.headers)
                } else {
                    arguments_text(&draft.typed_headers())
                })
                .hint("One name=value on each line."),
        )
        .field((!is_topic).then(|| {
            Field::area("properties", "Properties", 2)
                .value(arguments_text(&draft.properties))
                .example("content_type=application/json")
                .hint("The message is persistent, unless delivery_mode=1.")
        }));
    let command = match object.kind {
        Kind::Topic => object.command("produce"),
        Kind::Queue => Command::new("publish")
            .flag("queue", object.name)
            .vhost(object.vhost),
        _ => Command::new("publish")
            .word(object.label())
            .flag("key", "KEY")
            .vhost(object.vhost),
    };
    let partial = Notice::new(
        Tone::Warning,
        "This is no exact copy. The form leaves out parts above 64 KiB, binary keys and headers, and repeated headers.",
    );
    Ok(Page::about(object, "Publish a message")
        .notices(draft.is_partial.then_some(partial))
        .card(Card::plain().add(form))
        .command(command))
}

pub(super) fn send(visit: &Visit, form: &Input) -> Result<Reply> {
    let object = target(visit)?;
    let body = match form.text("encoding") {
        "none" => None,
        "base64" => {
            let decoded = STANDARD.decode(form.text("body").split_whitespace().collect::<String>());
            Some(decoded.map_err(|error| {
                Problem::invalid("body", format!("this is not base64: {error}"))
            })?)
        }
        _ => Some(form.lines("body").into_bytes()),
    };
    let body = body.map(|body| STANDARD.encode(body));
    if object.kind == Kind::Topic {
        produce(visit, object, form, body)
    } else {
        publish(visit, object, form, body)
    }
}

/// A queue is reached through the default exchange.
fn target(visit: &Visit) -> Result<Object<'_>> {
    let object = visit.object(
        &[Kind::Topic, Kind::Queue, Kind::Exchange],
        Operation::Describe,
    )?;
    visit.access.check(
        Operation::Write,
        if object.kind == Kind::Queue {
            Object::exchange(object.vhost, "")
        } else {
            object
        },
    )?;
    Ok(object)
}

fn produce(visit: &Visit, topic: Object<'_>, form: &Input, body: Option<String>) -> Result<Reply> {
    let record = NewRecord {
        partition: form.number("partition")?,
        key: form.optional("key").map(Payload::Text),
        headers: form
            .pairs("headers")?
            .into_iter()
            .map(|(name, value)| (name, Some(Payload::Text(value))))
            .collect(),
        body: body.map(Payload::Base64),
    };
    let produced = visit
        .change(
            Method::POST,
            &topic.admin_path().and("records"),
            &Produce {
                records: vec![record],
            },
        )
        .map_err(|problem| problem.about("body"))?;
    let (Ok(partition), Ok(offset)) = (
        at(&produced, "/records/0/partition").parse(),
        at(&produced, "/records/0/offset").parse(),
    ) else {
        return Err(Problem::invalid("body", at(&produced, "/failure/message")));
    };
    let reads = visit.access.may(Operation::Read, topic);
    Ok(Reply::done(
        if reads {
            single::link(topic, partition, offset)
        } else {
            topic.page()
        },
        "published",
    ))
}

fn publish(visit: &Visit, object: Object<'_>, form: &Input, body: Option<String>) -> Result<Reply> {
    let (exchange, key) = if object.kind == Kind::Queue {
        (Object::exchange(object.vhost, ""), object.name)
    } else {
        (object, form.text("key"))
    };
    let mut properties = properties(form, &visit.user.login.name)?;
    properties.insert("headers".to_owned(), json!(form.arguments("headers")?));
    let message = json!({"routing_key": key, "properties": properties, "payload": body.unwrap_or_default(), "payload_encoding": "base64"});
    let answer = visit
        .change(
            Method::POST,
            &exchange.management_path().and("publish"),
            &message,
        )
        .map_err(|problem| problem.about("body"))?;
    if at(&answer, "/routed") != "true" {
        return Err(Problem::invalid(
            "key",
            "no queue took the message; the routing tester shows why",
        ));
    }
    Ok(Reply::done(object.page(), "published"))
}

fn properties(form: &Input, user: &str) -> Result<Arguments> {
    let mut properties = Arguments::from([("delivery_mode".to_owned(), json!(2))]);
    for (name, text) in form.pairs("properties")? {
        let value = match name.as_str() {
            "delivery_mode" | "priority" => text
                .parse::<u8>()
                .map(|number| json!(number))
                .or(Err("is a number from 0 to 255")),
            "timestamp" => text
                .parse::<u64>()
                .map(|seconds| json!(seconds))
                .or(Err("is a number of seconds")),
            "expiration" if text.parse::<u64>().is_err() => Err("is a number of milliseconds"),
            "user_id" if text != user => Err("must be your own user name"),
            known if TEXT_PROPERTIES.contains(&known) => Ok(json!(text)),
            _ => Err("is no AMQP property such as content_type or message_id; make it a header"),
        };
        let value =
            value.map_err(|rule| Problem::invalid("properties", format!("'{name}' {rule}")))?;
        properties.insert(name, value);
    }
    Ok(properties)
}

/// The parts of a message that a form can hold exactly.
#[derive(Default)]
struct Draft {
    key: String,
    body: String,
    encoding: &'static str,
    headers: BTreeMap<String, String>,
    properties: Arguments,
    /// The headers whose texts are JSON.
    typed: Vec<String>,
    is_partial: bool,
}

impl Draft {
    fn typed_headers(&self) -> Arguments {
        let value = |name, text: &str| {
            serde_json::from_str(text)
                .ok()
                .filter(|_| self.typed.contains(name))
                .unwrap_or_else(|| json!(text))
        };
        self.headers
            .iter()
            .map(|(name, text)| (name.clone(), value(name, text)))
            .collect()
    }

    fn of(mut message: Message) -> Self {
        let text = |payload: &Option<Payload>| match payload {
            Some(Payload::Text(text)) => Some(text.clone()),
            _ => None,
        };
        message
            .headers
            .retain(|(name, _)| !BROKER_HEADERS.iter().any(|prefix| name.starts_with(prefix)));
        let headers: BTreeMap<_, _> = message
            .headers
            .iter()
            .filter_map(|(name, value)| Some((name.clone(), text(value)?)))
            .collect();
        let key = text(&message.key).filter(|key| api::escape::line(key) == *key);
        let (encoding, body) = match message.body {
            None => ("none", String::new()),
            Some(_) if message.bytes > SHOWN_BYTES_MAX.into() => ("text", String::new()),
            Some(Payload::Text(text)) if api::escape::lines(&text) == text => ("text", text),
            Some(other) => ("base64", STANDARD.encode(single::raw(&other))),
        };
        let amqp = message.amqp.unwrap_or_default();
        Self {
            is_partial: message.cut
                || headers.len() < message.headers.len()
                || key.is_some() != message.key.is_some(),
            key: key.unwrap_or_default(),
            body,
            encoding,
            headers,
            properties: amqp.properties,
            typed: amqp.typed_headers,
        }
    }
}
