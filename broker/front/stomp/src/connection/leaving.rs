//! The end of a connection. Its queues are given up before the client gets its last frame, so that a client that
//! comes back at once finds the queues as they will stay.

use std::sync::Arc;
use std::time::Duration;

use broker_vhost::leaving::{GIVE_UP_TIMEOUT, give_up_queues};
use broker_vhost::topology::Client;
use futures::future::OptionFuture;
use machine::metadata::image::Queue;
use tokio::time::timeout;

use super::{Connection, End};
use crate::error::Error;
use crate::framed::Framed;

/// How long the last frame waits for the confirms of earlier ones.
const CONFIRMS_TIMEOUT: Duration = Duration::from_secs(5);

impl Connection {
    pub(super) async fn leave(mut self: Box<Self>, mut end: End) {
        let peer = self.peer();
        // A WebSocket that its client has closed discards the output, which would then count as written.
        let is_lost = matches!(end, End::Lost(_));
        if self.pending.is_empty()
            && (is_lost || self.framed.write().is_ok())
            && !self.framed.has_output()
        {
            self.events.written();
        }
        self.session.close_channel(self.auto_channel);
        match (timeout(CONFIRMS_TIMEOUT, self.await_replies()).await, &end) {
            (Ok(Err(refused)), End::Disconnect(_) | End::Error(_)) => end = refused.into(),
            (Err(_elapsed), End::Disconnect(_)) => {
                let detail = "A queue has not confirmed a message in time; send those without a receipt again";
                end = Error::new("Message not confirmed", detail).into();
            }
            _ => {}
        }
        let (mut framed, client, auto_delete) = self.release();
        let mut giving_up = Box::pin(give_up_queues(&client, auto_delete));
        let is_late = timeout(GIVE_UP_TIMEOUT, &mut giving_up).await.is_err();
        match &end {
            End::Disconnect(None) => {}
            End::Disconnect(Some(receipt)) => framed.send_receipt(receipt),
            End::Error(error) => {
                tracing::info!(%peer, detail = ?error.detail, "STOMP connection closed");
                framed.send_error(error, None);
            }
            End::Lost(error) => tracing::info!(%peer, %error, "STOMP connection lost"),
        }
        tokio::join!(
            framed.finish(),
            OptionFuture::from(is_late.then_some(giving_up))
        );
    }

    /// Runs even if the client is gone, since a commit's settlements wait among the replies. Nothing is delivered any more.
    async fn await_replies(&mut self) -> Result<(), Error> {
        if self.replies.open_len() == 0 {
            return self.flush();
        }
        for (consumer, subscription) in self.subscriptions.iter() {
            self.session.cancel(*consumer);
            if let Some(number) = subscription.receipt {
                self.replies.complete(number, true);
            }
        }
        loop {
            self.pending.clear();
            self.flush()?;
            if self.replies.is_empty() {
                return Ok(());
            }
            let events = self.events.recv().await;
            self.queue_events(events);
        }
    }

    /// The consumers leave, and the connection counts against no limit any more. Returns its auto-delete queues too.
    fn release(self) -> (Framed, Client, Vec<Arc<Queue>>) {
        let metrics = &self.client.front.metrics;
        metrics.stomp_connections.dec();
        metrics
            .consumers
            .dec_by(i64::try_from(self.subscriptions.len()).unwrap_or_default());
        let queues = self.subscriptions.into_values().map(|of| of.queue);
        (
            self.framed,
            self.client,
            queues.filter(|queue| queue.auto_delete).collect(),
        )
    }
}
