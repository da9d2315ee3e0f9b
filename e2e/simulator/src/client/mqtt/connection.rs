//! One connection, with its pings.

use std::time::Duration;

use bytes::BytesMut;
use mqtt_wire::{AckKind, Encoder, Publish, PublishHead, Reason, Version};
use simulated_os::net::{self, Stream};
use simulated_os::{random, time};

use super::packet::{self, Incoming, Login};
use crate::client::ADDRESS;
use crate::cluster::{Broker, MQTT_PORT};

/// The connection has ended, or the broker is silent.
#[derive(Debug)]
pub(crate) struct Closed;

pub(super) struct Connection {
    stream: Stream,
    input: BytesMut,
    version: Version,
    keep_alive: Duration,
    next_ping: Duration,
    awaits_pong: bool,
}

impl Connection {
    /// Also returns whether the broker had the session.
    pub(super) async fn open(broker: &Broker, login: &Login) -> Result<(Self, bool), Closed> {
        let opening = async {
            let stream = net::connect(ADDRESS, broker.address(MQTT_PORT))
                .await
                .ok()?;
            let mut connection = Self {
                stream,
                input: BytesMut::new(),
                version: login.version,
                keep_alive: Duration::from_secs(login.keep_alive_s.into()),
                next_ping: Duration::MAX,
                awaits_pong: false,
            };
            connection.send(&login.connect()).await;
            let answer = connection.next(Duration::MAX).await.ok()??;
            connection.next_ping = time::now() + connection.keep_alive;
            match answer {
                Incoming::ConnAck { is_present } => Some((connection, is_present)),
                _ => None,
            }
        };
        // A short one leaves a CONNECT behind, which races with the next.
        let limit = Duration::from_millis(*random::pick(&[3, 50, 2_000, 8_000, 30_000]));
        time::timeout(limit, opening).await.flatten().ok_or(Closed)
    }

    /// `None` at the deadline.
    pub(super) async fn next(&mut self, deadline: Duration) -> Result<Option<Incoming>, Closed> {
        loop {
            match packet::take(&mut self.input, self.version) {
                Some(Incoming::PingResp) => self.awaits_pong = false,
                Some(incoming) => return Ok(Some(incoming)),
                None if time::now() >= deadline => return Ok(None),
                None => self.read(deadline).await?,
            }
        }
    }

    /// The next read reports a failure.
    pub(super) async fn send(&mut self, bytes: &[u8]) {
        let _ = self.stream.write_all(bytes).await;
    }

    pub(super) async fn publish(&mut self, publish: &Publish) {
        let head = PublishHead {
            dup: publish.dup,
            qos: publish.qos,
            retain: publish.retain,
            topic: publish.topic.as_str(),
            packet_id: publish.packet_id,
            ..Default::default()
        };
        let mut bytes = BytesMut::new();
        head.write(self.version, publish.payload.len(), &mut bytes);
        bytes.extend_from_slice(&publish.payload);
        self.send(&bytes).await;
    }

    pub(super) async fn ack(&mut self, kind: AckKind, id: u16) {
        let mut bytes = BytesMut::new();
        Encoder::new(self.version).ack(kind, id, Reason::SUCCESS, "", &mut bytes);
        self.send(&bytes).await;
    }

    async fn read(&mut self, deadline: Duration) -> Result<(), Closed> {
        let limit = deadline.min(self.next_ping).saturating_sub(time::now());
        match time::timeout(limit, self.stream.read()).await {
            Some(Ok(part)) if !part.is_empty() => self.input.extend_from_slice(&part),
            Some(_) => return Err(Closed),
            None if time::now() < self.next_ping => {}
            None if self.awaits_pong => return Err(Closed),
            None => {
                (self.next_ping, self.awaits_pong) = (time::now() + self.keep_alive, true);
                self.send(packet::PING).await;
            }
        }
        Ok(())
    }
}
