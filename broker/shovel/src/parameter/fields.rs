//! Reads the keys of a parameter, with the errors of RabbitMQ's validation.

use std::collections::BTreeSet;
use std::time::Duration;

use amqp_wire::ShortStr;
use broker_queue_store::values::json;
use machine::value::{Table, Value};

use crate::client::Uri;

const URIS_MAX: usize = 32;
const DELAY_MAX: Duration = Duration::from_secs(86_400);

/// One broker, at one or more addresses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Endpoint {
    pub(crate) uris: Vec<Uri>,
    /// PEM. Without it the system's CAs verify the server.
    pub(crate) ca: Option<String>,
}

/// Remembers the keys that were asked for. `null` counts as absent.
pub(super) struct Fields<'a> {
    name: &'a str,
    table: &'a Table,
    known: BTreeSet<&'static str>,
}

/// Some exports write an object as a list of pairs.
pub(super) fn as_table(value: &Value) -> Option<Table> {
    let pair = |pair: &Value| match pair {
        Value::Array(pair) => match pair.as_slice() {
            [Value::String(key), value] => Some((key.clone(), value.clone())),
            _ => None,
        },
        _ => None,
    };
    match value {
        Value::Table(table) => Some(table.clone()),
        Value::Array(pairs) => pairs.iter().map(pair).collect(),
        _ => None,
    }
}

/// A text with `://` may be a misplaced URI, and is not quoted.
pub(super) fn mismatch(key: &str, wanted: &str, value: &Value) -> String {
    let given = json::of(value).to_string();
    match given.contains("://") || given.len() > ShortStr::LEN_MAX {
        true => format!("{key} should be {wanted}"),
        false => format!("{key} should be {wanted}, actually was {given}"),
    }
}

impl<'a> Fields<'a> {
    pub(super) fn new(name: &'a str, table: &'a Table) -> Self {
        let known = BTreeSet::new();
        Self { name, table, known }
    }

    pub(super) fn get(&mut self, key: &'static str) -> Option<&'a Value> {
        self.known.insert(key);
        self.table.get(key).filter(|value| **value != Value::Void)
    }

    /// The first of a key's two names that is present. RabbitMQ still takes the names from before 3.7.
    pub(super) fn either(&mut self, key: &'static str, old: &'static str) -> &'static str {
        match (self.get(key), self.get(old)) {
            (None, Some(_)) => old,
            _ => key,
        }
    }

    fn read<T>(
        &mut self,
        key: &'static str,
        wanted: &str,
        read: impl FnOnce(&'a Value) -> Option<T>,
    ) -> Result<Option<T>, String> {
        let read = |value| read(value).ok_or_else(|| mismatch(key, wanted, value));
        self.get(key).map(read).transpose()
    }

    /// At most 255 bytes.
    pub(super) fn text(&mut self, key: &'static str) -> Result<Option<String>, String> {
        let text = self.long_text(key)?;
        match text.as_ref().is_some_and(|of| of.len() > ShortStr::LEN_MAX) {
            true => Err(format!("{key} should have at most 255 bytes")),
            false => Ok(text),
        }
    }

    /// As [`Self::text`]. Forms send an empty text for a field that is not filled in.
    pub(super) fn name(&mut self, key: &'static str) -> Result<Option<String>, String> {
        Ok(self.text(key)?.filter(|name| !name.is_empty()))
    }

    fn long_text(&mut self, key: &'static str) -> Result<Option<String>, String> {
        self.read(key, "binary", |value| match value {
            Value::String(text) => Some(text.clone()),
            _ => None,
        })
    }

    pub(super) fn flag(&mut self, key: &'static str) -> Result<bool, String> {
        let flag = self.read(key, "boolean", |value| match value {
            Value::Bool(flag) => Some(*flag),
            _ => None,
        });
        Ok(flag?.unwrap_or(false))
    }

    /// A whole number of at least `min`.
    pub(super) fn number(&mut self, key: &'static str, min: i64) -> Result<Option<i64>, String> {
        let number = self.read(key, "a number", |value| match value {
            Value::Int(number) => Some(*number),
            Value::Float(number) => number.to_string().parse().ok(),
            _ => None,
        })?;
        match number.filter(|number| *number < min) {
            Some(low) => Err(format!(
                "{key} should be at least {min}, actually was {low}"
            )),
            None => Ok(number),
        }
    }

    /// 0 means no limit, which is the largest count.
    pub(super) fn prefetch(&mut self, key: &'static str) -> Result<u16, String> {
        let count = u16::try_from(self.number(key, 0)?.unwrap_or(1000));
        Ok(count.ok().filter(|count| *count > 0).unwrap_or(u16::MAX))
    }

    pub(super) fn reconnect_delay(&mut self) -> Result<Duration, String> {
        let delay = self.read("reconnect-delay", "a number", |value| match value {
            Value::Int(seconds) => u64::try_from(*seconds).ok().map(Duration::from_secs),
            Value::Float(seconds) => Duration::try_from_secs_f64(*seconds).ok(),
            _ => None,
        });
        Ok(delay?.unwrap_or(Duration::from_secs(1)).min(DELAY_MAX))
    }

    pub(super) fn choice(
        &mut self,
        key: &'static str,
        choices: &[&'static str],
    ) -> Result<Option<&'static str>, String> {
        let wanted = format!("one of [{}]", choices.join(","));
        self.read(key, &wanted, |value| {
            let is_chosen = |choice: &&str| matches!(value, Value::String(text) if text == choice);
            choices.iter().copied().find(is_chosen)
        })
    }

    /// Every mode acts as `on-confirm`, because the other two lose messages.
    pub(super) fn ack_mode(&mut self) -> Result<Option<&'static str>, String> {
        self.choice("ack-mode", &["no-ack", "on-publish", "on-confirm"])
    }

    pub(super) fn table(&mut self, key: &'static str) -> Result<Table, String> {
        Ok(self.read(key, "an object", as_table)?.unwrap_or_default())
    }

    pub(super) fn endpoint(
        &mut self,
        key: &'static str,
        ca_key: &'static str,
    ) -> Result<Endpoint, String> {
        let uris = match self.get(key) {
            None => return Err(format!("Key \"{key}\" not found in {}", self.name)),
            Some(Value::Array(uris)) => uris.as_slice(),
            Some(uri) => std::slice::from_ref(uri),
        };
        if !(1..=URIS_MAX).contains(&uris.len()) {
            return Err(format!("{key} should have 1 to {URIS_MAX} URIs"));
        }
        let parse = |uri: &Value| match uri {
            Value::String(text) => match Uri::parse(text) {
                Ok(uri) if uri.is_external => Err(format!(
                    "{key} has auth_mechanism=external, and a parameter cannot give a client certificate; use a user and a password"
                )),
                parsed => parsed.map_err(|why| format!("{key} is not a valid URI: {why}")),
            },
            _ => Err(format!("{key} should be a URI or a list of URIs")),
        };
        let uris = uris.iter().map(parse).collect::<Result<_, _>>()?;
        let ca = self.long_text(ca_key)?;
        if ca.as_ref().is_some_and(|pem| pem.contains("PRIVATE KEY")) {
            return Err(format!(
                "{ca_key} has a private key; give only certificates"
            ));
        }
        Ok(Endpoint { uris, ca })
    }

    /// # Errors
    /// The names of the keys that nobody has asked for.
    pub(super) fn finish(self) -> Result<(), String> {
        let unknown = (self.table.keys()).filter(|key| !self.known.contains(key.as_str()));
        let unknown: Vec<String> = unknown.map(|key| format!("<<\"{key}\">>")).collect();
        if unknown.is_empty() {
            return Ok(());
        }
        let (terms, name) = (unknown.join(","), self.name);
        Err(format!("Unrecognised terms [{terms}] in {name}"))
    }
}
