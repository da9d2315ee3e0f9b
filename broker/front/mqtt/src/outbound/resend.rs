//! A delivery that the session's queue would not resend, as a lasting session stores it. Needs level 11.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use bytes::BytesMut;
use serde::{Deserialize, Serialize};

use crate::message::Message;
use crate::subscriptions::{DeliveryOptions, Subscription};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Resend {
    pub(crate) id: u16,
    /// Its QoS is that of the delivery.
    pub(crate) subscription: Subscription,
    pub(crate) retain: bool,
    pub(crate) topic: String,
    /// A hash that identifies the message on every broker.
    pub(crate) mark: u64,
    /// `None` for a retained message, which is looked up again.
    pub(crate) copy: Option<Copied>,
}

/// A message from the queue of a group, in Base64.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Copied {
    metadata: String,
    payload: String,
}

impl Resend {
    pub(crate) fn options(&self) -> DeliveryOptions {
        DeliveryOptions {
            qos: self.subscription.qos(),
            retain: self.retain,
            ids: self.subscription.id.into_iter().collect(),
        }
    }
}

impl Copied {
    pub(crate) fn of(message: &Message) -> Self {
        let mut metadata = BytesMut::new();
        message.put_metadata(&mut metadata);
        Self {
            metadata: BASE64_STANDARD.encode(metadata),
            payload: BASE64_STANDARD.encode(&message.payload),
        }
    }

    pub(crate) fn message(&self, topic: &str) -> Option<Message> {
        let metadata = BASE64_STANDARD.decode(&self.metadata).ok()?;
        Some(Message {
            topic: topic.to_owned(),
            payload: BASE64_STANDARD.decode(&self.payload).ok()?.into(),
            ..Message::of_metadata(&metadata.into())?
        })
    }

    pub(super) fn bytes(&self) -> usize {
        self.metadata.len() + self.payload.len()
    }
}
