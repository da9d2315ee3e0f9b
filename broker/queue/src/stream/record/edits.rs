//! A Kafka application may copy a record with its envelope, and edit the other headers. Then those count for every reader.

use std::collections::BTreeMap;

use amqp_wire::{ShortStr, Table, Value};
use broker_queue_store::values;
use bytes::Bytes;
use model::batch::{DELIVER_AT, Record};

use super::{ENVELOPE, text};

/// Makes the published headers agree with the record's. An unchanged header keeps its type and its place. The new ones
/// take at most `room` bytes. True if they did not agree.
pub(super) fn follow(record: &Record, published: &mut Option<Table>, mut room: usize) -> bool {
    if record.headers.len() == 1 {
        return false;
    }
    let mut is_edited = false;
    // The last header of a name counts, as in Kafka's clients.
    let own = record
        .headers
        .iter()
        .filter(|(name, _)| !is_of_broker(name));
    let mut own: BTreeMap<&[u8], (&Option<Bytes>, bool)> = own
        .map(|(name, value)| (&name[..], (value, false)))
        .collect();
    if let Some(Table(published)) = published {
        // A retained message has its headers in the envelope only, so none of them was removed.
        let mut names = published.iter().map(|(name, _)| name.as_str().as_bytes());
        let has_own = names.any(|name| own.contains_key(name));
        let before = published.len();
        published.retain(|(name, value)| {
            let name = name.as_str().as_bytes();
            let Some((wanted, is_kept)) = own.get_mut(name) else {
                return !has_own || is_of_broker(name);
            };
            *is_kept = *is_kept || text_of(value) == **wanted;
            *is_kept
        });
        is_edited = published.len() < before;
    }
    for (name, (value, is_kept)) in own {
        let size = name.len() + value.as_ref().map_or(0, Bytes::len) + 6;
        is_edited |= !is_kept;
        if !is_kept && let Some(left) = room.checked_sub(size) {
            room = left;
            let name = ShortStr::truncated(&String::from_utf8_lossy(name));
            let value = value.clone().map_or(Value::Void, Value::LongStr);
            published.get_or_insert_default().0.push((name, value));
        }
    }
    is_edited
}

/// The envelope holds the delay and the history of deaths apart from the headers.
fn is_of_broker(name: &[u8]) -> bool {
    let starts = ["x-first-death-", "x-last-death-"];
    [ENVELOPE, DELIVER_AT, "x-death"]
        .map(str::as_bytes)
        .contains(&name)
        || starts
            .iter()
            .any(|start| name.starts_with(start.as_bytes()))
}

fn text_of(value: &Value) -> Option<Bytes> {
    match value {
        Value::LongStr(bytes) | Value::Binary(bytes) => Some(bytes.clone()),
        other => text(&values::value_from_wire(other)),
    }
}
