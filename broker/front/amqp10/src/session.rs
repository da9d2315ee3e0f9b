//! A session: its windows, its links, and the order of what it does.
//!
//! A session runs one operation at a time that waits for a queue or for the metadata group. Its later frames wait behind that
//! operation. Deliveries and other sessions go on.

mod attach;
mod credit;
mod deliver;
mod detach;
mod manage;
mod operation;
mod outbox;
mod publish;
mod settle;
mod timeout;

use std::collections::{BTreeMap, BTreeSet};

use amqp10_wire::flow::Windows;
use amqp10_wire::performative::{Begin, Flow, Performative, reply};
use amqp10_wire::{Condition, Error};
use broker_queue::Receipt;
use broker_runtime::idle::BoxedMap;
use broker_vhost::access::Resource;
use broker_vhost::topology::Client;
use broker_vhost::tracking::{self, Which};
use bytes::Bytes;
use machine::access::Action;

pub(crate) use operation::Finished;
use operation::{Done, Waiting};
use outbox::Outbox;

use crate::context::Context;
use crate::fault::Fault;
use crate::link::{Link, Role, Source};

pub(crate) struct Session {
    channel: u16,
    /// Distinguishes the session from an earlier one on its channel.
    id: u64,
    windows: Windows,
    handle_max: u32,
    links: BoxedMap<u32, Link>,
    /// Links that the broker has detached. The client may still send on them until it knows.
    detached: BTreeSet<u32>,
    publishers: usize,
    /// Incoming links that have used half of their credit.
    low_on_credit: Vec<u32>,
    /// The bytes of messages whose last frame has not come.
    unfinished_bytes: usize,
    outbox: Outbox,
    /// Deliveries so far. The low 32 bits of a delivery's number are its id.
    deliveries: u64,
    unsettled: BTreeMap<u64, Receipt>,
    /// Deliveries that a consumer timeout has released and the client has not settled, each with the handle of its link.
    released: BTreeMap<u64, u32>,
    /// Links that have none of those any more, and wait for a new consumer.
    resumable: Vec<u32>,
    is_busy: bool,
    waiting: Waiting,
}

#[derive(Clone, Copy, PartialEq, Eq)]
#[must_use]
pub(crate) enum State {
    Running,
    /// It has sent its `end`.
    Ended,
}

impl Session {
    pub(crate) fn begin(cx: &mut Context, channel: u16, id: u64, begin: &Begin) -> Self {
        let mut session = Self {
            channel,
            id,
            windows: Windows::new(begin),
            handle_max: begin.handle_max.min(cx.config.links_max.saturating_sub(1)),
            links: BoxedMap::default(),
            detached: BTreeSet::new(),
            publishers: 0,
            low_on_credit: Vec::new(),
            unfinished_bytes: 0,
            outbox: Outbox::default(),
            deliveries: 0,
            unsettled: BTreeMap::new(),
            released: BTreeMap::new(),
            resumable: Vec::new(),
            is_busy: false,
            waiting: Waiting::default(),
        };
        reply::begin(&mut cx.out, channel, &session.windows, session.handle_max);
        let client = cx.client.clone();
        client.front.metrics.channels.inc();
        client.front.metrics.channels_opened.inc();
        if let Some(limit) = client.front.user_limit(&client.user, "max-channels") {
            session.operate(cx, async move {
                let user = &client.user;
                let open = client.front.tracking.count_channels(Which::OfUser(user.clone())).await;
                Done::Counted((open as u64 > limit).then(|| {
                    Condition::ResourceLimitExceeded.because(format!(
                        "number of channels opened for user '{user}' has reached the maximum allowed user limit of ({limit})"
                    ))
                }))
            });
        }
        session
    }

    /// Carries out one frame. `body` holds its bytes.
    #[inline]
    pub(crate) fn take(
        &mut self,
        cx: &mut Context,
        performative: &Performative<'_>,
        body: &Bytes,
    ) -> State {
        let taken = match performative {
            Performative::Transfer(transfer) => self.transfer(cx, transfer, body),
            Performative::Disposition(disposition) => self.settle(cx, disposition),
            Performative::Flow(flow) => self.flow(cx, flow),
            Performative::Attach(attach) => self.attach(cx, attach, body),
            Performative::Detach { handle, closed } => self.detach(cx, *handle, *closed),
            Performative::End => return self.end(cx),
            Performative::Begin(_) | Performative::Open(_) | Performative::Close => {
                Err(Condition::IllegalState.because("the channel has a session already"))
            }
        };
        self.state_after(cx, taken)
    }

    fn state_after(&mut self, cx: &mut Context, outcome: Result<(), Error>) -> State {
        match outcome {
            Ok(()) => State::Running,
            Err(error) => {
                self.fail(cx, error);
                State::Ended
            }
        }
    }

    /// Detaches the link if the fault is its own, and else passes on the session's error.
    fn bear(
        &mut self,
        cx: &mut Context,
        handle: u32,
        outcome: Result<(), Fault>,
    ) -> Result<(), Error> {
        match outcome {
            Ok(()) => {}
            Err(Fault::Link(error)) => self.fail_link(cx, handle, error),
            Err(Fault::Session(error)) => return Err(error),
        }
        Ok(())
    }

    fn flow(&mut self, cx: &mut Context, flow: &Flow) -> Result<(), Error> {
        self.windows.follow(flow)?;
        let Some(handle) = flow.handle else {
            if flow.echo {
                reply::flow(&mut cx.out, self.channel, &self.windows, None);
            }
            return Ok(());
        };
        match self.links.get(&handle).map(|link| &link.role) {
            Some(Role::Incoming(_)) => self.follow_sender(cx, handle, flow),
            Some(Role::Outgoing(_)) => self.follow_receiver(cx, handle, flow)?,
            None => self.ignore(handle)?,
        }
        Ok(())
    }

    /// Handles a frame whose handle has no link of the right kind.
    fn ignore(&self, handle: u32) -> Result<(), Error> {
        match self.detached.contains(&handle) {
            true => Ok(()),
            false => {
                Err(Condition::UnattachedHandle
                    .because(format!("Unattached link handle: {handle}")))
            }
        }
    }

    pub(crate) fn has_publishers(&self) -> bool {
        self.publishers > 0
    }

    pub(crate) fn is_congested(&self) -> bool {
        self.outbox.is_congested()
    }

    pub(crate) fn unfinished_bytes(&self) -> usize {
        self.unfinished_bytes
    }

    pub(crate) fn check_rights(&self, client: &Client) -> Result<(), Error> {
        let checked =
            self.links
                .values()
                .try_for_each(|link| match (&link.role, link.subscription()) {
                    (_, Some((_, subscription))) => {
                        client.may_consume(&subscription.queue)?;
                        (subscription.bound.iter()).try_for_each(|to| client.may_subscribe(to))
                    }
                    (Role::Incoming(link), _) => (link.target.exchange()).map_or(Ok(()), |name| {
                        client.may(Action::Write, Resource::Exchange(name))
                    }),
                    (Role::Outgoing(link), None) => match &link.source {
                        Source::DirectReplies { registration } => client.may(
                            Action::Read,
                            Resource::Queue(&registration.token.to_string()),
                        ),
                        _ => Ok(()),
                    },
                });
        checked.map_err(|denied| Condition::UnauthorizedAccess.because(denied))
    }

    /// The management API shows a session as a channel, and the name of a link as its consumer tag.
    pub(crate) fn describe(&self, cx: &Context) -> tracking::Channel {
        let consumers = self.links.values().filter_map(|link| {
            let (outgoing, subscription) = link.subscription()?;
            Some(tracking::Consumer {
                tag: link.name.clone(),
                queue: subscription.queue.name.to_string(),
                no_ack: outgoing.is_presettled,
                exclusive: false,
                prefetch: 0,
                arguments: subscription.arguments.clone(),
                key: Some(cx.queues.key_of(subscription.consumer)),
            })
        });
        let unconfirmed = self.links.values().map(|link| match &link.role {
            Role::Incoming(link) => link.unconfirmed.len(),
            Role::Outgoing(_) => 0,
        });
        tracking::Channel {
            number: self.channel,
            confirms: self.has_publishers(),
            unacked: self.unsettled.len(),
            unconfirmed: unconfirmed.sum(),
            consumers: consumers.collect(),
            ..tracking::Channel::default()
        }
    }
}
