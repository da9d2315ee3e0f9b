//! SUBSCRIBE and UNSUBSCRIBE, and the rights that a subscription needs.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use broker_vhost::access::{Denied, Resource};
use broker_vhost::{checks, revocation};
use machine::access::Action;
use mqtt_wire::topic::Filter;
use mqtt_wire::{Reason, RetainHandling, Subscribe, Unsubscribe, Violation};
use tokio::time::timeout;

use super::end::violation;
use super::{Connection, End, Replay};
use crate::names;
use crate::subscriptions::{Source, Subscription};

impl Connection {
    /// A refusal for want of rights also ends the connection, as in RabbitMQ.
    pub(super) async fn subscribe(&mut self, subscribe: &Subscribe) -> Result<(), End> {
        let (mut wanted, mut positions) = (
            self.subscriptions.all.clone(),
            self.subscriptions.positions(),
        );
        // The last two are keyed by the position in `wanted`.
        let (mut reasons, mut accepted, mut replays) =
            (Vec::new(), BTreeSet::new(), BTreeMap::new());
        let mut refusal: Option<Violation> = None;
        for asked in &subscribe.subscriptions {
            let denial = refusal
                .clone()
                .filter(|refusal| refusal.reason == Reason::NOT_AUTHORIZED);
            let filter = Filter::parse(asked.filter.as_str()).ok();
            let key = filter.map(|filter| (filter.group, filter.pattern));
            let at = key
                .and_then(|key| positions.get(&key).copied())
                .unwrap_or(wanted.len());
            let is_new = at == wanted.len();
            let has_room = !is_new || at < self.mqtt.config.subscriptions_max;
            let judged = denial.map_or_else(
                || self.judge(asked, subscribe.subscription_id, has_room),
                Err,
            );
            let subscription = match judged {
                Ok(subscription) => subscription,
                Err(violation) => {
                    reasons.push(violation.reason);
                    refusal = Some(violation);
                    continue;
                }
            };
            let wants_retained = match asked.retain_handling {
                RetainHandling::Always => true,
                RetainHandling::IfNew => is_new,
                RetainHandling::Never => false,
            };
            if wants_retained && subscription.group.is_none() {
                replays.insert(at, Replay::of(&subscription));
            }
            reasons.push(Reason::granted(asked.qos));
            accepted.insert(at);
            if is_new {
                positions.extend(key.map(|key| (key, at)));
                wanted.push(subscription);
            } else {
                wanted[at] = subscription;
            }
        }
        drop(positions);
        wanted.shrink_to_fit();
        let accepted: Vec<_> = accepted.into_iter().map(|at| wanted[at].clone()).collect();
        if let Err(failure) = self.provide(&accepted).await {
            let granted = reasons.iter_mut().filter(|reason| !reason.is_error());
            let is_denied = failure.reason == Reason::NOT_AUTHORIZED;
            granted.for_each(|reason| {
                *reason = if is_denied {
                    failure.reason
                } else {
                    Reason::IMPLEMENTATION_SPECIFIC_ERROR
                }
            });
            self.encoder.sub_ack(
                subscribe.packet_id,
                &reasons,
                &failure.text,
                self.output.buffer(),
            );
            return Err(failure.into());
        }
        self.replace_subscriptions(wanted).await?;
        if !replays.is_empty() {
            self.mqtt.retained.await_complete().await;
        }
        let repeated: HashSet<&str> = replays.values().map(Replay::filter).collect();
        self.replays
            .retain(|earlier| !repeated.contains(earlier.filter()));
        self.replays.extend(replays.into_values());
        let text = refusal.as_ref().map_or("", |refusal| &refusal.text);
        self.encoder
            .sub_ack(subscribe.packet_id, &reasons, text, self.output.buffer());
        refusal
            .filter(|refusal| refusal.reason == Reason::NOT_AUTHORIZED)
            .map_or(Ok(()), |denial| Err(denial.into()))
    }

    pub(super) async fn unsubscribe(&mut self, unsubscribe: &Unsubscribe) -> Result<(), End> {
        let mut positions = self.subscriptions.positions();
        let mut reasons = Vec::new();
        for filter in &unsubscribe.filters {
            let filter = Filter::parse(filter.as_str()).ok();
            let removed =
                filter.and_then(|filter| positions.remove(&(filter.group, filter.pattern)));
            reasons.push(removed.map_or(Reason::NO_SUBSCRIPTION_EXISTED, |_| Reason::SUCCESS));
        }
        self.replays
            .retain(|replay| positions.contains_key(&(None, replay.filter())));
        let kept: BTreeSet<usize> = positions.into_values().collect();
        let wanted = kept
            .into_iter()
            .map(|at| self.subscriptions.all[at].clone())
            .collect();
        self.replace_subscriptions(wanted).await?;
        self.encoder
            .unsub_ack(unsubscribe.packet_id, &reasons, "", self.output.buffer());
        Ok(())
    }

    /// A binding is made before its subscription is saved, and removed after. A spare binding does no harm.
    async fn replace_subscriptions(&mut self, wanted: Vec<Subscription>) -> Result<(), End> {
        if wanted == self.subscriptions.all {
            return Ok(());
        }
        if self.subscriptions.is_stored {
            // The stored replays name subscriptions by their positions, which a removal changes.
            let is_removal = wanted.len() < self.subscriptions.all.len();
            let in_flight = is_removal.then(|| self.in_flight(&wanted));
            self.save(Some(wanted.clone()), in_flight).await?;
        }
        let mut former = std::mem::replace(&mut self.subscriptions.all, wanted);
        let kept: HashSet<&Subscription> = self.subscriptions.all.iter().collect();
        former.retain(|subscription| !kept.contains(subscription));
        if !former.is_empty() {
            self.withdraw(&former).await?;
        }
        Ok(())
    }

    fn judge(
        &self,
        asked: &mqtt_wire::Subscription,
        id: Option<u32>,
        has_room: bool,
    ) -> Result<Subscription, Violation> {
        let filter = Filter::parse(asked.filter.as_str())?;
        let queue = filter
            .group
            .map(|group| names::group_queue(group, filter.pattern));
        let has_line_break = queue
            .as_ref()
            .is_some_and(|name| name.contains(['\r', '\n']));
        if has_line_break
            || queue.map_or(filter.pattern.len(), |name| name.len()) > names::BYTES_MAX
        {
            let text = format!(
                "a filter has at most {} bytes; a shared one has 4 fewer, and no line break",
                names::BYTES_MAX
            );
            return Err(Violation::new(Reason::TOPIC_FILTER_INVALID, text));
        }
        if !has_room {
            let max = self.mqtt.config.subscriptions_max;
            let text = format!(
                "the session has its limit of {max} subscriptions; raise millrace.mqtt.subscriptions.max"
            );
            return Err(Violation::new(Reason::QUOTA_EXCEEDED, text));
        }
        let subscription = Subscription {
            filter: filter.pattern.into(),
            group: filter.group.map(Box::from),
            qos: asked.qos.number(),
            no_local: asked.no_local || (self.is_bridge && filter.group.is_none()),
            retain_as_published: asked.retain_as_published || self.is_bridge,
            id,
            is_suspended: false,
        };
        self.may_subscribe(
            &subscription,
            &[Action::Configure, Action::Write, Action::Read],
        )
        .map_err(violation)?;
        self.check_acknowledges(&subscription)?;
        Ok(subscription)
    }

    /// A ledger records acknowledgements, and a subscription with QoS 0 has none.
    fn check_acknowledges(&self, subscription: &Subscription) -> Result<(), Violation> {
        if subscription.qos > 0 || self.subscriptions.source(subscription) == Source::FanOut {
            return Ok(());
        }
        let name = self.queue_name(subscription);
        match self.client.vhost().queues.get(&*name) {
            Some(queue) if checks::check_acknowledges(&self.client.front, queue, true).is_err() => {
                let text = format!(
                    "queue '{name}' has a ledger, which records acknowledgements; subscribe with QoS 1 or 2"
                );
                Err(Violation::new(Reason::IMPLEMENTATION_SPECIFIC_ERROR, text))
            }
            _ => Ok(()),
        }
    }

    /// The rights that RabbitMQ asks for, also where no queue or binding has to be made.
    fn may_subscribe(
        &self,
        subscription: &Subscription,
        on_queue: &[Action],
    ) -> Result<(), Denied> {
        let queue = match self.subscriptions.source(subscription) {
            Source::FanOut => names::qos0_queue(&self.client_id),
            _ => self.queue_name(subscription),
        };
        self.may_listen(&queue, subscription, on_queue)
    }

    /// The rights that a stored subscription needs when its session resumes.
    pub(super) fn may_resume(&self, subscription: &Subscription) -> Result<(), Denied> {
        let name = self.queue_name(subscription);
        let queue = self.client.vhost().queues.get(&*name).cloned();
        let actions: &[Action] = match &queue {
            None => &[Action::Configure, Action::Write, Action::Read],
            Some(queue) if subscription.group.is_some() && self.extends_group(queue) => {
                &[Action::Configure, Action::Read]
            }
            Some(_) => &[Action::Read],
        };
        self.may_listen(&name, subscription, actions)?;
        queue.map_or(Ok(()), |queue| self.client.may_read_topic(&queue))
    }

    /// The queue of a subscription that does not use the fan-out.
    fn queue_name(&self, subscription: &Subscription) -> String {
        match &subscription.group {
            Some(group) => names::group_queue(group, &subscription.filter),
            None => names::session_queue(&self.client_id),
        }
    }

    fn may_listen(
        &self,
        queue: &str,
        subscription: &Subscription,
        on_queue: &[Action],
    ) -> Result<(), Denied> {
        let (client, vhost, exchange) = (
            &self.client,
            self.client.vhost(),
            &self.mqtt.config.exchange,
        );
        for action in on_queue {
            client.may_in(&vhost, *action, Resource::Queue(queue))?;
        }
        client.may_in(&vhost, Action::Read, Resource::Exchange(exchange))?;
        let key = names::binding_key(&subscription.filter);
        vhost.exchanges.get(exchange).map_or(Ok(()), |exchange| {
            client.may_by_topic(&vhost, Action::Read, exchange, &key)
        })
    }

    /// Whether the user may still receive by each subscription.
    fn check_subscriptions(&self) -> Result<(), Violation> {
        let mut all = self.subscriptions.active();
        all.try_for_each(|subscription| self.may_subscribe(subscription, &[Action::Read]))
            .map_err(violation)?;
        let mut consumers = self.queues.iter().flat_map(|queues| &queues.consumers);
        consumers
            .try_for_each(|consuming| self.client.may_consume(&consuming.queue))
            .map_err(violation)
    }

    /// The connection may have lost its rights while it awaited a coordinator.
    pub(super) async fn confirm_access(&mut self) -> Result<(), End> {
        if self.revocation.is_watched() {
            self.revocation.check(&self.client).await?;
        }
        while matches!(self.access_changes.has_changed(), Ok(true)) {
            self.review_access().await?;
        }
        Ok(())
    }

    /// A user, a permission or an ACL has changed.
    pub(super) async fn review_access(&mut self) -> Result<(), End> {
        self.access_changes.mark_unchanged();
        if revocation::is_vhost_deleted(&self.client) {
            let text = format!("vhost '{}' is deleted", self.client.vhost);
            return Err(End::refused(Reason::ADMINISTRATIVE_ACTION, text));
        }
        self.revocation.review(&self.client)?;
        self.check_subscriptions()?;
        let suspended = self.subscriptions.all.iter().filter(|of| of.is_suspended);
        let allowed: Vec<_> = suspended
            .filter(|of| self.may_resume(of).is_ok())
            .cloned()
            .collect();
        if !allowed.is_empty() {
            let limit = self.client.front.config.operation_timeout;
            timeout(limit, Box::pin(self.reinstate(allowed))).await??;
        }
        Ok(())
    }

    /// The user has got the rights to these suspended subscriptions back.
    async fn reinstate(&mut self, mut subscriptions: Vec<Subscription>) -> Result<(), End> {
        for subscription in &mut subscriptions {
            subscription.is_suspended = false;
            self.subscriptions.insert(subscription.clone());
        }
        self.provide(&subscriptions).await?;
        self.save_suspensions().await
    }
}
