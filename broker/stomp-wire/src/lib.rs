//! STOMP 1.0 to 1.2 between bytes and meaning: frames, versions, heart-beats and RabbitMQ's destinations.
//!
//! No IO and no clock. Every frame is bounded by [`Limits`], and no input makes the decoder panic (`fuzz/` tries).
#![forbid(unsafe_code)]

mod decoder;
pub mod destination;
mod encoder;
mod frame;
mod negotiation;

pub use decoder::{Decoder, Limits, Malformed};
pub use destination::Destination;
pub use encoder::Encoder;
pub use frame::{Command, Frame};
pub use negotiation::{HeartBeats, Version};
