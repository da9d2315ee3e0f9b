//! RabbitMQ's reply code of each error. AMQP 0-9-1 sends the code. The other protocols choose their own error by it.

use amqp_wire::{Exception, ReplyCode};
use machine::metadata::command::Refusal;

use super::access::Denied;
use super::checks::NeedsAck;
use super::outage::Outage;
use super::{consumer, publish, stream, topology};

/// Any error of this crate.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Topology(#[from] topology::Error),
    #[error(transparent)]
    Publish(#[from] publish::Error),
    #[error(transparent)]
    Consumer(#[from] consumer::Error),
    #[error(transparent)]
    Denied(#[from] Denied),
    #[error(transparent)]
    Stream(#[from] stream::Error),
    #[error(transparent)]
    Outage(#[from] Outage),
    #[error(transparent)]
    NeedsAck(#[from] NeedsAck),
}

impl Error {
    pub fn exception(&self) -> Exception {
        Exception::new(self.code(), self.to_string())
    }

    pub fn code(&self) -> ReplyCode {
        match self {
            Self::Topology(error) => topology_code(error),
            Self::Publish(error) => publish_code(error),
            Self::Consumer(error) => consumer_code(error),
            Self::NeedsAck(_) => ReplyCode::PreconditionFailed,
            Self::Denied(_) => ReplyCode::AccessRefused,
            Self::Stream(error) => stream_code(error),
            Self::Outage(outage) => outage_code(outage),
        }
    }
}

fn consumer_code(error: &consumer::Error) -> ReplyCode {
    use consumer::Error as E;
    match error {
        E::ExclusiveUse { .. } => ReplyCode::AccessRefused,
        E::Argument(_) => ReplyCode::PreconditionFailed,
        E::Outage(outage) => outage_code(outage),
    }
}

fn topology_code(error: &topology::Error) -> ReplyCode {
    use topology::Error as E;
    match error {
        E::NoQueue { .. } | E::NoExchange { .. } | E::NoQueueDeclared => ReplyCode::NotFound,
        E::Reserved { .. } | E::DefaultExchange | E::SystemExchange { .. } | E::Denied(_) => {
            ReplyCode::AccessRefused
        }
        E::Locked { .. } => ReplyCode::ResourceLocked,
        E::InvalidArgument(_)
        | E::InvalidProperty { .. }
        | E::UnknownKind { .. }
        | E::ServerNamed(_)
        | E::ExchangeInUse { .. }
        | E::QueueInUse { .. }
        | E::QueueNotEmpty { .. } => ReplyCode::PreconditionFailed,
        E::Refused(Refusal::NotFound(_)) => ReplyCode::NotFound,
        E::Refused(Refusal::Locked(_)) => ReplyCode::ResourceLocked,
        E::Refused(_) => ReplyCode::PreconditionFailed,
        E::Outage(outage) => outage_code(outage),
        E::Metadata(_) => ReplyCode::InternalError,
    }
}

fn publish_code(error: &publish::Error) -> ReplyCode {
    use publish::Error as E;
    match error {
        E::NoExchange { .. } => ReplyCode::NotFound,
        E::Restoring { .. } => ReplyCode::ResourceLocked,
        E::InternalExchange { .. } | E::Denied(_) => ReplyCode::AccessRefused,
        E::UserId { .. }
        | E::Expiration { .. }
        | E::SenderSelected { .. }
        | E::NoReplyConsumer
        | E::TooLarge { .. }
        | E::Check(_) => ReplyCode::PreconditionFailed,
        // Undecodable properties cost the connection; RabbitMQ says 541 too.
        E::Properties(_) => ReplyCode::InternalError,
    }
}

fn stream_code(error: &stream::Error) -> ReplyCode {
    use stream::Error as E;
    match error {
        E::Get(_) | E::Purge(_) | E::NoAcknowledgement(_) => ReplyCode::NotImplemented,
        E::NoPrefetch(_) | E::Start(_) => ReplyCode::PreconditionFailed,
    }
}

/// 541 costs the connection, as it does there.
fn outage_code(outage: &Outage) -> ReplyCode {
    match outage {
        Outage::NoQueue { .. }
        | Outage::HomeDown { .. }
        | Outage::HomeSlow { .. }
        | Outage::Crashed { .. } => ReplyCode::NotFound,
        Outage::SingleActiveConsumer { .. } => ReplyCode::ResourceLocked,
        Outage::NoLeader { .. } => ReplyCode::PreconditionFailed,
        Outage::NoMajority { .. }
        | Outage::DeclareQueue { .. }
        | Outage::DeleteQueue
        | Outage::DeclareExchange { .. }
        | Outage::DeleteExchange { .. }
        | Outage::Binding { .. }
        | Outage::CutOff
        | Outage::NotBegun(_)
        | Outage::CountChannels => ReplyCode::InternalError,
    }
}
