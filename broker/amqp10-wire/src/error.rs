//! Errors: what a decoder finds, and what the protocol tells a client.

use crate::Writer;
use crate::value::DEPTH_MAX;

/// A decoding error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Invalid {
    #[error("a value is longer than the bytes that hold it")]
    Truncated,
    #[error("unknown type constructor {0:#04x}")]
    Constructor(u8),
    #[error("a descriptor is neither a symbol nor a ulong")]
    Descriptor,
    #[error("a string or a symbol is not UTF-8")]
    Text,
    #[error("the count of a list, a map or an array does not match its size")]
    Count,
    #[error("values nest deeper than {DEPTH_MAX} levels")]
    TooDeep,
    #[error("the field '{0}' is missing or has the wrong type")]
    Field(&'static str),
    #[error("expected {0}")]
    Expected(&'static str),
    #[error("message sections are repeated or out of order")]
    SectionOrder,
    #[error("the message has no body; add a data section, which may be empty")]
    NoBody,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Condition {
    InternalError,
    NotFound,
    UnauthorizedAccess,
    DecodeError,
    ResourceLimitExceeded,
    NotAllowed,
    InvalidField,
    NotImplemented,
    ResourceLocked,
    PreconditionFailed,
    ResourceDeleted,
    IllegalState,
    FrameSizeTooSmall,
    FramingError,
    WindowViolation,
    HandleInUse,
    UnattachedHandle,
    TransferLimitExceeded,
    MessageSizeExceeded,
}

impl Condition {
    pub fn symbol(self) -> &'static str {
        match self {
            Self::InternalError => "amqp:internal-error",
            Self::NotFound => "amqp:not-found",
            Self::UnauthorizedAccess => "amqp:unauthorized-access",
            Self::DecodeError => "amqp:decode-error",
            Self::ResourceLimitExceeded => "amqp:resource-limit-exceeded",
            Self::NotAllowed => "amqp:not-allowed",
            Self::InvalidField => "amqp:invalid-field",
            Self::NotImplemented => "amqp:not-implemented",
            Self::ResourceLocked => "amqp:resource-locked",
            Self::PreconditionFailed => "amqp:precondition-failed",
            Self::ResourceDeleted => "amqp:resource-deleted",
            Self::IllegalState => "amqp:illegal-state",
            Self::FrameSizeTooSmall => "amqp:frame-size-too-small",
            Self::FramingError => "amqp:connection:framing-error",
            Self::WindowViolation => "amqp:session:window-violation",
            Self::HandleInUse => "amqp:session:handle-in-use",
            Self::UnattachedHandle => "amqp:session:unattached-handle",
            Self::TransferLimitExceeded => "amqp:link:transfer-limit-exceeded",
            Self::MessageSizeExceeded => "amqp:link:message-size-exceeded",
        }
    }

    pub fn because(self, description: impl ToString) -> Error {
        Error {
            condition: self,
            description: description.to_string(),
            refusal: None,
        }
    }
}

/// The error of a `close`, an `end`, a `detach` or a rejection.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}: {description}", condition.symbol())]
pub struct Error {
    pub condition: Condition,
    pub description: String,
    /// RabbitMQ's `queue` and `reason` in the field `info`.
    pub refusal: Option<Box<(String, &'static str)>>,
}

impl Error {
    /// Bytes of a frame that a description leaves to the other fields.
    const OTHER_BYTES: usize = 160;
    /// Bytes of a description. It may quote the client's input.
    const DESCRIPTION_BYTES_MAX: usize = 1024;

    /// Shortens the description, so that the error fits a frame of `frame_max` bytes.
    #[must_use]
    pub fn fitted(mut self, frame_max: u32) -> Self {
        let queue = self.refusal.as_ref().map_or(0, |refusal| refusal.0.len());
        let room = (frame_max as usize).saturating_sub(Self::OTHER_BYTES + queue);
        let room = room.min(Self::DESCRIPTION_BYTES_MAX);
        let end = self.description.floor_char_boundary(room);
        self.description.truncate(end);
        self
    }

    pub(crate) fn write(&self, to: &mut Writer<'_>) {
        to.composite(0x1d, |to| {
            to.symbol(self.condition.symbol());
            to.string(&self.description);
            if let Some((queue, reason)) = self.refusal.as_deref() {
                to.map(|to| {
                    to.symbol("queue").string(queue);
                    to.symbol("reason").symbol(reason);
                });
            }
        });
    }
}

impl From<Invalid> for Error {
    fn from(invalid: Invalid) -> Self {
        Condition::DecodeError.because(invalid)
    }
}
