//! The value of a record's header [`NAME`]: a version byte, and everything of a message but its body.

use std::sync::Arc;

use amqp_wire::Properties;
use bytes::{BufMut, Bytes, BytesMut};
pub use model::batch::AMQP_ENVELOPE as NAME;

use crate::codec;
use crate::message::Message;

const VERSION: u8 = 1;
/// Bytes of properties that a record may claim to have been published with: those of the largest frame.
const PROPERTIES_BYTES_MAX: usize = 128 << 10;

pub fn encode(message: &Message) -> BytesMut {
    let mut envelope = BytesMut::new();
    envelope.put_u8(VERSION);
    codec::message::put_envelope(&mut envelope, message);
    envelope
}

/// Ignores the bytes behind the envelope. `None` when another build or a client wrote it.
pub fn decode(mut bytes: Bytes) -> Option<(Message, Properties)> {
    if codec::byte(&mut bytes).ok()? != VERSION {
        return None;
    }
    let mut message = codec::message::envelope(&mut bytes).ok()?;
    if message.properties.len() > PROPERTIES_BYTES_MAX {
        return None;
    }
    // Any producer of the topic can have written them.
    if let Some(deaths) = &mut message.deaths {
        Arc::make_mut(deaths).shorten();
    }
    let properties = Properties::parse(message.properties.clone()).ok()?;
    Some((message, properties))
}

/// A producer's envelope without a `user_id` that the producer may not claim. `None` if it has no such property.
/// The result is never longer.
pub fn without_foreign_user(envelope: &[u8], may_claim: impl Fn(&str) -> bool) -> Option<Bytes> {
    let (mut message, mut properties) = decode(Bytes::copy_from_slice(envelope))?;
    properties
        .user_id
        .take_if(|user| !may_claim(user.as_str()))?;
    message.properties = properties.to_bytes();
    let mut revised = encode(&message);
    if revised.len() > envelope.len() {
        revised.clear();
    }
    Some(revised.freeze())
}
