//! `spec.objectStore`, `spec.backup` and `spec.restore` as the brokers' keys and as mounted Secrets. Pure.

use std::collections::BTreeMap;
use std::path::Path;

use crds::broker_cluster::{BrokerClusterSpec, ObjectStore};

use crate::credential_key;
use crate::plan::Refusal;

#[cfg(test)]
mod tests;

/// In a pod, each Secret is a folder in here.
pub(crate) const DIRECTORY: &str = "/etc/object-store";
/// For the keys and the CA of each [`Purpose`].
pub const FOLDERS: [[&str; 2]; 2] = [["store-keys", "store-ca"], ["restore-keys", "restore-ca"]];
pub const FOLDER_SCHEME: &str = "file://";

const BACKUP: &str = "millrace.backup.";
/// Keys of the backup that have no field.
const TUNING: [&str; 2] = [
    "millrace.backup.hold.ms",
    "millrace.backup.deletion.grace.ms",
];

/// What a cluster uses a store for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    Own,
    Restore,
}

/// A Secret that the brokers read as a folder.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SecretFolder {
    /// Of the folder and of its volume.
    pub name: &'static str,
    pub secret: String,
    /// The field that names the Secret, with `spec.`.
    pub field: String,
    /// Only `ca.crt` is read.
    pub is_ca: bool,
}

impl Purpose {
    pub(crate) fn field(self) -> &'static str {
        match self {
            Self::Own => "objectStore",
            Self::Restore => "restore.from",
        }
    }

    fn prefix(self) -> &'static str {
        match self {
            Self::Own => "millrace.object.store.",
            Self::Restore => "millrace.restore.",
        }
    }

    pub(super) fn key(self, suffix: &str) -> String {
        format!("{}{suffix}", self.prefix())
    }

    /// Those of the keys and of the CA.
    pub(super) fn folders(self) -> [&'static str; 2] {
        match self {
            Self::Own => FOLDERS[0],
            Self::Restore => FOLDERS[1],
        }
    }

    /// `secrets` are those of the keys and of the CA.
    pub(super) fn secret_folders(self, secrets: [Option<String>; 2]) -> Vec<SecretFolder> {
        let ([keys, ca], [keys_secret, ca_secret]) = (self.folders(), secrets);
        let folder = |name: &'static str, field: &str, secret: Option<String>| {
            secret.map(|secret| SecretFolder {
                name,
                secret,
                field: format!("spec.{}.{field}", self.field()),
                is_ca: name == ca,
            })
        };
        let keys = folder(keys, "secretName", keys_secret).into_iter();
        keys.chain(folder(ca, "caSecretName", ca_secret)).collect()
    }
}

pub(crate) fn stores(spec: &BrokerClusterSpec) -> Vec<(Purpose, &ObjectStore)> {
    let own = spec.object_store.iter().map(|store| (Purpose::Own, store));
    let read = spec.restore.iter().map(|of| (Purpose::Restore, &of.from));
    own.chain(read).collect()
}

pub fn secret_folders(spec: &BrokerClusterSpec) -> Vec<SecretFolder> {
    let mut folders = Vec::new();
    for (purpose, store) in stores(spec) {
        let secrets = [store.secret_name.clone(), store.ca_secret_name.clone()];
        folders.extend(purpose.secret_folders(secrets));
    }
    folders
}

pub(super) fn has_workload_identity(spec: &BrokerClusterSpec) -> bool {
    let mut stores = stores(spec).into_iter();
    stores.any(|(_, store)| store.workload_identity == Some(true))
}

/// `directory` holds the [`secret_folders`]. `url` gives a store's URL as the brokers take it.
///
/// No key depends on the number of brokers, so scaling restarts none. A restore waits for `millrace.cluster.brokers`.
pub fn properties(
    spec: &BrokerClusterSpec,
    directory: &str,
    url: impl Fn(&str) -> String,
) -> BTreeMap<String, String> {
    let mut properties = BTreeMap::new();
    let mut set = |prefix: &str, suffix: &str, value: Option<String>| {
        properties.extend(value.map(|value| (format!("{prefix}{suffix}"), value)));
    };
    for (purpose, store) in stores(spec) {
        let (prefix, [keys, ca]) = (purpose.prefix(), purpose.folders());
        let (keys, ca) = (
            format!("{directory}/{keys}"),
            format!("{directory}/{ca}/{}", credential_key::CA),
        );
        set(prefix, "url", Some(url(&store.url)));
        set(prefix, "endpoint", store.endpoint.clone());
        set(prefix, "region", store.region.clone());
        set(prefix, "kms.key", store.kms_key.clone());
        set(
            prefix,
            "credentials.dir",
            store.secret_name.is_some().then_some(keys),
        );
        set(
            prefix,
            "ca.file",
            store.ca_secret_name.is_some().then_some(ca),
        );
        let identity = store.workload_identity.filter(|is_on| *is_on);
        set(
            prefix,
            "workload.identity",
            identity.map(|is_on| is_on.to_string()),
        );
    }
    if let Some(backup) = &spec.backup {
        let millis = |duration: crds::duration::Duration| duration.as_millis().to_string();
        let exclude = Some(backup.exclude.join(",")).filter(|names| !names.is_empty());
        set(BACKUP, "enable", Some("true".to_owned()));
        set(BACKUP, "interval.ms", backup.interval.map(millis));
        set(BACKUP, "window.ms", backup.window.map(millis));
        set(BACKUP, "exclude", exclude);
    }
    if let Some(restore) = &spec.restore {
        let prefix = Purpose::Restore.prefix();
        set(
            prefix,
            "time",
            restore.time.as_ref().map(|time| time.0.to_string()),
        );
        set(prefix, "backup", restore.backup.clone());
        set(prefix, "timeline", restore.timeline.clone());
        for (suffix, flag) in [("follow", restore.follow), ("discard", restore.discard)] {
            set(
                prefix,
                suffix,
                (flag == Some(true)).then(|| "true".to_owned()),
            );
        }
    }
    properties
}

/// Whether a configuration file names a store of either purpose.
pub(super) fn has_store(file: &BTreeMap<String, String>) -> bool {
    let purposes = [Purpose::Own, Purpose::Restore];
    purposes.iter().any(|of| file.contains_key(&of.key("url")))
}

/// The keys of a configuration file that choose what is restored, and the place to which tiered records are then copied.
pub(super) fn restore_keys(file: &BTreeMap<String, String>) -> Vec<(&String, &String)> {
    let (all, own) = (
        file.iter(),
        ["url", "endpoint"].map(|of| Purpose::Own.key(of)),
    );
    all.filter(|(key, _)| key.starts_with(Purpose::Restore.prefix()) || own.contains(*key))
        .collect()
}

/// # Errors
/// `config` or `template.pod` has something that these fields set.
pub(super) fn check(spec: &BrokerClusterSpec) -> Result<(), Refusal> {
    let stores = stores(spec).into_iter();
    let mut owned: Vec<_> = stores.map(|(of, _)| (of.prefix(), of.field())).collect();
    owned.extend(spec.backup.iter().map(|_| (BACKUP, "backup")));
    for key in spec.config.keys() {
        let owner = owned.iter().find(|(prefix, _)| key.starts_with(*prefix));
        if let Some((_, field)) = owner.filter(|_| !TUNING.contains(&key.as_str())) {
            return Err(Refusal {
                field: "config",
                reason: "InvalidConfig",
                message: format!("{key} would compete with spec.{field}: remove it"),
            });
        }
    }
    let Some(pod) = spec.template.as_ref().and_then(|of| of.pod.as_ref()) else {
        return Ok(());
    };
    for folder in secret_folders(spec) {
        let own = Path::new(DIRECTORY).join(folder.name);
        let mut paths = pod.volume_mounts.iter().map(|of| Path::new(&of.mount_path));
        if pod.volumes.iter().any(|volume| volume.name == folder.name)
            || paths.any(|path| path.starts_with(&own) || own.starts_with(path))
        {
            let (field, name) = (folder.field, folder.name);
            return Err(Refusal {
                field: "template",
                reason: "InvalidTemplate",
                message: format!(
                    "{field} needs the volume {name:?} at {DIRECTORY}/{name}: use another name and path"
                ),
            });
        }
    }
    Ok(())
}

/// One refusal for each store that is a folder. Pods share none.
pub fn folder_refusals(spec: &BrokerClusterSpec) -> Vec<Refusal> {
    let mut stores = stores(spec);
    stores.retain(|(_, store)| store.url.starts_with(FOLDER_SCHEME));
    let refusal = |purpose: Purpose| Refusal {
        field: purpose.field(),
        reason: "InvalidObjectStore",
        message:
            "a folder works only with `millrace local`: on Kubernetes, give the url of a bucket"
                .to_owned(),
    };
    stores.into_iter().map(|(of, _)| refusal(of)).collect()
}
