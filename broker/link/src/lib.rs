//! The controller of links, for every kind of source. `mirror` has the source for Kafka, and `shovel` the one for RabbitMQ.
//!
//! ```text
//! admin API -> LinkKind, on any broker => the controller's broker: Source::status, and the actions
//! while this broker is the controller: one task for each link -> Source::follow
//! ```
//!
//! A [`Source`] observes and decides. This crate knows no client protocol, and no rule of a promotion.
#![forbid(unsafe_code)]
#![cfg_attr(
    not(test),
    deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)
)]

mod controller;
pub mod finding;
mod kind;
mod reason;
mod source;
mod submit;

pub use controller::{are_same_links, start};
pub use kind::{Action, ControllerUnavailable, InvalidSpec, LinkKind};
pub use reason::{Reason, Section};
pub use source::{Sessions, Source};
pub use submit::{SubmitError, submit};
