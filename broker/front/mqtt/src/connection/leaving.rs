//! The end of a connection: its last acknowledgements, its queues, and the report to its coordinator.
//!
//! A connection that takes the session over waits for all of this. So it finds the state of QoS 2 complete, and the
//! unacknowledged messages back at the head of the queue.

use std::time::Duration;

use broker_queue::Outcome;
use broker_vhost::access::Resource;
use broker_vhost::leaving::{GIVE_UP_TIMEOUT, give_up_queues};
use broker_vhost::topology;
use machine::access::Action;
use mqtt_wire::{ConnAck, Disconnect, Reason};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::end::violation;
use super::resuming::Refusal;
use super::{Connection, End};
use crate::sessions::Command;

/// How long a connection that ends waits for the confirms of its publishes, and for each later step.
const STEP_TIMEOUT: Duration = Duration::from_secs(2);

/// How long a connection that ends waits for its last retained messages to be stored. The first of a cluster creates their topic.
const DEFERRED_TIMEOUT: Duration = Duration::from_secs(8);

/// A connection that takes longer to end after a DISCONNECT has its will discarded first. A takeover would send it.
const DISCARD_WILL_AFTER: Duration = Duration::from_millis(500);

/// A stopping broker closes about this many connections in a second, and all within [`DRAIN_MAX`].
const DRAINED_PER_SECOND: u64 = 2_000;
const DRAIN_MAX: Duration = Duration::from_secs(5);

/// Spreads the ends of a stopping broker's connections, so that their clients do not all reconnect at once.
pub(super) async fn await_turn(random: u64, connections: i64) {
    let span = Duration::from_millis(connections.unsigned_abs() * 1_000 / DRAINED_PER_SECOND)
        .min(DRAIN_MAX);
    sleep(span * u32::try_from(random % 1_000).unwrap_or_default() / 1_000).await;
}

impl Connection {
    pub(super) fn take_disconnect(&self, disconnect: &Disconnect) -> End {
        if self.expiry_s == 0
            && disconnect
                .session_expiry_s
                .is_some_and(|seconds| seconds > 0)
        {
            return End::refused(
                Reason::PROTOCOL_ERROR,
                "DISCONNECT cannot give an expiry to a session that has none",
            );
        }
        End::Left {
            sends_will: disconnect.reason != Reason::NORMAL_DISCONNECTION,
            expiry_s: disconnect
                .session_expiry_s
                .map(|seconds| seconds.min(self.mqtt.config.session_expiry_max_s)),
        }
    }

    pub(super) async fn leave(mut self: Box<Self>, end: End, stop: &CancellationToken) {
        self.member = None;
        let end = match timeout(STEP_TIMEOUT, Box::pin(self.take_last_input(&end))).await {
            Ok(Some(left)) => left,
            _ => end,
        };
        self.report(&end);
        let discards_will = matches!(end, End::Left { sends_will, .. } if !sends_will);
        let (mqtt, key, connection) = (self.mqtt.clone(), self.key.clone(), self.number);
        let discarding = async {
            if discards_will {
                sleep(DISCARD_WILL_AFTER).await;
                Box::pin(mqtt.sessions.ask(&key, Command::DiscardWill { connection })).await;
            }
            std::future::pending::<()>().await;
        };
        tokio::select! {
            () = Box::pin(self.wind_up(end, stop)) => {}
            () = discarding => {}
        }
    }

    async fn wind_up(mut self: Box<Self>, end: End, stop: &CancellationToken) {
        let _is_released = matches!(
            timeout(DEFERRED_TIMEOUT, Box::pin(self.release_deferred())).await,
            Ok(Ok(()))
        );
        if !self.deferred.is_empty() {
            let (client_id, messages) = (&self.client_id, self.deferred.len());
            tracing::warn!(
                ?client_id,
                messages,
                "unacknowledged MQTT messages are dropped: a retained one could not be stored before the connection ended"
            );
        }
        let _in_time = timeout(STEP_TIMEOUT, Box::pin(self.finish_publishes()))
            .await
            .is_ok();
        let is_saved = matches!(
            timeout(STEP_TIMEOUT, Box::pin(self.commit())).await,
            Ok(Ok(()))
        );
        if let End::Refused(violation) = &end {
            self.encoder
                .disconnect(violation.reason, &violation.text, self.output.buffer());
        }
        let mut output = self.output.take_last();
        if !is_saved {
            output.clear();
            self.hold_shared();
        }
        let (sends_will, expiry_s) = match end {
            End::Left {
                sends_will,
                expiry_s,
            } => (sends_will, expiry_s.unwrap_or(self.expiry_s)),
            _ => (true, self.expiry_s),
        };
        match timeout(STEP_TIMEOUT, Box::pin(self.release_queue(expiry_s))).await {
            Ok(Ok(())) => {}
            failed => {
                tracing::debug!(client_id = ?self.client_id, ?failed, "the queue of an MQTT session keeps its former expiry")
            }
        }
        let in_flight = self
            .subscriptions
            .is_stored
            .then(|| self.in_flight(&self.subscriptions.all));
        let command = Command::Disconnect {
            connection: self.number,
            expiry_s,
            sends_will: sends_will && !self.has_lost_will,
            in_flight,
            user: self.recorded_user(),
        };
        self.close(output, Some(command), stop).await;
    }

    /// Ends a connection whose CONNECT has failed.
    pub(super) async fn leave_refused(
        mut self: Box<Self>,
        refusal: Refusal,
        stop: &CancellationToken,
    ) {
        let Refusal { violation, undo } = refusal;
        tracing::info!(client_id = ?self.client_id, reason = ?violation.text, "MQTT connection refused");
        self.encoder.conn_ack(
            &ConnAck::refusal(violation.reason, &violation.text),
            self.output.buffer(),
        );
        let output = self.output.take_last();
        self.close(output, undo, stop).await;
    }

    fn report(&self, end: &End) {
        let (peer, client_id) = (
            self.client.access.permissions.origin.address,
            &self.client_id,
        );
        match end {
            End::Left { .. } => {}
            End::Lost(error) => tracing::debug!(%peer, ?client_id, %error, "MQTT connection lost"),
            End::Refused(violation) if violation.reason == Reason::SERVER_SHUTTING_DOWN => {}
            End::Refused(violation) => {
                self.mqtt.metrics.connection_errors.inc();
                tracing::info!(%peer, ?client_id, reason = ?violation.text, "MQTT connection closed");
            }
        }
    }

    /// The client's DISCONNECT, if it has arrived before a takeover or a failed write. Its will must not be sent then.
    async fn take_last_input(&mut self, end: &End) -> Option<End> {
        match end {
            End::Lost(_) => {}
            End::Refused(violation)
                if [Reason::SESSION_TAKEN_OVER, Reason::SERVER_SHUTTING_DOWN]
                    .contains(&violation.reason) => {}
            _ => return None,
        }
        self.revocation.check(&self.client).await.ok()?;
        let _is_open = self.read().is_ok();
        self.take_input()
            .await
            .err()
            .filter(|end| matches!(end, End::Left { .. }))
    }

    /// A publish of QoS 2 that is confirmed now is not published again when the client resends it.
    async fn finish_publishes(&mut self) {
        self.flush();
        loop {
            let _is_answered = self.answer_publishes().is_ok();
            if self.inbound.is_empty() {
                return;
            }
            let events = self.queues().events.recv().await;
            let _is_consuming = self.take_events(events).is_ok();
        }
    }

    /// The session may first learn with the Disconnect that it has taken a message of a group. Another member would
    /// deliver that message too, if its queue had it back before.
    fn hold_shared(&mut self) {
        let Some(queues) = self
            .queues
            .as_mut()
            .filter(|_| self.outbound.has_taken_shared())
        else {
            return;
        };
        queues.outlasts_disconnect = true;
        for group in queues.consumers.iter().filter(|of| of.shared.is_some()) {
            queues.session.cancel(group.consumer);
            let receipts = queues.pending.iter().map(|delivery| delivery.receipt);
            let unsent = receipts.filter(|receipt| receipt.consumer == group.consumer);
            queues.session.settle(unsent, Outcome::Requeue);
        }
        queues.session.flush();
    }

    /// Gives the unacknowledged messages back to a lasting session's queue, and gives that queue the session's last expiry.
    async fn release_queue(&mut self, expiry_s: u32) -> Result<(), End> {
        let Some(queues) = self
            .queues
            .as_mut()
            .filter(|_| self.subscriptions.is_stored)
        else {
            return Ok(());
        };
        let Some(consumed) = queues
            .session_queue()
            .map(|consuming| consuming.queue.clone())
        else {
            return Ok(());
        };
        if !queues.outlasts_disconnect {
            queues.session.close_channel(queues.channel);
            // The queue answers this after it has removed the consumer.
            let _has_left = queues.session.stats(&consumed).await.is_ok();
        }
        let Some(queue) = self.session_queue().filter(|queue| queue.id == consumed.id) else {
            return Ok(());
        };
        if expiry_s > 0 && expiry_s == self.expiry_s {
            return Ok(());
        }
        self.client
            .may(Action::Configure, Resource::Queue(&queue.name))
            .map_err(violation)?;
        // The queue is no longer this connection's if the session was taken from it.
        self.save(None, None).await?;
        match expiry_s {
            0 => Ok(topology::queue::delete_now(&self.client, &queue)
                .await
                .map_err(violation)?),
            _ => Ok(self.set_expiry(&queue, expiry_s).await?),
        }
    }

    /// The command is repeated until a coordinator has it. Otherwise the session would keep an owner that does not exist.
    async fn close(
        self: Box<Self>,
        output: bytes::BytesMut,
        command: Option<Command>,
        stop: &CancellationToken,
    ) {
        let Self {
            mqtt,
            client,
            key,
            socket,
            queues,
            member,
            tracked,
            mut traffic,
            ..
        } = *self;
        mqtt.statistics.add(&mut traffic, 0);
        let consumers = queues.as_ref().map_or(0, |queues| queues.consumers.len());
        client
            .front
            .metrics
            .consumers
            .dec_by(i64::try_from(consumers).unwrap_or_default());
        let _held = queues.filter(|queues| queues.outlasts_disconnect);
        drop((member, tracked));
        // The client's next connection must not wait until this socket is drained.
        tokio::spawn(socket.finish(output));
        if timeout(
            GIVE_UP_TIMEOUT,
            Box::pin(give_up_queues(&client, Vec::new())),
        )
        .await
        .is_err()
        {
            for queue in &topology::queue::exclusive_queues(&client) {
                client.front.queues.delete_abandoned(queue);
            }
        }
        let Some(command) = command else {
            return;
        };
        let stopped = async {
            stop.cancelled().await;
            sleep(STEP_TIMEOUT).await;
        };
        tokio::select! {
            _ = mqtt.sessions.ask(&key, command) => {}
            () = stopped => {}
        }
    }
}
