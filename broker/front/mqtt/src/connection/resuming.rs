//! Takes the session at CONNECT: begins a new one, or goes on with its queue, its subscriptions and its exchanges of QoS 2.

use broker_auth::{Author, Proof};
use broker_vhost::access::Resource;
use broker_vhost::outage::Outage;
use broker_vhost::publisher::Publisher;
use broker_vhost::topology;
use machine::access::Action;
use mqtt_wire::{AckKind, Connect, Reason, Violation};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::end::violation;
use super::{Connection, End, login};
use crate::inbound::Inbound;
use crate::names;
use crate::outbound::Outbound;
use crate::sessions::{Command, Flights, Owner, Previous, Reply, Will};
use crate::subscriptions::{Subscription, Subscriptions};

/// A CONNECT that has failed after the login.
pub(super) struct Refusal {
    pub(super) violation: Violation,
    /// What the coordinator is told, if it may have made this connection the owner.
    pub(super) expiry_s: Option<u32>,
}

impl Connection {
    /// Ends with the CONNACK in the output.
    pub(super) async fn begin(
        &mut self,
        connect: &Connect,
        owner: Owner,
        stop: &CancellationToken,
    ) -> Result<(), Refusal> {
        let (limit, mut expiry_s) = (self.client.front.config.operation_timeout, None);
        let taking = Box::pin(timeout(
            limit,
            self.take_session(connect, owner, &mut expiry_s),
        ));
        let mut violation = match stop.run_until_cancelled(taking).await {
            Some(Ok(Ok(()))) => return Ok(()),
            Some(Ok(Err(End::Refused(violation)))) => violation,
            _ => Violation::new(
                Reason::SERVER_BUSY,
                "the cluster did not answer in time; connect again",
            ),
        };
        if ![Reason::NOT_AUTHORIZED, Reason::QUOTA_EXCEEDED].contains(&violation.reason) {
            violation.reason = Reason::SERVER_UNAVAILABLE;
        }
        Err(Refusal {
            violation,
            expiry_s,
        })
    }

    /// `fallback_s` is the expiry with which the session is left if this fails.
    async fn take_session(
        &mut self,
        connect: &Connect,
        owner: Owner,
        fallback_s: &mut Option<u32>,
    ) -> Result<(), End> {
        self.await_current_image().await?;
        // A client without the right to a session's queue must not end that session's connection.
        if let Some(queue) = self.session_queue() {
            let action = if connect.clean_start {
                Action::Configure
            } else {
                Action::Read
            };
            self.client
                .may(action, Resource::Queue(&queue.name))
                .map_err(violation)?;
        }
        let will = connect.will.as_ref().map(|will| self.will(will));
        let (clean_start, expiry_s) = (connect.clean_start, self.expiry_s);
        let command = |is_forced| Command::Connect {
            owner,
            clean_start,
            expiry_s,
            will: will.clone(),
            is_forced,
        };
        *fallback_s = Some(match expiry_s {
            _ if clean_start => 0,
            0 => self.mqtt.config.session_expiry_max_s,
            asked => asked,
        });
        let previous = match self.mqtt.sessions.connect(&self.key, command).await {
            Reply::Connected(previous) => previous,
            Reply::Full => return Err(End::sessions_full()),
            _ => return Err(End::evicted(true)),
        };
        // The former owner may have changed the queue until now.
        self.await_current_image().await?;
        let was_recorded = matches!(previous, Previous::Resumed { .. });
        let Some((subscriptions, flights)) = self.recover(previous) else {
            *fallback_s = Some(0);
            self.begin_anew(was_recorded).await?;
            self.accept(connect, false);
            return Ok(());
        };
        self.subscriptions = Subscriptions::new(&self.client_id, true, subscriptions);
        self.check_subscriptions()?;
        if !was_recorded {
            self.save(Some(self.subscriptions.all.clone()), None)
                .await?;
        }
        let releases;
        (self.outbound, releases) =
            Outbound::resumed(login::window(&self.mqtt, connect), flights.sent);
        self.inbound = Inbound::resumed(flights.received);
        self.provide(&self.subscriptions.all.clone()).await?;
        self.accept(connect, true);
        for packet_id in releases {
            self.encoder.ack(
                AckKind::PubRel,
                packet_id,
                Reason::SUCCESS,
                "",
                self.output.buffer(),
            );
        }
        Ok(())
    }

    /// A stale image could lack the session's queue.
    async fn await_current_image(&self) -> Result<(), Violation> {
        let is_current = self.client.front.security.is_current().await;
        is_current
            .then_some(())
            .ok_or_else(|| violation(Outage::CutOff))
    }

    /// The state of the session, if it is present.
    fn recover(&self, previous: Previous) -> Option<(Vec<Subscription>, Flights)> {
        let queue = self
            .session_queue()
            .filter(|queue| queue.exclusive.is_none());
        match previous {
            Previous::Resumed {
                subscriptions,
                flights,
            } => {
                // Without its queue it has missed messages, and the client must hear so.
                let needs_queue = subscriptions
                    .iter()
                    .any(|subscription| subscription.group.is_none());
                (queue.is_some() || !needs_queue).then_some((subscriptions, flights))
            }
            Previous::Unknown => {
                let subscription = |key: &str| Subscription {
                    filter: names::filter_of(key).into(),
                    qos: 1,
                    ..Subscription::default()
                };
                let mut all: Vec<_> = self
                    .bindings_of(&*queue?)
                    .iter()
                    .map(|binding| subscription(&binding.routing_key))
                    .collect();
                all.sort_by(|a, b| a.filter.cmp(&b.filter));
                all.dedup();
                Some((all, Flights::default()))
            }
            Previous::Ended => None,
        }
    }

    async fn begin_anew(&mut self, was_recorded: bool) -> Result<(), End> {
        self.subscriptions.is_stored = self.expiry_s > 0;
        if was_recorded {
            self.save(Some(Vec::new()), Some(Flights::default()))
                .await?;
        }
        if let Some(queue) = self.session_queue() {
            self.client
                .may(Action::Configure, Resource::Queue(&queue.name))
                .map_err(violation)?;
            topology::queue::delete_now(&self.client, &queue)
                .await
                .map_err(violation)?;
        }
        Ok(())
    }

    /// The scopes of a token are gone when its will is due, so they are checked now.
    fn will(&self, will: &mqtt_wire::Will) -> Will {
        let (client, login) = (&self.client, self.client.access.login());
        let mut will = Will::new(
            will,
            client
                .front
                .security
                .author(&client.access.permissions.origin, &login),
        );
        let is_allowed = || {
            will.message()
                .route(
                    (client, &mut Publisher::new(client)),
                    &self.mqtt.config.exchange,
                )
                .is_ok()
        };
        if login.proof == Proof::Token && is_allowed() {
            will.author = Author::broker(&login.name);
        }
        will
    }
}
