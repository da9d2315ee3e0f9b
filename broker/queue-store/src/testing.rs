//! Messages for tests.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use bytes::Bytes;

use crate::message::{Death, Deaths, Message, Reason};
use crate::pack::Packed;

pub fn text(message: &Packed) -> String {
    String::from_utf8(message.open().1.to_vec()).unwrap()
}

pub fn message(body: &str) -> Message {
    Message {
        exchange: "".into(),
        routing_key: "key".into(),
        body: Bytes::copy_from_slice(body.as_bytes()),
        persistent: true,
        ..Message::default()
    }
}

pub fn transient(body: &str) -> Message {
    Message {
        persistent: false,
        ..message(body)
    }
}

/// A message with every optional field set.
pub fn with_everything() -> Message {
    let death = Death {
        queue: "work".into(),
        reason: Reason::Expired,
        count: 2,
        time_ms: 7,
        exchange: "in".into(),
        routing_keys: vec!["clé".into()],
        original_expiration: Some(5),
    };
    Message {
        exchange: "événements".into(),
        routing_key: "clé".into(),
        expiration: Some(300),
        priority: Some(4),
        delay_ms: Some(9),
        blind_copies: Some(["hidden".into()].into()),
        deaths: Some(Arc::new(Deaths {
            entries: vec![death],
            first: ("work".into(), Some(Reason::Expired), "in".into()),
        })),
        ..message("body")
    }
}
