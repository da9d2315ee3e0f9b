//! The packets that a client sends after CONNECT.

use bytes::{Buf, Bytes, BytesMut};

use crate::field::Reader;
use crate::header::{self, Header};
use crate::property::{Properties, Property};
use crate::reason::{Result, malformed, protocol_error};
use crate::{Publish, Reason, Subscribe, Text, Unsubscribe, Version};

/// The reason codes that the specification lists for each packet.
const PUBLISH_REASONS: &[u8] = &[0x00, 0x10, 0x80, 0x83, 0x87, 0x90, 0x91, 0x97, 0x99];
const RELEASE_REASONS: &[u8] = &[0x00, 0x92];
const AUTH_REASONS: &[u8] = &[0x00, 0x18, 0x19];
const DISCONNECT_REASONS: &[u8] = &[
    0x00, 0x04, 0x80, 0x81, 0x82, 0x83, 0x87, 0x89, 0x8b, 0x8c, 0x8d, 0x8e, 0x8f, 0x90, 0x93, 0x94,
    0x95, 0x96, 0x97, 0x98, 0x99, 0x9a, 0x9b, 0x9c, 0x9d, 0x9e, 0x9f, 0xa0, 0xa1, 0xa2,
];

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Packet {
    Publish(Publish),
    PubAck(Ack),
    PubRec(Ack),
    PubRel(Ack),
    PubComp(Ack),
    Subscribe(Subscribe),
    Unsubscribe(Unsubscribe),
    PingReq,
    Disconnect(Disconnect),
    Auth(Auth),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ack {
    pub packet_id: u16,
    pub reason: Reason,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Disconnect {
    pub reason: Reason,
    pub session_expiry_s: Option<u32>,
    /// The reason string.
    pub text: Option<Text>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Auth {
    pub reason: Reason,
    /// Absent only if the packet has no body.
    pub method: Option<Text>,
    pub data: Option<Bytes>,
}

/// Takes the next packet off `input`, or returns `None` if it is incomplete. The packet shares the
/// memory of `input`. `bytes_max` counts the fixed header too. An error ends the connection.
pub fn decode(input: &mut BytesMut, version: Version, bytes_max: usize) -> Result<Option<Packet>> {
    let Some(header) = Header::peek(input, bytes_max)? else {
        return Ok(None);
    };
    header.check(version)?;
    let Some(body) = input.get(header.len..header.packet_len()) else {
        return Ok(None);
    };
    // These keep none of their bytes, so the buffer need not be shared.
    let packet = match header.kind {
        header::PUBACK => Packet::PubAck(Ack::parse(body, version, PUBLISH_REASONS)?),
        header::PUBREC => Packet::PubRec(Ack::parse(body, version, PUBLISH_REASONS)?),
        header::PUBREL => Packet::PubRel(Ack::parse(body, version, RELEASE_REASONS)?),
        header::PUBCOMP => Packet::PubComp(Ack::parse(body, version, RELEASE_REASONS)?),
        header::PINGREQ => Reader(body).finish().map(|()| Packet::PingReq)?,
        _ => {
            input.advance(header.len);
            let body = input.split_to(header.body_len).freeze();
            return parse_shared(&header, version, body).map(Some);
        }
    };
    input.advance(header.packet_len());
    Ok(Some(packet))
}

fn parse_shared(header: &Header, version: Version, body: Bytes) -> Result<Packet> {
    match header.kind {
        header::PUBLISH => Publish::parse(header.flags, version, body).map(Packet::Publish),
        header::SUBSCRIBE => Subscribe::parse(version, &body).map(Packet::Subscribe),
        header::UNSUBSCRIBE => Unsubscribe::parse(version, &body).map(Packet::Unsubscribe),
        header::DISCONNECT => Disconnect::parse(version, &body).map(Packet::Disconnect),
        header::AUTH if version == Version::V5 => Auth::parse(&body).map(Packet::Auth),
        header::CONNECT => Err(protocol_error("a connection has only one CONNECT")),
        kind @ (0 | header::AUTH) => {
            Err(malformed(format!("packet type {} is reserved", kind >> 4)))
        }
        kind => Err(protocol_error(format!(
            "only a server sends packet type {}",
            kind >> 4
        ))),
    }
}

/// The reason code and the properties that end a packet. MQTT 5 may omit the latter or both.
fn outcome<'a>(
    mut reader: Reader<'a>,
    version: Version,
    allowed: &[u8],
) -> Result<(Reason, Properties<'a>)> {
    let (mut code, mut list) = (0, &[][..]);
    if version == Version::V5 && !reader.is_empty() {
        code = reader.u8()?;
        if !allowed.contains(&code) {
            return Err(protocol_error(format!(
                "reason code {code:#04x} is not allowed in this packet"
            )));
        }
        if !reader.is_empty() {
            list = reader.properties(version)?;
        }
    }
    reader.finish()?;
    Ok((Reason(code), Properties::new(list)))
}

impl Ack {
    fn parse(body: &[u8], version: Version, allowed: &[u8]) -> Result<Self> {
        let mut reader = Reader(body);
        let packet_id = reader.packet_id()?;
        let (reason, mut properties) = outcome(reader, version, allowed)?;
        while let Some(property) = properties.read()? {
            if !matches!(property, Property::ReasonString(_) | Property::User(..)) {
                return Err(properties.misplaced("an acknowledgement"));
            }
        }
        Ok(Self { packet_id, reason })
    }
}

impl Disconnect {
    fn parse(version: Version, body: &Bytes) -> Result<Self> {
        let (reason, mut properties) = outcome(Reader(body), version, DISCONNECT_REASONS)?;
        let mut disconnect = Self {
            reason,
            ..Self::default()
        };
        while let Some(property) = properties.read()? {
            match property {
                Property::SessionExpiry(seconds) => disconnect.session_expiry_s = Some(seconds),
                Property::ReasonString(text) => disconnect.text = Some(Text::within(body, text)),
                Property::ServerReference | Property::User(..) => {}
                _ => return Err(properties.misplaced("DISCONNECT")),
            }
        }
        Ok(disconnect)
    }
}

impl Auth {
    fn parse(body: &Bytes) -> Result<Self> {
        let (reason, mut properties) = outcome(Reader(body), Version::V5, AUTH_REASONS)?;
        let mut auth = Self {
            reason,
            ..Self::default()
        };
        while let Some(property) = properties.read()? {
            match property {
                Property::AuthMethod(name) => auth.method = Some(Text::within(body, name)),
                Property::AuthData(data) => auth.data = Some(body.slice_ref(data)),
                Property::ReasonString(_) | Property::User(..) => {}
                _ => return Err(properties.misplaced("AUTH")),
            }
        }
        if auth.method.is_none() && !body.is_empty() {
            return Err(protocol_error("AUTH needs an authentication method"));
        }
        Ok(auth)
    }
}

#[cfg(test)]
mod tests;
