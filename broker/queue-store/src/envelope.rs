//! The value of a record's header [`NAME`]: a version byte, and everything of a message but its body.

use std::sync::Arc;

use amqp_wire::Properties;
use bytes::{BufMut, Bytes, BytesMut};
pub use model::batch::AMQP_ENVELOPE as NAME;

use crate::codec;
use crate::message::{ANNOTATIONS_BYTES_MAX, Message, Original, annotations_len};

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
    message
        .original
        .take_if(|of| of.metadata.len() > Original::BYTES_MAX);
    message
        .annotations
        .take_if(|all| annotations_len(all) > ANNOTATIONS_BYTES_MAX);
    if let Some(deaths) = &mut message.deaths {
        Arc::make_mut(deaths).shorten();
    }
    let properties = Properties::parse(message.properties.clone()).ok()?;
    Some((message, properties))
}

/// A producer's envelope without the parts that the broker vouches for: a `user_id` other than `user`, the death
/// history, by which a replay chooses its queue, and the original, which may name a user too. `None` if it has none of them.
/// The result is never longer.
pub fn without_foreign_user_and_deaths(envelope: &[u8], user: Option<&str>) -> Option<Bytes> {
    let (mut message, mut properties) = decode(Bytes::copy_from_slice(envelope))?;
    let foreign = properties
        .user_id
        .take_if(|named| Some(named.as_str()) != user);
    let had_metadata = message.has_protocol_metadata();
    message.drop_protocol_metadata();
    if message.deaths.take().is_none() && foreign.is_none() && !had_metadata {
        return None;
    }
    message.properties = properties.to_bytes();
    let mut revised = encode(&message);
    if revised.len() > envelope.len() {
        revised.clear();
    }
    Some(revised.freeze())
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    #[test]
    fn a_producer_keeps_only_its_own_user_and_no_deaths() {
        let properties = Properties {
            user_id: Some("ann".into()),
            ..Properties::default()
        };
        let mut message = Message {
            properties: properties.to_bytes(),
            ..Message::default()
        };
        let revised = |message: &Message, user| {
            let (message, properties) =
                decode(without_foreign_user_and_deaths(&encode(message), user)?).unwrap();
            Some((properties.user_id.is_some(), message.deaths.is_some()))
        };
        assert_eq!(revised(&message, Some("ann")), None);
        assert_eq!(revised(&message, Some("eve")), Some((false, false)));
        assert_eq!(revised(&message, None), Some((false, false)));
        message.deaths = crate::testing::with_everything().deaths;
        assert_eq!(revised(&message, Some("ann")), Some((true, false)));
    }
}
