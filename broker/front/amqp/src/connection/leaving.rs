//! The ends: of a channel, and of the connection. What they held is given up before the client hears
//! close-ok, or the error that closes the connection, so that whoever declares or passively declares a queue
//! afterwards finds it as it will stay.

use std::sync::Arc;
use std::time::Duration;

use amqp_wire::session::Closed;
use broker_queue::Session;
use bytes::BytesMut;
use futures::future::{BoxFuture, OptionFuture};
use futures::stream::FuturesUnordered;
use futures::{FutureExt as _, StreamExt as _};
use machine::metadata::image::Queue;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::Connection;
use super::operation::{Operation, Over};
use crate::channel::Channel;
use broker_net::socket::{DRAIN, Parts, Socket};
use broker_vhost::leaving::{GIVE_UP_TIMEOUT, await_deletion, give_up_queues};
use broker_vhost::topology::Client;

/// The longest wait for a client to close its socket after close-ok.
const LINGER_MAX: Duration = Duration::from_secs(30);

/// Auto-delete queues that a channel remembers before it forgets those that are gone.
const REMEMBERED_MAX: usize = 64;

impl Channel {
    /// Remembers an auto-delete queue that has a consumer of this channel.
    pub(super) fn remember(&mut self, queue: &Arc<Queue>, client: &Client) {
        if !queue.auto_delete || self.auto_delete.iter().any(|known| known.id == queue.id) {
            return;
        }
        if self.auto_delete.len() >= REMEMBERED_MAX {
            let vhost = client.vhost();
            self.auto_delete.retain(|known| {
                let there = vhost.queues.get(&known.name);
                there.is_some_and(|there| there.id == known.id)
            });
        }
        self.auto_delete.push(queue.clone());
    }
}

impl Connection {
    /// The channel's consumers leave, and what it holds goes back to the queues. Its auto-delete queues
    /// may go now.
    pub(super) fn drop_channel(&mut self, number: u16) -> Vec<Arc<Queue>> {
        let Some(channel) = self.channels.remove(&number) else {
            return Vec::new();
        };
        self.numbers.remove(&channel.id);
        self.tracked.set_channels(self.channels.len());
        self.session.close_channel(channel.id);
        self.waiting_bytes.remove(channel.queued.bytes());
        self.metrics.channels.dec();
        let consumers = i64::try_from(channel.consumers.len()).unwrap_or_default();
        self.metrics.consumers.dec_by(consumers);
        channel.auto_delete
    }

    /// The client closes a channel.
    pub(super) fn close_channel(&mut self, number: u16) {
        let auto_delete = self.drop_channel(number);
        if auto_delete.is_empty() {
            self.wire.close_channel_ok(number);
            return;
        }
        let client = self.client.clone();
        self.operations.push(Box::pin(async move {
            await_deletion(&client, auto_delete).await;
            Over::Left(number)
        }));
    }

    /// As [`Self::drop_channel`], of all channels.
    fn drop_channels(&mut self) -> Vec<Arc<Queue>> {
        let mut auto_delete = Vec::new();
        for number in self.channels.keys().copied().collect::<Vec<_>>() {
            auto_delete.extend(self.drop_channel(number));
        }
        self.session.flush();
        auto_delete
    }

    /// Gives up what the connection held before its client hears of the error that closes it: that client may
    /// be back at once and declare the same again.
    pub(super) async fn give_up_first(&mut self) {
        let auto_delete = self.drop_channels();
        // In a box, or every connection would have room for it all its life.
        let giving_up = Box::pin(give_up_queues(&self.client, auto_delete));
        if timeout(GIVE_UP_TIMEOUT, giving_up).await.is_err() {
            tracing::warn!("a connection is closed before its queues are gone");
        }
    }

    /// Gives up everything, then sends the last frames. `closed` is `None` when the connection was lost.
    pub(super) async fn leave(self, closed: Option<Closed>, stop: &CancellationToken) {
        let linger = linger(self.wire.heartbeat_s());
        let (socket, (parts, output), unfinished) = self.release().await;
        let last_frames = async {
            match closed {
                Some(Closed::ByClient { .. }) => {
                    let stopped = async {
                        stop.cancelled().await;
                        sleep(DRAIN).await;
                    };
                    tokio::select! {
                        () = socket.await_client_close(parts, output) => {}
                        () = sleep(linger) => {}
                        () = stopped => {}
                    }
                }
                Some(_) => socket.finish_parts(parts, output).await,
                None => drop(socket),
            }
        };
        tokio::join!(last_frames, OptionFuture::from(unfinished));
    }

    /// Gives up what the connection holds, so that it is no longer listed and counts against no user's limit.
    /// Returns the socket, the last output, and the work that did not end within [`GIVE_UP_TIMEOUT`].
    async fn release(mut self) -> (Socket, (Parts, BytesMut), Option<BoxFuture<'static, ()>>) {
        let auto_delete = self.drop_channels();
        let Self {
            socket,
            mut wire,
            client,
            session,
            mut operations,
            declares,
            ..
        } = self;
        if declares == 0 {
            // Nobody waits for the answers: a consumer that is being attached leaves.
            operations.clear();
        }
        let mut giving_up = give_up(client, session, operations, auto_delete).boxed();
        let is_late = timeout(GIVE_UP_TIMEOUT, &mut giving_up).await.is_err();
        wire.close_ok();
        (socket, wire.into_output(), is_late.then_some(giving_up))
    }
}

/// How long a client may keep its socket open after close-ok: RabbitMQ's rule.
fn linger(heartbeat_s: u16) -> Duration {
    match heartbeat_s {
        0 => LINGER_MAX,
        seconds => LINGER_MAX.min(Duration::from_secs(seconds.into())),
    }
}

async fn give_up(
    client: Arc<Client>,
    session: Session,
    mut operations: FuturesUnordered<Operation>,
    auto_delete: Vec<Arc<Queue>>,
) {
    // A declare under way may still make an exclusive queue, which should be gone before close-ok. One
    // that makes it later makes a queue without owner.
    while operations.next().await.is_some() {}
    // Consumers leave before the queues that only this connection could use go away.
    drop(session);
    give_up_queues(&client, auto_delete).await;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_may_linger_for_its_heartbeat_and_at_most_thirty_seconds() {
        let seconds = [2, 0, 60].map(|heartbeat| linger(heartbeat).as_secs());
        assert_eq!(seconds, [2, 30, 30]);
    }
}
