//! The reply codes of this front's errors. `broker_vhost::Error` has the others (codes and texts
//! as RabbitMQ's, from the `protocol_error` calls of `rabbit_channel` and `rabbit_amqqueue`).

use amqp_wire::{Exception, ReplyCode};
use broker_vhost::topology;

use super::{consume, transaction, unacked};

/// Whatever can go wrong while a method is carried out.
#[derive(Debug, thiserror::Error)]
pub(super) enum Error {
    #[error(transparent)]
    Vhost(broker_vhost::Error),
    #[error(transparent)]
    Consume(#[from] consume::Error),
    #[error(transparent)]
    UnknownTag(#[from] unacked::UnknownTag),
    #[error(transparent)]
    Transaction(#[from] transaction::Error),
    #[error(
        "number of channels opened for user '{user}' has reached the maximum allowed user limit of ({limit})"
    )]
    TooManyChannels { user: String, limit: u64 },
}

impl<E: Into<broker_vhost::Error>> From<E> for Error {
    fn from(error: E) -> Self {
        Self::Vhost(error.into())
    }
}

impl Error {
    pub(super) fn exception(&self) -> Exception {
        Exception::new(self.code(), self.to_string())
    }

    /// The metadata group did not carry out what it was asked.
    pub(super) fn is_metadata(&self) -> bool {
        use broker_vhost::Error::Topology;
        matches!(self, Self::Vhost(Topology(topology::Error::Metadata(_))))
    }

    fn code(&self) -> ReplyCode {
        match self {
            Self::Vhost(error) => error.code(),
            Self::Consume(error) => consume_code(error),
            Self::UnknownTag(_) => ReplyCode::PreconditionFailed,
            Self::Transaction(error) => transaction_code(*error),
            Self::TooManyChannels { .. } => ReplyCode::NotAllowed,
        }
    }
}

fn consume_code(error: &consume::Error) -> ReplyCode {
    use consume::Error as E;
    match error {
        E::TagInUse(_) | E::TooManyConsumers(_) => ReplyCode::NotAllowed,
        E::ReplyConsumerAcks | E::ReplyConsumerSet | E::TimedOut { .. } => {
            ReplyCode::PreconditionFailed
        }
        E::PrefetchSize(_) | E::RecoverWithoutRequeue => ReplyCode::NotImplemented,
        E::HeldTooMany(_) => ReplyCode::ResourceError,
    }
}

fn transaction_code(error: transaction::Error) -> ReplyCode {
    use transaction::Error as E;
    match error {
        E::Committing => ReplyCode::ChannelError,
        _ => ReplyCode::PreconditionFailed,
    }
}
