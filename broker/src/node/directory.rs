//! Opens the data directory's identity and Raft files, and has the other brokers vet it before any group starts.

use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use broker_peer::{Address, Mesh};
use broker_raft::Storage;
use broker_recovery::{Record, Stop, Witness};
use commitlog::{DataDir, LockError};
use tokio::time::timeout;

use super::identity::{self, Identity};
use crate::Config;

/// How long a starting broker waits for peers that neither answer nor refuse.
const VETTING_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) struct Opened {
    pub(super) identity: Identity,
    pub(super) storage: Storage,
    pub(super) witness: Arc<Witness>,
}

pub(super) fn lock(path: &Path) -> anyhow::Result<DataDir> {
    DataDir::lock(path).map_err(|error| with_remedy(error, rustix::process::geteuid().as_raw()))
}

/// In a container, nothing else shows the user's id.
fn with_remedy(error: LockError, user: u32) -> anyhow::Error {
    match error {
        LockError::Unusable { path, source } if source.kind() == ErrorKind::PermissionDenied => {
            anyhow::Error::new(source).context(format!(
                "user {user} may not write to the data directory {}; run `chown {user} FOLDER` on it or on the host's folder that is mounted there, or run the broker as that folder's owner",
                path.display()
            ))
        }
        other => other.into(),
    }
}

/// Blocks.
pub(super) fn open(config: &Config, data_dir: &Arc<DataDir>) -> anyhow::Result<Opened> {
    let dir = data_dir.path();
    let record = Record::load(dir).context("cannot read the history of the data directory")?;
    let mut identity = Identity::open(dir, config, record.incarnation())?;
    if let Some(fenced @ Stop::Fenced(_)) = record.stop() {
        return Err(fenced.clone().into());
    }
    let storage = Storage::open(&dir.join("raft"), &config.raft, Arc::clone(data_dir))
        .context("cannot open the write-ahead log")?;
    if record.stop().is_some() && record.incarnation() == Some(identity.incarnation) {
        tracing::warn!(
            "the data directory went back in time: this broker keeps its files, and rejoins with a new directory id"
        );
        storage
            .distrust()
            .context("cannot mark the Raft logs as outdated")?;
        identity = Identity::renew(dir, config).context("cannot write a new directory id")?;
    }
    let witness = Witness::new(
        dir,
        &dir.join(identity::FILE),
        identity.incarnation,
        record,
        &storage,
        super::life::ended_in_order(data_dir).is_some(),
        config.voters.iter().any(|voter| voter.id == config.node_id),
    );
    Ok(Opened {
        identity,
        storage,
        witness,
    })
}

/// Tries each configured broker once. Two restored brokers would otherwise elect each other before they meet the third.
pub(super) async fn await_vetting(config: &Config, mesh: &Mesh, witness: &Witness) {
    // A broker with a damaged snapshot needs the voters before its metadata group starts, also if it has lost its history.
    for broker in config.voters.iter().chain(&config.brokers) {
        let (host, port) = (broker.host.clone(), broker.port);
        mesh.reach(broker.id, Address { host, port });
    }
    if !witness.is_new() {
        let _silent = timeout(VETTING_TIMEOUT, mesh.await_attempts()).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_of_another_user_gets_the_id_and_the_remedy() {
        let message = |kind: ErrorKind| {
            let (path, source) = ("/var/lib/rabbitmq/millrace".into(), kind.into());
            with_remedy(LockError::Unusable { path, source }, 10001).to_string()
        };
        assert!(message(ErrorKind::PermissionDenied).contains("chown 10001"));
        assert!(!message(ErrorKind::StorageFull).contains("chown"));
    }
}
