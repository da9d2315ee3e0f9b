//! RabbitMQ's destinations, and how they stand for exchanges, routing keys and queues.

use std::borrow::Cow;

pub const TOPIC_EXCHANGE: &str = "amq.topic";
pub const TEMP_QUEUE_PREFIX: &str = "/temp-queue/";
const REPLY_QUEUE_PREFIX: &str = "/reply-queue/";
const PREFIXES: [&str; 5] = [
    "/exchange",
    "/topic",
    "/queue",
    "/amq/queue",
    REPLY_QUEUE_PREFIX,
];

/// Bytes of a name or a routing key.
const NAME_BYTES_MAX: usize = 255;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Destination {
    /// `/queue/Q`, or `Q` alone: declared on first use.
    Queue(String),
    /// `/amq/queue/Q` or `/reply-queue/Q`.
    Existing(String),
    Topic(String),
    Exchange {
        name: String,
        key: String,
    },
    TempQueue(String),
}

/// The texts are RabbitMQ's where it has one.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Invalid {
    #[error("'{0}' is not a valid destination.\nValid destination types are: /temp-queue, {types}.\n", types = PREFIXES.join(", "))]
    Unknown(String),
    #[error("'{rest}' is not a valid {kind} destination\n")]
    Parts { kind: &'static str, rest: String },
    #[error("Destination cannot be blank")]
    Blank,
    #[error(
        "A name or a routing key in a destination must be UTF-8 of at most {NAME_BYTES_MAX} bytes"
    )]
    Name,
}

impl Destination {
    pub fn parse(header: &[u8]) -> Result<Self, Invalid> {
        let text = str::from_utf8(header).map_err(|_| Invalid::Name)?;
        let rest_after = |prefix: &str| {
            let rest = text.strip_prefix(prefix)?;
            (rest.is_empty() || rest.starts_with('/')).then_some(rest)
        };
        if !text.contains('/') {
            queue_name(text).map(Self::Queue)
        } else if let Some(rest) = rest_after("/queue") {
            queue_name(one_part("queue", rest)?).map(Self::Queue)
        } else if let Some(rest) = rest_after("/topic") {
            unescape(one_part("topic", rest)?).map(Self::Topic)
        } else if let Some(rest) = rest_after("/exchange") {
            let end = rest
                .match_indices('/')
                .nth(1)
                .map_or(rest.len(), |(at, _)| at);
            let key = rest.get(end + 1..).unwrap_or_default();
            match one_part("exchange", &rest[..end]) {
                Ok(name) if !key.contains('/') => Ok(Self::Exchange {
                    name: unescape(name)?,
                    key: unescape(key)?,
                }),
                _ => Err(invalid_parts("exchange", rest)),
            }
        } else if let Some(rest) = rest_after("/amq/queue") {
            queue_name(one_part("amqqueue", rest)?).map(Self::Existing)
        } else if let Some(rest) = rest_after("/temp-queue") {
            unescape(one_part("temp_queue", rest)?).map(Self::TempQueue)
        } else if let Some(name) = text.strip_prefix(REPLY_QUEUE_PREFIX) {
            // The name comes from a message, and may have slashes.
            queue_name(name).map(Self::Existing)
        } else {
            Err(Invalid::Unknown(text.to_owned()))
        }
    }

    /// The exchange and the routing key. A temporary queue has none.
    pub fn address(&self) -> Option<(&str, &str)> {
        match self {
            Self::Queue(name) | Self::Existing(name) => Some(("", name)),
            Self::Topic(key) => Some((TOPIC_EXCHANGE, key)),
            Self::Exchange { name, key } => Some((name, key)),
            Self::TempQueue(_) => None,
        }
    }
}

fn one_part<'a>(kind: &'static str, rest: &'a str) -> Result<&'a str, Invalid> {
    (rest.strip_prefix('/'))
        .filter(|part| !part.is_empty() && !part.contains('/'))
        .ok_or_else(|| invalid_parts(kind, rest))
}

fn invalid_parts(kind: &'static str, rest: &str) -> Invalid {
    let rest = rest.to_owned();
    Invalid::Parts { kind, rest }
}

/// A declare drops line ends from a name, so the routing key must lack them too.
fn queue_name(part: &str) -> Result<String, Invalid> {
    let mut name = unescape(part)?;
    name.retain(|character| !matches!(character, '\r' | '\n'));
    if name.is_empty() {
        return Err(Invalid::Blank);
    }
    Ok(name)
}

/// RabbitMQ decodes only the slash.
fn unescape(part: &str) -> Result<String, Invalid> {
    let name = part.replace("%2F", "/");
    (name.len() <= NAME_BYTES_MAX)
        .then_some(name)
        .ok_or(Invalid::Name)
}

/// Appends the `destination` of a message that was published to `exchange` with `key`.
pub fn write(exchange: &str, key: &str, out: &mut Vec<u8>) {
    let (prefix, parts): (&str, &[&str]) = match (exchange, key) {
        ("", _) => ("/queue", &[key]),
        (TOPIC_EXCHANGE, _) => ("/topic", &[key]),
        (_, "") => ("/exchange", &[exchange]),
        _ => ("/exchange", &[exchange, key]),
    };
    let hex = |digit: u8| b"0123456789ABCDEF"[usize::from(digit)];
    out.extend_from_slice(prefix.as_bytes());
    for part in parts {
        out.push(b'/');
        for byte in part.bytes() {
            match byte {
                ..32 | b'/' | b'%' | 128.. => out.extend([b'%', hex(byte >> 4), hex(byte & 15)]),
                _ => out.push(byte),
            }
        }
    }
}

/// The `reply-to` header for a message's property: a destination as it is, and any other text as a queue's name.
pub fn reply_to(property: &str) -> Cow<'_, str> {
    if PREFIXES.iter().any(|prefix| property.starts_with(prefix)) {
        return property.into();
    }
    format!("{REPLY_QUEUE_PREFIX}{property}").into()
}

#[cfg(test)]
mod tests;
