//! One channel. Dropping it closes the channel, which returns its unacknowledged deliveries to their queue.

use std::collections::VecDeque;
use std::time::Duration;

use amqp_wire::content;
use amqp_wire::method::{self, Method, basic, channel};
use bytes::BytesMut;
use tokio::sync::mpsc;
use tokio::time::timeout;

use super::connection::Slot;
use super::{Charge, Connection, Error, Event, Message};

/// Longer than a pump holds refused messages, which may keep the connection from reading.
const CALL_TIMEOUT: Duration = Duration::from_secs(60);

pub struct Channel {
    connection: Connection,
    number: u16,
    events: mpsc::UnboundedReceiver<(Event, Charge)>,
    /// Events that came while [`Self::call`] waited.
    passed: VecDeque<(Event, Charge)>,
}

impl Channel {
    pub(super) fn new(
        connection: Connection,
        number: u16,
        events: mpsc::UnboundedReceiver<(Event, Charge)>,
    ) -> Self {
        Self {
            connection,
            number,
            events,
            passed: VecDeque::new(),
        }
    }

    pub fn connection(&self) -> &Connection {
        &self.connection
    }

    /// Sends a method that has an answer without content, and waits for it. A timeout aborts the connection.
    pub async fn call(&mut self, method: Method) -> Result<Method, Error> {
        self.send(&method);
        let answer = timeout(CALL_TIMEOUT, self.answer()).await;
        answer.unwrap_or_else(|_| {
            let error = Error::Timeout(method.name());
            self.connection.abort(error.clone());
            Err(error)
        })
    }

    async fn answer(&mut self) -> Result<Method, Error> {
        use basic::Method as M;
        loop {
            let next = self.events.recv().await;
            match next.ok_or_else(|| self.failure())? {
                (Event::Method(method), _)
                    if !matches!(method, Method::Basic(M::Ack(_) | M::Nack(_) | M::Cancel(_))) =>
                {
                    return Ok(method);
                }
                other => self.passed.push_back(other),
            }
        }
    }

    /// Does nothing on a failed channel. [`Self::receive`] tells of the failure.
    pub fn send(&self, method: &Method) {
        self.write(|out| method.write(out, self.number));
    }

    /// Publishes as `mandatory`.
    pub fn publish(&self, message: &Message) {
        let publish = basic::Publish {
            exchange: message.exchange.clone(),
            routing_key: message.routing_key.clone(),
            mandatory: true,
            ..basic::Publish::default()
        };
        let (frame_max, properties) = (self.connection.shared.frame_max, &message.properties);
        self.write(|out| {
            content::write(
                out,
                self.number,
                frame_max,
                &publish,
                properties,
                &message.body,
            );
        });
    }

    /// The next event, or the reason for the channel's end. Cancel-safe.
    pub async fn receive(&mut self) -> Result<(Event, Charge), Error> {
        if let Some(passed) = self.passed.pop_front() {
            return Ok(passed);
        }
        let next = self.events.recv().await;
        next.ok_or_else(|| self.failure())
    }

    /// An event that has come already.
    pub fn try_receive(&mut self) -> Option<(Event, Charge)> {
        let passed = self.passed.pop_front();
        passed.or_else(|| self.events.try_recv().ok())
    }

    fn write(&self, fill: impl FnOnce(&mut BytesMut)) {
        let shared = &self.connection.shared;
        let mut state = shared.state.lock();
        if let Some(Slot::Open(_)) = state.channels.get(&self.number) {
            if state.output.is_empty() {
                shared.wake.notify_one();
            }
            fill(&mut state.output);
        }
    }

    fn failure(&self) -> Error {
        let state = self.connection.shared.state.lock();
        match (state.channels.get(&self.number), &state.failure) {
            (Some(Slot::Failed(error)), _) | (_, Some(error)) => error.clone(),
            _ => Error::Lost("the channel is closed".to_owned()),
        }
    }
}

impl Drop for Channel {
    fn drop(&mut self) {
        let shared = &self.connection.shared;
        let mut state = shared.state.lock();
        if let Some(Slot::Open(_)) = state.channels.remove(&self.number) {
            let close = channel::Close {
                reply_code: 200,
                ..channel::Close::default()
            };
            method::write(&mut state.output, self.number, &close);
            let closing = Slot::Closing { has_crossed: false };
            state.channels.insert(self.number, closing);
            shared.wake.notify_one();
        }
    }
}
