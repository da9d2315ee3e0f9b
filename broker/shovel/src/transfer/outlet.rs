//! The open destination of a pump: a channel in confirm mode, or a session with one local queue.

use std::collections::VecDeque;
use std::sync::Arc;

use amqp_wire::Properties;
use amqp_wire::method::{Method, basic, confirm};
use broker_queue::{ChannelId, Events, Session};
use machine::ledger::Terms;
use machine::metadata::image::Queue;

use super::{Destination, LocalQueue};
use crate::client::{Channel, Error, Event, Message, Peer};

/// The longest time to live that the AMQP front takes: ten years.
const EXPIRATION_MS_MAX: u64 = 315_360_000_000;

pub(super) enum Outlet {
    Amqp(Box<Channel>),
    Queue(Box<QueueOutlet>),
}

pub(super) struct QueueOutlet {
    local: LocalQueue,
    session: Session,
    events: Events,
    channel: ChannelId,
    /// Looked up once for each batch of publishes.
    queue: Option<Arc<Queue>>,
    /// At most one for each publish in flight.
    answers: VecDeque<Answer>,
}

pub(super) enum Answer {
    Confirm {
        sequence: u64,
        is_multiple: bool,
        is_ack: bool,
    },
    Returned(Message),
}

impl Outlet {
    pub(super) async fn open(destination: &Destination) -> Result<Self, Error> {
        match destination {
            Destination::Amqp { dialer, queue } => {
                let connection = dialer.connection().await?;
                if let Some(queue) = queue {
                    connection.ensure_queue(queue).await?;
                }
                let mut channel = connection.channel().await?;
                channel.call(confirm::Select::default().into()).await?;
                Ok(Self::Amqp(Box::new(channel)))
            }
            Destination::Queue(local) => {
                let (mut session, events) = local.queues.open();
                local.find()?;
                Ok(Self::Queue(Box::new(QueueOutlet {
                    local: local.clone(),
                    channel: session.open_channel(),
                    session,
                    events,
                    queue: None,
                    answers: VecDeque::new(),
                })))
            }
        }
    }

    pub(super) fn peer(&self) -> Arc<Peer> {
        match self {
            Self::Amqp(channel) => Arc::clone(channel.connection().peer()),
            Self::Queue(outlet) => Arc::new(Peer {
                uri: "amqp://".to_owned(),
                vhost: outlet.local.vhost.to_string(),
                ..Peer::default()
            }),
        }
    }

    /// Whether the destination is short of memory or disk.
    pub(super) fn is_blocked(&self) -> bool {
        match self {
            Self::Amqp(channel) => channel.connection().is_blocked(),
            Self::Queue(outlet) => outlet.session.is_short(),
        }
    }

    pub(super) fn has_room(&self) -> bool {
        !matches!(self, Self::Queue(outlet) if outlet.session.is_full())
    }

    /// Sequence numbers count from 1 without a gap.
    pub(super) fn publish(&mut self, sequence: u64, message: &Message) -> Result<(), Error> {
        match self {
            Self::Amqp(channel) => channel.publish(message),
            Self::Queue(outlet) => outlet.publish(sequence, message)?,
        }
        Ok(())
    }

    /// Ends a batch of publishes.
    pub(super) fn flush(&mut self) {
        if let Self::Queue(outlet) = self
            && outlet.queue.take().is_some()
        {
            outlet.session.flush();
        }
    }

    /// Cancel-safe.
    pub(super) async fn receive(&mut self) -> Result<Answer, Error> {
        loop {
            let answer = match self {
                Self::Amqp(channel) => answer(channel.receive().await?.0)?,
                Self::Queue(outlet) => outlet.receive().await,
            };
            if let Some(answer) = answer {
                return Ok(answer);
            }
        }
    }
}

fn answer(event: Event) -> Result<Option<Answer>, Error> {
    let confirm = |sequence, is_multiple, is_ack| Answer::Confirm {
        // The tag 0 with `multiple` means all.
        sequence: if sequence == 0 && is_multiple {
            u64::MAX
        } else {
            sequence
        },
        is_multiple,
        is_ack,
    };
    Ok(match event {
        Event::Method(Method::Basic(basic::Method::Ack(ack))) => {
            Some(confirm(ack.delivery_tag, ack.multiple, true))
        }
        Event::Method(Method::Basic(basic::Method::Nack(nack))) => {
            Some(confirm(nack.delivery_tag, nack.multiple, false))
        }
        Event::Returned(message) => Some(Answer::Returned(message)),
        Event::Unreadable(why) => {
            return Err(Error::Protocol(format!("a returned message: {why}")));
        }
        Event::Method(_) | Event::Delivered(_) => None,
    })
}

impl LocalQueue {
    fn find(&self) -> Result<Arc<Queue>, Error> {
        let (image, Self { vhost, name, .. }) = (self.metadata.image(), self);
        let fault = match image.vhosts.get(vhost).and_then(|of| of.queues.get(name)) {
            None => "does not exist",
            Some(queue) if Terms::of(queue).is_some() => "belongs to a ledger",
            Some(queue) => return Ok(Arc::clone(queue)),
        };
        let why = format!("queue '{name}' in vhost '{vhost}' {fault}");
        Err(Error::Unusable(why))
    }
}

impl QueueOutlet {
    fn publish(&mut self, sequence: u64, message: &Message) -> Result<(), Error> {
        let queue = match self.queue.take() {
            Some(queue) => queue,
            None => self.local.find()?,
        };
        let queues = std::slice::from_ref(&*self.queue.insert(queue));
        let properties = Properties::parse(message.properties.clone());
        let invalid = |error| Error::Unusable(format!("a message has invalid properties: {error}"));
        let properties = properties.map_err(invalid)?;
        let expiration = properties.expiration.as_ref();
        let expiration = expiration.and_then(|text| text.parse::<u64>().ok());
        let message = broker_queue::Message {
            exchange: message.exchange.as_str().into(),
            routing_key: message.routing_key.as_str().into(),
            properties: message.properties.clone(),
            body: message.body.clone(),
            persistent: properties.is_persistent(),
            expiration: expiration.map(|ms| ms.min(EXPIRATION_MS_MAX)),
            priority: properties.priority,
            ..broker_queue::Message::default()
        };
        (self.session).publish(self.channel, Some(sequence), queues, message);
        Ok(())
    }

    async fn receive(&mut self) -> Option<Answer> {
        if self.answers.is_empty() {
            for event in self.events.recv().await {
                if let broker_queue::Event::Confirmed { confirms, .. } = event {
                    let answers = confirms.iter().map(|confirm| Answer::Confirm {
                        sequence: confirm.seq,
                        is_multiple: false,
                        is_ack: confirm.ack,
                    });
                    self.answers.extend(answers);
                }
            }
        }
        self.answers.pop_front()
    }
}
