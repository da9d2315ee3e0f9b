//! Ends plain text between brokers once the cluster's dynamic configuration requires TLS.

use std::sync::Arc;

use broker_peer::Security;
use machine::metadata::image::{ConfigResource, Image};
use model::BrokerId;
use tokio::sync::watch;

pub(super) async fn require_when_told(
    security: Security,
    this: BrokerId,
    mut images: watch::Receiver<Arc<Image>>,
) {
    let is_required = |image: &Arc<Image>| {
        let layers = [ConfigResource::BrokerDefault, ConfigResource::Broker(this)];
        let mut values = layers
            .iter()
            .filter_map(|layer| image.configs.get(layer)?.get("millrace.peer.tls.required"));
        values.any(|value| value.trim().eq_ignore_ascii_case("true"))
    };
    if images.wait_for(is_required).await.is_ok() {
        security.require_tls();
        tracing::info!("brokers without TLS are refused from now on");
    }
}
