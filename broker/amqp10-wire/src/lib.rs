//! AMQP 1.0 between bytes and meaning: types, frames, performatives, message sections, flow control and filter expressions.
//!
//! Nothing here opens a socket, reads a clock or knows a queue. Input is hostile. A decoded [`Value`] borrows its bytes,
//! so no length or count allocates. Values nest at most [`value::DEPTH_MAX`] deep, and no input causes a panic (`fuzz/` tries).
#![forbid(unsafe_code)]
#![cfg_attr(
    not(test),
    deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)
)]

pub mod address;
pub mod error;
mod fields;
pub mod filter;
pub mod flow;
pub mod frame;
pub mod message;
pub mod performative;
pub mod sasl;
pub mod value;
mod writer;

pub use error::{Condition, Error, Invalid};
pub use value::{Descriptor, Items, Value};
pub use writer::Writer;

// The properties that the tests share with `fuzz/` name this crate.
#[cfg(test)]
extern crate self as amqp10_wire;
#[cfg(test)]
mod hostile;
