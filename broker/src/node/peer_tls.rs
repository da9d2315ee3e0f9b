//! Ends plain text between brokers once the cluster's dynamic configuration requires TLS.
//!
//! A starting broker meets its peers before it can read the metadata, so a marker file repeats the setting.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use broker_metadata::Handle;
use broker_peer::Security;
use machine::metadata::image::{ConfigResource, Image};
use model::BrokerId;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

const MARKER: &str = "peer-tls-required";
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// Whether a starting broker refuses plain peers.
pub(super) fn is_required_at_start(is_configured: bool, dir: &Path) -> bool {
    let is_by_marker = !is_configured && was_required(dir);
    if is_by_marker {
        let marker = dir.join(MARKER);
        tracing::info!(
            ?marker,
            "brokers without TLS are refused; if the cluster no longer requires TLS, delete the marker and restart"
        );
    }
    is_configured || is_by_marker
}

/// Whether the cluster required TLS when this broker last ran.
pub(super) fn was_required(dir: &Path) -> bool {
    dir.join(MARKER).try_exists().unwrap_or(true)
}

/// Obeys the setting, and keeps the marker in `dir` equal to it.
pub(super) async fn follow(security: Security, metadata: Handle, dir: PathBuf) {
    let (this, mut images) = (metadata.this_broker(), metadata.watch());
    let mut is_marked = was_required(&dir);
    while (images.wait_for(|image| is_required(image, this) != is_marked))
        .await
        .is_ok()
    {
        // An image that is not current may lack the setting.
        if is_marked
            && (!metadata.await_freshness(Instant::now()).await
                || is_required(&metadata.image(), this))
        {
            sleep(RETRY_INTERVAL).await;
            continue;
        }
        let dir = dir.clone();
        let stored = spawn_blocking(move || set_marker(&dir, !is_marked)).await;
        if !is_marked && !security.requires_tls() {
            security.require_tls();
            tracing::info!("brokers without TLS are refused from now on");
        }
        match stored.unwrap_or_else(|error| Err(error.into())) {
            Ok(()) => is_marked = !is_marked,
            Err(error) => {
                tracing::warn!(%error, "cannot update the file `{MARKER}`; free space on the disk");
                sleep(RETRY_INTERVAL).await;
            }
        }
    }
}

fn is_required(image: &Image, this: BrokerId) -> bool {
    let layers = [ConfigResource::BrokerDefault, ConfigResource::Broker(this)];
    let mut values = layers
        .iter()
        .filter_map(|layer| image.configs.get(layer)?.get("millrace.peer.tls.required"));
    values.any(|value| value.trim().eq_ignore_ascii_case("true"))
}

/// Blocks.
fn set_marker(dir: &Path, is_required: bool) -> io::Result<()> {
    if is_required {
        return durable::replace(&dir.join(MARKER), b"");
    }
    match fs::remove_file(dir.join(MARKER)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => durable::sync_directory(dir),
    }
}
