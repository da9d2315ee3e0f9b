//! Publishes a will, on the broker that coordinates its session.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use broker_auth::{Author, Listener, Login, Origin, Proof};
use broker_coordinator::runtime::Runtime;
use broker_queue::Event;
use broker_runtime::clock::wall_ms;
use broker_vhost::Front;
use broker_vhost::outage::Outage;
use broker_vhost::publisher::Publisher;
use broker_vhost::topology::Client;
use futures::FutureExt as _;
use machine::metadata::image::Listener as Kind;
use machine::routing::Routed;
use mqtt_wire::Qos;
use prometheus_client::metrics::counter::Counter;
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::coordinator::Coordinator;
use super::state::{Will, split};
use crate::message::Message;
use crate::retained::{LastWrite, Retained};
use crate::{SESSION_DETAILS_LEVEL, names, scope};

/// The pause between attempts while this broker is cut off from the metadata.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// How long a CONNECT waits for its former will to be retained. The will is then only routed.
const RETAIN_TIMEOUT: Duration = Duration::from_secs(10);

/// Orders a will before the next connection of its client.
pub(super) struct HandOver {
    /// Dropped when the will is on its way, or is refused.
    pub(super) unsent: oneshot::Sender<()>,
    /// Cancelled when a CONNECT waits for the will.
    pub(super) awaited: CancellationToken,
}

#[derive(Clone)]
pub(crate) struct Wills {
    pub(crate) front: Arc<Front>,
    pub(crate) retained: Arc<Retained>,
    pub(crate) exchange: Arc<str>,
    pub(crate) sent: Counter,
    /// The image has all metadata that was committed before this time.
    pub(crate) caught_up_at: Arc<tokio::sync::Mutex<Option<Instant>>>,
}

impl Will {
    fn new(will: &mqtt_wire::Will, author: Author) -> Self {
        Self {
            author,
            allowed_by_token: None,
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
    fn message(&self) -> Message {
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
    /// The will of a client that connects. The scopes of a token are gone when its will is due, so they are checked now.
    pub(crate) async fn accept(
        &self,
        client: &Client,
        client_id: &str,
        will: &mqtt_wire::Will,
    ) -> Will {
        let login = client.access.login();
        let mut will = Will::new(
            will,
            self.front
                .security
                .author(&client.access.permissions.origin, &login),
        );
        if login.proof == Proof::Token
            && let Ok(stored) = self.author(&client.vhost, client_id, &will).await
            && self.route(&stored, &will).is_none()
            && let Some(routed) = self.route(client, &will)
        {
            // An older broker looks only at the list.
            let needs_list = self.front.metadata.image().level < SESSION_DETAILS_LEVEL
                || stored.may_write_topics(&routed).is_err();
            will.allowed_by_token = Some(routed.topics().filter(|_| needs_list).collect());
        }
        will
    }

    /// Whether `client` may publish the will with the token that it has now.
    pub(crate) fn is_allowed(&self, client: &Client, will: &Will) -> bool {
        self.route(client, will).is_some()
    }

    /// Returns when the queues have answered, or when the will can never be sent.
    pub(super) async fn send(&self, key: &Arc<str>, will: Will, hand_over: HandOver) {
        let (scope, client_id) = split(key);
        match self.publish(key, &will, hand_over).await {
            Ok(()) => {
                self.sent.inc();
            }
            Err(error) => tracing::warn!(
                ?scope,
                ?client_id,
                ?error,
                "the will of an MQTT client is refused"
            ),
        }
    }

    /// The will's user, with the rights that it has without a token.
    async fn author(&self, vhost: &str, client_id: &str, will: &Will) -> Result<Client, String> {
        let mut login = self.front.security.log_in_as(&will.author).await?;
        login.client_id = Some(names::in_permissions(client_id).into());
        Ok(self.client(vhost, login, will.author.checks_acls))
    }

    fn client(&self, vhost: &str, login: Login, checks_acls: bool) -> Client {
        let origin = Origin {
            listener: Listener::in_process(Kind::Amqp, checks_acls),
            address: (Ipv4Addr::UNSPECIFIED, 0).into(),
        };
        Client::new(self.front.clone(), origin, login, vhost.into())
    }

    /// The queues that the will reaches now. `None` if `client` may not publish it.
    fn route(&self, client: &Client, will: &Will) -> Option<Arc<Routed>> {
        let mut message = will.message();
        // At QoS 0 the route does not depend on the broker's lease.
        message.qos = Qos::AtMostOnce;
        let routed = message.route((client, &mut Publisher::new(client)), &self.exchange);
        Some(routed.ok()?.to)
    }

    /// A write that went on after the client's next CONNACK could replace the client's newer retained message.
    async fn retain(
        &self,
        key: &Arc<str>,
        message: &Message,
        awaited: &CancellationToken,
    ) -> Result<(), String> {
        let scope: Arc<str> = split(key).0.into();
        let confirm = || self.await_coordination(key).never_error();
        let overdue = async {
            awaited.cancelled().await;
            sleep(RETAIN_TIMEOUT).await;
        };
        tokio::select! {
            Ok(written) = self.retained.write((&scope, key), LastWrite::None, [message], confirm) => {
                written.refusals.into_iter().flatten().next().map_or(Ok(()), |full| Err(full.to_string()))
            }
            () = overdue => Err("the retained messages are not available, and the client is back".to_owned()),
        }
    }

    /// Returns only while this broker coordinates the session. A successor sends the will itself, and admits the client.
    async fn await_coordination(&self, key: &str) {
        let metadata = &self.front.metadata;
        while !self.catch_up().await
            || Runtime::<Coordinator>::coordinator_in(&metadata.image(), key)
                != Some(metadata.this_broker())
        {
            sleep(RETRY_INTERVAL).await;
        }
    }

    /// Applies all metadata that was committed before the call. Wills that wait together share one command.
    async fn catch_up(&self) -> bool {
        let asked_at = Instant::now();
        let mut caught_up_at = self.caught_up_at.lock().await;
        if caught_up_at.is_some_and(|at| at > asked_at) {
            return true;
        }
        let began = Instant::now();
        let is_current = self.front.metadata.catch_up().await.is_ok();
        *caught_up_at = is_current.then_some(began);
        is_current
    }

    async fn publish(
        &self,
        key: &Arc<str>,
        will: &Will,
        hand_over: HandOver,
    ) -> Result<(), String> {
        let (front, (scope, client_id)) = (&self.front, split(key));
        while !front.security.is_current().await {
            sleep(RETRY_INTERVAL).await;
        }
        let vhost = scope::vhost(&front.metadata, scope).ok_or("its virtual host is deleted")?;
        let mut client = self.author(vhost, client_id, will).await?;
        if let Some(allowed) = &will.allowed_by_token {
            let token = self.client(
                vhost,
                Login::trusted(&format!("the token of {}", client.user)),
                false,
            );
            let is_covered = |routed: Arc<Routed>| {
                routed.topics().all(|topic| allowed.contains(&topic))
                    || client.may_write_topics(&routed).is_ok()
            };
            if self.route(&token, will).is_some_and(is_covered) {
                client = token;
            }
        }
        let (mut publisher, message) = (Publisher::new(&client), will.message());
        let mut is_unretained = message.retain;
        let routed = loop {
            publisher.await_lease(&client, Instant::now()).await;
            match message.route((&client, &mut publisher), &self.exchange) {
                Err(broker_vhost::Error::Outage(Outage::CutOff)) => sleep(RETRY_INTERVAL).await,
                Err(error) => return Err(error.to_string()),
                Ok(_) if std::mem::take(&mut is_unretained) => {
                    if let Err(error) = self.retain(key, &message, &hand_over.awaited).await {
                        tracing::warn!(?scope, ?client_id, %error, "the will of an MQTT client is sent but not retained");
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
        drop(hand_over.unsent);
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
