//! Values of AMQP 1.0 as fields of an AMQP 0-9-1 table, and back.

use std::collections::BTreeSet;

use amqp_wire::{ShortStr, Table, Value as Field};
use amqp10_wire::value::DEPTH_MAX;
use amqp10_wire::{Items, Value, Writer};
use bytes::Bytes;
use uuid::Uuid;

use super::URN;

/// A longer `longstr` is not scanned, and becomes a binary.
const TEXT_BYTES_MAX: usize = 4096;
/// Levels that a section takes around one of its values.
const SECTION_DEPTH: usize = 2;

/// `None` for what AMQP 0-9-1 cannot hold: a decimal, a character, a described value, a number that is not finite.
pub(crate) fn field(value: Value<'_>) -> Option<Field> {
    Some(match value {
        Value::Null => Field::Void,
        Value::Bool(is) => Field::Bool(is),
        Value::U8(number) => Field::U8(number),
        Value::U16(number) => Field::U16(number),
        Value::U32(number) => Field::U32(number),
        Value::U64(number) => Field::I64(number.cast_signed()),
        Value::I8(number) => Field::I8(number),
        Value::I16(number) => Field::I16(number),
        Value::I32(number) => Field::I32(number),
        Value::I64(number) => Field::I64(number),
        Value::F32(number) if number.is_finite() => Field::F32(number),
        Value::F64(number) if number.is_finite() => Field::F64(number),
        Value::Timestamp(ms) => Field::Timestamp(u64::try_from(ms / 1_000).ok()?),
        Value::Uuid(bytes) => urn(bytes).into(),
        Value::Binary(bytes) => Field::LongStr(Bytes::copy_from_slice(bytes)),
        Value::String(text) | Value::Symbol(text) => {
            Field::LongStr(Bytes::copy_from_slice(text.as_bytes()))
        }
        Value::List(items) | Value::Array(items) => {
            Field::Array(items.iter().filter_map(field).collect())
        }
        Value::Map(entries) => Field::Table(table(entries)),
        Value::F32(_) | Value::F64(_) | Value::Opaque(..) | Value::Described(_) => return None,
    })
}

/// Leaves out the entries that a table cannot hold.
pub(crate) fn table(entries: Items<'_>) -> Table {
    let entry =
        |(name, value): (Value<'_>, Value<'_>)| Some((short(name.as_text()?)?, field(value)?));
    Table(entries.pairs().filter_map(entry).collect())
}

pub(super) fn short(text: &str) -> Option<ShortStr> {
    (text.len() <= ShortStr::LEN_MAX).then(|| text.into())
}

pub(super) fn urn(uuid: [u8; 16]) -> String {
    format!("{URN}{}", Uuid::from_bytes(uuid).hyphenated())
}

/// A map with strings as its keys.
pub(crate) fn write_table(to: &mut Writer<'_>, table: &Table) {
    to.map(|to| {
        for (name, field) in distinct(table) {
            write_field(to.string(name), field);
        }
    });
}

pub(super) fn write_field(to: &mut Writer<'_>, field: &Field) {
    write_nested(to, field, SECTION_DEPTH);
}

fn write_nested(to: &mut Writer<'_>, field: &Field, depth: usize) {
    match field {
        Field::Array(_) | Field::Table(_) if depth >= DEPTH_MAX => to.null(),
        Field::Array(fields) => to.list(|to| {
            fields
                .iter()
                .for_each(|field| write_nested(to, field, depth + 1))
        }),
        Field::Table(table) => to.map(|to| {
            for (name, field) in distinct(table) {
                let name = if name.is_ascii() {
                    Value::Symbol(name)
                } else {
                    Value::String(name)
                };
                write_nested(to.value(name), field, depth + 1);
            }
        }),
        simple => to.value(simple_value(simple)),
    };
}

fn simple_value(field: &Field) -> Value<'_> {
    match *field {
        Field::Bool(is) => Value::Bool(is),
        Field::I8(number) => Value::I8(number),
        Field::U8(number) => Value::U8(number),
        Field::I16(number) => Value::I16(number),
        Field::U16(number) => Value::U16(number),
        Field::I32(number) => Value::I32(number),
        Field::U32(number) => Value::U32(number),
        Field::I64(number) => Value::I64(number),
        Field::F32(number) => Value::F32(number),
        Field::F64(number) => Value::F64(number),
        Field::Decimal { scale, unscaled } => {
            Value::F64(f64::from(unscaled) / 10_f64.powi(scale.into()))
        }
        Field::Timestamp(seconds) => Value::Timestamp(milliseconds(seconds)),
        Field::LongStr(ref bytes) => {
            let is_short_text = bytes.len() <= TEXT_BYTES_MAX && !bytes.contains(&0);
            let text = field.as_text().filter(|_| is_short_text);
            text.map_or(Value::Binary(bytes), Value::String)
        }
        Field::Binary(ref bytes) => Value::Binary(bytes),
        Field::Void | Field::Array(_) | Field::Table(_) => Value::Null,
    }
}

pub(super) fn milliseconds(seconds: u64) -> i64 {
    i64::try_from(seconds.saturating_mul(1_000)).unwrap_or(i64::MAX)
}

/// The first entry of each name. A map must not repeat a key.
pub(super) fn distinct(table: &Table) -> impl Iterator<Item = (&str, &Field)> {
    let mut seen = BTreeSet::new();
    let entries = table.0.iter().map(|(name, field)| (name.as_str(), field));
    entries.filter(move |(name, _)| table.0.len() == 1 || seen.insert(*name))
}
