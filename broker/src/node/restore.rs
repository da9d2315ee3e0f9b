//! Holds a registered broker back while its cluster is being restored.

use std::sync::{Arc, Weak};
use std::time::Duration;

use broker_backup::restore::{self, Restores};
use broker_metadata::Registration;
use machine::metadata::image::Image;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::Sockets;
use super::serving::Parts;
use crate::Config;

const RELEASE_TIMEOUT: Duration = Duration::from_secs(30);
const REBIND_TIMEOUT: Duration = Duration::from_secs(10);
const REBIND_INTERVAL: Duration = Duration::from_millis(50);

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

/// A task of the stopped broker may still hold the data directory, and its lock would end the next start.
pub(super) async fn await_release<T>(data_dir: Weak<T>) {
    let deadline = Instant::now() + RELEASE_TIMEOUT;
    while data_dir.strong_count() > 0 && Instant::now() < deadline {
        sleep(REBIND_INTERVAL).await;
    }
}

/// An aborted task of the stopped broker may still hold a socket.
pub(super) async fn bind_again(config: &Config) -> anyhow::Result<Sockets> {
    let deadline = Instant::now() + REBIND_TIMEOUT;
    loop {
        match Sockets::bind(config).await {
            Err(_) if Instant::now() < deadline => sleep(REBIND_INTERVAL).await,
            bound => return Ok(bound?),
        }
    }
}
