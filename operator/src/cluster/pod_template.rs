//! Checks that the additions of `spec.template.pod` are complete and leave the operator's parts of the pod alone. Pure.

use std::collections::BTreeSet;
use std::path::{Component, Path};

use crds::broker_cluster::{BrokerClusterSpec, Mount, PodTemplate};

use super::build::statefulset::{BINARY, CONFIG_DIR, DATA_DIR, POD_DIR};
use super::certificates::file;
use super::listeners;
use super::validated::{USERS_DIR, check_resources};
use crate::directory::CERTIFICATES_VOLUME;
use crate::plan::Refusal;

#[cfg(test)]
mod tests;

const OWN_CONTAINERS: [&str; 2] = ["await-rack", "broker"];
const OWN_VARIABLES: [&str; 3] = ["POD_NAME", "BROKER_ID", "BROKER_RACK"];
const OWN_VOLUMES: [&str; 5] = ["config", "data", "pod", "users", CERTIFICATES_VOLUME];
const OWN_PATHS: [&str; 6] = [
    BINARY,
    CONFIG_DIR,
    DATA_DIR,
    POD_DIR,
    USERS_DIR,
    file::DIRECTORY,
];

/// # Errors
/// An addition is incomplete, or would replace a part of the pod that the operator owns.
pub fn check(spec: &BrokerClusterSpec) -> Result<(), Refusal> {
    let Some(pod) = spec.template.as_ref().and_then(|of| of.pod.as_ref()) else {
        return Ok(());
    };
    check_env(pod)
        .and_then(|()| check_volumes(pod))
        .and_then(|()| check_broker_mounts(pod))
        .and_then(|()| check_sidecars(spec, pod))
        .map_err(|message| Refusal {
            field: "template",
            reason: "InvalidTemplate",
            message,
        })
}

fn check_env(pod: &PodTemplate) -> Result<(), String> {
    for name in pod.env.iter().map(|variable| variable.name.as_str()) {
        if OWN_VARIABLES.contains(&name) || name.starts_with("MILLRACE_") {
            return Err(format!("env: {name:?} belongs to the operator: remove it"));
        }
        if name.starts_with("KAFKA_") || name.starts_with("RABBITMQ_") {
            return Err(format!(
                "env: the brokers of a BrokerCluster do not read {name:?}: state its key in spec.config"
            ));
        }
    }
    Ok(())
}

fn check_volumes(pod: &PodTemplate) -> Result<(), String> {
    let mut names = BTreeSet::from(OWN_VOLUMES);
    for of in &pod.volumes {
        let name = of.name.as_str();
        if !names.insert(name) {
            return Err(format!(
                "volumes: the pod already has a volume {name:?}: use another name"
            ));
        }
        let sources = [
            of.secret.is_some(),
            of.config_map.is_some(),
            of.empty_dir.is_some(),
            of.csi.is_some(),
        ];
        if sources.into_iter().filter(|is_set| *is_set).count() != 1 {
            return Err(format!(
                "volumes: give {name:?} exactly one of secret, configMap, emptyDir and csi"
            ));
        }
    }
    Ok(())
}

fn check_broker_mounts(pod: &PodTemplate) -> Result<(), String> {
    check_mounts(pod, &pod.volume_mounts)?;
    for path in pod.volume_mounts.iter().map(|of| Path::new(&of.mount_path)) {
        let overlaps = |own: &&str| path.starts_with(own) || Path::new(own).starts_with(path);
        if let Some(own) = OWN_PATHS.into_iter().find(overlaps) {
            return Err(format!(
                "volumeMounts: {:?} overlaps the broker's {own}: use another path",
                path.to_string_lossy()
            ));
        }
    }
    Ok(())
}

fn check_mounts(pod: &PodTemplate, mounts: &[Mount]) -> Result<(), String> {
    for Mount {
        name, mount_path, ..
    } in mounts
    {
        if pod.volumes.iter().all(|volume| volume.name != *name) {
            return Err(format!(
                "volumeMounts: volumes has no entry {name:?}: add it there"
            ));
        }
        let path = Path::new(mount_path);
        if !path.has_root() || path.components().any(|part| part == Component::ParentDir) {
            return Err(format!(
                "volumeMounts: write {mount_path:?} as an absolute path without '..'"
            ));
        }
    }
    Ok(())
}

fn check_sidecars(spec: &BrokerClusterSpec, pod: &PodTemplate) -> Result<(), String> {
    let listeners = listeners::of(spec);
    let own_ports = listeners::ports(&listeners);
    let mut names = BTreeSet::from(OWN_CONTAINERS);
    for of in &pod.sidecars {
        let named = |problem: String| format!("sidecars: {:?}: {problem}", of.name);
        if !names.insert(&of.name) {
            let problem = "the pod already has such a container: use another name";
            return Err(named(problem.to_owned()));
        }
        check_mounts(pod, &of.volume_mounts).map_err(named)?;
        if let Some(resources) = &of.resources {
            check_resources(resources).map_err(|refusal| named(refusal.message))?;
        }
        for (_, name, number) in &own_ports {
            let mut ports = of.ports.iter();
            if ports.any(|p| p.container_port == *number || p.name.as_deref() == Some(name)) {
                return Err(named(format!(
                    "the broker has the port {name} ({number}): use another name and number"
                )));
            }
        }
    }
    Ok(())
}
