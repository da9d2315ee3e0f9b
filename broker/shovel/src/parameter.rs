//! The parameters `shovel`, `federation-upstream` and `federation-upstream-set`: their keys, and their stored form. Pure.
//!
//! A stored parameter is the given value without passwords, and a [`Record`] under one more key. The record is of a type
//! that JSON cannot express, so no API of any release can have written one.

mod fields;
mod foreign;
mod shovel;
#[cfg(test)]
mod tests;
mod upstream;

use std::collections::BTreeMap;

use api::secret::Secret;
use broker_auth::Author;
use broker_queue_store::values::json;
use machine::metadata::link::Sealed;
use machine::value::{Table, Value};
use serde::{Deserialize, Serialize};

use crate::client::Uri;
pub(crate) use fields::Endpoint;
pub use foreign::has_password;
pub(crate) use shovel::{Origin, Shovel};
pub(crate) use upstream::{Upstream, members};

pub const SHOVEL: &str = "shovel";
pub const UPSTREAM: &str = "federation-upstream";
pub const UPSTREAM_SET: &str = "federation-upstream-set";
pub const COMPONENTS: [&str; 3] = [SHOVEL, UPSTREAM, UPSTREAM_SET];

/// A key of shovels and upstreams that RabbitMQ does not have. With `true` the parameter is kept, and nothing runs.
pub const PAUSED: &str = "paused";

const RECORD: &str = "x-millrace";
const URI_KEYS: [&str; 3] = ["src-uri", "dest-uri", "uri"];

/// By URI without the password. So a password opens only for the address that it was given with.
pub(crate) type Passwords = BTreeMap<String, Secret>;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Record {
    pub(crate) author: Author,
    /// [`Passwords`] as JSON.
    pub(crate) passwords: Option<Sealed>,
}

/// A valid parameter.
pub(crate) struct Checked {
    /// Without passwords.
    pub(crate) value: Value,
    pub(crate) endpoints: Vec<Endpoint>,
    pub(crate) is_paused: bool,
}

/// # Errors
/// The fault in RabbitMQ's words. It quotes no URI.
pub(crate) fn check(component: &str, name: &str, given: &Value) -> Result<Checked, String> {
    if component == UPSTREAM_SET {
        let members = upstream::check_set(name, given)?;
        return Ok(Checked {
            value: Value::Array(members.into_iter().map(Value::Table).collect()),
            endpoints: Vec::new(),
            is_paused: false,
        });
    }
    let table = fields::as_table(given).ok_or_else(|| format!("{name} should be an object"))?;
    let endpoints = if component == SHOVEL {
        let shovel = Shovel::read(name, &table)?;
        vec![shovel.source, shovel.destination]
    } else {
        vec![Upstream::read(name, &table)?.endpoint]
    };
    Ok(Checked {
        is_paused: is_paused(&table),
        value: Value::Table(without_secrets(table)),
        endpoints,
    })
}

pub(crate) fn is_paused(definition: &Table) -> bool {
    definition.get(PAUSED) == Some(&Value::Bool(true))
}

/// The associated data of a parameter's sealed passwords.
pub(crate) fn sealing_context(vhost: &str, component: &str, name: &str) -> String {
    serde_json::json!([component, vhost, name]).to_string()
}

pub(crate) fn stored(mut value: Value, record: &Record) -> Value {
    if let Value::Table(table) = &mut value {
        let encoded = serde_json::to_vec(record).unwrap_or_default();
        table.insert(RECORD.to_owned(), Value::Bytes(encoded));
    }
    value
}

/// The definition and the record of a stored shovel or upstream.
pub(crate) fn split(stored: &Value) -> Option<(Table, Record)> {
    let Value::Table(table) = stored else {
        return None;
    };
    let mut definition = table.clone();
    let Value::Bytes(record) = definition.remove(RECORD)? else {
        return None;
    };
    Some((definition, serde_json::from_slice(&record).ok()?))
}

/// A stored parameter of any component, as APIs and exports show it.
pub fn shown(component: &str, stored: &Value) -> serde_json::Value {
    match stored {
        Value::Table(table) if COMPONENTS.contains(&component) => {
            json::object(&without_secrets(table.clone()))
        }
        other => json::of(&foreign::without_passwords(other)),
    }
}

/// The first URI under `key`, without its user and its password.
pub(crate) fn public_uri(definition: &Table, key: &str) -> Option<String> {
    let first = match definition.get(key)? {
        Value::Array(uris) => uris.first()?,
        uri => uri,
    };
    let Value::String(first) = first else {
        return None;
    };
    Some(Uri::parse(first).ok()?.public)
}

fn without_secrets(mut table: Table) -> Table {
    table.remove(RECORD);
    for key in URI_KEYS {
        match table.get_mut(key) {
            Some(Value::Array(uris)) => uris.iter_mut().for_each(remove_password),
            Some(uri) => remove_password(uri),
            None => {}
        }
    }
    table
}

fn remove_password(uri: &mut Value) {
    if let Value::String(text) = uri {
        *text = Uri::parse(text).map_or_else(|_| String::new(), |uri| uri.without_password);
    }
}
