//! MQTT 3.1, 3.1.1 and 5 between bytes and meaning, on the server's side: what a client sends
//! ([`decode_connect`], [`decode`]), what a server answers ([`Encoder`], [`PublishHead`]), and
//! topics ([`topic`]).
//!
//! Nothing here opens a socket, reads a clock or knows a session. Input is hostile: every length is
//! checked against the bytes that are really there before anything is allocated for it, and no input
//! makes it panic (`fuzz/` tries). The decoders enforce every rule that one packet can break alone.
//! Rules that need the state of a connection are the caller's.
#![forbid(unsafe_code)]
#![cfg_attr(
    not(test),
    deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)
)]

mod conn_ack;
mod connect;
mod encoder;
mod field;
mod forwarded;
mod header;
mod level;
mod metadata;
mod packet;
mod property;
mod publish;
mod reason;
mod subscribe;
mod text;
pub mod topic;

pub use conn_ack::ConnAck;
pub use connect::{Connect, Will, announced_version, decode_connect};
pub use encoder::{AckKind, Encoder, REASON_STRING_BYTES_MAX};
pub use forwarded::Forwarded;
pub use header::{PACKET_BYTES_MAX, is_publish};
pub use level::{Qos, Version};
pub use metadata::Metadata;
pub use packet::{Ack, Auth, Disconnect, Packet, decode};
pub use publish::{Publish, PublishHead};
pub use reason::{Reason, Violation};
pub use subscribe::{FILTERS_MAX, RetainHandling, Subscribe, Subscription, Unsubscribe};
pub use text::Text;

#[cfg(test)]
mod hostile;
#[cfg(test)]
mod vectors;
