//! A payload from Protobuf's JSON mapping.

use prost_reflect::{DynamicMessage, MessageDescriptor};
use protox::prost::Message as _;

use super::Schema;
use super::render::PAYLOAD_BYTES_MAX;
use crate::Mismatch;
use crate::render::failed;

impl Schema {
    pub(crate) fn encode(&self, json: &str, path: &[usize]) -> Result<Vec<u8>, Mismatch> {
        if json.len() > PAYLOAD_BYTES_MAX {
            return Err(failed(format!(
                "JSON is encoded as Protobuf up to {PAYLOAD_BYTES_MAX} bytes"
            )));
        }
        let descriptor = self
            .messages_at(path)
            .next()
            .ok_or_else(|| failed("the schema has no message"))?;
        let mut text = serde_json::Deserializer::from_str(json);
        let message = DynamicMessage::deserialize(descriptor, &mut text).map_err(failed)?;
        text.end().map_err(failed)?;
        let payload = message.encode_to_vec();
        // The mapping does not ask for required fields.
        self.check(&payload, path)?;
        Ok(payload)
    }

    pub(crate) fn message_path(&self, name: &str) -> Option<Vec<usize>> {
        let full_name = format!("{}.{name}", self.0.package_name());
        let pool = self.0.parent_pool();
        let message = pool
            .get_message_by_name(name)
            .or_else(|| pool.get_message_by_name(&full_name));
        let message =
            message.filter(|message| message.parent_file() == self.0 && !message.is_map_entry())?;
        Some(indexes(&message))
    }
}

/// A descriptor's path alternates between a field number and an index.
fn indexes(message: &MessageDescriptor) -> Vec<usize> {
    let indexes = message.path().iter().skip(1).step_by(2);
    indexes.map(|index| index.unsigned_abs() as usize).collect()
}
