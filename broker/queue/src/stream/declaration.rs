//! What the arguments of a stream queue make of its topic (RabbitMQ: `rabbit_stream_queue`, `declare`).

use machine::age::age_ms;
use machine::metadata::check_topic_name;
use machine::metadata::command::{Command, StreamTopic};
use machine::metadata::image::Image;
use machine::metadata::topology::{SHOWN_TOPIC, retention, stream_bounds};
use machine::routing::filter;
use machine::value::{Table, Value};
use model::TopicId;
use sha2::{Digest, Sha256};
use uuid::Uuid;

/// What the cluster gives a stream that does not say otherwise.
#[derive(Clone, Copy, Debug)]
pub struct Defaults {
    /// `default.replication.factor`.
    pub replication_factor: i16,
    /// Largest body that clients may publish.
    pub message_bytes_max: u64,
}

impl Defaults {
    /// Reads the broker's keys. `command_bytes_max` is the size of the largest command that a shard stores.
    pub fn of(broker: &broker_config::Config, command_bytes_max: usize) -> Self {
        let default = amqp_wire::session::Config::default().message_bytes_max;
        // Leaves space for properties that fill a frame, and for the history of a message that was dead-lettered often.
        let quorum_body_bytes_max = command_bytes_max.saturating_sub(256 << 10) as u64;
        Self {
            replication_factor: broker.setting_or("default.replication.factor", 1),
            message_bytes_max: broker
                .setting_or("millrace.amqp.message.max.bytes", default)
                .min(quorum_body_bytes_max),
        }
    }
}

/// RabbitMQ's 406 for an argument.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Invalid(String);

/// Arguments of other queues.
const FOREIGN: &[&str] = &[
    "x-expires",
    "x-message-ttl",
    "x-dead-letter-exchange",
    "x-dead-letter-routing-key",
    "x-dead-letter-strategy",
    "x-max-length",
    "x-max-priority",
    "x-overflow",
    "x-queue-mode",
    "x-queue-version",
    "x-single-active-consumer",
    "x-delivery-limit",
    "x-quorum-initial-group-size",
    "x-consumer-timeout",
    retention::AGE,
    retention::BYTES,
    filter::KEY,
    filter::HEADERS,
];

/// Of a digest in the name of a topic, and characters before it: Kafka allows 249 together.
const DIGEST_BYTES: usize = 8;
const READABLE_MAX: usize = 200;

/// What a record adds to a body: its key, and its headers twice, each of a frame at most.
const RECORD_BYTES: u64 = 512 << 10;

/// The command that declares a stream queue.
///
/// # Errors
/// [`Invalid`], with the text for the client.
pub fn command(
    image: &Image,
    vhost: &str,
    name: &str,
    arguments: Table,
    defaults: Defaults,
) -> Result<Command, Invalid> {
    let subject = format!("queue '{name}' in vhost '{vhost}'");
    let refuse = |argument: &str, why: &str| {
        Invalid(format!("invalid arg '{argument}' for {subject}: {why}"))
    };
    if let Some(foreign) = FOREIGN.iter().find(|name| arguments.contains_key(**name)) {
        return Err(Invalid(format!(
            "invalid arg '{foreign}' for {subject} of queue type rabbit_stream_queue"
        )));
    }
    let number = |argument: &str, min: i64| match arguments.get(argument) {
        None => Ok(None),
        Some(Value::Int(number)) if *number >= min => Ok(Some(*number)),
        Some(Value::Int(_)) => Err(refuse(argument, "out of range")),
        Some(_) => Err(refuse(argument, "not an integer")),
    };
    match arguments.get("x-max-age") {
        None => {}
        Some(Value::String(age)) if age_ms(age).is_some() => {}
        Some(Value::String(_)) => return Err(refuse("x-max-age", "invalid_max_age")),
        Some(_) => return Err(refuse("x-max-age", "not a string")),
    }
    number("x-max-length-bytes", 0)?;
    number("x-stream-max-segment-size-bytes", 0)?;
    let configs = configs(&arguments, defaults.message_bytes_max);
    let shared = match arguments.get(SHOWN_TOPIC) {
        None => None,
        Some(Value::String(topic)) => Some(topic.clone()),
        Some(_) => return Err(refuse(SHOWN_TOPIC, "not a string")),
    };
    let topic = shared.clone().unwrap_or_else(|| own_name(vhost, name));
    if let Err(why) = check_topic_name(&topic) {
        let hint = "name a topic with this argument";
        return Err(refuse(SHOWN_TOPIC, &format!("{why}; {hint}")));
    }
    let brokers = i64::try_from(image.brokers.len()).unwrap_or(i64::MAX);
    let default = i64::from(defaults.replication_factor);
    let replicas = number("x-initial-cluster-size", 1)?.unwrap_or(default);
    Ok(Command::DeclareStream {
        vhost: vhost.to_owned(),
        name: name.to_owned(),
        arguments,
        topic: StreamTopic {
            name: topic,
            shared: shared.is_some(),
            id: match shared {
                Some(_) => super::provisional::id(broker_runtime::clock::wall_ms()),
                None => TopicId(Uuid::new_v4()),
            },
            replication_factor: i16::try_from(replicas.min(brokers).max(1)).unwrap_or(i16::MAX),
            configs,
        },
    })
}

/// The configs of a topic that a stream with these arguments makes.
pub(super) fn configs(arguments: &Table, message_bytes_max: u64) -> Vec<(String, String)> {
    let message = i32::try_from(message_bytes_max + RECORD_BYTES).unwrap_or(i32::MAX);
    let bounds = stream_bounds::configs(arguments).into_iter();
    bounds
        .chain([("max.message.bytes", Some(message.to_string()))])
        .filter_map(|(key, value)| Some((key.to_owned(), value?)))
        .collect()
}

/// Queues of different virtual hosts may have the same name, topics not; and what cannot stand in the name of a topic
/// may in that of a queue. Those get a digest behind what is left of them.
pub fn own_name(vhost: &str, queue: &str) -> String {
    let plain = match vhost {
        "/" => queue.to_owned(),
        vhost => format!("{vhost}.{queue}"),
    };
    let is_unique = vhost == "/" || !vhost.contains('.');
    if is_unique && check_topic_name(&plain).is_ok() {
        return plain;
    }
    let digest = Sha256::new()
        .chain_update(vhost)
        .chain_update([0])
        .chain_update(queue)
        .finalize();
    let digest = digest.iter().take(DIGEST_BYTES);
    let digest: String = digest.map(|byte| format!("{byte:02x}")).collect();
    let fits = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
    let readable = plain.chars().map(|c| if fits(c) { c } else { '_' });
    let readable: String = readable.take(READABLE_MAX).collect();
    format!("{readable}-{digest}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn declared(vhost: &str, arguments: &[(&str, Value)]) -> Result<StreamTopic, String> {
        let arguments = arguments.iter();
        let arguments = arguments.map(|(name, value)| ((*name).to_owned(), value.clone()));
        let defaults = Defaults {
            replication_factor: 3,
            message_bytes_max: 16 << 20,
        };
        let image = Image::genesis();
        match command(&image, vhost, "q", arguments.collect(), defaults) {
            Ok(Command::DeclareStream { topic, .. }) => Ok(topic),
            Ok(other) => panic!("{other:?}"),
            Err(invalid) => Err(invalid.to_string()),
        }
    }

    #[test]
    fn retention_and_segments_of_a_stream_are_those_of_its_topic() {
        let topic = declared(
            "/",
            &[
                ("x-max-age", Value::String("2h".to_owned())),
                ("x-max-length-bytes", Value::Int(5_000_000)),
                ("x-stream-max-segment-size-bytes", Value::Int(1)),
            ],
        )
        .unwrap();
        assert!(!topic.shared);
        assert_eq!(topic.name, "q");
        let configs: Vec<_> = topic.configs.iter().map(|(k, v)| (&**k, &**v)).collect();
        assert_eq!(
            configs,
            [
                ("retention.ms", "7200000"),
                ("retention.bytes", "5000000"),
                ("segment.bytes", "1048576"),
                ("max.message.bytes", "17301504"),
            ]
        );
        for (key, value) in configs {
            let catalogue = api::config::catalogue(api::config::Scope::Topic);
            catalogue.check(key, value).unwrap();
        }
        assert_eq!(declared("staging", &[]).unwrap().name, "staging.q");
    }

    #[test]
    fn arguments_that_a_stream_does_not_take_are_refused() {
        let ttl = declared("/", &[("x-message-ttl", Value::Int(1))]);
        assert_eq!(
            ttl.unwrap_err(),
            "invalid arg 'x-message-ttl' for queue 'q' in vhost '/' of queue type rabbit_stream_queue"
        );
        let age = declared("/", &[("x-max-age", Value::String("1w".to_owned()))]);
        assert_eq!(
            age.unwrap_err(),
            "invalid arg 'x-max-age' for queue 'q' in vhost '/': invalid_max_age"
        );
        let unnamable = [("x-topic", Value::String("a b".to_owned()))];
        assert!(declared("/", &unnamable).is_err());
    }

    #[test]
    fn a_queue_of_any_name_has_a_topic_of_its_own() {
        let places = [
            ("/prod", "orders:1"),
            ("/prod", "orders 1"),
            ("_prod", "orders:1"),
            ("a", "b.c"),
            ("a.b", "c"),
            ("/", "ü".repeat(255).leak()),
            ("/", ".."),
            ("/", "orders"),
        ];
        let names = places.map(|(vhost, queue)| own_name(vhost, queue));
        for name in &names {
            check_topic_name(name).unwrap();
        }
        assert_eq!(names.last().unwrap(), "orders");
        let different: std::collections::BTreeSet<_> = names.iter().collect();
        assert_eq!(different.len(), places.len());
    }
}
