//! Starts the fronts of AMQP, MQTT and STOMP.

use std::sync::{Arc, Weak};

use broker_config::listener::QueueProtocol;
use broker_mqtt::Mqtt;
use broker_stats::Survey;
use broker_vhost as vhost;

use super::{Parts, Starting, Storage};
use crate::node::{mqtt, stomp};

impl Starting {
    /// The survey counts the fronts' connections, and starts before their listeners.
    pub(super) fn queue_protocols(
        &mut self,
        storage: &Storage,
        kafka: &Arc<broker_kafka::Front>,
    ) -> (Arc<vhost::Front>, Weak<Mqtt>, Survey) {
        let Parts {
            config,
            telemetry,
            mesh,
            metadata,
            listeners,
            stop,
            ..
        } = &self.parts;
        let amqp = Arc::new(telemetry.register_named(|registry| {
            vhost::Front::new(
                config,
                vhost::Config::from_broker(config, config.stream_defaults()),
                metadata.clone(),
                storage.queues.clone(),
                mesh.clone(),
                self.security.clone(),
                registry,
            )
        }));
        let survey = self.survey(storage, Arc::clone(kafka), &amqp);
        let (sockets, gate, fronts) = (&mut self.sockets, &self.gate, &mut self.fronts);
        fronts.spawn(gate.before(broker_amqp::serve(
            sockets.take_queue_protocol(QueueProtocol::Amqp, listeners),
            Arc::clone(&amqp),
            broker_amqp10::hand_over(
                Arc::clone(&amqp),
                broker_amqp10::Config::from_broker(config),
            ),
            stop.clone(),
        )));
        let devices = Mqtt::start(broker_mqtt::Parts {
            config: broker_mqtt::Config::of(config),
            front: Arc::clone(&amqp),
            mesh: mesh.clone(),
            roster: storage.partitions.roster(),
            leaders: storage.leaders.clone(),
        });
        let mqtt_state = Arc::downgrade(&devices);
        let bound = sockets.take_queue_protocol(QueueProtocol::Mqtt, listeners);
        fronts.spawn(gate.before(mqtt::serve(devices, bound, telemetry, stop)));
        let bound = sockets.take_queue_protocol(QueueProtocol::Stomp, listeners);
        if let Some(stomp) = stomp::serve(bound, &amqp, config, telemetry, stop) {
            fronts.spawn(gate.before(stomp));
        }
        (amqp, mqtt_state, survey)
    }

    fn survey(
        &self,
        storage: &Storage,
        kafka: Arc<broker_kafka::Front>,
        amqp: &vhost::Front,
    ) -> Survey {
        let (parts, counts) = (&self.parts, amqp.metrics.clone());
        Survey::start(broker_stats::Parts {
            is_sampling: parts.config.setting("millrace.console").map(str::trim) != Some("off"),
            metadata: parts.metadata.clone(),
            mesh: parts.mesh.clone(),
            roster: storage.partitions.roster(),
            coordinators: storage.coordinators.clone(),
            dead_letters: storage.dead_letters.clone(),
            queues: storage.queues.clone(),
            queue_metrics: storage.queue_metrics.clone(),
            publishes: amqp.metrics.publishes.clone(),
            connections: Box::new(move || broker_stats::Connections {
                kafka: kafka.connections() as u64,
                amqp: u64::try_from(counts.connections_of_all_protocols()).unwrap_or(0),
            }),
            dir: parts.data_dir.path().to_owned(),
            stop: parts.stop.clone(),
        })
    }
}
