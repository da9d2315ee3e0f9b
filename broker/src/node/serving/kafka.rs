//! Starts the Kafka front.

use std::sync::Arc;

use broker_kafka as kafka;
use broker_mirror::Mirrors;
use broker_outbound::Outbound;
use machine::metadata::image::Listener;

use super::{Starting, Storage};
use crate::node::reconfigure::Reconfigured;

impl Starting {
    /// The mirrors start before the listeners, because the front hands writes to them.
    pub(super) fn kafka(
        &mut self,
        storage: &Storage,
        outbound: &Outbound,
    ) -> (Arc<kafka::Front>, Mirrors) {
        let kafka = kafka::Front::new(kafka::Parts {
            config: Arc::clone(&self.base),
            metadata: self.parts.metadata.clone(),
            roster: storage.partitions.roster(),
            groups: storage.coordinators.clone(),
            shares: storage.shares.clone(),
            checks: storage.queues.checks().clone(),
            security: self.security.clone(),
            mesh: self.parts.mesh.clone(),
            stop: self.parts.stop.clone(),
        });
        kafka.register(&self.parts.telemetry);
        let mirrors = self.mirrors(storage, outbound, &kafka);
        let (parts, fronts) = (&self.parts, &mut self.fronts);
        for listener in self.sockets.take(Listener::Kafka, &parts.listeners) {
            fronts.spawn(self.gate.before(kafka::serve(listener, Arc::clone(&kafka))));
        }
        let changes = Reconfigured {
            config: Arc::clone(&parts.config),
            kafka: Arc::clone(&kafka),
            partitions: storage.partitions.tuner(),
            background: parts.metadata.background().clone(),
        };
        fronts.spawn(changes.follow(parts.metadata.watch(), parts.stop.clone()));
        (kafka, mirrors)
    }
}
