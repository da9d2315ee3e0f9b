//! A Kafka client for a link's source, from Kafka 2.1 on.
//!
//! ```text
//! Source -> Connection -> Outbound -> a broker of the source
//!             `- ApiVersions, then the Login, which is repeated before its session expires
//! ```
//!
//! The client returns responses as they came, so the caller reads their error codes. It repeats no request that the
//! source has answered.

mod aws;
mod connection;
mod error;
mod frames;
mod login;
mod sasl;
mod scram;
mod source;
mod token;

pub use connection::{Connection, REQUEST_TIMEOUT, Sent, versions_by_name};
pub use error::{Error, code_name};
pub use frames::RESPONSE_BYTES_MAX;
pub use login::Login;
pub use source::{Address, Source};
