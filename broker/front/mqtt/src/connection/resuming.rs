//! Takes the session at CONNECT: begins a new one, or goes on with its queue, its subscriptions and its exchanges of QoS 2.

use std::collections::BTreeMap;
use std::sync::Arc;

use broker_vhost::access::{Denied, Resource};
use broker_vhost::outage::Outage;
use machine::metadata::image::Queue;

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
use crate::sessions::{Claim, Command, InFlight, Owner, Previous, Reply, Will};
use crate::subscriptions::{Standing, Subscription, Subscriptions};

/// A CONNECT that has failed after the login.
pub(super) struct Refusal {
    pub(super) violation: Violation,
    /// The command for the coordinator, if it may have made this connection the owner.
    pub(super) undo: Option<Command>,
}

impl Connection {
    /// Ends with the CONNACK in the output.
    pub(super) async fn begin(
        &mut self,
        connect: &Connect,
        owner: Owner,
        stop: &CancellationToken,
    ) -> Result<(), Box<Refusal>> {
        let (limit, mut undo) = (self.client.front.config.operation_timeout, None);
        let taking = Box::pin(timeout(limit, self.take_session(connect, owner, &mut undo)));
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
        Err(Box::new(Refusal { violation, undo }))
    }

    /// `undo` is the command that gives the session up if this fails.
    async fn take_session(
        &mut self,
        connect: &Connect,
        owner: Owner,
        undo: &mut Option<Command>,
    ) -> Result<(), End> {
        self.await_current_image().await?;
        self.check_session_queue(connect.clean_start)
            .map_err(violation)?;
        let connection = self.number;
        *undo = Some(Command::Withdraw { connection });
        let (previous, standing) = self.claim_session(connect, owner).await?;
        // The former owner may have changed the queue until now.
        self.await_current_image().await?;
        let was_recorded = matches!(previous, Previous::Resumed { .. });
        let Some((mut subscriptions, in_flight)) = self.recover(previous) else {
            *undo = Some(Command::Disconnect {
                connection,
                expiry_s: 0,
                sends_will: false,
                in_flight: None,
                user: None,
            });
            self.begin_anew(was_recorded).await?;
            self.accept(connect, false);
            return Ok(());
        };
        let standing = if was_recorded {
            standing
        } else {
            Standing::Unknown
        };
        let has_changed = self.suspend_denied(&mut subscriptions, standing)?;
        self.subscriptions = Subscriptions::new(&self.client_id, true, subscriptions);
        if !was_recorded && !self.subscriptions.all.is_empty() {
            self.save(Some(self.subscriptions.all.clone()), None)
                .await?;
        } else if has_changed {
            self.save_suspensions().await?;
        }
        let releases;
        (self.outbound, releases) =
            Outbound::resumed(login::window(&self.mqtt, connect), in_flight.sent);
        self.inbound = Inbound::resumed(in_flight.received);
        let active: Vec<_> = self.subscriptions.active().cloned().collect();
        self.provide(&active).await?;
        self.delete_imported_queue().await?;
        self.resume_replays(in_flight.replays, in_flight.later_replays)
            .await;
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

    /// Makes this connection the owner. A client that has no right to the session leaves it and its owner untouched.
    async fn claim_session(
        &mut self,
        connect: &Connect,
        owner: Owner,
    ) -> Result<(Previous, Standing), End> {
        let will = match &connect.will {
            Some(will) => {
                Some(Box::pin(self.mqtt.wills.accept(&self.client, &self.client_id, will)).await)
            }
            None => None,
        };
        let relies_on_token = |will: &&Will| self.renews_token && will.allowed_by_token.is_some();
        self.token_will = will.as_ref().filter(relies_on_token).cloned().map(Box::new);
        let user = self.recorded_user();
        let (clean_start, expiry_s) = (connect.clean_start, self.expiry_s);
        let mut standing = if user.is_some() {
            Standing::Own
        } else {
            Standing::Unknown
        };
        let mut is_checked = false;
        loop {
            let command = |evicted: Option<u64>| Command::Connect {
                owner,
                clean_start,
                expiry_s,
                will: will.clone(),
                is_forced: evicted.is_some(),
                evicted,
                claim: Some(Claim {
                    user: user.clone(),
                    is_checked,
                }),
            };
            match self.mqtt.sessions.connect(&self.key, command).await {
                Reply::Connected(previous) => return Ok((previous, standing)),
                Reply::Foreign {
                    has_user,
                    mut subscriptions,
                } => {
                    standing = if has_user {
                        Standing::OfAnotherUser
                    } else {
                        Standing::Unknown
                    };
                    if has_user {
                        // The name of the queue stands for a session that has none.
                        let queue = names::session_queue(&self.client_id);
                        let action = if clean_start {
                            Action::Configure
                        } else {
                            Action::Read
                        };
                        self.client
                            .may(action, Resource::Queue(&queue))
                            .map_err(violation)?;
                    }
                    self.suspend_denied(&mut subscriptions, standing)?;
                    is_checked = true;
                }
                Reply::Full => return Err(End::sessions_full()),
                _ => return Err(End::evicted(true)),
            }
        }
    }

    /// `None` below level 11.
    pub(super) fn recorded_user(&self) -> Option<Box<str>> {
        (self.mqtt.stores_session_details()).then(|| self.client.user.as_str().into())
    }

    /// The rights that the CONNECT will need on the session's queue.
    fn check_session_queue(&self, clean_start: bool) -> Result<(), Denied> {
        let Some(queue) = self.session_queue() else {
            return Ok(());
        };
        if !clean_start {
            self.client.may_consume(&queue)?;
        }
        match clean_start || self.changes_expiry(&queue) {
            true => self
                .client
                .may(Action::Configure, Resource::Queue(&queue.name)),
            false => Ok(()),
        }
    }

    /// Returns whether a suspension has begun or ended.
    ///
    /// Fails with the first denial if the client may not resume the session without those subscriptions.
    fn suspend_denied(
        &self,
        subscriptions: &mut [Subscription],
        standing: Standing,
    ) -> Result<bool, Violation> {
        let (mut first, mut has_changed) = (None, false);
        for subscription in &mut *subscriptions {
            let denied = self.may_resume(subscription).err();
            has_changed |= subscription.is_suspended != denied.is_some();
            subscription.is_suspended = denied.is_some();
            first = first.or(denied);
        }
        match first.filter(|_| !standing.admits(subscriptions)) {
            Some(denied) => Err(violation(denied)),
            None => Ok(has_changed),
        }
    }

    /// A stale image could lack the session's queue.
    async fn await_current_image(&self) -> Result<(), Violation> {
        let is_current = self.client.front.security.is_current().await;
        is_current
            .then_some(())
            .ok_or_else(|| violation(Outage::CutOff))
    }

    /// The state of the session, if it is present.
    fn recover(&self, previous: Previous) -> Option<(Vec<Subscription>, InFlight)> {
        let queue = self
            .session_queue()
            .filter(|queue| queue.exclusive.is_none());
        match previous {
            Previous::Resumed {
                subscriptions,
                in_flight,
            } => {
                // Without its queue it has missed messages, and the client must be told.
                let needs_queue = subscriptions
                    .iter()
                    .any(|subscription| subscription.group.is_none());
                (queue.is_some() || !needs_queue).then_some((subscriptions, in_flight))
            }
            Previous::Unsaved(in_flight) => Some((
                self.bound_subscriptions(queue).unwrap_or_default(),
                in_flight,
            )),
            Previous::Unknown => Some((self.bound_subscriptions(queue)?, InFlight::default())),
            Previous::Ended => None,
        }
    }

    /// The subscriptions of a session of which only the queues are known. `None` if it has no queue.
    fn bound_subscriptions(&self, queue: Option<Arc<Queue>>) -> Option<Vec<Subscription>> {
        let mut qos_of_filter = None;
        for (queue, qos) in [(self.imported_queue(), 0), (queue, 1)] {
            let Some(queue) = queue else { continue };
            let bindings = self.bindings_of(&queue).into_iter();
            qos_of_filter
                .get_or_insert_with(BTreeMap::new)
                .extend(bindings.map(|binding| (names::filter_of(&binding.routing_key), qos)));
        }
        let subscription = |(filter, qos): (String, u8)| Subscription {
            filter: filter.into(),
            qos,
            ..Subscription::default()
        };
        Some(qos_of_filter?.into_iter().map(subscription).collect())
    }

    /// RabbitMQ's queue for the session's subscriptions with QoS 0. An import of definitions brings it.
    fn imported_queue(&self) -> Option<Arc<Queue>> {
        let name = names::qos0_queue(&self.client_id);
        self.client.queue(&name).ok()
    }

    /// No consumer reads that queue. It stays until it expires if the user may not delete it.
    async fn delete_imported_queue(&self) -> Result<(), Violation> {
        let may_delete = |queue: &Arc<Queue>| {
            let resource = Resource::Queue(&queue.name);
            self.client.may(Action::Configure, resource).is_ok()
        };
        match self.imported_queue().filter(may_delete) {
            Some(queue) => Box::pin(topology::queue::delete_now(&self.client, &queue))
                .await
                .map_err(violation),
            None => Ok(()),
        }
    }

    async fn begin_anew(&mut self, was_recorded: bool) -> Result<(), End> {
        self.subscriptions.is_stored = self.expiry_s > 0;
        if was_recorded {
            self.save(Some(Vec::new()), Some(InFlight::default()))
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
        Ok(self.delete_imported_queue().await?)
    }
}
