//! Edits the headers in which shovels and federation record a message's way.

use amqp_wire::{Properties, Table, Value};

use crate::client::Message;

pub(crate) fn properties_of(message: &Message) -> Result<Properties, String> {
    let parsed = Properties::parse(message.properties.clone());
    parsed.map_err(|error| format!("its properties are invalid: {error}"))
}

pub(crate) fn text(text: &str) -> Value {
    Value::from(text.to_owned())
}

/// The tables in the list `name`, newest first.
pub(crate) fn entries<'a>(headers: &'a Table, name: &str) -> impl Iterator<Item = &'a Table> {
    let items = match headers.get(name) {
        Some(Value::Array(items)) => items.as_slice(),
        _ => &[],
    };
    items.iter().filter_map(|item| match item {
        Value::Table(entry) => Some(entry),
        _ => None,
    })
}

/// Puts `entry` first into the list `name`. A value of another type becomes the list's last item.
pub(crate) fn prepend(headers: &mut Table, name: &str, entry: Table) {
    let mut items = match headers.remove(name) {
        Some(Value::Array(items)) => items,
        other => Vec::from_iter(other),
    };
    items.insert(0, Value::Table(entry));
    headers.set(name, Value::Array(items));
}

/// Whether the list `name` has an entry of this virtual host of this cluster.
pub(crate) fn has_visited(headers: &Table, name: &str, cluster: &str, vhost: &str) -> bool {
    entries(headers, name).any(|entry| {
        let field = |name| entry.get(name).and_then(Value::as_text);
        (field("cluster-name"), field("vhost")) == (Some(cluster), Some(vhost))
    })
}
