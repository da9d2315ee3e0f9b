//! Why a connection ends, and the reason code that its client gets.

use std::borrow::Cow;
use std::io;

use amqp_wire::ReplyCode;
use broker_vhost::outage::Outage;
use broker_vhost::revocation::Lost;
use broker_vhost::{Error, publish};
use mqtt_wire::{Reason, Violation};
use tokio::time::error::Elapsed;

#[derive(Debug)]
pub(super) enum End {
    /// The client has sent DISCONNECT.
    Left {
        sends_will: bool,
        expiry_s: Option<u32>,
    },
    Lost(io::Error),
    /// The broker closes it. A client of MQTT 5 gets the reason.
    Refused(Violation),
}

impl End {
    pub(super) fn refused(reason: Reason, text: impl Into<Cow<'static, str>>) -> Self {
        Self::Refused(Violation::new(reason, text))
    }

    pub(super) fn evicted(is_taken_over: bool) -> Self {
        match is_taken_over {
            true => Self::refused(
                Reason::SESSION_TAKEN_OVER,
                "another connection has taken the session over",
            ),
            false => Lost::CutOff.into(),
        }
    }

    pub(super) fn sessions_full() -> Self {
        let text = "the cluster has no room for more sessions; raise millrace.mqtt.sessions.max or the memory of the brokers";
        Self::refused(Reason::QUOTA_EXCEEDED, text)
    }
}

/// The reason and the text of an error of the virtual host.
pub(super) fn violation(error: impl Into<Error>) -> Violation {
    let error = error.into();
    let reason = match (&error, error.code()) {
        (Error::Publish(publish::Error::Check(refused)), _) if refused.is_unsure => {
            Reason::IMPLEMENTATION_SPECIFIC_ERROR
        }
        (Error::Publish(publish::Error::Check(_)), _) => Reason::PAYLOAD_FORMAT_INVALID,
        (Error::Publish(publish::Error::TooLarge { .. }), _) => Reason::PACKET_TOO_LARGE,
        (Error::Outage(Outage::CutOff), _) => Reason::USE_ANOTHER_SERVER,
        (_, ReplyCode::AccessRefused) => Reason::NOT_AUTHORIZED,
        (_, ReplyCode::InternalError) => Reason::SERVER_BUSY,
        _ => Reason::IMPLEMENTATION_SPECIFIC_ERROR,
    };
    Violation::new(reason, error.to_string())
}

impl From<Violation> for End {
    fn from(violation: Violation) -> Self {
        Self::Refused(violation)
    }
}

impl From<io::Error> for End {
    fn from(error: io::Error) -> Self {
        match broker_vhost::slow::refusal(&error) {
            Some(cause) => Self::refused(Reason::SERVER_BUSY, cause),
            None => Self::Lost(error),
        }
    }
}

impl From<Elapsed> for End {
    fn from(_: Elapsed) -> Self {
        Self::refused(
            Reason::SERVER_BUSY,
            "the cluster did not answer in time; connect again",
        )
    }
}

impl From<Lost> for End {
    fn from(lost: Lost) -> Self {
        let reason = match lost {
            Lost::Expired => Reason::MAXIMUM_CONNECT_TIME,
            Lost::CutOff => Reason::USE_ANOTHER_SERVER,
            Lost::UserDeleted(_) | Lost::SecretRefused => Reason::NOT_AUTHORIZED,
        };
        Self::refused(reason, lost.to_string())
    }
}
