//! Moves messages between AMQP 0-9-1 brokers: shovels, federation and RabbitMQ links.
//!
//! All three use one [`client`] and one pump ([`transfer`]). A message is acknowledged at its source only after its
//! destination has confirmed it.
//!
//! ```text
//! parameters, policies -> catalog -> supervisor -> shovel | federation -.
//! links ------------------------------------------> link ---------------+-> transfer -> client
//! ```
#![forbid(unsafe_code)]
#![cfg_attr(
    not(test),
    deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)
)]

mod catalog;
pub mod client;
mod demand;
mod federation;
mod headers;
mod link;
pub mod parameter;
pub mod placement;
mod question;
mod service;
mod shovel;
mod supervisor;
mod task;
pub mod transfer;

pub use catalog::{Key, Subject};
pub use demand::Demand;
pub use link::{Definitions, RabbitLinks};
pub use service::{Parts, Refused, Shovels, Status};
