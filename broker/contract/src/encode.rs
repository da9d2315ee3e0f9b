//! Writes JSON as a registry's serializer would: the schema's id, then the payload.

use std::sync::Arc;

use machine::metadata::registry::Registry;
use model::schema::Format;

use crate::Checks;
use crate::schemas::{self, Parsed};

/// Encodes by one version of a subject.
pub struct Encoder {
    parsed: Arc<Parsed>,
    /// Of a Protobuf message.
    path: Vec<usize>,
    prefix: Vec<u8>,
}

impl Checks {
    /// Without `version`, the newest. Without `message`, the first of a Protobuf file.
    ///
    /// # Errors
    /// A sentence about the part that the registry lacks.
    pub fn encoder(
        &self,
        registry: &Registry,
        subject: &str,
        version: Option<i32>,
        message: Option<&str>,
    ) -> Result<Encoder, String> {
        let missing = || match version {
            Some(number) => {
                format!("the subject '{subject}' has no version {number}; see millrace schema list")
            }
            None => format!(
                "the registry has no subject '{subject}'; register a schema, or name another subject"
            ),
        };
        let mut live = registry.numbers(subject, false);
        let number = live
            .rfind(|number| version.is_none_or(|version| version == *number))
            .ok_or_else(missing)?;
        let id = registry.version(subject, number).ok_or_else(missing)?.id;
        let stored = schemas::at_version(registry, subject, number).ok_or_else(missing)?;
        let parsed = self
            .0
            .schemas
            .get(registry, stored)
            .map_err(|fault| fault.detail)?;
        let path = match message {
            Some(name) => parsed.schema.message_path(name).ok_or_else(|| {
                format!("version {number} of '{subject}' has no Protobuf message '{name}'")
            })?,
            None => Vec::new(),
        };
        let mut prefix = vec![0];
        prefix.extend(id.to_be_bytes());
        if parsed.format == Format::Protobuf {
            push_indexes(&mut prefix, &path);
        }
        Ok(Encoder {
            parsed,
            path,
            prefix,
        })
    }
}

impl Encoder {
    /// # Errors
    /// The place where the text is no value of the schema, and the reason.
    pub fn encode(&self, json: &str) -> Result<Vec<u8>, String> {
        let payload = self
            .parsed
            .schema
            .encode(json, &self.path)
            .map_err(|mismatch| mismatch.to_string())?;
        if self.parsed.format == Format::Json {
            self.parsed
                .check(&payload, &self.path)
                .map_err(|fault| fault.detail)?;
        }
        Ok([&self.prefix[..], &payload].concat())
    }
}

/// The count and the indexes, as zigzag numbers. Serializers write the first message as an empty path.
fn push_indexes(out: &mut Vec<u8>, path: &[usize]) {
    let path = if path == [0] { &[] } else { path };
    for number in [path.len()].iter().chain(path) {
        let mut zigzag = number << 1;
        while zigzag >= 0x80 {
            out.push(zigzag as u8 | 0x80);
            zigzag >>= 7;
        }
        out.push(zigzag as u8);
    }
}
