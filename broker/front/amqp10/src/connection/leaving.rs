//! The end of a connection. It gives up what it held before its client gets `close`, because that client may be back at once.

use std::io;
use std::time::Duration;

use amqp10_wire::performative::reply;
use amqp10_wire::{Condition, Error};
use broker_net::socket::DRAIN;
use broker_vhost::leaving::{GIVE_UP_TIMEOUT, give_up_queues};
use broker_vhost::revocation::Lost;
use futures::future::OptionFuture;
use futures::{FutureExt as _, StreamExt as _};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::{Connection, End};
use crate::context::Context;

/// The longest wait for a client to close its socket after `close`.
const LINGER_MAX: Duration = Duration::from_secs(30);

impl Connection {
    pub(super) async fn leave(mut self: Box<Self>, end: End, stop: &CancellationToken) {
        let cx = &mut self.cx;
        let peer = cx.client.access.permissions.origin.address;
        let mut auto_delete = Vec::new();
        for mut session in std::mem::take(&mut self.sessions).into_values() {
            auto_delete.extend(session.drop_links(cx).auto_delete);
            session.release(cx);
        }
        cx.flush();
        match &end {
            End::ByClient => reply::close(&mut cx.out, None),
            End::Error(error) => {
                cx.client.front.metrics.connection_errors.inc();
                tracing::info!(%peer, ?error, "AMQP 1.0 connection closed");
                let error = cx.fitted(error.clone());
                reply::close(&mut cx.out, Some(&error));
            }
            End::Lost(error) => tracing::info!(%peer, %error, "AMQP 1.0 connection lost"),
        }
        let Self {
            socket,
            cx,
            tracked,
            pace,
            ..
        } = *self;
        let Context {
            parts,
            out,
            client,
            queues,
            mut operations,
            ..
        } = cx;
        let mut giving_up = async move {
            // A declare under way may still make an exclusive queue.
            while operations.next().await.is_some() {}
            drop(queues);
            give_up_queues(&client, auto_delete).await;
        }
        .boxed();
        let is_late = timeout(GIVE_UP_TIMEOUT, &mut giving_up).await.is_err();
        drop((tracked, pace));
        let last_frames = async {
            match end {
                End::ByClient => tokio::select! {
                    () = socket.await_client_close(parts, out) => {}
                    () = sleep(LINGER_MAX) => {}
                    () = stop.cancelled().then(|()| sleep(DRAIN)) => {}
                },
                End::Error(_) => socket.finish_parts(parts, out).await,
                End::Lost(_) => drop(socket),
            }
        };
        tokio::join!(
            last_frames,
            OptionFuture::from(is_late.then_some(giving_up))
        );
    }
}

impl End {
    /// RabbitMQ's clients reconnect after this condition and text.
    pub(super) fn forced(reason: &str) -> Self {
        Self::Error(Condition::InternalError.because(format!("Connection forced: \"{reason}\"")))
    }
}

impl From<Lost> for End {
    fn from(lost: Lost) -> Self {
        match lost {
            Lost::Expired | Lost::SecretRefused => {
                Self::Error(Condition::UnauthorizedAccess.because(lost))
            }
            Lost::CutOff | Lost::UserDeleted(_) => Self::forced(&lost.to_string()),
        }
    }
}

impl From<Error> for End {
    fn from(error: Error) -> Self {
        Self::Error(error)
    }
}

impl From<io::Error> for End {
    fn from(error: io::Error) -> Self {
        match broker_vhost::slow::refusal(&error) {
            Some(cause) => Self::Error(Condition::ResourceLimitExceeded.because(cause)),
            None => Self::Lost(error),
        }
    }
}
