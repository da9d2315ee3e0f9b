//! Walks a payload in Protobuf's wire format.
//!
//! Unknown fields pass, as in every decoder. A known field with another wire type is refused: decoders would treat it as
//! unknown, and the consumer would read a default in its place.

use protox::prost_reflect::{Cardinality, FieldDescriptor, Kind, MessageDescriptor, Syntax};

use super::Schema;
use crate::payload::{DEPTH_MAX, Input, Mismatch, Steps, check_text};

const VARINT: u64 = 0;
const FIXED_64: u64 = 1;
const DELIMITED: u64 = 2;
const GROUP_START: u64 = 3;
const GROUP_END: u64 = 4;
const FIXED_32: u64 = 5;

struct Walk {
    steps: Steps,
}

impl Schema {
    /// Returns the message type that the payload fits.
    pub(crate) fn check(
        &self,
        payload: &[u8],
        path: &[usize],
    ) -> Result<MessageDescriptor, Mismatch> {
        let mut first_fault = None;
        for message in self.messages_at(path) {
            let mut walk = Walk {
                steps: Steps::of(payload),
            };
            match walk.fields(Some(&message), &mut Input(payload), None, 0) {
                Ok(()) => return Ok(message),
                Err(fault) => first_fault = first_fault.or(Some(fault)),
            }
        }
        Err(first_fault.unwrap_or_else(|| {
            Mismatch::new(format!("the schema has no message at the indexes {path:?}"))
        }))
    }

    pub(crate) fn record_name(&self, path: &[usize]) -> Option<String> {
        Some(self.messages_at(path).next()?.full_name().to_owned())
    }

    pub(crate) fn has_field(&self, name: &str) -> bool {
        self.0.messages().any(|message| {
            message
                .get_field_by_name(name)
                .or_else(|| message.get_field_by_json_name(name))
                .is_some()
        })
    }

    /// An empty path is the first message. Serializers count the entry types of maps, except Java's with `normalize.schemas`.
    /// So a path may name two messages.
    pub(super) fn messages_at(&self, path: &[usize]) -> impl Iterator<Item = MessageDescriptor> {
        let (first, rest) = path.split_first().unwrap_or((&0, &[]));
        let find = |counts_entries: bool| {
            rest.iter()
                .try_fold(self.0.messages().nth(*first)?, |parent, index| {
                    let mut children = parent
                        .child_messages()
                        .filter(|child| counts_entries || !child.is_map_entry());
                    children.nth(*index).filter(|child| !child.is_map_entry())
                })
        };
        let counted = find(true);
        let other = find(false).filter(|other| counted.as_ref() != Some(other));
        counted.into_iter().chain(other)
    }
}

impl Walk {
    /// Reads to the end of `input`, or to the end of the group with that number. An unknown group has no `message`.
    fn fields(
        &mut self,
        message: Option<&MessageDescriptor>,
        input: &mut Input<'_>,
        group: Option<u32>,
        depth: usize,
    ) -> Result<(), Mismatch> {
        if depth > DEPTH_MAX {
            return Err(Mismatch::too_deep());
        }
        let mut missing = self.required(message)?;
        while group.is_some() || !input.0.is_empty() {
            let tag = u32::try_from(input.varint(5)?)
                .map_err(|_| Mismatch::new("a tag has more than 32 bits"))?;
            let (number, wire_type) = (tag >> 3, u64::from(tag & 7));
            if number == 0 {
                return Err(Mismatch::new("a field has the number 0"));
            }
            if wire_type == GROUP_END && group == Some(number) {
                break;
            }
            self.steps.spend(1 + missing.len())?;
            missing.retain(|field| field.number() != number);
            match message.and_then(|message| message.get_field(number)) {
                Some(field) => self
                    .field(&field, wire_type, input, depth)
                    .map_err(|found| found.at(field.name()))?,
                None if wire_type == GROUP_START => {
                    self.fields(None, input, Some(number), depth + 1)?
                }
                None => skip(wire_type, input)?,
            }
        }
        match missing.first() {
            Some(field) => Err(Mismatch::new("the required field is missing").at(field.name())),
            None => Ok(()),
        }
    }

    fn required(
        &mut self,
        message: Option<&MessageDescriptor>,
    ) -> Result<Vec<FieldDescriptor>, Mismatch> {
        let Some(message) =
            message.filter(|message| message.parent_file().syntax() == Syntax::Proto2)
        else {
            return Ok(Vec::new());
        };
        self.steps.spend(message.fields().len() / 8)?;
        Ok(message
            .fields()
            .filter(|field| field.cardinality() == Cardinality::Required)
            .collect())
    }

    fn field(
        &mut self,
        field: &FieldDescriptor,
        wire_type: u64,
        input: &mut Input<'_>,
        depth: usize,
    ) -> Result<(), Mismatch> {
        let kind = field.kind();
        let expected = if field.is_group() {
            GROUP_START
        } else {
            kind.wire_type() as u64
        };
        if wire_type == DELIMITED
            && field.is_list()
            && matches!(expected, VARINT | FIXED_32 | FIXED_64)
        {
            let mut packed = Input(delimited(input)?);
            while !packed.0.is_empty() {
                skip(expected, &mut packed)?;
            }
            return Ok(());
        }
        match kind {
            _ if wire_type != expected => Err(Mismatch::new(format!(
                "the field has wire type {wire_type}, and the schema needs {expected}"
            ))),
            Kind::Message(inner) if field.is_group() => {
                self.fields(Some(&inner), input, Some(field.number()), depth + 1)
            }
            Kind::Message(inner) => {
                self.fields(Some(&inner), &mut Input(delimited(input)?), None, depth + 1)
            }
            Kind::String if field.parent_file().syntax() == Syntax::Proto3 => {
                check_text(delimited(input)?)
            }
            _ => skip(wire_type, input),
        }
    }
}

fn delimited<'a>(input: &mut Input<'a>) -> Result<&'a [u8], Mismatch> {
    let length = input.varint(5)?;
    input.take(length)
}

fn skip(wire_type: u64, input: &mut Input<'_>) -> Result<(), Mismatch> {
    match wire_type {
        VARINT => input.varint(10).map(drop),
        FIXED_64 => input.take(8).map(drop),
        DELIMITED => delimited(input).map(drop),
        FIXED_32 => input.take(4).map(drop),
        _ => Err(Mismatch::new(format!(
            "a tag has the unexpected wire type {wire_type}"
        ))),
    }
}
