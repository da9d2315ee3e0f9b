//! Gives a pod its certificates.
//!
//! This is no part of the target, and an image of release 0.1.0 ignores all of it. So a cluster that pins that image is
//! not restarted, and its new pods still start.

use crds::broker_cluster::ADMIN_PORT;
use k8s_openapi::api::core::v1::{EnvVar, PodSpec, SecretVolumeSource, Volume};

use super::Cluster;
use super::statefulset::mount;
use crate::cluster::certificates::file;
use crate::cluster::security_config::PEER_TLS_REQUIRED;
use crate::directory::CERTIFICATES_VOLUME;

/// Keys that go over the configuration file, one a line.
const SETTINGS: &str = "MILLRACE_INTERNAL_TLS";

pub(super) fn add(cluster: &Cluster, pod: &mut PodSpec) {
    pod.volumes.get_or_insert_default().push(Volume {
        name: CERTIFICATES_VOLUME.to_owned(),
        secret: Some(SecretVolumeSource {
            secret_name: Some(file::secret(&cluster.name)),
            // Without an fsGroup the files belong to root. Only the broker's container mounts them.
            default_mode: Some(0o444),
            ..SecretVolumeSource::default()
        }),
        ..Volume::default()
    });
    let settings = cluster.internal_tls.iter();
    let mut lines: Vec<String> = settings.map(|(k, v)| format!("{k}={v}")).collect();
    lines.push(format!("{PEER_TLS_REQUIRED}={}", cluster.requires_peer_tls));
    let mut variables = vec![(SETTINGS, lines.join("\n"))];
    if cluster.needs_admin_login {
        // The verbs of `millrace` then work in the pod, with the broker's own certificate.
        variables.extend([
            ("MILLRACE_ADMIN", format!("https://localhost:{ADMIN_PORT}")),
            ("MILLRACE_CA_FILE", file::path(file::CA)),
            (
                "MILLRACE_CERT_FILE",
                file::path(&file::keystore(file::INTERNAL)),
            ),
        ]);
    }
    let variables = variables.into_iter().map(|(name, value)| EnvVar {
        name: name.to_owned(),
        value: Some(value),
        value_from: None,
    });
    if let Some(broker) = pod.containers.first_mut() {
        broker.env.get_or_insert_default().extend(variables);
        let mounts = broker.volume_mounts.get_or_insert_default();
        mounts.push(mount(CERTIFICATES_VOLUME, file::DIRECTORY, true));
    }
}

pub(in crate::cluster) fn requires_peer_tls(pod: &PodSpec) -> bool {
    let mut variables = pod.containers.iter().flat_map(|c| c.env.iter().flatten());
    let settings = variables.find(|variable| variable.name == SETTINGS);
    let settings = settings.and_then(|variable| variable.value.as_ref());
    settings.is_some_and(|lines| lines.ends_with(&format!("{PEER_TLS_REQUIRED}=true")))
}
