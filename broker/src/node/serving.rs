//! What serves clients: partitions, coordinators, queues and the fronts on them. Started once the
//! broker is registered, since what is in the image then is of an earlier life.

mod http;
mod kafka;
mod queue_protocols;
mod storage;

use std::sync::Arc;
use std::time::Duration;

use broker_admin as admin;
use broker_auth::{Listeners, Security};
use broker_backup::restore::Restores;
use broker_contract::registration::Limits;
use broker_management as management;
use broker_metadata as metadata;
use broker_mirror::Mirrors;
use broker_outbound::Outbound;
use broker_partition::Partitions;
use broker_peer::Mesh;
use broker_queue::Queues;
use broker_raft::Groups;
use broker_runtime::telemetry::Telemetry;
use broker_shovel::RabbitLinks;
use broker_vhost as vhost;
use commitlog::DataDir;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::bootstrap::{Bootstrap, Gate};
use super::{Sockets, links};
use crate::Config;
use storage::Storage;

/// How long connections may take to end what they are at.
const FRONTS_TIMEOUT: Duration = Duration::from_secs(10);

/// What it stands on.
pub(super) struct Parts {
    pub(super) config: Arc<Config>,
    pub(super) telemetry: Telemetry,
    pub(super) data_dir: Arc<DataDir>,
    pub(super) mesh: Mesh,
    pub(super) groups: Groups,
    pub(super) metadata: metadata::Handle,
    pub(super) opening: admin::Opening,
    pub(super) listeners: Listeners,
    pub(super) stop: CancellationToken,
}

pub(super) struct Serving {
    partitions: Partitions,
    queues: Queues,
    fronts: JoinSet<()>,
}

/// The parts that the steps of the start share.
struct Starting {
    parts: Parts,
    base: Arc<broker_config::Config>,
    security: Security,
    /// Those that no front has taken yet.
    sockets: Sockets,
    plugin_listeners: Vec<management::PluginListener>,
    gate: Gate,
    fronts: JoinSet<()>,
}

impl Serving {
    /// Starts every part and accepts clients. Must be called inside a runtime.
    pub(super) fn start(
        parts: Parts,
        restores: &Restores,
        sockets: Sockets,
    ) -> anyhow::Result<(Self, Bootstrap)> {
        let (opened, started) = watch::channel(parts.config.container.is_none());
        let mut starting = Starting::new(parts, sockets, started.clone())?;
        let storage = starting.storage()?;
        let outbound = starting.outbound();
        let rebalancer = starting.rebalancer(&storage);
        let backups = starting.backups(&storage, restores);
        let (kafka, mirrors) = starting.kafka(&storage, &outbound);
        let (amqp, mqtt, survey) = starting.queue_protocols(&storage, &kafka);
        let (management, rabbit_links) = starting.rabbit_links(&storage, &outbound, amqp);
        let problems = starting.http_apis(&storage, management.clone(), &survey);

        let Starting {
            parts,
            base,
            security,
            fronts,
            ..
        } = starting;
        let bootstrap = Bootstrap {
            config: Arc::clone(&parts.config),
            metadata: parts.metadata.clone(),
            security: security.clone(),
            api: management,
            opened,
        };
        parts.opening.open(admin::Parts {
            config: base,
            stream_defaults: parts.config.stream_defaults(),
            metadata: parts.metadata,
            queues: storage.queues.clone(),
            backups,
            browser: storage.browser,
            coordinators: storage.coordinators,
            dead_letters: storage.dead_letters,
            kafka: admin::KafkaParts {
                mesh: parts.mesh,
                roster: storage.partitions.roster(),
                shares: storage.shares,
                transactions: kafka.transactions(),
                connections: Arc::new(move || kafka.clients()),
            },
            links: links::for_admin(outbound, mirrors, rabbit_links),
            mqtt: Some(mqtt),
            problems: Some(problems),
            rebalancer,
            security,
            survey,
            telemetry: parts.telemetry,
            started,
            stopping: parts.stop,
        });
        let serving = Self {
            partitions: storage.partitions,
            queues: storage.queues,
            fronts,
        };
        Ok((serving, bootstrap))
    }

    /// See [`Partitions::announce_drain`].
    pub(super) fn announce_drain(&self) {
        self.partitions.announce_drain();
    }

    /// Ends the connections, then what stands behind them, everything written and synced. False when
    /// a log was not closed cleanly.
    pub(super) async fn stop(mut self) -> bool {
        let ended = async { while self.fronts.join_next().await.is_some() {} };
        if timeout(FRONTS_TIMEOUT, ended).await.is_err() {
            tracing::warn!("connections cut that did not end in time");
            self.fronts.shutdown().await;
        }
        self.partitions.announce_stop();
        let queues = self.queues.clone();
        let queues = tokio::task::spawn_blocking(move || queues.close()).await;
        if let Err(error) = &queues {
            tracing::error!(%error, "queues did not close");
        }
        let partitions = self.partitions.stop().await;
        partitions && queues.unwrap_or(false)
    }
}

impl Starting {
    fn new(parts: Parts, sockets: Sockets, is_open: watch::Receiver<bool>) -> anyhow::Result<Self> {
        let (config, metadata) = (&parts.config, &parts.metadata);
        let listeners = parts.listeners.clone();
        let security = Security::start(config, &config.security, listeners, metadata.clone())?;
        security.register(&parts.telemetry);
        let (capacity, mesh) = (
            super::capacity::validator(config.base.clone()),
            parts.mesh.clone(),
        );
        metadata.validate_commands(Box::new(move |image, command| {
            super::peer_tls::check(command, &mesh)?;
            capacity(image, command)
        }));
        let stop = parts.stop.clone();
        Ok(Self {
            base: Arc::new(config.base.clone()),
            security,
            plugin_listeners: Vec::from_iter(sockets.plugins().into_iter().map(Into::into)),
            sockets,
            gate: Gate { is_open, stop },
            fronts: JoinSet::new(),
            parts,
        })
    }

    fn schema_limits(&self) -> Limits {
        Limits::of(|key, default| self.parts.config.setting_or(key, default))
    }

    fn outbound(&mut self) -> Outbound {
        let Parts {
            config,
            telemetry,
            data_dir,
            mesh,
            metadata,
            stop,
            ..
        } = &self.parts;
        let own = (&**config, data_dir.path());
        let (outbound, sharing_keys) = links::outbound(own, metadata, mesh, telemetry, stop);
        self.fronts.spawn(sharing_keys);
        outbound
    }

    /// The links from Kafka.
    fn mirrors(
        &mut self,
        storage: &Storage,
        outbound: &Outbound,
        kafka: &broker_kafka::Front,
    ) -> Mirrors {
        let mirrors = broker_mirror::Parts {
            config: Arc::clone(&self.base),
            metadata: self.parts.metadata.clone(),
            mesh: self.parts.mesh.clone(),
            roster: storage.partitions.roster(),
            leaders: storage.leaders.clone(),
            coordinators: storage.coordinators.clone(),
            outbound: outbound.clone(),
            schema_limits: self.schema_limits(),
            has_authorizer: self.security.has_authorizer(),
        };
        let (mirrors, mirroring) = Mirrors::start(mirrors, self.parts.stop.clone());
        kafka.serve_mirrors(mirrors.writes());
        self.fronts.spawn(mirroring);
        mirrors
    }

    /// The management API is made between shovels and links: it shows the first, and imports the definitions of the second.
    fn rabbit_links(
        &mut self,
        storage: &Storage,
        outbound: &Outbound,
        amqp: Arc<vhost::Front>,
    ) -> (management::Api, RabbitLinks) {
        let Parts { mesh, stop, .. } = &self.parts;
        let (shovels, shovelling) =
            links::shovels(&amqp, outbound, mesh, &storage.queue_metrics, stop);
        self.fronts.spawn(shovelling);
        let management = self.management(storage, amqp).with_shovels(shovels.clone());
        let (rabbit_links, linking) = links::rabbit(&shovels, &storage.queues, &management, stop);
        self.fronts.spawn(linking);
        (management, rabbit_links)
    }
}
