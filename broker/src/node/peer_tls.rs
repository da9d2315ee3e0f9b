//! Ends plain text between brokers once the cluster's dynamic configuration requires TLS.
//!
//! A starting broker meets its peers before it can read the metadata, so a marker file repeats the setting.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use broker_metadata::Handle;
use broker_peer::{Mesh, Security};
use machine::metadata::command::{Command, Refusal};
use machine::metadata::image::{ConfigResource, Image};
use model::BrokerId;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

const KEY: &str = "millrace.peer.tls.required";
const MARKER: &str = "peer-tls-required";
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
const WRITE_RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// Whether a starting broker refuses plain peers.
pub(super) fn is_required_at_start(is_configured: bool, dir: &Path) -> bool {
    let is_by_marker = !is_configured && was_required(dir);
    if is_by_marker {
        let marker = dir.join(MARKER);
        tracing::info!(
            ?marker,
            "brokers without TLS are refused, because the cluster required TLS when this broker last ran"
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
    // The stored snapshot stands in for the marker that an earlier release did not write.
    if is_required(&metadata.image(), this) {
        require(&security);
    }
    let mut is_marked = was_required(&dir);
    while (images.wait_for(|image| is_required(image, this) != is_marked))
        .await
        .is_ok()
    {
        // A replay of the log passes through values that no longer hold.
        if !metadata.await_freshness(Instant::now()).await {
            sleep(RETRY_INTERVAL).await;
            continue;
        }
        if is_required(&metadata.image(), this) == is_marked {
            continue;
        }
        let dir = dir.clone();
        let stored = spawn_blocking(move || set_marker(&dir, !is_marked)).await;
        if !is_marked {
            require(&security);
        }
        match stored.unwrap_or_else(|error| Err(error.into())) {
            Ok(()) => is_marked = !is_marked,
            Err(error) => {
                tracing::warn!(%error, "cannot update the file `{MARKER}`; free space on the disk");
                sleep(WRITE_RETRY_INTERVAL).await;
            }
        }
    }
}

fn require(security: &Security) {
    if !security.requires_tls() {
        security.require_tls();
        tracing::info!("brokers without TLS are refused from now on");
    }
}

/// Refuses to require TLS while this broker has a plain connection to a peer. That would split the cluster.
pub(super) fn check(command: &Command, mesh: &Mesh) -> Result<(), Refusal> {
    let Command::AlterConfigs { changes, .. } = command else {
        return Ok(());
    };
    let requires = |(key, value): &(String, Option<String>)| {
        key == KEY && value.as_deref().is_some_and(is_true)
    };
    match changes
        .iter()
        .any(requires)
        .then(|| mesh.plain_peers())
        .as_deref()
    {
        Some([plain, ..]) => Err(Refusal::InvalidConfig(format!(
            "{KEY} needs TLS on the PEER listener of every broker; restart broker {plain} with it first"
        ))),
        _ => Ok(()),
    }
}

fn is_true(value: &str) -> bool {
    value.trim().eq_ignore_ascii_case("true")
}

fn is_required(image: &Image, this: BrokerId) -> bool {
    let layers = [ConfigResource::BrokerDefault, ConfigResource::Broker(this)];
    let mut values = layers
        .iter()
        .filter_map(|layer| image.configs.get(layer)?.get(KEY));
    values.any(|value| is_true(value))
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
