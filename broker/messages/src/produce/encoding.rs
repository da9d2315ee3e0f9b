//! Encodes the keys and the bodies of a request by their schemas.

use api::admin::{ErrorBody, Produce, SchemaChoice};
use broker_contract::{Checks, Encoder};
use bytes::Bytes;
use machine::metadata::image::Image;
use model::batch::Record;

use crate::error;
use crate::search::subject_of;

#[derive(Default)]
pub(super) struct Encoding {
    key: Option<Encoder>,
    body: Option<Encoder>,
    /// The defaults of a schema can make a record far larger than its JSON.
    encoded_bytes: usize,
}

impl Encoding {
    pub(super) fn new(
        checks: &Checks,
        image: &Image,
        topic: &str,
        key: Option<SchemaChoice>,
        body: Option<SchemaChoice>,
    ) -> Result<Self, ErrorBody> {
        let encoder = |field, default: String, choice: SchemaChoice| {
            let subject = choice.subject.unwrap_or(default);
            let found = checks.encoder(
                &image.registry,
                &subject,
                choice.version,
                choice.message.as_deref(),
            );
            found.map_err(|why| error::invalid(field, why))
        };
        let configured = Some(subject_of(image, topic)).filter(|subject| !subject.is_empty());
        let of_bodies = configured.unwrap_or_else(|| format!("{topic}-value"));
        Ok(Self {
            key: key
                .map(|choice| encoder("key", format!("{topic}-key"), choice))
                .transpose()?,
            body: body
                .map(|choice| encoder("body", of_bodies, choice))
                .transpose()?,
            encoded_bytes: 0,
        })
    }

    pub(super) fn apply(&mut self, record: &mut Record) -> Result<(), ErrorBody> {
        if let Some((encoder, key)) = self.key.as_ref().zip(record.key.as_mut()) {
            let text = text("key", key)?;
            // A key that is a string needs no quotes.
            let quoted = |why: String| {
                encoder
                    .encode(&serde_json::Value::from(text).to_string())
                    .map_err(|_| why)
            };
            *key = encoder
                .encode(text)
                .or_else(quoted)
                .map_err(|why| error::invalid("key", why))?
                .into();
            self.encoded_bytes += key.len();
        }
        if let Some((encoder, body)) = self.body.as_ref().zip(record.value.as_mut()) {
            *body = encoder
                .encode(text("body", body)?)
                .map_err(|why| error::invalid("body", why))?
                .into();
            self.encoded_bytes += body.len();
        }
        if self.encoded_bytes > Produce::BYTES_MAX {
            return Err(error::invalid(
                "body",
                format!(
                    "the encoded records have more than {} bytes; send fewer at once",
                    Produce::BYTES_MAX
                ),
            ));
        }
        Ok(())
    }
}

fn text<'a>(field: &str, bytes: &'a Bytes) -> Result<&'a str, ErrorBody> {
    let text = str::from_utf8(bytes)
        .map_err(|_| error::invalid(field, "a schema encodes JSON, and this is not UTF-8"))?;
    Ok(text.trim_start_matches('\u{feff}'))
}
