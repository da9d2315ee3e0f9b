//! The properties of a message that a server passes on unaltered.

use bytes::BytesMut;

use crate::property::{self, Properties, Property, Writer};
use crate::reason::Result;
use crate::topic;

/// The meaning of [`Publish::forwarded`](crate::Publish::forwarded), for other protocols. Between
/// MQTT clients the encoded list is enough.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Forwarded<'a> {
    /// The payload format indicator. Nobody has checked the payload against it.
    pub is_utf8: bool,
    pub content_type: Option<&'a str>,
    pub response_topic: Option<&'a str>,
    pub correlation_data: Option<&'a [u8]>,
    /// In order. A name may repeat.
    pub user: Vec<(&'a str, &'a str)>,
}

impl<'a> Forwarded<'a> {
    /// `list` has no length in front.
    pub fn parse(list: &'a [u8]) -> Result<Self> {
        let mut all = Self::default();
        let mut properties = Properties::new(list);
        while let Some(property) = properties.read()? {
            match property {
                Property::IsUtf8(is_utf8) => all.is_utf8 = is_utf8,
                Property::ContentType(text) => all.content_type = Some(text),
                Property::ResponseTopic(name) => all.response_topic = Some(name),
                Property::CorrelationData(data) => all.correlation_data = Some(data),
                Property::User(name, value) => all.user.push((name, value)),
                _ => return Err(properties.misplaced("forwarded properties")),
            }
        }
        Ok(all)
    }

    /// Whether [`parse`](Self::parse) accepts `list`. A valid list costs no allocation.
    pub fn is_valid(list: &[u8]) -> bool {
        let mut properties = Properties::new(list);
        loop {
            match properties.read() {
                Ok(Some(property)) if property.is_forwarded() => {}
                Ok(None) => return true,
                _ => return false,
            }
        }
    }

    /// Appends a valid list without its length. It leaves out what MQTT cannot carry: a value over
    /// 65,535 bytes, a string with NUL, and a response topic that is no topic name.
    pub fn write(&self, out: &mut BytesMut) {
        let response_topic = self
            .response_topic
            .filter(|name| topic::check_name(name).is_ok());
        let mut writer = Writer(out);
        writer.number(property::PAYLOAD_FORMAT, self.is_utf8.then_some([1]));
        writer.string(property::CONTENT_TYPE, self.content_type);
        writer.string(property::RESPONSE_TOPIC, response_topic);
        writer.binary(property::CORRELATION_DATA, self.correlation_data);
        writer.user(&self.user);
    }
}

#[cfg(test)]
mod tests;
