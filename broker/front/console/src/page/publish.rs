//! Sends one message to a topic, an exchange or a queue. With an offset in the query, the form starts as a copy of that message.

mod draft;

use api::admin::{Arguments, NewRecord, Payload, Produce, SchemaChoice};
use axum::http::Method;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use machine::access::acl::Operation;
use machine::metadata::image::ConfigResource;

use serde_json::json;

use self::draft::Draft;
use super::message::single::{self, SHOWN_BYTES_MAX};
use crate::input::{Input, arguments_text, at, pairs_text};
use crate::object::{Kind, Object};
use crate::problem::{Problem, Result};
use crate::view::{Card, Command, Field, Form, Notice, Page, Reply, Tone};
use crate::visit::Visit;

const SCHEMA: &str = "schema";
const BY_SCHEMA: &str = "a body that is encoded by its schema";
const ENCODINGS: [(&str, &str); 4] = [
    ("text", "Text"),
    ("base64", "Base64"),
    (SCHEMA, "JSON, to be encoded by its schema"),
    ("none", "No body: a tombstone"),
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
        .field(is_topic.then(|| {
            Field::select("key_encoding", "The key is", ENCODINGS.into_iter().take(3))
                .value(draft.key_encoding)
        }))
        .field(is_topic.then(|| Field::text("partition", "Partition").example("by the key")))
        .field(
            Field::area("body", "Body", 8)
                .value(&draft.body)
                .needs("another choice than a tombstone"),
        )
        .field(
            Field::select(
                "encoding",
                "The body is",
                ENCODINGS.into_iter().take(if is_topic { 4 } else { 2 }),
            )
            .value(draft.encoding),
        )
        .field(is_topic.then(|| {
            Field::text("subject", "Subject of the body's schema")
                .example("the topic's own")
                .hint("Its newest version encodes the JSON.")
                .needs(BY_SCHEMA)
        }))
        .field(is_topic.then(|| {
            Field::text("message", "Protobuf message")
                .example("the first of the schema")
                .needs(BY_SCHEMA)
        }))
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
        Kind::Topic => object
            .command("produce")
            .switch("schema", draft.encoding == SCHEMA)
            .switch("key-schema", draft.key_encoding == SCHEMA),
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
        "This is no exact copy. The form leaves out parts above 64 KiB, binary headers, and repeated headers.",
    );
    Ok(Page::about(object, "Publish a message")
        .notices(draft.is_partial.then_some(partial))
        .card(Card::plain().add(form))
        .command(command))
}

pub(super) fn send(visit: &Visit, form: &Input) -> Result<Reply> {
    let object = target(visit)?;
    let body = base64_of(form, "body", "encoding")?;
    if object.kind == Kind::Topic {
        produce(visit, object, form, body)
    } else {
        publish(visit, object, form, body)
    }
}

/// The bytes of the field `name`, in the encoding that the field `choice` names.
fn base64_of(form: &Input, name: &str, choice: &str) -> Result<Option<String>> {
    let bytes = match form.text(choice) {
        "none" => return Ok(None),
        "base64" => {
            let decoded = STANDARD.decode(form.text(name).split_whitespace().collect::<String>());
            decoded
                .map_err(|error| Problem::invalid(name, format!("this is not base64: {error}")))?
        }
        _ => form.lines(name).into_bytes(),
    };
    Ok(Some(STANDARD.encode(bytes)))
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

/// A part of a copy that was not edited keeps its bytes, and so its schema version and its partition.
fn request(
    visit: &Visit,
    topic: Object<'_>,
    form: &Input,
    body: Option<String>,
) -> Result<Produce> {
    let encodes_key = form.has("key") && form.text("key_encoding") == SCHEMA;
    let encodes_body = form.text("encoding") == SCHEMA;
    let is_copy = visit.query.has("offset") && (encodes_key || encodes_body);
    let model = is_copy
        .then(|| single::named(visit, Some(SHOWN_BYTES_MAX)).ok())
        .flatten();
    let draft = model
        .map(|(.., message)| Draft::of(message))
        .unwrap_or_default();
    let same_key = draft
        .encoded_key
        .filter(|_| encodes_key && form.text("key") == draft.key);
    let is_own_schema = !form.has("subject") && !form.has("message");
    let same_body = draft
        .encoded_body
        .filter(|_| encodes_body && is_own_schema && form.lines("body") == draft.body);

    let key_schema = (encodes_key && same_key.is_none())
        .then(|| choice(visit, format!("{}-key", topic.name), None));
    let subject = || {
        form.optional("subject")
            .unwrap_or_else(|| own_subject(visit, topic))
    };
    let body_schema = (encodes_body && same_body.is_none())
        .then(|| choice(visit, subject(), form.optional("message")));
    let key = base64_of(form, "key", "key_encoding")?.filter(|_| form.has("key"));
    let headers = form.pairs("headers")?.into_iter();
    let record = NewRecord {
        partition: form.number("partition")?,
        key: same_key.or_else(|| key.map(Payload::Base64)),
        headers: headers
            .map(|(name, value)| (name, Some(Payload::Text(value))))
            .collect(),
        body: same_body.or_else(|| body.map(Payload::Base64)),
    };
    Ok(Produce {
        records: vec![record],
        key_schema: key_schema.transpose()?,
        body_schema: body_schema.transpose()?,
    })
}

fn own_subject(visit: &Visit, topic: Object<'_>) -> String {
    let configs = visit
        .image
        .configs
        .get(&ConfigResource::Topic(topic.name.into()));
    let named = configs.and_then(|configs| configs.get("millrace.schema.subject"));
    let named = named
        .map(|subject| subject.trim())
        .filter(|subject| !subject.is_empty());
    named.map_or_else(|| format!("{}-value", topic.name), str::to_owned)
}

/// The errors of an encoding show the fields of the schema, so the user needs the right that decoding needs.
fn choice(visit: &Visit, subject: String, message: Option<String>) -> Result<SchemaChoice> {
    visit.access.check_subject(&subject)?;
    Ok(SchemaChoice {
        subject: Some(subject),
        version: None,
        message,
    })
}

fn produce(visit: &Visit, topic: Object<'_>, form: &Input, body: Option<String>) -> Result<Reply> {
    let request = request(visit, topic, form, body)?;
    let produced = visit
        .change(Method::POST, &topic.admin_path().and("records"), &request)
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
