//! Keeps the addresses of this broker's Kafka listeners in the metadata.
//!
//! A registration has room for one Kafka address, and older builds must be able to read it. So the list by name is a command
//! of its own, which waits for level 9. It also lets an address change while the broker runs.

use std::sync::Arc;
use std::time::Duration;

use broker_config::effective::broker_value;
use broker_config::listener::{NamedEndpoint, Protocol, advertised_address};
use broker_metadata as metadata;
use machine::metadata::command::{Command, Reply};
use machine::metadata::image::Listener;
use machine::metadata::security::{self, Advertised, Request};

use crate::Config;

const RETRY_INTERVAL: Duration = Duration::from_secs(1);

pub(super) struct Advertising {
    pub(super) config: Arc<Config>,
    pub(super) metadata: metadata::Handle,
    pub(super) endpoints: Vec<NamedEndpoint>,
    pub(super) epoch: i64,
}

impl Advertising {
    /// Before the broker is let in, so that no client is told of it without its address.
    pub(super) async fn begin(&self) {
        let has_several = self
            .endpoints
            .iter()
            .filter(|endpoint| endpoint.listener == Listener::Kafka)
            .count()
            > 1;
        if has_several && self.metadata.image().level < security::LEVEL {
            tracing::warn!(
                "only the first Kafka listener serves clients until millrace.version is raised to 9"
            );
        }
        self.update().await;
    }

    /// Follows the metadata for as long as it is polled.
    pub(super) async fn follow(&self) -> ! {
        let mut images = self.metadata.watch();
        loop {
            if !self.update().await {
                tokio::time::sleep(RETRY_INTERVAL).await;
            } else if images.changed().await.is_err() {
                std::future::pending::<()>().await;
            }
        }
    }

    /// False if the command must be tried again.
    async fn update(&self) -> bool {
        let (image, broker) = (self.metadata.image(), self.config.node_id);
        let replacing: Option<String> =
            broker_value(&self.config, &image, "millrace.advertised.addresses");
        let listeners = wanted(&self.endpoints, broker.0, &replacing.unwrap_or_default());
        let known = image
            .security
            .listeners
            .get(&broker)
            .map_or(&[][..], |known| known);
        let is_registered = image
            .brokers
            .get(&broker)
            .is_some_and(|own| own.epoch == self.epoch);
        if known == listeners || !is_registered || image.level < security::LEVEL {
            return true;
        }
        let request = Request::Advertise {
            broker,
            epoch: self.epoch,
            listeners,
        };
        self.metadata.submit(Command::Security(request)).await == Ok(Reply::Done)
    }
}

/// Empty if the registration says it all.
fn wanted(endpoints: &[NamedEndpoint], broker: i32, replacing: &str) -> Vec<Advertised> {
    let own: Vec<_> = replacing
        .split(',')
        .filter_map(advertised_address)
        .filter(|(id, ..)| *id == broker)
        .collect();
    let replacement =
        |endpoint: &NamedEndpoint| own.iter().find(|(_, name, ..)| *name == endpoint.name);
    let kafka: Vec<_> = endpoints
        .iter()
        .filter(|endpoint| endpoint.listener == Listener::Kafka)
        .collect();
    if matches!(kafka[..], [only] if only.protocol == Protocol::Plaintext && replacement(only).is_none())
    {
        return Vec::new();
    }
    let advertised = kafka.into_iter().map(|endpoint| {
        let (host, port) = replacement(endpoint)
            .map_or((&endpoint.host, endpoint.port), |(_, _, host, port)| {
                (host, *port)
            });
        Advertised {
            listener: endpoint.name.as_str().into(),
            host: host.clone(),
            port,
        }
    });
    advertised.collect()
}
