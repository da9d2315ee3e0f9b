//! One envelope from its three forms: plain JSON, and CloudEvents in structured and in binary mode.

use std::borrow::Cow;
use std::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::Deserialize;
use serde::de::{Deserializer, Error as _, MapAccess, Visitor};
use serde_json::value::RawValue;

use crate::Parts;
use crate::fault::{Fault, MALFORMED};
use crate::frame::{self, Frame};

const ATTRIBUTE_BYTES_MAX: usize = 1 << 10;
const MEMBERS_MAX: usize = 256;
const VERSIONS: [&str; 4] = [
    "contractVersion",
    "contractversion",
    "schemaversion",
    "specversion",
];
const STRUCTURED: &[u8] = b"application/cloudevents";
/// Kafka's binding, the two of AMQP 1.0, and that of HTTP, which SDKs use over AMQP 0-9-1.
const PREFIXES: [&str; 4] = ["ce_", "cloudEvents_", "cloudEvents:", "ce-"];

/// An absent attribute is empty.
#[derive(Debug, Default)]
pub(crate) struct Envelope<'a> {
    pub(crate) id: Cow<'a, str>,
    pub(crate) source: Cow<'a, str>,
    pub(crate) kind: Cow<'a, str>,
    pub(crate) subject: Cow<'a, str>,
    pub(crate) contract_version: Cow<'a, str>,
    pub(crate) occurred_at: Cow<'a, str>,
    /// The extension `schemaversion`.
    pub(crate) schema_version: Cow<'a, str>,
    pub(crate) data: Cow<'a, [u8]>,
    /// The header that frames `data`.
    pub(crate) schema_id: Option<&'a [u8]>,
}

/// The members of a JSON object, in the order of their names.
struct Members<'a>(Vec<(Cow<'a, str>, &'a RawValue)>);

#[derive(Deserialize)]
struct Text<'a>(#[serde(borrow)] Cow<'a, str>);

impl<'a> Envelope<'a> {
    pub(crate) fn read(parts: &'a Parts<'_>) -> Result<Self, Fault> {
        let content_type = parts
            .content_type
            .or_else(|| parts.header("content-type"))
            .unwrap_or_default();
        let is_structured = content_type
            .get(..STRUCTURED.len())
            .is_some_and(|start| start.eq_ignore_ascii_case(STRUCTURED));
        let body = parts.value.unwrap_or_default();
        if let Some(prefix) = cloud_event_prefix(parts).filter(|_| !is_structured) {
            let envelope = Self::of_cloud_event(|name| header(parts, prefix, name))?;
            return Ok(Self {
                data: body.into(),
                schema_id: parts.header(frame::VALUE_HEADER),
                ..envelope
            });
        }
        // A serializer may have framed the whole envelope. No JSON text begins as a frame does.
        let body = Frame::of(None, body).map_or(body, |frame| frame.payload());
        // The parser would check each name and each value of bytes for UTF-8 by itself.
        let parsed = match str::from_utf8(body) {
            Ok(text) => serde_json::from_str(text),
            Err(_) => serde_json::from_slice(body),
        };
        let members: Members<'_> = parsed
            .map_err(|error| malformed(format!("the body is not a JSON envelope: {error}")))?;
        let data = members
            .get("data")
            .map_or(&[][..], |data| data.get().as_bytes())
            .into();
        // Some SDKs send no content type, or that of the data.
        let names_itself =
            members.get("specversion").is_some() && members.get("contractVersion").is_none();
        if !is_structured && !names_itself {
            return Ok(Self {
                id: members.text("id")?,
                source: members.text("source")?,
                kind: members.text("type")?,
                subject: members.text("subject")?,
                contract_version: members.text("contractVersion")?,
                occurred_at: members.text("occurredAt")?,
                data,
                ..Self::default()
            });
        }
        let data = match members.get("data_base64") {
            Some(encoded) => {
                let decoded = serde_json::from_str(encoded.get())
                    .ok()
                    .and_then(|Text(text)| STANDARD.decode(&*text).ok());
                decoded
                    .filter(|_| data.is_empty())
                    .ok_or_else(|| malformed("data_base64 is not base64, or stands beside data"))?
                    .into()
            }
            None => data,
        };
        Ok(Self {
            data,
            ..Self::of_cloud_event(|name| members.text(name))?
        })
    }

    fn of_cloud_event(
        attribute: impl Fn(&str) -> Result<Cow<'a, str>, Fault>,
    ) -> Result<Self, Fault> {
        let own_version = attribute("contractversion")?;
        Ok(Self {
            id: attribute("id")?,
            source: attribute("source")?,
            kind: attribute("type")?,
            subject: attribute("subject")?,
            contract_version: if own_version.is_empty() {
                attribute("specversion")?
            } else {
                own_version
            },
            occurred_at: attribute("time")?,
            schema_version: attribute("schemaversion")?,
            ..Self::default()
        })
    }

    /// `data.schemaVersion`, if it is an integer.
    pub(crate) fn version_in_data(&self) -> Result<Option<i32>, Fault> {
        #[derive(Deserialize)]
        struct Data<'a> {
            #[serde(borrow, rename = "schemaVersion")]
            version: Option<&'a RawValue>,
        }
        if !self.data.trim_ascii_start().starts_with(b"{") {
            return Ok(None);
        }
        match serde_json::from_slice::<Data<'_>>(&self.data) {
            Ok(data) => Ok(data
                .version
                .and_then(|version| version.get().trim_end_matches(".0").parse().ok())),
            Err(error) if error.is_data() => Err(malformed("data names schemaVersion twice")),
            Err(_) => Ok(None),
        }
    }
}

/// The prefix of the headers that hold the attributes of a CloudEvent in binary mode.
pub fn cloud_event_prefix(parts: &Parts<'_>) -> Option<&'static str> {
    PREFIXES.into_iter().find(|prefix| {
        parts
            .headers
            .iter()
            .any(|(name, _)| name.strip_prefix(prefix.as_bytes()) == Some(b"specversion"))
    })
}

fn header<'a>(parts: &'a Parts<'_>, prefix: &str, name: &str) -> Result<Cow<'a, str>, Fault> {
    let mut values = parts
        .headers
        .iter()
        .filter(|(own, _)| own.strip_prefix(prefix.as_bytes()) == Some(name.as_bytes()));
    let value = values.next().map_or(&[][..], |(_, value)| value);
    if values.any(|(_, other)| **other != *value) {
        return Err(malformed(format!(
            "the header {prefix}{name} is there twice"
        )));
    }
    let text = str::from_utf8(value)
        .map_err(|_| malformed(format!("the header {prefix}{name} is not UTF-8")))?;
    bounded(name, text.into())
}

fn bounded<'a>(name: &str, text: Cow<'a, str>) -> Result<Cow<'a, str>, Fault> {
    if text.len() > ATTRIBUTE_BYTES_MAX {
        return Err(malformed(format!(
            "{name} has more than {ATTRIBUTE_BYTES_MAX} bytes"
        )));
    }
    Ok(text)
}

fn malformed(detail: impl Into<String>) -> Fault {
    let mut detail = detail.into();
    // A JSON error may quote the whole body.
    detail.truncate(detail.floor_char_boundary(300));
    Fault::new(MALFORMED, detail)
}

impl<'a> Members<'a> {
    fn get(&self, name: &str) -> Option<&'a RawValue> {
        self.0
            .iter()
            .find(|(own, _)| own == name)
            .map(|(_, value)| *value)
            .filter(|value| value.get() != "null")
    }

    /// Only a version may be a number. A value of another type counts as absent.
    fn text(&self, name: &str) -> Result<Cow<'a, str>, Fault> {
        let json = self.get(name).map_or("", RawValue::get);
        let text = match json.bytes().next() {
            Some(b'"') if !json.contains('\\') => json.trim_matches('"').into(),
            Some(b'"') => serde_json::from_str(json)
                .map(|Text(text)| text)
                .map_err(|error| malformed(format!("{name}: {error}")))?,
            Some(b'0'..=b'9') if VERSIONS.contains(&name) => json.into(),
            _ => Cow::default(),
        };
        bounded(name, text)
    }
}

impl<'de> Deserialize<'de> for Members<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(Self(Vec::with_capacity(8)))
    }
}

impl<'de> Visitor<'de> for Members<'de> {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Self, A::Error> {
        while let Some((Text(name), value)) = map.next_entry()? {
            // Parsers disagree on which of the two counts, so the consumer could read another id than the ledger.
            match self.0.binary_search_by(|(own, _)| own.cmp(&name)) {
                Ok(_) => {
                    return Err(A::Error::custom(format!(
                        "the member '{name}' is named twice"
                    )));
                }
                Err(_) if self.0.len() >= MEMBERS_MAX => {
                    return Err(A::Error::custom(format!("more than {MEMBERS_MAX} members")));
                }
                Err(index) => self.0.insert(index, (name, value)),
            }
        }
        Ok(self)
    }
}
