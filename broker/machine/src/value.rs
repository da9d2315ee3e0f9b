//! Protocol-neutral argument and header values: what an AMQP field table holds once it has left the
//! wire. Integer widths are gone on purpose: RabbitMQ compares arguments by value.

mod stored;

use std::collections::BTreeMap;

use serde::Serialize;

/// Arguments of a queue, exchange, binding or consumer, and message headers, by name.
pub type Table = BTreeMap<String, Value>;

// `remote` makes the derived code an inherent function; `stored` implements the traits.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(remote = "Self")]
pub enum Value {
    Void,
    Bool(bool),
    Int(i64),
    /// An `l`-sized or smaller unsigned value above `i64::MAX` cannot occur on the wire.
    Float(f64),
    Decimal {
        scale: u8,
        unscaled: u32,
    },
    String(String),
    Bytes(Vec<u8>),
    /// Seconds since 1970, never range-checked (RabbitMQ does not either).
    Timestamp(u64),
    Array(Vec<Self>),
    Table(Table),
}

impl Value {
    /// Whether it nests so deep that it is stored in a form which needs level 9 of `metadata::feature`.
    pub fn is_deep(&self) -> bool {
        self.depth() > stored::NESTED_MAX
    }

    /// Levels of arrays and tables; 0 for a scalar.
    fn depth(&self) -> usize {
        match self {
            Self::Array(values) => 1 + values.iter().map(Self::depth).max().unwrap_or(0),
            Self::Table(table) => 1 + table.values().map(Self::depth).max().unwrap_or(0),
            _ => 0,
        }
    }
}
