//! Starts partitions, queues and the coordinators on them, and the parts that move and back up their data.

use std::sync::Arc;

use broker_backup::Backups;
use broker_backup::restore::Restores;
use broker_coordinator::{self as coordinator, Coordinators};
use broker_dead_letters::DeadLetters;
use broker_messages::Browser;
use broker_partition::leaders::Leaders;
use broker_partition::tier::Stores;
use broker_partition::{self as partition, Partitions};
use broker_queue::{self as queue, Queues};
use broker_rebalancer::Rebalancer;
use broker_share::Shares;

use super::{Parts, Starting};

pub(super) struct Storage {
    stores: Stores,
    pub(super) partitions: Partitions,
    pub(super) coordinators: Coordinators,
    pub(super) queue_metrics: queue::Metrics,
    pub(super) queues: Queues,
    pub(super) leaders: Leaders,
    pub(super) browser: Browser,
    pub(super) shares: Shares,
    pub(super) dead_letters: DeadLetters,
}

impl Starting {
    pub(super) fn storage(&self) -> anyhow::Result<Storage> {
        let Parts {
            config,
            telemetry,
            data_dir,
            mesh,
            groups,
            metadata,
            stop,
            ..
        } = &self.parts;
        let stores = broker_backup::stores(&config.backup, config.restore.as_ref())?;
        let partitions = partition::start(partition::Parts {
            config: partition::Config::of(config),
            settings: config.settings.clone(),
            directory: data_dir.path().to_owned(),
            left: data_dir.left(),
            metadata: metadata.clone(),
            mesh: mesh.clone(),
            stores: stores.clone(),
            telemetry: telemetry.clone(),
        })?;
        let coordinators = Coordinators::start(
            coordinator::Config::of(config),
            metadata.clone(),
            partitions.roster(),
            mesh.clone(),
            telemetry,
        );
        let queue_metrics = telemetry.register_named(queue::Metrics::register);
        let queues = Queues::start(queue::Parts {
            config: config.queue.clone(),
            dir: data_dir.path().to_owned(),
            opened_after: data_dir.left(),
            metadata: metadata.clone(),
            mesh: mesh.clone(),
            groups: groups.clone(),
            metrics: queue_metrics.clone(),
        })?;

        let leaders = Leaders::start(metadata.clone(), partitions.roster(), mesh.clone());
        queues.start_streams(leaders.clone());
        coordinators.reach_leaders(leaders.clone());
        telemetry.register_named(|registry| queues.checks().register(registry));
        let browser = Browser::new(
            Arc::clone(&self.base),
            metadata.clone(),
            leaders.clone(),
            queues.clone(),
        );
        let shares = broker_share::Parts {
            config: Arc::clone(&self.base),
            metadata: metadata.clone(),
            roster: partitions.roster(),
            mesh: mesh.clone(),
            leaders: leaders.clone(),
            groups: coordinators.clone(),
        };
        let shares = Shares::start(shares, telemetry);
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
            count_every: coordinator::Config::of(config).lag_every,
            stop: stop.clone(),
        };
        let dead_letters = DeadLetters::start(dead_letters, telemetry);
        Ok(Storage {
            stores,
            partitions,
            coordinators,
            queue_metrics,
            queues,
            leaders,
            browser,
            shares,
            dead_letters,
        })
    }

    pub(super) fn rebalancer(&mut self, storage: &Storage) -> Rebalancer {
        let parts = &self.parts;
        let rebalancer = Rebalancer::new(
            parts.metadata.clone(),
            parts.mesh.clone(),
            storage.partitions.roster(),
            &parts.telemetry,
        );
        let moving = rebalancer
            .clone()
            .run(Arc::clone(&self.base), parts.stop.clone());
        self.fronts.spawn(moving);
        rebalancer
    }

    pub(super) fn backups(&mut self, storage: &Storage, restores: &Restores) -> Backups {
        let (parts, fronts, stop) = (&self.parts, &mut self.fronts, &self.parts.stop);
        let roster = storage.partitions.roster();
        let backups = broker_backup::Parts {
            settings: parts.config.backup.clone(),
            stores: storage.stores.clone(),
            cluster_id: parts.config.cluster_id.clone(),
            metadata: parts.metadata.clone(),
            mesh: parts.mesh.clone(),
            groups: parts.groups.clone(),
            roster: roster.clone(),
            queues: storage.queues.clone(),
        };
        let (backups, backing_up) = Backups::start(backups, &parts.telemetry, stop.clone());
        fronts.spawn(backing_up);
        fronts.spawn(restores.run_handovers(backups.clone(), roster.clone(), stop.clone()));
        if let Some(store) = backups.store() {
            let stores = (store.clone(), roster.remote().stores().clone());
            let served = (storage.queues.clone(), storage.coordinators.clone());
            fronts.spawn(restores.run_jobs(stores, served, stop.clone()));
        }
        backups
    }
}
