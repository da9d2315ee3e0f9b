//! The sections of a message (section 3.2), found in place.
//!
//! A broker stores a message as a payload and a *skeleton*. The payload is the content of the data sections, or else the
//! encoded body with the footer. The skeleton is the rest from the message annotations on, byte for byte.

mod properties;

use std::ops::Range;

use bytes::{BufMut as _, Bytes, BytesMut};

pub use properties::{Header, Properties};

use crate::value::{self, take};
use crate::{Invalid, Items, Value};

const HEADER: u8 = 0x70;
const DELIVERY_ANNOTATIONS: u8 = 0x71;
pub const ANNOTATIONS: u8 = 0x72;
const PROPERTIES: u8 = 0x73;
pub const APPLICATION_PROPERTIES: u8 = 0x74;
pub const DATA: u8 = 0x75;
const SEQUENCE: u8 = 0x76;
pub const VALUE: u8 = 0x77;
const FOOTER: u8 = 0x78;

const NAMES: [(u64, &str); 9] = [
    (0x70, "amqp:header:list"),
    (0x71, "amqp:delivery-annotations:map"),
    (0x72, "amqp:message-annotations:map"),
    (0x73, "amqp:properties:list"),
    (0x74, "amqp:application-properties:map"),
    (0x75, "amqp:data:binary"),
    (0x76, "amqp:amqp-sequence:list"),
    (0x77, "amqp:amqp-value:*"),
    (0x78, "amqp:footer:map"),
];

/// Bytes of one section that is not the body. Such a section is checked in depth.
const METADATA_BYTES_MAX: usize = 128 << 10;

#[derive(Clone, Debug, Default)]
pub struct Sections<'a> {
    pub header: Option<Header>,
    pub annotations: Items<'a>,
    pub properties: Properties<'a>,
    pub application_properties: Items<'a>,
    bytes: &'a [u8],
    skeleton_at: usize,
    bare_at: usize,
    /// Without the footer.
    body: Range<usize>,
    /// The content of the first data section.
    first_data: Range<usize>,
    data_sections: usize,
    data_bytes: usize,
}

impl<'a> Sections<'a> {
    /// Reads a whole message. An encoded body is not looked into.
    pub fn parse(bytes: &'a [u8]) -> Result<Self, Invalid> {
        let sections = Self::walk(bytes, true)?;
        match sections.body.is_empty() {
            true => Err(Invalid::NoBody),
            false => Ok(sections),
        }
    }

    /// Reads a stored message. It fails unless the skeleton and the payload make up a whole one.
    pub fn parse_skeleton(skeleton: &'a [u8], payload: &[u8]) -> Result<Self, Invalid> {
        let sections = Self::walk(skeleton, false)?;
        let fits = match sections.has_data() {
            true => sections.data_bytes == payload.len(),
            false => sections.body.start == skeleton.len() && is_encoded_body(payload),
        };
        fits.then_some(sections).ok_or(Invalid::NoBody)
    }

    /// Reads sections that end before the body.
    pub fn parse_metadata(bytes: &'a [u8]) -> Result<Self, Invalid> {
        Self::walk(bytes, false)
    }

    /// Whether the body consists of data sections.
    pub fn has_data(&self) -> bool {
        self.data_sections > 0
    }

    /// The skeleton and the payload of a whole message. `whole` holds the parsed bytes. Mostly nothing is copied.
    pub fn split(&self, whole: &Bytes) -> (Bytes, Bytes) {
        let cut = |at: usize| (whole.slice(self.skeleton_at..at), whole.slice(at..));
        if !self.has_data() {
            return cut(self.body.start);
        }
        if self.first_data.end == whole.len() {
            return cut(self.first_data.start);
        }
        let mut skeleton = BytesMut::from(self.part(self.skeleton_at..self.body.start));
        let mut payload = BytesMut::with_capacity(self.data_bytes);
        let mut rest = self.part(self.body.clone());
        while let Some((head, bytes)) = data_head(&mut rest) {
            skeleton.put_slice(head);
            payload.put_slice(take(&mut rest, bytes).unwrap_or_default());
        }
        skeleton.put_slice(self.part(self.body.end..self.bytes.len()));
        (skeleton.freeze(), payload.freeze())
    }

    /// Appends the bare message and the footer of a stored message, as they were published.
    pub fn write_bare(&self, payload: &[u8], out: &mut BytesMut) {
        self.write_bare_with(payload, out, |out, part| out.put_slice(part));
    }

    /// As [`Self::write_bare`], but `put` appends each part of the payload.
    #[inline]
    pub fn write_bare_with(
        &self,
        mut payload: &[u8],
        out: &mut BytesMut,
        mut put: impl FnMut(&mut BytesMut, &[u8]),
    ) {
        if self.data_sections > 1 || self.body.end < self.bytes.len() {
            out.put_slice(self.part(self.bare_at..self.body.start));
            let mut rest = self.part(self.body.clone());
            while let Some((head, bytes)) = data_head(&mut rest) {
                out.put_slice(head);
                put(out, take(&mut payload, bytes).unwrap_or_default());
            }
            out.put_slice(self.part(self.body.end..self.bytes.len()));
        } else {
            out.put_slice(self.part(self.bare_at..self.bytes.len()));
            put(out, payload);
        }
    }

    fn part(&self, range: Range<usize>) -> &'a [u8] {
        self.bytes.get(range).unwrap_or_default()
    }

    /// `has_contents` is false for a skeleton, whose data sections end with their size.
    fn walk(bytes: &'a [u8], has_contents: bool) -> Result<Self, Invalid> {
        let mut found = Self {
            bytes,
            ..Self::default()
        };
        let (mut rest, mut last) = (bytes, 0);
        while !rest.is_empty() {
            let code = section_code(rest)?;
            let is_second_body = (DATA..=VALUE).contains(&last) && code < FOOTER;
            let repeats = code == last && matches!(code, DATA | SEQUENCE);
            if !repeats && (code <= last || is_second_body) {
                return Err(Invalid::SectionOrder);
            }
            last = code;
            match code {
                DATA => found.take_data(&mut rest, has_contents)?,
                SEQUENCE | VALUE => drop(value::read(&mut rest)?),
                _ => found.take_metadata(code, &mut rest)?,
            }
            let end = bytes.len() - rest.len();
            for (before, at) in [
                (ANNOTATIONS, &mut found.skeleton_at),
                (PROPERTIES, &mut found.bare_at),
                (DATA, &mut found.body.start),
                (FOOTER, &mut found.body.end),
            ] {
                if code < before {
                    *at = end;
                }
            }
        }
        Ok(found)
    }

    fn take_data(&mut self, rest: &mut &'a [u8], has_contents: bool) -> Result<(), Invalid> {
        let (_, bytes) = data_head(rest).ok_or(Invalid::Expected("a binary in a data section"))?;
        let at = self.bytes.len() - rest.len();
        if has_contents {
            take(rest, bytes)?;
        }
        if self.data_sections == 0 {
            self.first_data = at..at.saturating_add(bytes);
        }
        self.data_sections += 1;
        self.data_bytes = self.data_bytes.saturating_add(bytes);
        Ok(())
    }

    fn take_metadata(&mut self, code: u8, rest: &mut &'a [u8]) -> Result<(), Invalid> {
        const WHAT: &str = "a list in a header or in properties, and a map in other sections";
        if rest.len() > METADATA_BYTES_MAX {
            let mut after = *rest;
            value::read(&mut after)?;
            if rest.len() - after.len() > METADATA_BYTES_MAX {
                return Err(Invalid::Expected(
                    "at most 128 KiB in a section that is not the body",
                ));
            }
        }
        let Value::Described(section) = value::read_checked(rest)? else {
            return Err(Invalid::Expected(WHAT));
        };
        match (code, section.value()) {
            (HEADER, Value::List(fields)) => self.header = Some(Header::read(fields)?),
            (PROPERTIES, Value::List(fields)) => self.properties = Properties::read(fields)?,
            (ANNOTATIONS, Value::Map(entries)) => self.annotations = entries,
            (APPLICATION_PROPERTIES, Value::Map(entries)) => self.application_properties = entries,
            (DELIVERY_ANNOTATIONS | FOOTER, Value::Map(_)) | (_, Value::Null) => {}
            _ => return Err(Invalid::Expected(WHAT)),
        }
        Ok(())
    }
}

/// The properties and the checked `amqp-value` of a management request. RabbitMQ's Python client puts a null body first, so
/// the sections may come in any order.
pub fn request(mut bytes: &[u8]) -> Result<(Properties<'_>, Value<'_>), Invalid> {
    let (mut sections, mut body) = (Sections::default(), Value::Null);
    while !bytes.is_empty() {
        match section_code(bytes)? {
            DATA | SEQUENCE => return Err(Invalid::Expected("an amqp-value as the body")),
            VALUE => {
                if let Value::Described(section) = value::read_checked(&mut bytes)? {
                    body = section.value();
                }
            }
            code => sections.take_metadata(code, &mut bytes)?,
        }
    }
    Ok((sections.properties, body))
}

/// Appends a data section up to its content, which has `len` bytes.
#[inline]
pub fn write_data_head(out: &mut BytesMut, len: usize) {
    match u8::try_from(len) {
        Ok(len) => out.put_slice(&[0x00, 0x53, DATA, 0xa0, len]),
        Err(_) => {
            out.put_slice(&[0x00, 0x53, DATA, 0xb0]);
            out.put_u32(crate::writer::length(len));
        }
    }
}

/// Whether `payload` is a body in its encoding, perhaps with a footer.
pub fn is_encoded_body(payload: &[u8]) -> bool {
    Sections::parse(payload).is_ok_and(|sections| sections.body.start == 0)
}

fn section_code(mut section: &[u8]) -> Result<u8, Invalid> {
    let is_described = take(&mut section, 1)? == [0];
    let code = match is_described {
        true => value::descriptor(&mut section)?.code(&NAMES),
        false => None,
    };
    let code = code.and_then(|code| u8::try_from(code).ok());
    code.filter(|code| (HEADER..=FOOTER).contains(code))
        .ok_or(Invalid::Expected("a message section"))
}

/// Takes a data section up to its content, and says how long that is.
fn data_head<'a>(input: &mut &'a [u8]) -> Option<(&'a [u8], usize)> {
    let mut rest = input.get(1..)?;
    value::descriptor(&mut rest).ok()?;
    let code = *rest
        .split_off_first()
        .filter(|code| matches!(code, 0xa0 | 0xb0))?;
    let bytes = value::size(code, &mut rest).ok()?;
    Some((take(input, input.len() - rest.len()).ok()?, bytes as usize))
}

#[cfg(test)]
mod tests;
