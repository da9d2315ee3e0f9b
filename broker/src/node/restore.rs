//! Holds a registered broker back while its cluster is being restored.

use broker_backup::restore::{self, Restores};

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
    parts.opening.offer_restores(restores.clone());
    let opened = restores.await_opening(&parts.groups).await;
    opened.map_err(anyhow::Error::msg)?;
    Ok(restores)
}
