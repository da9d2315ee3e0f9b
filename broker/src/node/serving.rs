//! What serves clients: partitions, coordinators, queues and the fronts on them. Started once the
//! broker is registered, since what is in the image then is of an earlier life.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use broker_admin as admin;
use broker_auth::{Listeners, Security};
use broker_config::listener::QueueProtocol;
use broker_coordinator::{self as coordinator, Coordinators};
use broker_kafka as kafka;
use broker_management as management;
use broker_metadata as metadata;
use broker_partition::leaders::Leaders;
use broker_partition::{self as partition, Partitions};
use broker_peer::Mesh;
use broker_queue::{self as queue, Queues};
use broker_raft::Groups;
use broker_rebalancer::Rebalancer;
use broker_runtime::telemetry::Telemetry;
use broker_vhost as vhost;
use commitlog::DataDir;
use machine::metadata::image::Listener;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;

use super::bootstrap::{Bootstrap, Gate};
use super::{Sockets, links, reconfigure};
use crate::Config;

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

impl Serving {
    /// Starts every part and accepts clients. Must be called inside a runtime.
    pub(super) fn start(
        parts: Parts,
        restores: &broker_backup::restore::Restores,
        mut sockets: Sockets,
    ) -> anyhow::Result<(Self, Bootstrap)> {
        let Parts {
            config,
            telemetry,
            data_dir,
            mesh,
            groups,
            metadata,
            opening,
            listeners,
            stop,
        } = parts;
        let plugin_listeners = Vec::from_iter(sockets.plugins().into_iter().map(Into::into));
        let security = Security::start(
            &config,
            &config.security,
            listeners.clone(),
            metadata.clone(),
        )?;
        security.register(&telemetry);
        metadata.validate_commands(super::capacity::validator(config.base.clone()));
        let base = Arc::new(config.base.clone());
        let stream_defaults = config.stream_defaults();
        let stores = broker_backup::stores(&config.backup, config.restore.as_ref())?;
        let partitions = partition::start(partition::Parts {
            config: partition::Config::of(&config),
            settings: config.settings.clone(),
            directory: data_dir.path().to_owned(),
            left: data_dir.left(),
            metadata: metadata.clone(),
            mesh: mesh.clone(),
            stores: stores.clone(),
            telemetry: telemetry.clone(),
        })?;
        let coordinators = Coordinators::start(
            coordinator::Config::of(&config),
            metadata.clone(),
            partitions.roster(),
            mesh.clone(),
            &telemetry,
        );
        let figures = telemetry.register_named(queue::Metrics::register);
        let queues = Queues::start(queue::Parts {
            config: config.queue.clone(),
            dir: data_dir.path().to_owned(),
            opened_after: data_dir.left(),
            metadata: metadata.clone(),
            mesh: mesh.clone(),
            groups: groups.clone(),
            metrics: figures.clone(),
        })?;

        let leaders = Leaders::start(metadata.clone(), partitions.roster(), mesh.clone());
        queues.start_streams(leaders.clone());
        coordinators.reach_leaders(leaders.clone());
        telemetry.register_named(|registry| queues.checks().register(registry));
        let browser = broker_messages::Browser::new(
            Arc::clone(&base),
            metadata.clone(),
            leaders.clone(),
            queues.clone(),
        );
        let shares = broker_share::Parts {
            config: Arc::clone(&base),
            metadata: metadata.clone(),
            roster: partitions.roster(),
            mesh: mesh.clone(),
            leaders: leaders.clone(),
            groups: coordinators.clone(),
        };
        let shares = broker_share::Shares::start(shares, &telemetry);
        let dead_letters = broker_dead_letters::Parts {
            metadata: metadata.clone(),
            roster: partitions.roster(),
            mesh: mesh.clone(),
            leaders: leaders.clone(),
            groups: coordinators.clone(),
            shares: shares.clone(),
            queues: queues.clone(),
            replication_factor: config
                .setting_or("share.coordinator.state.topic.replication.factor", 3),
            count_every: coordinator::Config::of(&config).lag_every,
            stop: stop.clone(),
        };
        let dead_letters = broker_dead_letters::DeadLetters::start(dead_letters, &telemetry);

        let mut fronts = JoinSet::new();
        let own = (&*config, data_dir.path());
        let (outbound, sharing_keys) = links::outbound(own, &metadata, &mesh, &telemetry, &stop);
        fronts.spawn(sharing_keys);
        let (opened, started) = watch::channel(config.container.is_none());
        let gate = Gate {
            is_open: started.clone(),
            stop: stop.clone(),
        };
        let rebalancer = Rebalancer::new(
            metadata.clone(),
            mesh.clone(),
            partitions.roster(),
            &telemetry,
        );
        fronts.spawn(rebalancer.clone().run(Arc::clone(&base), stop.clone()));
        let backups = broker_backup::Parts {
            settings: config.backup.clone(),
            stores,
            cluster_id: config.cluster_id.clone(),
            metadata: metadata.clone(),
            mesh: mesh.clone(),
            groups,
            roster: partitions.roster(),
            queues: queues.clone(),
        };
        let (backups, backing_up) =
            broker_backup::Backups::start(backups, &telemetry, stop.clone());
        fronts.spawn(backing_up);
        fronts.spawn(restores.run_handovers(backups.clone(), partitions.roster(), stop.clone()));
        if let Some(store) = backups.store() {
            let stores = (store.clone(), partitions.roster().remote().stores().clone());
            fronts.spawn(restores.run_jobs(stores, queues.clone(), stop.clone()));
        }
        let kafka = kafka::Front::new(kafka::Parts {
            config: Arc::clone(&base),
            metadata: metadata.clone(),
            roster: partitions.roster(),
            groups: coordinators.clone(),
            shares: shares.clone(),
            checks: queues.checks().clone(),
            security: security.clone(),
            mesh: mesh.clone(),
            stop: stop.clone(),
        });
        kafka.register(&telemetry);
        let limits = broker_contract::registration::Limits::of(|key, default| {
            config.setting_or(key, default)
        });
        let mirrors = broker_mirror::Parts {
            config: Arc::clone(&base),
            metadata: metadata.clone(),
            mesh: mesh.clone(),
            roster: partitions.roster(),
            leaders: leaders.clone(),
            coordinators: coordinators.clone(),
            outbound: outbound.clone(),
            schema_limits: limits,
            has_authorizer: security.has_authorizer(),
        };
        let (mirrors, mirroring) = broker_mirror::Mirrors::start(mirrors, stop.clone());
        kafka.serve_mirrors(mirrors.writes());
        fronts.spawn(mirroring);
        for listener in sockets.take(Listener::Kafka, &listeners) {
            fronts.spawn(gate.before(kafka::serve(listener, Arc::clone(&kafka))));
        }
        let changes = reconfigure::Reconfigured {
            config: Arc::clone(&config),
            kafka: Arc::clone(&kafka),
            partitions: partitions.tuner(),
            background: metadata.background().clone(),
        };
        fronts.spawn(changes.follow(metadata.watch(), stop.clone()));
        let amqp = telemetry.register_named(|registry| {
            let (metadata, queues) = (metadata.clone(), queues.clone());
            let own = vhost::Config::from_broker(&config, stream_defaults);
            vhost::Front::new(
                &config,
                own,
                metadata,
                queues,
                mesh.clone(),
                security.clone(),
                registry,
            )
        });
        let amqp = Arc::new(amqp);
        let (kafka_front, counts) = (Arc::clone(&kafka), amqp.metrics.clone());
        let figures_survey = broker_stats::Survey::start(broker_stats::Parts {
            is_sampling: config.setting("millrace.console").map(str::trim) != Some("off"),
            metadata: metadata.clone(),
            mesh: mesh.clone(),
            roster: partitions.roster(),
            coordinators: coordinators.clone(),
            dead_letters: dead_letters.clone(),
            queues: queues.clone(),
            queue_metrics: figures.clone(),
            publishes: amqp.metrics.publishes.clone(),
            connections: Box::new(move || broker_stats::Connections {
                kafka: kafka_front.connections() as u64,
                amqp: u64::try_from(counts.connections_of_all_protocols()).unwrap_or(0),
            }),
            dir: data_dir.path().to_owned(),
            stop: stop.clone(),
        });
        fronts.spawn(gate.before(broker_amqp::serve(
            sockets.take_queue_protocol(QueueProtocol::Amqp, &listeners),
            Arc::clone(&amqp),
            broker_amqp10::hand_over(
                Arc::clone(&amqp),
                broker_amqp10::Config::from_broker(&config),
            ),
            stop.clone(),
        )));
        let devices = broker_mqtt::Parts {
            config: broker_mqtt::Config::of(&config),
            front: Arc::clone(&amqp),
            mesh: mesh.clone(),
            roster: partitions.roster(),
            leaders,
        };
        let bound = sockets.take_queue_protocol(QueueProtocol::Mqtt, &listeners);
        fronts.spawn(gate.before(super::mqtt::serve(devices, bound, &telemetry, &stop)));
        let bound = sockets.take_queue_protocol(QueueProtocol::Stomp, &listeners);
        if let Some(stomp) = super::stomp::serve(bound, &amqp, &config, &telemetry, &stop) {
            fronts.spawn(gate.before(stomp));
        }
        let (shovels, shovelling) = links::shovels(&amqp, &outbound, &mesh, &figures, &stop);
        fronts.spawn(shovelling);
        let survey = management::Parts {
            mesh: mesh.clone(),
            queues: queues.clone(),
            figures,
            connections: amqp.metrics.clone(),
            dir: data_dir.path().to_owned(),
            began: Instant::now(),
        };
        let survey = management::Survey::with_listeners(survey, plugin_listeners);
        let management = management::Api::new(amqp, survey).with_shovels(shovels.clone());
        let (rabbit_links, linking) = links::rabbit(&shovels, &queues, &management, &stop);
        fronts.spawn(linking);
        if let Some(file) = config.setting("millrace.definitions.file") {
            let (api, file) = (management.clone(), PathBuf::from(file));
            tokio::spawn(async move {
                management::definition::load(api, &file).await;
            });
        }
        let registry =
            broker_registry::Api::new(metadata.clone(), security.clone(), limits, queues.clone());
        let console = broker_console::router(broker_console::Parts {
            config: Arc::clone(&base),
            metadata: metadata.clone(),
            security: security.clone(),
            survey: figures_survey.clone(),
            admin: opening.unguarded(),
            management: management.router(),
            registry: registry.router(),
            manifests: config.manifests.clone(),
            stop: stop.clone(),
        });
        let bootstrap = Bootstrap {
            config: Arc::clone(&config),
            metadata: metadata.clone(),
            security: security.clone(),
            api: management.clone(),
            opened,
        };
        fronts.spawn(gate.before(management::serve(
            sockets.take(Listener::Management, &listeners),
            management.with_console(console),
            management::Config::of(&config),
            stop.clone(),
        )));
        fronts.spawn(broker_registry::serve(
            sockets.take(Listener::Registry, &listeners),
            registry,
            stop.clone(),
        ));
        let admin = admin::Parts {
            config: base,
            stream_defaults,
            metadata,
            queues: queues.clone(),
            backups,
            browser,
            coordinators,
            dead_letters,
            kafka: admin::KafkaParts {
                mesh,
                roster: partitions.roster(),
                shares,
                transactions: kafka.transactions(),
                connections: Arc::new(move || kafka.clients()),
            },
            links: links::for_admin(outbound, mirrors, rabbit_links),
            rebalancer,
            security,
            survey: figures_survey,
            telemetry,
            started,
            stopping: stop,
        };
        opening.open(admin);
        let serving = Self {
            partitions,
            queues,
            fronts,
        };
        Ok((serving, bootstrap))
    }

    /// Ends the connections, then what stands behind them, everything written and synced. False when
    /// a log was not closed cleanly.
    pub(super) async fn stop(mut self) -> bool {
        let ended = async { while self.fronts.join_next().await.is_some() {} };
        if timeout(FRONTS_TIMEOUT, ended).await.is_err() {
            tracing::warn!("connections cut that did not end in time");
            self.fronts.shutdown().await;
        }
        let queues = self.queues.clone();
        let queues = tokio::task::spawn_blocking(move || queues.close()).await;
        if let Err(error) = &queues {
            tracing::error!(%error, "queues did not close");
        }
        let partitions = self.partitions.stop().await;
        partitions && queues.unwrap_or(false)
    }
}
