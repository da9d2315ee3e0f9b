//! SUBSCRIBE and UNSUBSCRIBE. An invalid filter is no error here, since each gets its own answer.

use bytes::Bytes;

use crate::field::Reader;
use crate::property::{Properties, Property};
use crate::reason::{Result, malformed, protocol_error};
use crate::topic::SHARE_PREFIX;
use crate::{Qos, Reason, Text, Version, Violation};

/// The most filters in one packet. An empty filter takes 16 times as much memory as it has bytes.
pub const FILTERS_MAX: usize = 16_384;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Subscribe {
    pub packet_id: u16,
    pub subscription_id: Option<u32>,
    /// Never empty.
    pub subscriptions: Vec<Subscription>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Subscription {
    pub filter: Text,
    pub qos: Qos,
    pub no_local: bool,
    pub retain_as_published: bool,
    pub retain_handling: RetainHandling,
}

/// When a SUBSCRIBE brings the retained messages.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum RetainHandling {
    #[default]
    Always = 0,
    /// Only if the session did not have the subscription.
    IfNew = 1,
    Never = 2,
}

impl RetainHandling {
    pub fn number(self) -> u8 {
        self as u8
    }

    pub fn from_number(number: u8) -> Option<Self> {
        match number {
            0 => Some(Self::Always),
            1 => Some(Self::IfNew),
            2 => Some(Self::Never),
            _ => None,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unsubscribe {
    pub packet_id: u16,
    /// Never empty.
    pub filters: Vec<Text>,
}

impl Subscribe {
    pub(crate) fn parse(version: Version, body: &Bytes) -> Result<Self> {
        let mut reader = Reader(body);
        let packet_id = reader.packet_id()?;
        let mut properties = Properties::new(reader.properties(version)?);
        let mut subscription_id = None;
        while let Some(property) = properties.read()? {
            match property {
                Property::SubscriptionId(id) => subscription_id = Some(id),
                Property::User(..) => {}
                _ => return Err(properties.misplaced("SUBSCRIBE")),
            }
        }
        let subscriptions = entries(reader, |reader| Subscription::parse(version, reader, body))?;
        Ok(Self {
            packet_id,
            subscription_id,
            subscriptions,
        })
    }
}

impl Subscription {
    fn parse(version: Version, reader: &mut Reader<'_>, body: &Bytes) -> Result<Self> {
        let (filter, options) = (reader.string()?, reader.u8()?);
        let reserved = if version == Version::V5 { 0xc0 } else { 0xfc };
        if options & reserved != 0 {
            return Err(malformed(
                "the reserved bits of subscription options must be 0",
            ));
        }
        let no_local = options & 0x04 != 0;
        if no_local && filter.starts_with(SHARE_PREFIX) {
            return Err(protocol_error(
                "a shared subscription must not set No Local",
            ));
        }
        Ok(Self {
            filter: Text::within(body, filter),
            qos: Qos::from_number(options & 3)
                .ok_or_else(|| protocol_error("the QoS must be 0, 1 or 2"))?,
            no_local,
            retain_as_published: options & 0x08 != 0,
            retain_handling: RetainHandling::from_number(options >> 4)
                .ok_or_else(|| protocol_error("retain handling must be 0, 1 or 2"))?,
        })
    }
}

impl Unsubscribe {
    pub(crate) fn parse(version: Version, body: &Bytes) -> Result<Self> {
        let mut reader = Reader(body);
        let packet_id = reader.packet_id()?;
        let mut properties = Properties::new(reader.properties(version)?);
        while let Some(property) = properties.read()? {
            if !matches!(property, Property::User(..)) {
                return Err(properties.misplaced("UNSUBSCRIBE"));
            }
        }
        let filters = entries(reader, |reader| Ok(Text::within(body, reader.string()?)))?;
        Ok(Self { packet_id, filters })
    }
}

fn entries<T>(
    mut reader: Reader<'_>,
    parse: impl Fn(&mut Reader<'_>) -> Result<T>,
) -> Result<Vec<T>> {
    if reader.is_empty() {
        return Err(protocol_error("the packet needs at least one topic filter"));
    }
    let mut entries = Vec::new();
    while !reader.is_empty() {
        if entries.len() == FILTERS_MAX {
            let text = format!("a packet has at most {FILTERS_MAX} topic filters; send several");
            return Err(Violation::new(Reason::QUOTA_EXCEEDED, text));
        }
        entries.push(parse(&mut reader)?);
    }
    Ok(entries)
}
