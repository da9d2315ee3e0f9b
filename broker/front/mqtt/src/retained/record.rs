//! A retained message as a record.
//!
//! ```text
//! key:   scope | NUL | topic
//! value: version | length of the metadata: u32 | the metadata of the message's original | payload
//! ```

use bytes::{Buf as _, BufMut as _, Bytes, BytesMut};

use crate::message::Message;

const VERSION: u8 = 1;
const HEAD_BYTES: usize = 5;

pub(super) fn key(scope: &str, topic: &str) -> String {
    format!("{scope}\0{topic}")
}

/// The scope and the topic. A topic has no NUL.
pub(super) fn split_key(key: &[u8]) -> Option<(&str, &str)> {
    str::from_utf8(key).ok()?.rsplit_once('\0')
}

/// The record's value. It is empty for a message that deletes the retained message of its topic.
pub(super) fn value(message: &Message) -> Bytes {
    if message.payload.is_empty() {
        return Bytes::new();
    }
    let mut metadata = BytesMut::new();
    message.put_metadata(&mut metadata);
    let mut value = BytesMut::with_capacity(HEAD_BYTES + metadata.len() + message.payload.len());
    value.put_u8(VERSION);
    value.put_u32(u32::try_from(metadata.len()).unwrap_or(u32::MAX));
    value.put_slice(&metadata);
    value.put_slice(&message.payload);
    value.freeze()
}

pub(super) fn message(topic: String, mut value: Bytes) -> Option<Message> {
    (value.try_get_u8().ok()? == VERSION).then_some(())?;
    let len = usize::try_from(value.try_get_u32().ok()?)
        .ok()
        .filter(|len| *len <= value.len())?;
    let message = Message::of_metadata(&value.split_to(len))?;
    Some(Message {
        topic,
        payload: value,
        ..message
    })
}
