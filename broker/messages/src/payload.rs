//! Bytes as the admin API carries them.

use api::admin::{ErrorBody, Payload};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;

use crate::error;

pub(crate) fn bytes(field: &str, payload: Option<Payload>) -> Result<Option<Bytes>, ErrorBody> {
    match payload {
        None => Ok(None),
        Some(Payload::Text(text)) => Ok(Some(text.into())),
        Some(Payload::Base64(encoded)) => match STANDARD.decode(encoded) {
            Ok(bytes) => Ok(Some(bytes.into())),
            Err(invalid) => Err(error::invalid(field, format!("not base64: {invalid}"))),
        },
    }
}

/// Cuts the parts of one message to a size.
pub(crate) struct Cutter {
    pub(crate) bytes_max: usize,
    pub(crate) has_cut: bool,
    /// Of all parts so far.
    pub(crate) kept_bytes: usize,
}

impl Cutter {
    pub(crate) fn text(&mut self, text: &str) -> String {
        let kept = text.split_at(text.floor_char_boundary(self.bytes_max)).0;
        self.count(kept.len(), text.len());
        kept.to_owned()
    }

    pub(crate) fn payload(&mut self, bytes: &[u8]) -> Payload {
        if let Ok(text) = str::from_utf8(bytes) {
            return Payload::Text(self.text(text));
        }
        let kept = bytes.get(..self.bytes_max).unwrap_or(bytes);
        self.count(kept.len(), bytes.len());
        Payload::Base64(STANDARD.encode(kept))
    }

    fn count(&mut self, kept: usize, whole: usize) {
        self.has_cut |= kept < whole;
        self.kept_bytes += size_of::<Payload>() + kept;
    }
}
