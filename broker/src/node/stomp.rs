//! Starts the STOMP front on a broker that has such a listener.

use std::sync::Arc;

use broker_auth::Bound;
use broker_config::Config;
use broker_runtime::telemetry::Telemetry;
use broker_vhost::Front;
use futures::future::BoxFuture;
use tokio_util::sync::CancellationToken;

/// `None` without a listener. Nothing is registered then.
pub(super) fn serve(
    listeners: Vec<Bound>,
    front: &Arc<Front>,
    config: &Config,
    telemetry: &Telemetry,
    stop: &CancellationToken,
) -> Option<BoxFuture<'static, ()>> {
    if listeners.is_empty() {
        return None;
    }
    telemetry.register_named(|registry| broker_stomp::register_metrics(front, registry));
    let config = broker_stomp::Config::from_broker(config);
    Some(broker_stomp::serve(
        listeners,
        front.clone(),
        config,
        stop.clone(),
    ))
}
