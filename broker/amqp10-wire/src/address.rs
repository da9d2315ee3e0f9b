//! RabbitMQ's addresses of sources and targets. Names in version 2 are percent-encoded.

use std::borrow::Cow;
use std::fmt::Write as _;

pub const MANAGEMENT: &str = "/management";
const QUEUES: &str = "/queues/";
const EXCHANGES: &str = "/exchanges/";

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Address<'a> {
    Queue(Cow<'a, str>),
    Exchange {
        name: Cow<'a, str>,
        key: Cow<'a, str>,
    },
}

/// An address of version 1.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Legacy {
    /// A target without a key takes it from each message's subject.
    Exchange {
        name: String,
        key: Option<String>,
    },
    /// The attach declares it.
    NewQueue(String),
    Queue(String),
}

impl<'a> Address<'a> {
    pub fn is_version_2(text: &str) -> bool {
        text.starts_with(QUEUES) || text.starts_with(EXCHANGES)
    }

    pub fn parse(text: &'a str) -> Option<Self> {
        if let Some(name) = text.strip_prefix(QUEUES) {
            return decode(name)
                .filter(|name| !name.is_empty())
                .map(Self::Queue);
        }
        let rest = text.strip_prefix(EXCHANGES)?;
        let (name, key) = rest.split_once('/').unwrap_or((rest, ""));
        let name = decode(name).filter(|name| !matches!(&**name, "" | "amq.default"))?;
        let key = decode(key).filter(|_| !key.contains('/'))?;
        Some(Self::Exchange { name, key })
    }

    /// The exchange and the routing key.
    pub fn route(&self) -> (&str, &str) {
        match self {
            Self::Queue(name) => ("", name),
            Self::Exchange { name, key } => (name, key),
        }
    }
}

impl Legacy {
    pub fn parse(text: &str) -> Option<Self> {
        // Version 1 escapes only the slash.
        let name = |part: &str| part.replace("%2F", "/");
        let exchange = |exchange: &str, key: Option<&str>| Self::Exchange {
            name: name(exchange),
            key: key.filter(|key| !key.is_empty()).map(name),
        };
        let parts: Vec<&str> = text.splitn(5, '/').collect();
        Some(match parts[..] {
            ["", "exchange", named] => exchange(named, None),
            ["", "exchange", named, key] => exchange(named, Some(key)),
            ["", "topic", key] => exchange("amq.topic", Some(key)),
            ["", "queue"] => exchange("", None),
            ["", "queue", queue] if !queue.is_empty() => Self::NewQueue(name(queue)),
            ["", "amq", "queue", queue] => Self::Queue(name(queue)),
            [first, ..] if !first.is_empty() => Self::NewQueue(text.to_owned()),
            _ => return None,
        })
    }
}

pub fn of_queue(name: &str) -> String {
    format!("{QUEUES}{}", encode(name))
}

pub fn of_exchange(name: &str, key: &str) -> String {
    format!("{EXCHANGES}{}/{}", encode(name), encode(key))
}

/// Escapes all but the unreserved characters of RFC 3986.
pub fn encode(text: &str) -> String {
    let mut encoded = String::with_capacity(text.len());
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) {
            encoded.push(byte.into());
        } else {
            write!(encoded, "%{byte:02X}").ok();
        }
    }
    encoded
}

/// `None` for a broken escape, or if the result is not UTF-8.
pub fn decode(text: &str) -> Option<Cow<'_, str>> {
    if !text.contains('%') {
        return Some(text.into());
    }
    let (mut decoded, mut bytes) = (Vec::with_capacity(text.len()), text.bytes());
    while let Some(byte) = bytes.next() {
        let mut digit = || char::from(bytes.next()?).to_digit(16);
        decoded.push(match byte {
            b'%' => u8::try_from(digit()? * 16 + digit()?).ok()?,
            other => other,
        });
    }
    String::from_utf8(decoded).ok().map(Cow::Owned)
}

#[cfg(test)]
mod tests;
