//! Confluent's framing: which schema a serializer says that it has used.

use std::fmt;

use uuid::Uuid;

use crate::fault::{Fault, INVALID_PAYLOAD, UNFRAMED};

pub(crate) const KEY_HEADER: &str = "__key_schema_id";
pub(crate) const VALUE_HEADER: &str = "__value_schema_id";
/// Messages within each other on the path to a Protobuf message.
const PATH_MAX: usize = 100;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SchemaId {
    Number(i32),
    Guid(Uuid),
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Frame<'a> {
    pub(crate) id: SchemaId,
    /// The bytes behind the id.
    rest: &'a [u8],
    /// The payload, if the id was in a header.
    apart: Option<&'a [u8]>,
}

impl<'a> Frame<'a> {
    /// A header takes precedence over a prefix.
    #[inline]
    pub(crate) fn of(header: Option<&'a [u8]>, bytes: &'a [u8]) -> Option<Self> {
        let (id, rest) = match header.unwrap_or(bytes).split_first()? {
            (0, rest) => rest
                .split_first_chunk()
                .map(|(id, rest)| (SchemaId::Number(i32::from_be_bytes(*id)), rest))?,
            (1, rest) => rest
                .split_first_chunk()
                .map(|(id, rest)| (SchemaId::Guid(Uuid::from_bytes(*id)), rest))?,
            _ => return None,
        };
        Some(Self {
            id,
            rest,
            apart: header.map(|_| bytes),
        })
    }

    pub(crate) fn payload(&self) -> &'a [u8] {
        self.apart.unwrap_or(self.rest)
    }

    /// The indexes of a Protobuf message, and the payload behind them.
    pub(crate) fn protobuf(mut self) -> Result<(Vec<usize>, &'a [u8]), Fault> {
        let invalid = || {
            Fault::new(
                INVALID_PAYLOAD,
                "the message indexes behind the schema id are malformed",
            )
        };
        let count = self
            .index()
            .filter(|count| *count <= PATH_MAX)
            .ok_or_else(invalid)?;
        let path = (0..count)
            .map(|_| self.index())
            .collect::<Option<_>>()
            .ok_or_else(invalid)?;
        Ok((path, self.payload()))
    }

    fn index(&mut self) -> Option<usize> {
        let mut zigzag = 0;
        for shift in [0, 7, 14] {
            let (byte, rest) = self.rest.split_first()?;
            self.rest = rest;
            zigzag |= usize::from(byte & 0x7f) << shift;
            if *byte < 0x80 {
                return (zigzag & 1 == 0).then_some(zigzag >> 1);
            }
        }
        None
    }
}

pub(crate) fn unframed() -> Fault {
    Fault::new(
        UNFRAMED,
        "no schema id is in front of the bytes or in a header; write them with a registry's serializer",
    )
}

impl fmt::Display for SchemaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(number) => number.fmt(f),
            Self::Guid(guid) => guid.fmt(f),
        }
    }
}
