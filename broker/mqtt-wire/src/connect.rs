//! CONNECT, the first packet of a connection.

use std::fmt;

use bytes::{Buf, Bytes, BytesMut};

use crate::field::Reader;
use crate::header::{self, Header, PACKET_BYTES_MAX};
use crate::property::{Kept, Properties, Property};
use crate::reason::{Result, malformed, protocol_error};
use crate::{Encoder, Qos, Reason, Text, Version, Violation, topic};

const RESERVED: u8 = 0x01;
const CLEAN_START: u8 = 0x02;
const WILL: u8 = 0x04;
const WILL_QOS: u8 = 0x18;
const WILL_RETAIN: u8 = 0x20;
const PASSWORD: u8 = 0x40;
const USER_NAME: u8 = 0x80;

#[derive(Clone, PartialEq, Eq)]
pub struct Connect {
    pub version: Version,
    /// The protocol level had its high bit set, as Mosquitto's bridges send it.
    pub is_bridge: bool,
    /// Clean Session before MQTT 5.
    pub clean_start: bool,
    pub keep_alive_s: u16,
    /// Empty if the server is to assign one.
    pub client_id: Text,
    pub will: Option<Will>,
    pub user_name: Option<Text>,
    pub password: Option<Bytes>,
    pub session_expiry_s: Option<u32>,
    pub receive_max: Option<u16>,
    pub packet_bytes_max: Option<u32>,
    pub topic_aliases_max: u16,
    pub wants_response_information: bool,
    pub wants_problem_information: bool,
    pub auth_method: Option<Text>,
    pub auth_data: Option<Bytes>,
    /// Encoded. [`Forwarded::parse`](crate::Forwarded::parse) reads them.
    pub user_properties: Bytes,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Will {
    pub qos: Qos,
    pub retain: bool,
    pub topic: Text,
    pub delay_s: u32,
    pub expiry_s: Option<u32>,
    /// As [`Publish::forwarded`](crate::Publish::forwarded).
    pub forwarded: Bytes,
    pub payload: Bytes,
}

/// Takes the first packet off `input`, or returns `None` if it is incomplete. `bytes_max` counts the
/// fixed header too. An error leaves `input` as it was, for [`announced_version`].
///
/// The packet is copied once, so that a will does not keep the input buffer alive.
pub fn decode_connect(input: &mut BytesMut, bytes_max: usize) -> Result<Option<Connect>> {
    if header::kind_of(input).is_some_and(|kind| kind != header::CONNECT) {
        return Err(protocol_error("the first packet must be CONNECT"));
    }
    let Some(header) = Header::peek(input, bytes_max)? else {
        return Ok(None);
    };
    let Some(body) = input.get(header.len..header.packet_len()) else {
        return Ok(None);
    };
    let connect = Connect::parse(&header, &Bytes::copy_from_slice(body))?;
    input.advance(header.packet_len());
    Ok(Some(connect))
}

/// The version in which to refuse the CONNECT at the start of `input`, if it names a supported one.
pub fn announced_version(input: &[u8]) -> Option<Version> {
    let header = Header::peek(input, PACKET_BYTES_MAX).ok()??;
    let (version, _) = protocol(&mut Reader(input.get(header.len..)?)).ok()?;
    (header.kind == header::CONNECT).then_some(version)
}

/// The version, and whether the client is a bridge.
fn protocol(reader: &mut Reader<'_>) -> Result<(Version, bool)> {
    match (reader.binary()?, reader.u8()?) {
        (b"MQIsdp", level @ (3 | 0x83)) => Ok((Version::V31, level != 3)),
        (b"MQTT", level @ (4 | 0x84)) => Ok((Version::V311, level != 4)),
        (b"MQTT", 5) => Ok((Version::V5, false)),
        (b"MQTT" | b"MQIsdp", level) => Err(Violation::new(
            Reason::UNSUPPORTED_PROTOCOL_VERSION,
            format!(
                "protocol level {level} is not supported under this name; use MQIsdp 3, MQTT 4 or MQTT 5"
            ),
        )),
        _ => Err(malformed("the protocol name must be MQTT or MQIsdp")),
    }
}

impl Connect {
    /// Writes within the limits that this client has set.
    pub fn encoder(&self) -> Encoder {
        let asked = self.packet_bytes_max.unwrap_or(u32::MAX) as usize;
        Encoder {
            version: self.version,
            packet_bytes_max: asked.min(PACKET_BYTES_MAX),
            wants_problem_information: self.wants_problem_information,
        }
    }

    fn parse(header: &Header, body: &Bytes) -> Result<Self> {
        let mut reader = Reader(body);
        let (version, is_bridge) = protocol(&mut reader)?;
        header.check(version)?;
        let flags = reader.u8()?;
        check_flags(flags, version)?;
        let keep_alive_s = reader.u16()?;
        let properties = reader.properties(version)?;
        let mut connect = Self {
            version,
            is_bridge,
            clean_start: flags & CLEAN_START != 0,
            keep_alive_s,
            client_id: Text::within(body, reader.string()?),
            will: None,
            user_name: None,
            password: None,
            session_expiry_s: None,
            receive_max: None,
            packet_bytes_max: None,
            topic_aliases_max: 0,
            wants_response_information: false,
            wants_problem_information: true,
            auth_method: None,
            auth_data: None,
            user_properties: Bytes::new(),
        };
        connect.read_properties(properties, body)?;
        if flags & WILL != 0 {
            connect.will = Some(Will::parse(flags, version, &mut reader, body)?);
        }
        // In MQTT 3.1 the packet may end before a user name or password that its flags announce.
        let follows = |flag, reader: &Reader<'_>| {
            flags & flag != 0 && !(version == Version::V31 && reader.is_empty())
        };
        if follows(USER_NAME, &reader) {
            connect.user_name = Some(Text::within(body, reader.string()?));
        }
        if follows(PASSWORD, &reader) {
            connect.password = Some(body.slice_ref(reader.binary()?));
        }
        reader.finish()?;
        if version != Version::V5 {
            connect.check_identity()?;
        }
        Ok(connect)
    }

    fn read_properties(&mut self, list: &[u8], body: &Bytes) -> Result<()> {
        let (mut properties, mut user) = (Properties::new(list), Kept::default());
        while let Some(property) = properties.read()? {
            match property {
                Property::SessionExpiry(seconds) => self.session_expiry_s = Some(seconds),
                Property::ReceiveMaximum(count) => self.receive_max = Some(count),
                Property::MaximumPacketSize(bytes) => self.packet_bytes_max = Some(bytes),
                Property::TopicAliasMaximum(count) => self.topic_aliases_max = count,
                Property::WantsResponseInformation(wants) => {
                    self.wants_response_information = wants
                }
                Property::WantsProblemInformation(wants) => self.wants_problem_information = wants,
                Property::AuthMethod(name) => self.auth_method = Some(Text::within(body, name)),
                Property::AuthData(data) => self.auth_data = Some(body.slice_ref(data)),
                Property::User(..) => user.push(&properties),
                _ => return Err(properties.misplaced("CONNECT")),
            }
        }
        if self.auth_data.is_some() && self.auth_method.is_none() {
            return Err(protocol_error(
                "authentication data needs an authentication method",
            ));
        }
        self.user_properties = user.finish(body);
        Ok(())
    }

    /// The rules that MQTT 5 dropped.
    fn check_identity(&self) -> Result<()> {
        if self.client_id.is_empty() && !self.clean_start {
            let text = "an empty client identifier needs a clean session";
            return Err(Violation::new(Reason::CLIENT_IDENTIFIER_NOT_VALID, text));
        }
        if self.password.is_some() && self.user_name.is_none() {
            let text = "a password needs a user name";
            return Err(Violation::new(Reason::BAD_USER_NAME_OR_PASSWORD, text));
        }
        Ok(())
    }
}

/// Without the credentials.
impl fmt::Debug for Connect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Connect")
            .field("version", &self.version)
            .field("client_id", &self.client_id)
            .field("user_name", &self.user_name)
            .field("clean_start", &self.clean_start)
            .field("keep_alive_s", &self.keep_alive_s)
            .finish_non_exhaustive()
    }
}

fn check_flags(flags: u8, version: Version) -> Result<()> {
    // MQTT 3.1 ignores the bits that it does not use.
    if version == Version::V31 {
        return Ok(());
    }
    if flags & RESERVED != 0 {
        return Err(malformed("the reserved flag of CONNECT must be 0"));
    }
    if flags & WILL == 0 && flags & (WILL_QOS | WILL_RETAIN) != 0 {
        return Err(malformed(
            "will QoS and will retain must be 0 without a will",
        ));
    }
    Ok(())
}

impl Will {
    fn parse(flags: u8, version: Version, reader: &mut Reader<'_>, body: &Bytes) -> Result<Self> {
        let qos = Qos::from_number((flags & WILL_QOS) >> 3)
            .ok_or_else(|| malformed("the will QoS must be 0, 1 or 2"))?;
        let mut properties = Properties::new(reader.properties(version)?);
        let (mut delay_s, mut expiry_s, mut forwarded) = (0, None, Kept::default());
        while let Some(property) = properties.read()? {
            match property {
                Property::WillDelay(seconds) => delay_s = seconds,
                Property::MessageExpiry(seconds) => expiry_s = Some(seconds),
                _ if property.is_forwarded() => forwarded.push(&properties),
                _ => return Err(properties.misplaced("a will")),
            }
        }
        let name = reader.string()?;
        topic::check_name(name)?;
        Ok(Self {
            qos,
            retain: flags & WILL_RETAIN != 0,
            topic: Text::within(body, name),
            delay_s,
            expiry_s,
            forwarded: forwarded.finish(body),
            payload: body.slice_ref(reader.binary()?),
        })
    }
}

#[cfg(test)]
mod tests;
