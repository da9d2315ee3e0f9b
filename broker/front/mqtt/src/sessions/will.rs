//! Publishes a will, on the broker that coordinates its session.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use broker_auth::{Author, Listener, Origin};
use broker_queue::Event;
use broker_runtime::clock::wall_ms;
use broker_vhost::Front;
use broker_vhost::outage::Outage;
use broker_vhost::publisher::Publisher;
use broker_vhost::topology::Client;
use machine::metadata::image::Listener as Kind;
use mqtt_wire::Qos;
use prometheus_client::metrics::counter::Counter;
use tokio::time::{Instant, sleep};

use super::state::{Will, split};
use crate::message::Message;
use crate::names;
use crate::retained::Retained;

/// The pause between attempts while this broker is cut off from the metadata.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Clone)]
pub(crate) struct Wills {
    pub(crate) front: Arc<Front>,
    pub(crate) retained: Arc<Retained>,
    pub(crate) exchange: Arc<str>,
    pub(crate) sent: Counter,
}

impl Will {
    pub(crate) fn new(will: &mqtt_wire::Will, author: Author) -> Self {
        Self {
            author,
            topic: will.topic.as_str().to_owned(),
            qos: will.qos.number(),
            retain: will.retain,
            delay_s: will.delay_s,
            expiry_s: will.expiry_s,
            forwarded: BASE64_STANDARD.encode(&will.forwarded),
            payload: BASE64_STANDARD.encode(&will.payload),
        }
    }

    /// The message, if it is published now.
    pub(crate) fn message(&self) -> Message {
        let decode = |text| BASE64_STANDARD.decode(text).unwrap_or_default().into();
        Message {
            topic: self.topic.clone(),
            qos: Qos::from_number(self.qos).unwrap_or_default(),
            retain: self.retain,
            sender: None,
            expires_at_ms: Message::expiry(self.expiry_s, wall_ms),
            forwarded: decode(&self.forwarded),
            payload: decode(&self.payload),
        }
    }
}

impl Wills {
    /// Returns when the queues have answered, or when the will can never be sent.
    pub(super) async fn send(&self, key: &str, will: Will) {
        let (vhost, client_id) = split(key);
        match self.publish(vhost, client_id, &will).await {
            Ok(()) => {
                self.sent.inc();
            }
            Err(error) => tracing::warn!(
                ?vhost,
                ?client_id,
                ?error,
                "the will of an MQTT client is refused"
            ),
        }
    }

    async fn publish(&self, vhost: &str, client_id: &str, will: &Will) -> Result<(), String> {
        let front = &self.front;
        while !front.security.is_current().await {
            sleep(RETRY_INTERVAL).await;
        }
        let mut login = front.security.log_in_as(&will.author).await?;
        login.client_id = Some(names::swap(client_id).into());
        let origin = Origin {
            listener: Listener::in_process(Kind::Amqp, will.author.checks_acls),
            address: (Ipv4Addr::UNSPECIFIED, 0).into(),
        };
        let client = Client::new(front.clone(), origin, login, vhost.into());
        let (mut publisher, message) = (Publisher::new(&client), will.message());
        let mut is_unretained = message.retain;
        let routed = loop {
            publisher.await_lease(&client, Instant::now()).await;
            match message.route((&client, &mut publisher), &self.exchange) {
                Err(broker_vhost::Error::Outage(Outage::CutOff)) => sleep(RETRY_INTERVAL).await,
                Err(error) => return Err(error.to_string()),
                Ok(_) if std::mem::take(&mut is_unretained) => {
                    for error in self
                        .retained
                        .write(&client.vhost, [&message])
                        .await
                        .into_iter()
                        .flatten()
                    {
                        tracing::warn!(?vhost, ?client_id, %error, "the will of an MQTT client is sent but not retained");
                    }
                }
                Ok(routed) => break routed,
            }
        };
        let (mut session, mut events) = front.queues.open();
        let channel = session.open_channel();
        publisher.send(&client, &mut session, channel, Some(1), routed);
        publisher.flush(&client);
        session.flush();
        loop {
            for event in events.recv().await {
                if let Event::Confirmed { confirms, .. } = event {
                    // Another attempt would repeat the will in the queues that have taken it.
                    let is_taken = confirms.iter().all(|confirm| confirm.ack);
                    return is_taken
                        .then_some(())
                        .ok_or_else(|| "one of its queues did not take it".to_owned());
                }
            }
        }
    }
}
