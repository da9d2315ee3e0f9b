//! How a [`Value`] is serialized in logs, snapshots and messages between brokers.
//!
//! Each level of a value takes two levels of JSON, and `serde_json` refuses to read more than 128. So a value that
//! nests deeper than [`NESTED_MAX`] is written as one flat list in postfix order: the items of an array or table
//! come first, then the token that joins them. All other values have the nested form that every build reads.

#[cfg(test)]
mod tests;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{Table, Value};

/// The deepest value that is written in nested form.
pub(super) const NESTED_MAX: usize = 32;

/// The deepest value that is read. Comparing and dropping a value recurse, so damaged input must not go deeper.
const DEPTH_MAX: usize = 128;

/// The variants of [`Value`], and the flat form.
#[derive(Deserialize)]
enum Stored {
    Void,
    Bool(bool),
    Int(i64),
    Float(f64),
    Decimal { scale: u8, unscaled: u32 },
    String(String),
    Bytes(Vec<u8>),
    Timestamp(u64),
    Array(Vec<Value>),
    Table(Table),
    Flat(Vec<Token<Value, String>>),
}

/// The index of [`Stored::Flat`].
const FLAT_INDEX: u32 = 10;

#[derive(Serialize, Deserialize)]
enum Token<V, N> {
    Scalar(V),
    /// Joins that many values.
    Array(usize),
    /// Joins one value for each name.
    Table(Vec<N>),
}

impl Serialize for Value {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if !self.is_deep() {
            // The derived function.
            return Self::serialize(self, serializer);
        }
        let mut tokens = Vec::new();
        flatten(self, &mut tokens);
        serializer.serialize_newtype_variant("Value", FLAT_INDEX, "Flat", &tokens)
    }
}

impl<'de> Deserialize<'de> for Value {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(match Stored::deserialize(deserializer)? {
            Stored::Void => Self::Void,
            Stored::Bool(value) => Self::Bool(value),
            Stored::Int(value) => Self::Int(value),
            Stored::Float(value) => Self::Float(value),
            Stored::Decimal { scale, unscaled } => Self::Decimal { scale, unscaled },
            Stored::String(value) => Self::String(value),
            Stored::Bytes(value) => Self::Bytes(value),
            Stored::Timestamp(value) => Self::Timestamp(value),
            Stored::Array(values) => Self::Array(values),
            Stored::Table(table) => Self::Table(table),
            Stored::Flat(tokens) => join(tokens)
                .ok_or_else(|| D::Error::custom("a flat value is malformed or nests too deep"))?,
        })
    }
}

fn flatten<'a>(value: &'a Value, tokens: &mut Vec<Token<&'a Value, &'a String>>) {
    match value {
        Value::Array(values) => {
            for value in values {
                flatten(value, tokens);
            }
            tokens.push(Token::Array(values.len()));
        }
        Value::Table(table) => {
            for value in table.values() {
                flatten(value, tokens);
            }
            tokens.push(Token::Table(table.keys().collect()));
        }
        scalar => tokens.push(Token::Scalar(scalar)),
    }
}

/// `None` unless the tokens make exactly one value, of at most [`DEPTH_MAX`] levels.
fn join(tokens: Vec<Token<Value, String>>) -> Option<Value> {
    let mut stack = Vec::new();
    for token in tokens {
        let mut pop = |count: usize| Some(stack.split_off(stack.len().checked_sub(count)?));
        let value = match token {
            Token::Scalar(value) => value,
            Token::Array(count) => Value::Array(pop(count)?),
            Token::Table(names) => {
                let values = pop(names.len())?;
                Value::Table(names.into_iter().zip(values).collect())
            }
        };
        if value.depth() > DEPTH_MAX {
            return None;
        }
        stack.push(value);
    }
    stack.pop().filter(|_| stack.is_empty())
}
