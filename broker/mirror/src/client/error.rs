//! The errors of the client. Each is one sentence, and none contains a credential.

use kafka_wire::{ApiKey, ErrorCode};

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The address is not allowed, does not resolve, does not answer, or fails the TLS handshake.
    #[error("{0}")]
    Connect(String),
    /// The connection has ended or stalled. The source may have carried out the request.
    #[error("the connection to {address} failed: {cause}")]
    Lost { address: String, cause: String },
    #[error("the login at {address} failed: {cause}")]
    Login { address: String, cause: String },
    #[error("{address} does not answer as a Kafka broker does: {cause}")]
    Malformed { address: String, cause: String },
    #[error("the source does not offer {0:?} in a version that a link can use")]
    Unsupported(ApiKey),
    /// The request has a field that the source's version of the API lacks.
    #[error("the source is too old for this {api:?} request: {cause}")]
    Encode { api: ApiKey, cause: String },
    #[error("the source answers {api:?} with {}", code_name(*.code))]
    Refused { api: ApiKey, code: i16 },
    #[error("the source's metadata lists no broker {0}")]
    UnknownBroker(i32),
    #[error("there is no link from Kafka named {0}")]
    NoLink(String),
    /// The link's definition has changed. [`crate::sources::Sources::of`] has the new source.
    #[error("the link was changed or deleted")]
    Replaced,
    /// No broker has the key of the stored credentials, as after a restore.
    #[error(
        "the brokers cannot open the link's stored credentials: give the link its Secret again"
    )]
    NeedsCredentials,
    #[error("the link's credentials cannot be used: {0}")]
    Credentials(String),
}

/// Kafka's name of an error code, such as `NOT_LEADER_OR_FOLLOWER`.
pub fn code_name(code: i16) -> String {
    ErrorCode::from_code(code)
        .map_or_else(|| format!("error {code}"), |code| code.name().to_owned())
}
