//! Starts the MQTT front.

use std::sync::Arc;

use broker_auth::Bound;
use broker_mqtt::Mqtt;
use broker_runtime::telemetry::Telemetry;
use futures::future::BoxFuture;
use tokio_util::sync::CancellationToken;

/// A broker without an MQTT listener has no metrics of MQTT. It still coordinates the sessions of other brokers' clients.
pub(super) fn serve(
    mqtt: Arc<Mqtt>,
    listeners: Vec<Bound>,
    telemetry: &Telemetry,
    stop: &CancellationToken,
) -> BoxFuture<'static, ()> {
    if !listeners.is_empty() {
        telemetry.register_named(|registry| mqtt.register(registry));
    }
    mqtt.serve(listeners, stop.clone())
}
