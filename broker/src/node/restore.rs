//! Holds a registered broker back while its cluster is being restored.

use broker_backup::restore::{self, Restores};

use super::serving::Parts;

pub(super) async fn await_opening(parts: &Parts, epoch: i64) -> Restores {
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
    restores.await_opening(&parts.groups).await;
    restores
}
