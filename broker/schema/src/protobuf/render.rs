//! A payload in Protobuf's JSON mapping, with the schema's field names and with default values.

use prost_reflect::{DynamicMessage, SerializeOptions};

use super::Schema;
use crate::Mismatch;
use crate::render::{Text, failed};

/// A decoded message may take two hundred times its size in memory.
pub(super) const PAYLOAD_BYTES_MAX: usize = 256 << 10;

impl Schema {
    pub(crate) fn to_json(&self, payload: &[u8], path: &[usize]) -> Result<String, Mismatch> {
        if payload.len() > PAYLOAD_BYTES_MAX {
            return Err(failed(format!(
                "a Protobuf payload is decoded up to {PAYLOAD_BYTES_MAX} bytes"
            )));
        }
        let message =
            DynamicMessage::decode(self.check(payload, path)?, payload).map_err(failed)?;
        let options = SerializeOptions::new()
            .use_proto_field_name(true)
            .skip_default_fields(false)
            .stringify_64_bit_integers(false);
        let mut text = Text::default();
        message
            .serialize_with_options(&mut text.serializer(), &options)
            .map_err(failed)?;
        text.finish()
    }
}
