//! A value as filters compare it. The width of a number does not count, nor whether bytes are text.

use std::borrow::Cow;
use std::cmp::Ordering;

use crate::Value;

#[derive(Clone, Debug)]
pub(super) enum Operand<'a> {
    /// A null, a missing field, a value with parts, or the result of an impossible operation.
    Unknown,
    Bool(bool),
    Integer(i128),
    Float(f64),
    Bytes(Cow<'a, [u8]>),
}

impl<'a> Operand<'a> {
    pub(super) fn of(value: Value<'a>) -> Self {
        match value {
            Value::Bool(is) => Self::Bool(is),
            Value::F32(number) => Self::Float(number.into()),
            Value::F64(number) => Self::Float(number),
            Value::Timestamp(ms) => Self::Integer(ms.into()),
            Value::Uuid(bytes) => Self::Bytes(bytes.to_vec().into()),
            Value::Binary(bytes) => Self::Bytes(bytes.into()),
            Value::String(text) | Value::Symbol(text) => Self::Bytes(text.as_bytes().into()),
            other => other.as_integer().map_or(Self::Unknown, Self::Integer),
        }
    }

    pub(super) fn into_owned(self) -> Operand<'static> {
        match self {
            Self::Unknown => Operand::Unknown,
            Self::Bool(is) => Operand::Bool(is),
            Self::Integer(number) => Operand::Integer(number),
            Self::Float(number) => Operand::Float(number),
            Self::Bytes(bytes) => Operand::Bytes(bytes.into_owned().into()),
        }
    }

    pub(super) fn borrowed(&self) -> Operand<'_> {
        match self {
            Self::Bytes(bytes) => Operand::Bytes(Cow::Borrowed(bytes)),
            other => other.clone(),
        }
    }

    pub(super) fn as_bool(&self) -> Option<bool> {
        match self {
            Self::Bool(is) => Some(*is),
            _ => None,
        }
    }

    pub(super) fn as_float(&self) -> Option<f64> {
        match *self {
            Self::Integer(number) => Some(number as f64),
            Self::Float(number) => Some(number),
            _ => None,
        }
    }

    pub(super) fn equals(&self, other: &Operand<'_>) -> bool {
        match (self.as_bool(), other.as_bool()) {
            (Some(own), Some(other)) => own == other,
            _ => self.order(other) == Some(Ordering::Equal),
        }
    }

    /// `None` unless both are numbers, or both are bytes.
    pub(super) fn order(&self, other: &Operand<'_>) -> Option<Ordering> {
        match (self, other) {
            (Self::Integer(own), Operand::Integer(other)) => Some(own.cmp(other)),
            (Self::Bytes(own), Operand::Bytes(other)) => Some((**own).cmp(&**other)),
            _ => self.as_float()?.partial_cmp(&other.as_float()?),
        }
    }
}

impl From<Option<bool>> for Operand<'_> {
    fn from(truth: Option<bool>) -> Self {
        truth.map_or(Self::Unknown, Self::Bool)
    }
}
