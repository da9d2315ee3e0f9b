//! Holds a registered broker back while its cluster is being restored.

use std::sync::Arc;

use broker_backup::restore::{self, Restores};
use broker_metadata::Registration;
use machine::metadata::image::Image;
use tokio::sync::watch;

use super::serving::Parts;

pub(super) fn announce(parts: &Parts) {
    if let Some(settings) = &parts.config.restore {
        Restores::announce(settings, &parts.mesh);
    }
}

pub(super) async fn await_opening(parts: &Parts, epoch: i64) -> anyhow::Result<Restores> {
    let restores = Restores::start(restore::Parts {
        settings: parts.config.restore.clone(),
        config: parts.config.base.clone(),
        queue_config: parts.config.queue.clone(),
        directory: parts.data_dir.path().to_owned(),
        metadata: parts.metadata.clone(),
        mesh: parts.mesh.clone(),
        epoch,
    });
    restores.register(&parts.telemetry);
    (parts.opening).offer_restores(restores.clone(), parts.telemetry.clone());
    let opened = restores.await_opening(&parts.groups).await;
    opened.map_err(anyhow::Error::msg)?;
    Ok(restores)
}

/// Returns when the cluster of a broker that serves has become a standby.
pub(super) async fn failed_back(
    mut registration: watch::Receiver<Option<Registration>>,
    mut images: watch::Receiver<Arc<Image>>,
) {
    let serves = registration.wait_for(Option::is_some).await.is_ok();
    let is_standby = |image: &Arc<Image>| image.restore.standby.is_some();
    if !serves || images.wait_for(is_standby).await.is_err() {
        std::future::pending::<()>().await;
    }
}
