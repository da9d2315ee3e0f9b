//! PUBLISH, in both directions.

use bytes::{Buf, BufMut, Bytes, BytesMut};

use crate::field::{FIELD_BYTES_MAX, Reader, put_binary, put_varint, varint_len};
use crate::header::{self, PACKET_BYTES_MAX};
use crate::property::{self, Kept, Properties, Property, Writer};
use crate::reason::{Result, malformed, protocol_error};
use crate::{Qos, Text, Version, topic};

const RETAIN: u8 = 0b0001;
const DUP: u8 = 0b1000;

/// A message from a client.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Publish {
    pub dup: bool,
    pub qos: Qos,
    pub retain: bool,
    /// Empty only with an alias.
    pub topic: Text,
    /// 0 at QoS 0, and never otherwise.
    pub packet_id: u16,
    pub alias: Option<u16>,
    pub expiry_s: Option<u32>,
    /// The [`Forwarded`](crate::Forwarded) properties as the client encoded them, without a length.
    pub forwarded: Bytes,
    pub payload: Bytes,
}

impl Publish {
    pub(crate) fn parse(flags: u8, version: Version, mut body: Bytes) -> Result<Self> {
        let qos = Qos::from_number((flags >> 1) & 3)
            .ok_or_else(|| malformed("the QoS must be 0, 1 or 2"))?;
        let dup = flags & DUP != 0;
        if dup && qos == Qos::AtMostOnce && version != Version::V31 {
            return Err(malformed("DUP must be 0 at QoS 0"));
        }
        let mut reader = Reader(&body);
        let name = reader.string()?;
        let packet_id = match qos {
            Qos::AtMostOnce => 0,
            _ => reader.packet_id()?,
        };
        let mut properties = Properties::new(reader.properties(version)?);
        let (mut alias, mut expiry_s, mut forwarded) = (None, None, Kept::default());
        while let Some(property) = properties.read()? {
            match property {
                Property::TopicAlias(number) => alias = Some(number),
                Property::MessageExpiry(seconds) => expiry_s = Some(seconds),
                Property::SubscriptionId(_) => {
                    return Err(protocol_error(
                        "a client's PUBLISH must not have a subscription identifier",
                    ));
                }
                _ if property.is_forwarded() => forwarded.push(&properties),
                _ => return Err(properties.misplaced("PUBLISH")),
            }
        }
        if !name.is_empty() {
            topic::check_name(name)?;
        } else if alias.is_none() {
            return Err(protocol_error(
                "PUBLISH needs a topic name or a topic alias",
            ));
        }
        let (topic, forwarded) = (Text::within(&body, name), forwarded.finish(&body));
        body.advance(body.len() - reader.0.len());
        Ok(Self {
            dup,
            qos,
            retain: flags & RETAIN != 0,
            topic,
            packet_id,
            alias,
            expiry_s,
            forwarded,
            payload: body,
        })
    }
}

/// A message for a client, up to its payload. Before MQTT 5 the properties are left out.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct PublishHead<'a> {
    /// Ignored at QoS 0.
    pub dup: bool,
    pub qos: Qos,
    pub retain: bool,
    pub topic: &'a str,
    /// Ignored at QoS 0.
    pub packet_id: u16,
    pub alias: Option<u16>,
    pub expiry_s: Option<u32>,
    /// As SUBSCRIBE gave them: from 1 to 268,435,455.
    pub subscription_ids: &'a [u32],
    /// A list that [`Forwarded::is_valid`](crate::Forwarded::is_valid) accepts.
    pub forwarded: &'a [u8],
}

impl PublishHead<'_> {
    /// The length of the whole packet. It is over [`PACKET_BYTES_MAX`] if MQTT cannot carry the
    /// message.
    pub fn packet_len(&self, version: Version, payload_len: usize) -> usize {
        if self.topic.len() > FIELD_BYTES_MAX {
            return PACKET_BYTES_MAX + 1;
        }
        header::packet_len(self.len(version) + payload_len)
    }

    /// Appends all but the payload. The caller has checked [`packet_len`](Self::packet_len) against
    /// [`Encoder::packet_bytes_max`](crate::Encoder::packet_bytes_max).
    pub fn write(&self, version: Version, payload_len: usize, out: &mut BytesMut) {
        let is_acknowledged = self.qos != Qos::AtMostOnce;
        let dup = if self.dup && is_acknowledged { DUP } else { 0 };
        out.put_u8(header::PUBLISH | dup | (self.qos.number() << 1) | u8::from(self.retain));
        put_varint(out, self.len(version) + payload_len);
        put_binary(out, self.topic.as_bytes());
        if is_acknowledged {
            out.put_u16(self.packet_id);
        }
        if version != Version::V5 {
            return;
        }
        put_varint(out, self.properties_len());
        Writer(out).number(
            property::MESSAGE_EXPIRY,
            self.expiry_s.map(u32::to_be_bytes),
        );
        for &id in self.subscription_ids {
            out.put_u8(property::SUBSCRIPTION_ID);
            put_varint(out, id as usize);
        }
        Writer(out).number(property::TOPIC_ALIAS, self.alias.map(u16::to_be_bytes));
        out.put_slice(self.forwarded);
    }

    /// Of the variable header.
    fn len(&self, version: Version) -> usize {
        let len = 2 + self.topic.len() + if self.qos == Qos::AtMostOnce { 0 } else { 2 };
        if version != Version::V5 {
            return len;
        }
        let properties_len = self.properties_len();
        len + varint_len(properties_len) + properties_len
    }

    fn properties_len(&self) -> usize {
        let ids = self
            .subscription_ids
            .iter()
            .map(|&id| 1 + varint_len(id as usize));
        self.expiry_s.map_or(0, |_| 5)
            + self.alias.map_or(0, |_| 3)
            + ids.sum::<usize>()
            + self.forwarded.len()
    }
}
