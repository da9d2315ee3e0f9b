//! The two sections with fixed fields: the header and the properties.

use bytes::BytesMut;

use super::{HEADER, PROPERTIES};
use crate::fields::Fields;
use crate::{Invalid, Items, Value, Writer};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Header {
    pub durable: bool,
    pub priority: Option<u8>,
    pub ttl_ms: Option<u32>,
    pub first_acquirer: bool,
    pub delivery_count: u32,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Properties<'a> {
    pub message_id: Value<'a>,
    pub user_id: Option<&'a [u8]>,
    pub to: Option<&'a str>,
    pub subject: Option<&'a str>,
    pub reply_to: Option<&'a str>,
    pub correlation_id: Value<'a>,
    pub content_type: Option<&'a str>,
    pub content_encoding: Option<&'a str>,
    pub absolute_expiry_time: Option<i64>,
    pub creation_time: Option<i64>,
    pub group_id: Option<&'a str>,
    pub group_sequence: Option<u32>,
    pub reply_to_group_id: Option<&'a str>,
}

// === impl Header ===

impl Header {
    pub(super) fn read(fields: Items<'_>) -> Result<Self, Invalid> {
        let mut fields = Fields::new(fields);
        Ok(Self {
            durable: fields.or_default("durable")?,
            priority: fields.optional("priority")?,
            ttl_ms: fields.optional("ttl")?,
            first_acquirer: fields.or_default("first-acquirer")?,
            delivery_count: fields.or_default("delivery-count")?,
        })
    }

    pub fn write(&self, out: &mut BytesMut) {
        Writer::new(out).composite(HEADER, |to| {
            to.bool(self.durable).maybe(self.priority.map(Value::U8));
            to.maybe(self.ttl_ms.map(Value::U32));
            to.bool(self.first_acquirer).uint(self.delivery_count);
        });
    }
}

// === impl Properties ===

impl<'a> Properties<'a> {
    pub(super) fn read(fields: Items<'a>) -> Result<Self, Invalid> {
        let mut fields = Fields::new(fields);
        Ok(Self {
            message_id: fields.any()?,
            user_id: fields.optional("user-id")?,
            to: fields.optional("to")?,
            subject: fields.optional("subject")?,
            reply_to: fields.optional("reply-to")?,
            correlation_id: fields.any()?,
            content_type: fields.optional("content-type")?,
            content_encoding: fields.optional("content-encoding")?,
            absolute_expiry_time: fields.optional("absolute-expiry-time")?,
            creation_time: fields.optional("creation-time")?,
            group_id: fields.optional("group-id")?,
            group_sequence: fields.optional("group-sequence")?,
            reply_to_group_id: fields.optional("reply-to-group-id")?,
        })
    }

    /// The names of the fields, in their order.
    pub(crate) const NAMES: [&'static str; 13] = [
        "message-id",
        "user-id",
        "to",
        "subject",
        "reply-to",
        "correlation-id",
        "content-type",
        "content-encoding",
        "absolute-expiry-time",
        "creation-time",
        "group-id",
        "group-sequence",
        "reply-to-group-id",
    ];

    /// The field with this index in [`Self::NAMES`].
    pub(crate) fn field(&self, index: usize) -> Value<'a> {
        let field = match index {
            0 => Some(self.message_id),
            1 => self.user_id.map(Value::Binary),
            2 => self.to.map(Value::String),
            3 => self.subject.map(Value::String),
            4 => self.reply_to.map(Value::String),
            5 => Some(self.correlation_id),
            6 => self.content_type.map(Value::Symbol),
            7 => self.content_encoding.map(Value::Symbol),
            8 => self.absolute_expiry_time.map(Value::Timestamp),
            9 => self.creation_time.map(Value::Timestamp),
            10 => self.group_id.map(Value::String),
            11 => self.group_sequence.map(Value::U32),
            _ => self.reply_to_group_id.map(Value::String),
        };
        field.unwrap_or_default()
    }

    /// Writes nothing if no field is set.
    pub fn write(&self, out: &mut BytesMut) {
        if *self != Self::default() {
            Writer::new(out).composite(PROPERTIES, |to| {
                for index in 0..Self::NAMES.len() {
                    to.value(self.field(index));
                }
            });
        }
    }
}
