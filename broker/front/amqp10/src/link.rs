//! The state of a link at the broker.

use std::sync::Arc;

use amqp10_wire::flow::{Allowance, Credit};
use amqp10_wire::performative::SettleMode;
use broker_queue::{Ask, ChannelId, ConsumeRequest, Consumer, Session};
use broker_vhost::direct_reply::Registration;
use bytes::BytesMut;
use machine::metadata::image::Queue;
use machine::ring::Ring;
use machine::value::Table;

/// Messages that a publisher may send ahead.
const PUBLISHER_CREDIT: u32 = 170;
const MANAGEMENT_CREDIT: u32 = 8;
/// A link gets more credit while it has fewer publishes without an outcome than its credit, or stays below both of these.
/// So a queue that does not answer stops only its own links.
const UNCONFIRMED_MAX: usize = 4096;
const UNCONFIRMED_BYTES_MAX: usize = 1 << 20;

pub(crate) struct Link {
    pub name: String,
    pub channel: ChannelId,
    /// The queue of a dynamic terminus. It ends with the link.
    pub temporary: Option<Arc<Queue>>,
    pub role: Role,
}

pub(crate) enum Role {
    Incoming(Incoming),
    Outgoing(Outgoing),
}

/// The client sends.
pub(crate) struct Incoming {
    pub target: Target,
    pub settles: SettleMode,
    pub credit: Credit,
    /// It is in its session's list of links that need credit.
    pub is_low_on_credit: bool,
    /// A message whose last frame has not come.
    pub partial: Option<Partial>,
    pub unconfirmed: Ring<Unconfirmed>,
    pub unconfirmed_bytes: usize,
    /// Publishes that went to queues. It numbers them.
    pub published: u64,
}

pub(crate) enum Target {
    Queue(String),
    /// Without a key, each message's subject is its key.
    Exchange {
        name: String,
        key: Option<String>,
    },
    /// Each message has its address in `to`.
    Anonymous,
    Management,
}

pub(crate) struct Partial {
    pub publish: Publish,
    pub bytes: BytesMut,
}

/// A delivery from the client.
#[derive(Clone, Copy)]
pub(crate) struct Publish {
    pub id: u32,
    pub is_settled: bool,
}

pub(crate) struct Unconfirmed {
    pub publish: Publish,
    pub bytes: usize,
}

/// The client receives.
pub(crate) struct Outgoing {
    pub source: Source,
    pub allowance: Allowance,
    pub is_presettled: bool,
    /// 0 is no limit.
    pub message_bytes_max: u64,
}

pub(crate) enum Source {
    Queue(Subscription),
    /// The registration lasts as long as the link.
    DirectReplies {
        registration: Registration,
    },
    Management,
}

pub(crate) struct Subscription {
    pub queue: Arc<Queue>,
    pub consumer: Consumer,
    /// Attaches the next consumer after a timeout.
    pub request: ConsumeRequest,
    /// The link's count when it got this consumer, which counts from 0.
    pub counted_before: u64,
    /// Set while the link has no consumer after a timeout: the released deliveries that the client has yet to settle.
    pub released: Option<usize>,
    /// The client was last told that it is the active consumer.
    pub is_active: bool,
    /// The client's request that the queue has not answered.
    pub ask: Ask,
    /// The broker's `attach`, until the queue is known to have the consumer.
    pub answer: Option<BytesMut>,
    pub arguments: Table,
    /// Set if the link's source is an exchange.
    pub bound: Option<Box<broker_vhost::access::Subscribed>>,
}

impl Incoming {
    pub(crate) fn new(target: Target, settles: SettleMode, delivery_count: u32) -> Self {
        let left = target.credit();
        Self {
            target,
            settles,
            credit: Credit {
                delivery_count,
                left,
            },
            is_low_on_credit: false,
            partial: None,
            unconfirmed: Ring::default(),
            unconfirmed_bytes: 0,
            published: 0,
        }
    }

    pub(crate) fn is_publisher(&self) -> bool {
        !matches!(self.target, Target::Management)
    }

    /// True once, when the link has used half of its credit.
    pub(crate) fn runs_low_on_credit(&mut self) -> bool {
        let becomes = !self.is_low_on_credit && self.credit.left <= self.target.credit() / 2;
        self.is_low_on_credit |= becomes;
        becomes
    }

    /// Gives the link its whole credit, unless too many of its publishes wait for their queues.
    pub(crate) fn renew_credit(&mut self) -> bool {
        let open = self.unconfirmed.len();
        let may = open < PUBLISHER_CREDIT as usize
            || (open < UNCONFIRMED_MAX && self.unconfirmed_bytes < UNCONFIRMED_BYTES_MAX);
        if may {
            (self.credit.left, self.is_low_on_credit) = (self.target.credit(), false);
        }
        may
    }

    /// Takes out a publish that has its outcome now.
    pub(crate) fn close(&mut self, seq: u64) -> Option<Publish> {
        let closed = self.unconfirmed.remove(seq)?;
        self.unconfirmed_bytes -= closed.bytes;
        Some(closed.publish)
    }
}

impl Subscription {
    /// False for a consumer that has timed out.
    pub(crate) fn is_served_by(&self, consumer: Consumer) -> bool {
        self.consumer == consumer && self.released.is_none()
    }

    /// Gives the consumer the link's credit.
    #[inline]
    pub(crate) fn grant(&self, queues: &mut Session, allowance: Allowance) {
        let limit = allowance.limit.saturating_sub(self.counted_before);
        queues.grant(self.consumer, limit, self.ask);
    }
}

impl Target {
    fn credit(&self) -> u32 {
        match self {
            Self::Management => MANAGEMENT_CREDIT,
            _ => PUBLISHER_CREDIT,
        }
    }

    /// The exchange to which the user needs the right to write.
    pub(crate) fn exchange(&self) -> Option<&str> {
        match self {
            Self::Queue(_) => Some(""),
            Self::Exchange { name, .. } => Some(name),
            Self::Anonymous | Self::Management => None,
        }
    }
}

impl Link {
    pub(crate) fn incoming(&mut self) -> Option<&mut Incoming> {
        match &mut self.role {
            Role::Incoming(link) => Some(link),
            Role::Outgoing(_) => None,
        }
    }

    pub(crate) fn outgoing(&mut self) -> Option<&mut Outgoing> {
        match &mut self.role {
            Role::Outgoing(link) => Some(link),
            Role::Incoming(_) => None,
        }
    }

    pub(crate) fn subscription_mut(&mut self) -> Option<(&mut Allowance, &mut Subscription)> {
        match self.outgoing()? {
            Outgoing {
                source: Source::Queue(subscription),
                allowance,
                ..
            } => Some((allowance, subscription)),
            _ => None,
        }
    }

    pub(crate) fn subscription(&self) -> Option<(&Outgoing, &Subscription)> {
        match &self.role {
            Role::Outgoing(
                link @ Outgoing {
                    source: Source::Queue(subscription),
                    ..
                },
            ) => Some((link, subscription)),
            _ => None,
        }
    }
}
