//! Keys and values of internal topics. As in Kafka, an int16 precedes each: the type of a key, or the version of a value.

use bytes::{Buf, Bytes};
use kafka_wire::{EncodeError, Message, Writer};

use super::Unreadable;

/// # Errors
/// A field is too long for its encoding.
pub fn encode(prefix: i16, message: &impl Message, version: i16) -> Result<Bytes, EncodeError> {
    let mut writer = Writer::new();
    writer.int16(prefix);
    message.encode(&mut writer, version);
    writer.finish_bytes()
}

/// Reads a message whose prefix is its version.
///
/// # Errors
/// The version is not known, or the message is malformed.
pub fn decode<M: Message>(mut bytes: Bytes) -> Result<M, Unreadable> {
    let version = bytes.try_get_i16()?;
    if !M::VERSIONS.contains(version) {
        return Err(format!("record type or version {version} is not known").into());
    }
    Ok(M::from_bytes(bytes, version)?)
}
