//! The property lists of MQTT 5.

use bytes::{BufMut, Bytes, BytesMut};

use crate::field::{FIELD_BYTES_MAX, Reader, put_binary};
use crate::reason::{Result, malformed, protocol_error};
use crate::{Reason, Violation, topic};

pub(crate) const PAYLOAD_FORMAT: u8 = 0x01;
pub(crate) const MESSAGE_EXPIRY: u8 = 0x02;
pub(crate) const CONTENT_TYPE: u8 = 0x03;
pub(crate) const RESPONSE_TOPIC: u8 = 0x08;
pub(crate) const CORRELATION_DATA: u8 = 0x09;
pub(crate) const SUBSCRIPTION_ID: u8 = 0x0b;
pub(crate) const SESSION_EXPIRY: u8 = 0x11;
pub(crate) const ASSIGNED_CLIENT_ID: u8 = 0x12;
pub(crate) const SERVER_KEEP_ALIVE: u8 = 0x13;
pub(crate) const AUTH_METHOD: u8 = 0x15;
pub(crate) const AUTH_DATA: u8 = 0x16;
pub(crate) const REQUEST_PROBLEM_INFORMATION: u8 = 0x17;
pub(crate) const WILL_DELAY: u8 = 0x18;
pub(crate) const REQUEST_RESPONSE_INFORMATION: u8 = 0x19;
pub(crate) const RESPONSE_INFORMATION: u8 = 0x1a;
pub(crate) const SERVER_REFERENCE: u8 = 0x1c;
pub(crate) const REASON_STRING: u8 = 0x1f;
pub(crate) const RECEIVE_MAXIMUM: u8 = 0x21;
pub(crate) const TOPIC_ALIAS_MAXIMUM: u8 = 0x22;
pub(crate) const TOPIC_ALIAS: u8 = 0x23;
pub(crate) const MAXIMUM_QOS: u8 = 0x24;
pub(crate) const RETAIN_AVAILABLE: u8 = 0x25;
pub(crate) const USER: u8 = 0x26;
pub(crate) const MAXIMUM_PACKET_SIZE: u8 = 0x27;
pub(crate) const WILDCARDS_AVAILABLE: u8 = 0x28;
pub(crate) const SUBSCRIPTION_IDS_AVAILABLE: u8 = 0x29;
pub(crate) const SHARED_AVAILABLE: u8 = 0x2a;

/// A property that a client may send, with a value that is allowed.
pub(crate) enum Property<'a> {
    IsUtf8(bool),
    MessageExpiry(u32),
    ContentType(&'a str),
    ResponseTopic(&'a str),
    CorrelationData(&'a [u8]),
    SubscriptionId(u32),
    SessionExpiry(u32),
    AuthMethod(&'a str),
    AuthData(&'a [u8]),
    WantsProblemInformation(bool),
    WillDelay(u32),
    WantsResponseInformation(bool),
    ServerReference,
    ReasonString(&'a str),
    ReceiveMaximum(u16),
    TopicAliasMaximum(u16),
    TopicAlias(u16),
    User(&'a str, &'a str),
    MaximumPacketSize(u32),
}

impl Property<'_> {
    pub(crate) fn is_forwarded(&self) -> bool {
        matches!(
            self,
            Self::IsUtf8(_)
                | Self::ContentType(_)
                | Self::ResponseTopic(_)
                | Self::CorrelationData(_)
                | Self::User(..)
        )
    }
}

/// Reads a property list and refuses repetitions.
pub(crate) struct Properties<'a> {
    reader: Reader<'a>,
    /// From the start of the property that was read last to the end of the list.
    last: &'a [u8],
    /// One bit for each identifier.
    seen: u64,
}

impl<'a> Properties<'a> {
    pub(crate) fn new(list: &'a [u8]) -> Self {
        Self {
            reader: Reader(list),
            last: list,
            seen: 0,
        }
    }

    pub(crate) fn read(&mut self) -> Result<Option<Property<'a>>> {
        if self.reader.is_empty() {
            return Ok(None);
        }
        self.last = self.reader.0;
        let id = self.reader.u8()?;
        let property = value(id, &mut self.reader)?;
        if id != USER && self.seen & (1 << id) != 0 {
            return Err(protocol_error(format!(
                "property {id:#04x} must not appear twice"
            )));
        }
        self.seen |= 1 << id;
        Ok(Some(property))
    }

    /// The bytes of the property that was read last.
    fn encoded(&self) -> &'a [u8] {
        let len = self.last.len() - self.reader.0.len();
        self.last.get(..len).unwrap_or_default()
    }

    /// The property that was read last does not belong into `place`.
    pub(crate) fn misplaced(&self, place: &str) -> Violation {
        let id = self.last.first().unwrap_or(&0);
        malformed(format!("property {id:#04x} is not allowed in {place}"))
    }
}

fn value<'a>(id: u8, reader: &mut Reader<'a>) -> Result<Property<'a>> {
    let flag = |reader: &mut Reader<'_>| match reader.u8()? {
        value @ (0 | 1) => Ok(value == 1),
        _ => Err(protocol_error(format!("property {id:#04x} must be 0 or 1"))),
    };
    let property = match id {
        PAYLOAD_FORMAT => Property::IsUtf8(flag(reader)?),
        MESSAGE_EXPIRY => Property::MessageExpiry(reader.u32()?),
        CONTENT_TYPE => Property::ContentType(reader.string()?),
        RESPONSE_TOPIC => Property::ResponseTopic(reader.string()?),
        CORRELATION_DATA => Property::CorrelationData(reader.binary()?),
        SUBSCRIPTION_ID => Property::SubscriptionId(reader.varint()?),
        SESSION_EXPIRY => Property::SessionExpiry(reader.u32()?),
        AUTH_METHOD => Property::AuthMethod(reader.string()?),
        AUTH_DATA => Property::AuthData(reader.binary()?),
        REQUEST_PROBLEM_INFORMATION => Property::WantsProblemInformation(flag(reader)?),
        WILL_DELAY => Property::WillDelay(reader.u32()?),
        REQUEST_RESPONSE_INFORMATION => Property::WantsResponseInformation(flag(reader)?),
        SERVER_REFERENCE => reader.string().map(|_| Property::ServerReference)?,
        REASON_STRING => Property::ReasonString(reader.string()?),
        RECEIVE_MAXIMUM => Property::ReceiveMaximum(reader.u16()?),
        TOPIC_ALIAS_MAXIMUM => Property::TopicAliasMaximum(reader.u16()?),
        TOPIC_ALIAS => Property::TopicAlias(reader.u16()?),
        USER => Property::User(reader.string()?, reader.string()?),
        MAXIMUM_PACKET_SIZE => Property::MaximumPacketSize(reader.u32()?),
        _ => {
            return Err(malformed(format!(
                "{id:#04x} is not a property that a client may send"
            )));
        }
    };
    match property {
        Property::SubscriptionId(0) => {
            Err(protocol_error("a subscription identifier must not be 0"))
        }
        Property::ReceiveMaximum(0) => Err(protocol_error("the receive maximum must not be 0")),
        Property::MaximumPacketSize(0) => {
            Err(protocol_error("the maximum packet size must not be 0"))
        }
        Property::TopicAlias(0) => Err(Violation::new(
            Reason::TOPIC_ALIAS_INVALID,
            "a topic alias must not be 0",
        )),
        Property::ResponseTopic(name) if topic::check_name(name).is_err() => Err(protocol_error(
            "a response topic must not be empty or contain + or #",
        )),
        _ => Ok(property),
    }
}

/// Some properties of a list, in order. They are copied only if others lie between them.
#[derive(Default)]
pub(crate) enum Kept<'a> {
    #[default]
    Nothing,
    /// The first `len` bytes of `from`, which reaches to the end of the list.
    Adjacent {
        from: &'a [u8],
        len: usize,
    },
    Copied(BytesMut),
}

impl<'a> Kept<'a> {
    /// Keeps the property that `properties` read last.
    pub(crate) fn push(&mut self, properties: &Properties<'a>) {
        let encoded = properties.encoded();
        match self {
            Self::Nothing => {
                *self = Self::Adjacent {
                    from: properties.last,
                    len: encoded.len(),
                }
            }
            Self::Adjacent { from, len } if from.len() - *len == properties.last.len() => {
                *len += encoded.len()
            }
            Self::Adjacent { from, len } => {
                let mut copy = BytesMut::with_capacity(from.len());
                copy.put_slice(from.get(..*len).unwrap_or_default());
                copy.put_slice(encoded);
                *self = Self::Copied(copy);
            }
            Self::Copied(copy) => copy.put_slice(encoded),
        }
    }

    /// The list must lie in `packet`.
    pub(crate) fn finish(self, packet: &Bytes) -> Bytes {
        match self {
            Self::Nothing => Bytes::new(),
            Self::Adjacent { from, len } => packet.slice_ref(from.get(..len).unwrap_or_default()),
            Self::Copied(copy) => copy.freeze(),
        }
    }
}

/// Appends properties. It leaves out those that are absent and those that MQTT cannot carry.
pub(crate) struct Writer<'a>(pub(crate) &'a mut BytesMut);

impl Writer<'_> {
    /// `value` is big-endian.
    pub(crate) fn number<const N: usize>(&mut self, id: u8, value: Option<[u8; N]>) {
        if let Some(value) = value {
            self.0.put_u8(id);
            self.0.put_slice(&value);
        }
    }

    pub(crate) fn binary(&mut self, id: u8, value: Option<&[u8]>) {
        if let Some(value) = value.filter(|value| value.len() <= FIELD_BYTES_MAX) {
            self.0.put_u8(id);
            put_binary(self.0, value);
        }
    }

    pub(crate) fn string(&mut self, id: u8, value: Option<&str>) {
        self.binary(
            id,
            value.filter(|value| is_string(value)).map(str::as_bytes),
        );
    }

    pub(crate) fn user(&mut self, pairs: &[(&str, &str)]) {
        for (name, value) in pairs {
            if is_string(name) && is_string(value) {
                self.0.put_u8(USER);
                put_binary(self.0, name.as_bytes());
                put_binary(self.0, value.as_bytes());
            }
        }
    }
}

fn is_string(text: &str) -> bool {
    text.len() <= FIELD_BYTES_MAX && !text.contains('\0')
}
