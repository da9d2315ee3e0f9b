//! The records of a run. A record's number decides its key, and whether it is a tombstone.

use model::Offset;
use model::batch::{Batch, Builder, DELIVER_AT};

/// A record, as told from every other: its producer in the upper half, its number in the lower.
pub(crate) type Value = u64;

/// The time of every record, and of the run's start.
pub(crate) const TIMESTAMP: i64 = 1_700_000_000_000;
/// Tells the release of a delayed record from the record that waited.
const RELEASE: Value = 1 << 39;
/// A tombstone has no body, so every record names itself in this header.
const NAME: &[u8] = b"n";
/// The keys that a producer writes for the whole run.
const LASTING_KEYS: u64 = 8;
/// Every third record has a short-lived key. Such a key gets this many records.
const RECORDS_PER_SHORT_KEY: u64 = 4;

pub(crate) fn value(producer: usize, number: u64) -> Value {
    ((producer as u64) << 40) | number
}

pub(crate) fn producer_of(value: Value) -> usize {
    usize::try_from(value >> 40).unwrap()
}

pub(crate) fn release_of(value: Value) -> Value {
    value | RELEASE
}

pub(crate) fn is_release(value: Value) -> bool {
    value & RELEASE != 0
}

fn number_of(value: Value) -> u64 {
    value & u64::from(u32::MAX)
}

/// The record's place among those of its producer that have short-lived keys.
fn short_lived(value: Value) -> Option<u64> {
    (number_of(value) % 3 == 2).then_some(number_of(value) / 3)
}

/// No two producers share a key.
pub(crate) fn key_of(record: Value) -> Value {
    let key = match short_lived(record) {
        Some(place) => LASTING_KEYS + place / RECORDS_PER_SHORT_KEY,
        None => number_of(record) % LASTING_KEYS,
    };
    value(producer_of(record), key)
}

/// Most short-lived keys end with a tombstone. No later record hides a value of theirs that comes back.
pub(crate) fn is_tombstone(value: Value) -> bool {
    let Some(place) = short_lived(value) else {
        return number_of(value) % 29 == 28;
    };
    let (key, record) = (place / RECORDS_PER_SHORT_KEY, place % RECORDS_PER_SHORT_KEY);
    record + 1 == RECORDS_PER_SHORT_KEY && key % 8 != 7
}

/// Appends the record `value`. Its body has `size` bytes, unless it is a tombstone.
pub(crate) fn push(builder: &mut Builder, value: Value, size: usize) {
    push_due(builder, value, size, None);
}

/// As [`push`], with a delivery time.
pub(crate) fn push_due(builder: &mut Builder, value: Value, size: usize, due_ms: Option<i64>) {
    let body = (!is_tombstone(value)).then(|| vec![b'v'; size]);
    let (name, due) = (value.to_be_bytes(), due_ms.map(|ms| ms.to_string()));
    let mut headers = vec![(NAME, Some(name.as_slice()))];
    headers.extend(
        due.as_ref()
            .map(|due| (DELIVER_AT.as_bytes(), Some(due.as_bytes()))),
    );
    let key = key_of(value).to_be_bytes();
    builder.push_with_headers(TIMESTAMP, Some(&key), body.as_deref(), &headers);
}

/// Offsets and values of a batch.
pub(crate) fn records(batch: &Batch) -> Vec<(Offset, Value)> {
    let records = batch.records().filter(|_| !batch.header.is_control());
    let read = records.map(|record| {
        let record = record.unwrap();
        let (_, name) = record.headers.iter().find(|(key, _)| key == NAME).unwrap();
        let value = u64::from_be_bytes(*name.as_ref().unwrap().first_chunk().unwrap());
        match batch.header.is_handed_over() {
            true => (record.offset, release_of(value)),
            false => (record.offset, value),
        }
    });
    read.collect()
}
