//! The MQTT front: versions 3.1, 3.1.1 and 5, over TCP and WebSockets, with RabbitMQ's mapping to a topic exchange.
//!
//! A connection publishes and consumes through [`broker_vhost`], as a client of any other protocol does. Two internal
//! topics hold what only MQTT has: the sessions with their wills, and the retained messages.
//!
//! ```text
//! PUBLISH -> retained (first, if it has the flag) -> exchange -> a session's queue    -> connection
//!                                                             -> a group's queue      -> connections
//!                                                             -> the broker's fan-out -> inboxes -> connections
//! CONNECT, SUBSCRIBE, QoS 2 -> sessions: the coordinator of the client id
//! ```
#![deny(unsafe_code)]

mod admin;
mod config;
mod connection;
mod fanout;
mod inbound;
mod message;
mod metrics;
mod names;
mod outbound;
mod remote;
mod retained;
mod scope;
mod sessions;
mod statistics;
mod subscriptions;

use std::sync::Arc;

use broker_auth::Bound;
use broker_net::Bounds;
use broker_partition::Roster;
use broker_partition::leaders::Leaders;
use broker_peer::Mesh;
use broker_vhost::{Front, listening};
use futures::future::BoxFuture;
use machine::metadata::feature::Level;
use prometheus_client::registry::Registry;
use tokio_util::sync::CancellationToken;

pub use config::Config;
use fanout::Fanouts;
use metrics::Metrics;
use retained::Retained;
use sessions::{Sessions, Wills};
use statistics::Statistics;

/// From this level on a session records its user, and the deliveries that its queue does not resend.
const SESSION_DETAILS_LEVEL: Level = Level(11);

/// The parts of the broker that the front uses.
pub struct Parts {
    pub config: Config,
    pub front: Arc<Front>,
    pub mesh: Mesh,
    pub roster: Roster,
    pub leaders: Leaders,
}

/// The state that all MQTT connections of a broker share.
pub struct Mqtt {
    config: Config,
    front: Arc<Front>,
    metrics: Metrics,
    sessions: Sessions,
    wills: Wills,
    retained: Arc<Retained>,
    fanouts: Fanouts,
    statistics: Statistics,
}

impl Mqtt {
    /// Every broker calls this, because a broker without an MQTT listener may lead a partition of the sessions.
    /// Must be called inside a runtime.
    pub fn start(parts: Parts) -> Arc<Self> {
        let Parts {
            config,
            front,
            mesh,
            roster,
            leaders,
        } = parts;
        let metrics = Metrics::default();
        let retained = Retained::start(
            &config,
            &front,
            (mesh.clone(), roster.clone(), leaders),
            metrics.retained_messages.clone(),
        );
        let wills = Wills {
            front: front.clone(),
            retained: retained.clone(),
            exchange: config.exchange.clone(),
            sent: metrics.wills_sent.clone(),
            caught_up_at: Arc::default(),
        };
        let mqtt = Arc::new(Self {
            sessions: Sessions::start(&config, &front, (mesh.clone(), roster), wills.clone()),
            wills,
            retained,
            fanouts: Fanouts::default(),
            statistics: Statistics::start(),
            config,
            front,
            metrics,
        });
        remote::serve(&mesh, Arc::downgrade(&mqtt));
        mqtt
    }

    fn stores_session_details(&self) -> bool {
        self.front.metadata.image().level >= SESSION_DETAILS_LEVEL
    }

    /// Adds the metrics `millrace_mqtt_*`.
    pub fn register(&self, registry: &mut Registry) {
        self.metrics
            .register(registry, &self.front.metrics.mqtt_connections);
    }

    /// Accepts until `stop`, and returns when all connections have ended. The broker coordinates until then.
    pub fn serve(
        self: Arc<Self>,
        listeners: Vec<Bound>,
        stop: CancellationToken,
    ) -> BoxFuture<'static, ()> {
        if listeners.is_empty() {
            return Box::pin(async move {
                stop.cancelled().await;
                drop(self);
            });
        }
        let bounds = Bounds {
            total_max: self.config.connections_max,
            per_address_max: self.config.connections_per_address_max,
            ..Bounds::default()
        };
        let (mqtt, until) = (self.clone(), stop.clone());
        let run = move |accepted| connection::run(mqtt.clone(), accepted);
        let serving = listening::serve(listeners, self.front.clone(), bounds, stop, run);
        Box::pin(async move {
            let following =
                async { tokio::join!(self.retained.follow(), self.sessions.evict_when_fenced()) };
            tokio::join!(serving, until.run_until_cancelled(following));
        })
    }
}
