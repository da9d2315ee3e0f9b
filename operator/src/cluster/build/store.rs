//! Gives a pod the Secrets of its object stores, and keeps an image without restores from starting empty.

use k8s_openapi::api::core::v1::{KeyToPath, PodSpec, SecretVolumeSource, Volume};

use super::Cluster;
use super::statefulset::mount;
use crate::cluster::store_config::{DIRECTORY, Purpose};
use crate::credential_key;

/// An argument of the init container. A build that would ignore the keys of a restore, and start empty, refuses it.
const WILL_RESTORE: &str = "--will-restore";

/// A cluster without a store leaves `pod` as it is.
pub(super) fn add(cluster: &Cluster, pod: &mut PodSpec) {
    let is_restored = cluster
        .properties
        .contains_key(&Purpose::Restore.key("url"));
    if is_restored && let Some(init) = pod.init_containers.iter_mut().flatten().next() {
        let arguments = init.args.get_or_insert_default();
        arguments.push(WILL_RESTORE.to_owned());
    }
    if cluster.has_workload_identity {
        pod.automount_service_account_token = Some(true);
    }
    for folder in &cluster.store_secrets {
        let ca = KeyToPath {
            key: credential_key::CA.to_owned(),
            path: credential_key::CA.to_owned(),
            mode: None,
        };
        pod.volumes.get_or_insert_default().push(Volume {
            name: folder.name.to_owned(),
            secret: Some(SecretVolumeSource {
                secret_name: Some(folder.secret.clone()),
                items: folder.is_ca.then(|| vec![ca]),
                // Without an fsGroup the files belong to root. Only the broker's container mounts them.
                default_mode: Some(0o444),
                // A missing Secret fails the backup, and must not keep a broker from starting.
                optional: Some(true),
            }),
            ..Volume::default()
        });
        if let Some(broker) = pod.containers.first_mut() {
            let path = format!("{DIRECTORY}/{}", folder.name);
            let mounts = broker.volume_mounts.get_or_insert_default();
            mounts.push(mount(folder.name, &path, true));
        }
    }
}
