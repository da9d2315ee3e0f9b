//! Whether an error ends a link or its session, and its condition. Both are RabbitMQ's.

use amqp_wire::ReplyCode;
use amqp10_wire::{Condition, Error};
use broker_vhost::{Error as Refusal, publish, topology};

#[derive(Debug)]
pub(crate) enum Fault {
    Link(Error),
    Session(Error),
}

impl Fault {
    pub(crate) fn link(condition: Condition, description: impl ToString) -> Self {
        Self::Link(condition.because(description))
    }

    pub(crate) fn session(condition: Condition, description: impl ToString) -> Self {
        Self::Session(condition.because(description))
    }
}

impl<E: Into<Refusal>> From<E> for Fault {
    fn from(refusal: E) -> Self {
        let refusal = refusal.into();
        match is_denial(&refusal) {
            true => Self::Session(error(&refusal)),
            false => Self::Link(error(&refusal)),
        }
    }
}

/// Whether the user lacks a permission.
pub(crate) fn is_denial(refusal: &Refusal) -> bool {
    matches!(
        refusal,
        Refusal::Denied(_)
            | Refusal::Topology(topology::Error::Denied(_))
            | Refusal::Publish(publish::Error::Denied(_))
    )
}

pub(crate) fn error(refusal: &Refusal) -> Error {
    match refusal {
        Refusal::Publish(publish::Error::Check(check)) if check.is_unsure => {
            return Condition::InternalError.because(format!(
                "{check}; this broker may not know the schema yet, so send the message again"
            ));
        }
        Refusal::NeedsAck(needs) => {
            return Condition::PreconditionFailed.because(format!(
                "{needs}; in AMQP 1.0, attach with the sender settle mode unsettled"
            ));
        }
        _ => {}
    }
    let condition = match refusal.code() {
        _ if matches!(refusal, Refusal::Publish(publish::Error::UserId { .. })) => {
            Condition::UnauthorizedAccess
        }
        ReplyCode::AccessRefused => Condition::UnauthorizedAccess,
        ReplyCode::NotFound => Condition::NotFound,
        ReplyCode::ResourceLocked => Condition::ResourceLocked,
        ReplyCode::PreconditionFailed => Condition::PreconditionFailed,
        ReplyCode::NotImplemented => Condition::NotImplemented,
        _ => Condition::InternalError,
    };
    condition.because(refusal)
}
