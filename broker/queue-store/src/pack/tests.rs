#![allow(clippy::unwrap_used)]

use super::*;
use crate::testing::{message, with_everything};

#[test]
fn each_message_comes_out_as_it_went_in() {
    let messages = [message("a"), with_everything(), Message::default()];
    let mut packer = Packer::default();
    for message in &messages {
        packer.push(message);
    }
    let pack = packer.seal().unwrap();
    assert_eq!(pack.len(), messages.len());
    for (packed, message) in pack.iter().zip(&messages) {
        assert_eq!(packed.unpack(), *message);
        let (head, body) = packed.open();
        assert_eq!(
            (head.exchange(), head.routing_key(), head.properties, body),
            (
                &*message.exchange,
                &*message.routing_key,
                &*message.properties,
                &*message.body
            )
        );
    }
    assert!(packer.seal().is_none());
}
