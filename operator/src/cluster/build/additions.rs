//! The variables, volumes, sidecars and spread constraints that `spec.template.pod` adds to a broker's pod.

use crds::broker_cluster::{Mount, PodVolume, Sidecar};
use k8s_openapi::api::core::v1::{
    Container, PodSpec, TopologySpreadConstraint, Volume, VolumeMount,
};

use super::{Cluster, label_selector, security, statefulset};

/// A template without additions leaves `pod` as it is, so its brokers are not restarted.
pub(super) fn add(cluster: &Cluster, pod: &mut PodSpec) {
    let given = &cluster.pod;
    let volumes = pod.volumes.get_or_insert_default();
    volumes.extend(given.volumes.iter().map(volume));
    if let Some(broker) = pod.containers.first_mut() {
        let env = broker.env.get_or_insert_default();
        env.extend(given.env.iter().cloned());
        let mounts = broker.volume_mounts.get_or_insert_default();
        mounts.extend(given.volume_mounts.iter().map(mount));
    }
    let first = pod.init_containers.get_or_insert_default();
    first.extend(given.sidecars.iter().map(|of| sidecar(cluster, of)));
    spread(
        cluster,
        pod.topology_spread_constraints.get_or_insert_default(),
    );
}

fn spread(cluster: &Cluster, all: &mut Vec<TopologySpreadConstraint>) {
    let given = &cluster.pod.topology_spread_constraints;
    all.retain(|own| given.iter().all(|c| c.topology_key != own.topology_key));
    all.extend(given.iter().cloned().map(|mut constraint| {
        let selector = &mut constraint.label_selector;
        selector.get_or_insert_with(|| label_selector(cluster));
        constraint
    }));
    // `Deployed` reads the racks' label from the first constraint.
    all.sort_by_key(|constraint| constraint.topology_key != cluster.zone_label);
}

/// An init container that is always restarted runs beside the broker, and outlives its shutdown.
fn sidecar(cluster: &Cluster, given: &Sidecar) -> Container {
    fn listed<T>(items: Vec<T>) -> Option<Vec<T>> {
        (!items.is_empty()).then_some(items)
    }
    Container {
        name: given.name.clone(),
        image: Some(given.image.clone()),
        image_pull_policy: Some(cluster.image_pull_policy.clone()),
        restart_policy: Some("Always".to_owned()),
        command: listed(given.command.clone()),
        args: listed(given.args.clone()),
        env: listed(given.env.clone()),
        ports: listed(given.ports.clone()),
        resources: given.resources.as_ref().map(statefulset::resources),
        volume_mounts: listed(given.volume_mounts.iter().map(mount).collect()),
        termination_message_policy: Some("FallbackToLogsOnError".to_owned()),
        security_context: Some(security::of_container(&cluster.pod)),
        ..Container::default()
    }
}

fn volume(given: &PodVolume) -> Volume {
    Volume {
        name: given.name.clone(),
        secret: given.secret.clone(),
        config_map: given.config_map.clone(),
        empty_dir: given.empty_dir.clone(),
        csi: given.csi.clone(),
        ..Volume::default()
    }
}

fn mount(given: &Mount) -> VolumeMount {
    VolumeMount {
        name: given.name.clone(),
        mount_path: given.mount_path.clone(),
        sub_path: given.sub_path.clone(),
        read_only: given.read_only.filter(|is_set| *is_set),
        ..VolumeMount::default()
    }
}
