//! A client's `attach`: its node is resolved, a queue gets its consumer, and then the client is answered.
//!
//! A link is refused by an `attach` without a node, and a `detach` with the reason.

use std::sync::Arc;

use amqp_wire::Table;
use amqp10_wire::address;
use amqp10_wire::flow::Allowance;
use amqp10_wire::performative::reply::{self, Attached};
use amqp10_wire::performative::{Attach, Performative, SettleMode};
use amqp10_wire::{Condition, Error};
use broker_queue::{Ask, ChannelId};
use broker_queue_store::values;
use broker_vhost::access::Resource;
use broker_vhost::consumer::{self, Wanted};
use broker_vhost::direct_reply::Inbox;
use broker_vhost::outage::Outage;
use bytes::{Bytes, BytesMut};
use machine::access::Action;
use machine::metadata::image::QueueKind;
use tokio::time::timeout;

use super::Session;
use super::detach::Remains;
use super::operation::Done;
use crate::context::Context;
use crate::fault::Fault;
use crate::filters::Filters;
use crate::link::{Incoming, Link, Outgoing, Role, Source, Subscription, Target};
use crate::terminus::{Node, Resolver, TEMPORARY_QUEUE, VOLATILE_QUEUE};

const STREAM_CAPABILITIES: [&str; 2] = ["AMQP_FILTEX_PROP_V1_0", "AMQP_FILTEX_SQL_V1_0"];
/// Bytes of a link's name, which the broker keeps.
const NAME_BYTES_MAX: usize = 4096;

/// An `attach` that is being carried out.
struct Asked<'a> {
    attach: &'a Attach<'a>,
    body: &'a Bytes,
    channel: ChannelId,
}

impl Session {
    pub(super) fn attach(
        &mut self,
        cx: &mut Context,
        attach: &Attach<'_>,
        body: &[u8],
    ) -> Result<(), Error> {
        let (handle, handle_max) = (attach.handle, self.handle_max);
        if handle > handle_max {
            return Err(Condition::FramingError.because(format!(
                "link handle value ({handle}) exceeds maximum link handle value ({handle_max}); see millrace.amqp.links.max"
            )));
        }
        if self.links.contains_key(&handle) {
            return Err(Condition::HandleInUse
                .because(format!("handle {handle} is already associated with a link")));
        }
        self.detached.remove(&handle);
        if attach.name.len() > NAME_BYTES_MAX {
            let text = format!("the name of a link has at most {NAME_BYTES_MAX} bytes");
            return self.decline(cx, attach, Fault::link(Condition::InvalidField, text));
        }
        let resolver = Resolver {
            client: cx.client.clone(),
            hosts: cx.queues.caller(),
            container_id: cx.negotiated.container_id.clone(),
            takes_address_v1: cx.config.takes_address_v1,
        };
        let (body, bound) = (
            Bytes::copy_from_slice(body),
            cx.client.front.config.operation_timeout,
        );
        self.operate(cx, async move {
            let resolving = async {
                resolver
                    .resolve(&*parsed(&body).map_err(Fault::Session)?)
                    .await
            };
            let late = |_| {
                Err(Fault::link(
                    Condition::InternalError,
                    "the metadata store operation timed out",
                ))
            };
            let node = timeout(bound, resolving).await.unwrap_or_else(late);
            Done::Resolved(body, node)
        });
        Ok(())
    }

    pub(super) fn resolved(
        &mut self,
        cx: &mut Context,
        body: &Bytes,
        node: Result<Node, Fault>,
    ) -> Result<(), Error> {
        let attach = &*parsed(body)?;
        let channel = cx.queues.open_channel();
        let asked = Asked {
            attach,
            body,
            channel,
        };
        let temporary = match &node {
            Ok(Node::Temporary(queue)) => Some(queue.clone()),
            _ => None,
        };
        let role = match node.and_then(|node| self.role(cx, &asked, node)) {
            Ok(role) => role,
            Err(fault) => {
                Remains::of_temporary(temporary).clear_unawaited(cx);
                return self.decline(cx, attach, fault);
            }
        };
        let (name, handle) = (attach.name.to_owned(), attach.handle);
        self.links.insert(
            handle,
            Link {
                name,
                channel,
                temporary,
                role,
            },
        );
        cx.links.insert(channel, (self.channel, handle));
        self.tell_credit(cx, handle);
        Ok(())
    }

    fn role(&mut self, cx: &mut Context, asked: &Asked<'_>, node: Node) -> Result<Role, Fault> {
        let attach = asked.attach;
        let source = match node {
            Node::Target(target) => {
                return Ok(self.incoming(cx, attach, target, reply::Node::AsAsked));
            }
            Node::Source(queue, bound) => Source::Queue(Subscription {
                bound,
                ..self.subscribe(cx, asked, &queue, None)?
            }),
            Node::Temporary(queue) => {
                let node = reply::Node::Dynamic {
                    address: &address::of_queue(&queue.name),
                    capability: TEMPORARY_QUEUE,
                };
                if !attach.is_receiver {
                    return Ok(self.incoming(
                        cx,
                        attach,
                        Target::Queue(queue.name.to_string()),
                        node,
                    ));
                }
                Source::Queue(self.subscribe(cx, asked, &queue.name, Some(node))?)
            }
            Node::Management if !attach.is_receiver => {
                return Ok(self.incoming(cx, attach, Target::Management, reply::Node::AsAsked));
            }
            Node::Management => {
                let answer = Attached {
                    sender_settles: SettleMode::Settled,
                    is_paired: true,
                    ..sending(attach, reply::Node::AsAsked)
                };
                reply::attach(&mut cx.out, self.channel, attach, &answer);
                Source::Management
            }
            Node::DirectReplies => self.register(cx, asked)?,
        };
        Ok(Role::Outgoing(Outgoing {
            is_presettled: attach.sender_settles == SettleMode::Settled
                || matches!(source, Source::Management),
            source,
            allowance: Allowance::default(),
            message_bytes_max: attach.message_bytes_max,
        }))
    }

    fn incoming(
        &mut self,
        cx: &mut Context,
        attach: &Attach<'_>,
        target: Target,
        node: reply::Node<'_>,
    ) -> Role {
        let link = Incoming::new(target, attach.sender_settles, attach.initial_delivery_count);
        let answer = Attached {
            sender_settles: attach.sender_settles,
            node,
            message_bytes_max: cx.client.front.config.message_bytes_max,
            capabilities: &[],
            is_paired: !link.is_publisher(),
        };
        reply::attach(&mut cx.out, self.channel, attach, &answer);
        self.publishers += usize::from(link.is_publisher());
        Role::Incoming(link)
    }

    /// Direct reply-to.
    fn register(&self, cx: &mut Context, asked: &Asked<'_>) -> Result<Source, Fault> {
        let (client, front) = (&cx.client, &cx.client.front);
        let inbox = cx
            .inbox
            .get_or_insert_with(|| Arc::new(Inbox::new(front.config.replies_bytes_max)));
        let registration = front.replies.register(&client.vhost, asked.channel, inbox);
        let name = registration.token.to_string();
        client.may(Action::Read, Resource::Queue(&name))?;
        let node = reply::Node::Dynamic {
            address: &address::of_queue(&name),
            capability: VOLATILE_QUEUE,
        };
        reply::attach(
            &mut cx.out,
            self.channel,
            asked.attach,
            &sending(asked.attach, node),
        );
        Ok(Source::DirectReplies { registration })
    }

    /// Begins to attach a consumer. `node` is given for a dynamic source.
    fn subscribe(
        &mut self,
        cx: &mut Context,
        asked: &Asked<'_>,
        queue: &str,
        node: Option<reply::Node<'_>>,
    ) -> Result<Subscription, Fault> {
        let (attach, client) = (asked.attach, cx.client.clone());
        let config = &client.front.config;
        client.may(Action::Read, Resource::Queue(queue))?;
        if cx.consumers >= config.consumers_max {
            let text = format!(
                "number of consumers has reached the limit of {} of a connection",
                config.consumers_max
            );
            return Err(Fault::link(Condition::ResourceLimitExceeded, text));
        }
        let arguments = arguments(attach, client.queue(queue)?.kind);
        let wanted = Wanted {
            no_ack: attach.sender_settles == SettleMode::Settled,
            exclusive: false,
            prefetch: 0,
            arguments: &arguments,
        };
        let request = consumer::request(&client, asked.channel, queue, &wanted)?;
        let queue = request.queue.clone();
        client.may_read_topic(&queue)?;
        let source = attach.source.unwrap_or_default();
        let is_stream = matches!(queue.kind, QueueKind::Stream { .. });
        if !is_stream && source.distribution_mode == Some("copy") {
            let text = "only a stream has the distribution mode copy; a queue would lose the messages that are read";
            return Err(Fault::link(Condition::NotImplemented, text));
        }
        let filters = Filters::of(source.filter.filter(|_| is_stream).unwrap_or_default());
        let kept_request = request.clone();
        let attaching = match is_stream {
            true => cx
                .queues
                .read_on_credit(request, filters.selection(&cx.config.mqtt_exchange)?),
            false => cx.queues.attach_on_credit(request),
        };
        cx.consumers += 1;
        client.front.metrics.consumers.inc();

        let named = reply::Node::Queue {
            distribution_mode: if is_stream { "copy" } else { "move" },
            filters: &filters.applied,
        };
        let attached = Attached {
            capabilities: if is_stream { &STREAM_CAPABILITIES } else { &[] },
            ..sending(attach, node.unwrap_or(named))
        };
        let mut answer = BytesMut::new();
        reply::attach(&mut answer, self.channel, attach, &attached);

        let (body, of, bound) = (asked.body.clone(), queue.clone(), config.operation_timeout);
        self.operate(cx, async move {
            let outcome = match timeout(bound, attaching.attached).await {
                Ok(outcome) => outcome.map_err(|error| consumer::refused(&of, &error).into()),
                Err(_elapsed) => Err(Outage::late(&of, consumer::CONSUMING).into()),
            };
            Done::Subscribed(body, outcome)
        });
        let mut arguments = values::from_wire(&arguments);
        arguments.extend(filters.arguments);
        Ok(Subscription {
            queue,
            consumer: attaching.consumer,
            request: kept_request,
            counted_before: 0,
            released: None,
            is_active: false,
            ask: Ask::Nothing,
            answer: Some(answer),
            arguments,
            bound: None,
        })
    }

    /// The queue has answered for the consumer.
    pub(super) fn subscribed(
        &mut self,
        cx: &mut Context,
        body: &Bytes,
        outcome: Result<(), Fault>,
    ) -> Result<(), Error> {
        let attach = &*parsed(body)?;
        let link = self.links.get(&attach.handle);
        let Some((_, subscription)) = link.and_then(Link::subscription) else {
            return Ok(());
        };
        match outcome {
            Ok(()) => self.answer_attach(cx, attach.handle),
            Err(fault) if subscription.answer.is_some() => self.decline(cx, attach, fault)?,
            Err(fault) => self.bear(cx, attach.handle, Err(fault))?,
        }
        Ok(())
    }

    /// Also called for an event of the consumer, which may overtake its queue's answer.
    pub(super) fn answer_attach(&mut self, cx: &mut Context, handle: u32) {
        if let Some(link) = self.links.get_mut(&handle).and_then(Link::outgoing)
            && let Source::Queue(subscription) = &mut link.source
            && let Some(answer) = subscription.answer.take()
        {
            cx.out.extend_from_slice(&answer);
        }
    }

    fn decline(
        &mut self,
        cx: &mut Context,
        attach: &Attach<'_>,
        fault: Fault,
    ) -> Result<(), Error> {
        if let Fault::Link(_) = fault {
            let answer = Attached {
                sender_settles: attach.sender_settles,
                ..sending(attach, reply::Node::Refused)
            };
            reply::attach(&mut cx.out, self.channel, attach, &answer);
        }
        self.bear(cx, attach.handle, Err(fault))
    }
}

fn parsed(body: &[u8]) -> Result<Box<Attach<'_>>, Error> {
    match Performative::parse(body)? {
        Performative::Attach(attach) => Ok(attach),
        _ => Err(Condition::InternalError.because("a kept frame is no attach")),
    }
}

/// The answer to a receiver. A link settles all of its deliveries before it sends them, or none.
fn sending<'a>(attach: &Attach<'_>, node: reply::Node<'a>) -> Attached<'a> {
    Attached {
        sender_settles: match attach.sender_settles {
            SettleMode::Settled => SettleMode::Settled,
            SettleMode::Unsettled | SettleMode::Mixed => SettleMode::Unsettled,
        },
        node,
        message_bytes_max: attach.message_bytes_max,
        capabilities: &[],
        is_paired: false,
    }
}

/// The link's properties as arguments of `basic.consume`. One that the queue's type does not know is left out.
fn arguments(attach: &Attach<'_>, kind: QueueKind) -> Table {
    let has_priorities = !matches!(kind, QueueKind::Stream { .. });
    let has_timeouts = matches!(kind, QueueKind::Quorum { .. });
    let mut arguments = Table::default();
    for (is_known, property, argument) in [
        (has_priorities, "rabbitmq:priority", "x-priority"),
        (
            has_timeouts,
            "rabbitmq:consumer-timeout",
            "x-consumer-timeout",
        ),
    ] {
        let number = attach
            .properties
            .get(property)
            .and_then(|value| value.as_integer());
        if let Some(number) = number
            .filter(|_| is_known)
            .and_then(|number| number.try_into().ok())
        {
            arguments.set(argument, amqp_wire::Value::I64(number));
        }
    }
    arguments
}
