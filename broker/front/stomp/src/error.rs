//! The content of an ERROR frame. Texts are RabbitMQ's where it has one.

use std::borrow::Cow;
use std::fmt::Display;

use amqp_wire::ReplyCode;
use broker_vhost::publish;
use broker_vhost::revocation::Lost;
use bytes::Bytes;
use stomp_wire::{Malformed, destination};

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Error {
    pub(crate) message: Cow<'static, str>,
    pub(crate) detail: String,
    /// The connection closes. As in RabbitMQ, it outlives a frame that is merely invalid.
    pub(crate) is_fatal: bool,
    /// The `receipt` of the frame that has failed.
    pub(crate) receipt: Option<Bytes>,
}

impl Error {
    pub(crate) fn new(message: &'static str, detail: impl Display) -> Self {
        Self {
            message: message.into(),
            detail: detail.to_string(),
            is_fatal: false,
            receipt: None,
        }
    }

    /// An error of the broker, which RabbitMQ names by its AMQP reply code.
    pub(crate) fn coded(code: ReplyCode, text: impl Display) -> Self {
        Self {
            message: code.name().to_lowercase().into(),
            detail: format!("{} - {text}", code.name()),
            is_fatal: true,
            receipt: None,
        }
    }

    pub(crate) fn of(error: impl Into<broker_vhost::Error>) -> Self {
        let error: broker_vhost::Error = error.into();
        match &error {
            broker_vhost::Error::Publish(publish::Error::Check(check)) if check.is_unsure => {
                let detail = format!(
                    "{check}; this broker may not know the schema yet, so send the message again"
                );
                Self::new("Message refused", detail).fatal()
            }
            broker_vhost::Error::NeedsAck(needs) => {
                let text = format!("{needs}; in STOMP, subscribe with ack:client-individual");
                Self::coded(error.code(), text)
            }
            _ => Self::coded(error.code(), &error),
        }
    }

    pub(crate) fn shutdown() -> Self {
        let text = "broker forced connection closure with reason 'shutdown'";
        Self::coded(ReplyCode::ConnectionForced, text)
    }

    pub(crate) fn fatal(self) -> Self {
        Self {
            is_fatal: true,
            ..self
        }
    }
}

impl From<Malformed> for Error {
    fn from(malformed: Malformed) -> Self {
        Self::new("Bad frame", malformed).fatal()
    }
}

impl From<destination::Invalid> for Error {
    fn from(invalid: destination::Invalid) -> Self {
        match invalid {
            destination::Invalid::Unknown(_) => Self::new("Unknown destination", invalid),
            _ => Self::new("Invalid destination", invalid),
        }
    }
}

impl From<Lost> for Error {
    fn from(lost: Lost) -> Self {
        Self::coded(ReplyCode::ConnectionForced, lost)
    }
}
