//! The brokers: one ordinal is one broker id with a volume of its own.
//!
//! `OnDelete` and `Parallel`: the [roller](crate::roller) alone restarts, and a broken revision can
//! be healed without waiting for its predecessor.
//!
//! A broker's rack is its node's label. Pods do not know it by themselves (before Kubernetes 1.35),
//! and giving brokers a token to read nodes would be a right that only start-up needs. So the
//! operator, which may read nodes, writes it on the pod; the init container waits for that by a
//! downward-API file, and the broker gets it as a variable. The init container also saves it on the
//! volume, for a later pod that starts while no operator runs.

use std::collections::BTreeMap;

use crds::broker_cluster::{PullSecret, Reclaim, Resources, UserIds};
use k8s_openapi::api::apps::v1::{
    StatefulSet, StatefulSetPersistentVolumeClaimRetentionPolicy, StatefulSetSpec,
    StatefulSetUpdateStrategy,
};
use k8s_openapi::api::core::v1::{
    ConfigMapVolumeSource, Container, ContainerPort, DownwardAPIVolumeFile,
    DownwardAPIVolumeSource, EnvVar, EnvVarSource, ExecAction, HTTPGetAction, Lifecycle,
    LifecycleHandler, LocalObjectReference, ObjectFieldSelector, PersistentVolumeClaim,
    PersistentVolumeClaimSpec, PodSpec, PodTemplateSpec, Probe, ResourceRequirements,
    SecretVolumeSource, TopologySpreadConstraint, Volume, VolumeMount, VolumeResourceRequirements,
};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use kube::ResourceExt;
use serde_json::json;

use super::super::validated::USERS_DIR;
use super::super::{listeners, scheduling_gate};
use super::{
    BROKERS, CANDIDATES, Cluster, DEFAULT_RESOURCES, EQUIVALENT_TARGETS, FOLLOWED_IMAGE, PLACED,
    RACK, RESOURCES, RESTART, TARGET, USER_IDS, additions, config_map, fingerprint, label_selector,
    labels, made, metadata, security, selector, store, tls,
};
use crate::await_rack::{PROJECTED, RACK_FILE};

/// Long enough for a controlled shutdown, never a reason to wait for hours.
const GRACE_SECONDS: i64 = 120;
/// The end of the grace period, in which the broker hands over and closes its logs.
const STOP_SECONDS: i64 = 40;
const BROKERS_VARIABLE: &str = "MILLRACE_CLUSTER_BROKERS";
/// A broker answers `/healthz` as soon as it listens, before it reads its logs or waits for its peers:
/// this is for an image or a node that is slow to start anything.
const START_SECONDS: i32 = 900;
pub(in crate::cluster) const CONFIG_DIR: &str = "/etc/millrace";
pub(in crate::cluster) const POD_DIR: &str = "/etc/pod";
pub(in crate::cluster) const DATA_DIR: &str = "/var/lib/millrace";
pub(in crate::cluster) const BINARY: &str = "/millrace";

pub(in crate::cluster) fn build(cluster: &Cluster) -> Result<StatefulSet, serde_json::Error> {
    let mut template = template(cluster);
    if let Some(pod) = &mut template.spec {
        store::add(cluster, pod);
        additions::add(cluster, pod);
    }
    // All that a restart would change: the template names the configuration by its content.
    let target = fingerprint::of(&serde_json::to_vec(&template)?);
    if let Some(meta) = &mut template.metadata {
        meta.annotations
            .get_or_insert_default()
            .insert(TARGET.to_owned(), target);
    }
    if let Some(pod) = &mut template.spec {
        save_rack(pod);
        tls::add(cluster, pod);
        list_brokers(cluster, pod);
        await_verdict(cluster, pod);
        scheduling_gate::set(pod, cluster.gates_pods);
    }
    let mut meta = metadata(cluster, cluster.name.clone());
    let mut annotations = made(cluster);
    let user_ids = cluster.pod.user_ids.unwrap_or(UserIds::Fixed);
    let followed = (!cluster.is_image_pinned).then(|| cluster.image.clone());
    if let Some(defaults) = &cluster.default_resources {
        annotations.insert(
            DEFAULT_RESOURCES.to_owned(),
            serde_json::to_string(defaults)?,
        );
    }
    annotations.extend([
        (BROKERS.to_owned(), cluster.replicas.to_string()),
        (FOLLOWED_IMAGE.to_owned(), followed.unwrap_or_default()),
        (CANDIDATES.to_owned(), cluster.candidates.to_string()),
        (USER_IDS.to_owned(), format!("{user_ids:?}")),
        (
            RESOURCES.to_owned(),
            serde_json::to_string(&cluster.resources)?,
        ),
        (
            EQUIVALENT_TARGETS.to_owned(),
            cluster.equivalent_targets.join(" "),
        ),
    ]);
    meta.annotations = Some(annotations);
    let reclaim = match cluster.storage.reclaim {
        Reclaim::Retain => "Retain",
        Reclaim::Delete => "Delete",
    };
    Ok(StatefulSet {
        metadata: meta,
        spec: Some(StatefulSetSpec {
            replicas: Some(cluster.replicas),
            service_name: Some(cluster.brokers_service()),
            selector: label_selector(cluster),
            pod_management_policy: Some("Parallel".to_owned()),
            update_strategy: Some(StatefulSetUpdateStrategy {
                type_: Some("OnDelete".to_owned()),
                ..StatefulSetUpdateStrategy::default()
            }),
            persistent_volume_claim_retention_policy: Some(
                StatefulSetPersistentVolumeClaimRetentionPolicy {
                    when_deleted: Some(reclaim.to_owned()),
                    when_scaled: Some("Retain".to_owned()),
                },
            ),
            template,
            volume_claim_templates: Some(vec![claim(cluster)]),
            ..StatefulSetSpec::default()
        }),
        ..StatefulSet::default()
    })
}

/// Gives `set` the pod template of `current`, and the annotations that describe that template.
pub(in crate::cluster) fn keep_pods(
    set: &mut StatefulSet,
    current: &StatefulSet,
    cluster: &Cluster,
) {
    for key in [
        CANDIDATES,
        USER_IDS,
        RESOURCES,
        EQUIVALENT_TARGETS,
        FOLLOWED_IMAGE,
    ] {
        match current.annotations().get(key) {
            Some(value) => set.annotations_mut().insert(key.to_owned(), value.clone()),
            None => set.annotations_mut().remove(key),
        };
    }
    if let (Some(spec), Some(current)) = (&mut set.spec, &current.spec) {
        spec.template = current.template.clone();
        if let Some(pod) = &mut spec.template.spec {
            list_brokers(cluster, pod);
            scheduling_gate::set(pod, cluster.gates_pods);
        }
    }
}

/// What a pod made from the StatefulSet carries in [`TARGET`].
pub(in crate::cluster) fn target_of(set: &StatefulSet) -> Option<&str> {
    let annotations = set
        .spec
        .as_ref()?
        .template
        .metadata
        .as_ref()?
        .annotations
        .as_ref()?;
    annotations.get(TARGET).map(String::as_str)
}

/// Whether Kubernetes has taken notice of the StatefulSet as it is: until then it makes a pod that is gone
/// anew from the template before.
pub(in crate::cluster) fn is_in_use(set: &StatefulSet) -> bool {
    let observed = set.status.as_ref().and_then(|s| s.observed_generation);
    observed.is_some() && observed >= set.metadata.generation
}

fn template(cluster: &Cluster) -> PodTemplateSpec {
    let given = &cluster.pod;
    let mut all_labels = given.labels.clone();
    all_labels.extend(labels(&cluster.name));
    let mut annotations = given.annotations.clone();
    annotations.extend(cluster.restart.clone().map(|id| (RESTART.to_owned(), id)));
    let grace = given.termination_grace_period_seconds;
    PodTemplateSpec {
        metadata: Some(ObjectMeta {
            labels: Some(all_labels),
            annotations: Some(annotations).filter(|all| !all.is_empty()),
            ..ObjectMeta::default()
        }),
        spec: Some(PodSpec {
            service_account_name: Some(cluster.brokers_service()),
            automount_service_account_token: Some(false),
            enable_service_links: Some(false),
            termination_grace_period_seconds: Some(grace.unwrap_or(GRACE_SECONDS)),
            security_context: Some(security::of_pod(given)),
            affinity: given.affinity.clone(),
            priority_class_name: given.priority_class_name.clone(),
            image_pull_secrets: pull_secrets(cluster),
            node_selector: (!cluster.node_selector.is_empty())
                .then(|| cluster.node_selector.clone()),
            tolerations: (!cluster.tolerations.is_empty()).then(|| cluster.tolerations.clone()),
            topology_spread_constraints: Some(spread(cluster)),
            init_containers: Some(vec![await_rack(cluster)]),
            containers: vec![broker(cluster)],
            volumes: Some(volumes(cluster)),
            ..PodSpec::default()
        }),
    }
}

/// Lets the init container save the rack on the volume, and the broker read it there. This is no
/// part of the target: it matters only to a pod that starts, so it is no reason to restart one.
fn save_rack(pod: &mut PodSpec) {
    let file = EnvVar {
        name: RACK_FILE.to_owned(),
        value: Some(format!("{DATA_DIR}/rack")),
        value_from: None,
    };
    if let Some(init) = pod.init_containers.iter_mut().flatten().next() {
        init.env.get_or_insert_default().push(file.clone());
        let mounts = init.volume_mounts.get_or_insert_default();
        mounts.push(mount("data", DATA_DIR, false));
    }
    for broker in &mut pod.containers {
        broker.env.get_or_insert_default().push(file.clone());
    }
    let volumes = pod.volumes.iter_mut().flatten();
    for projection in volumes.filter_map(|volume| volume.downward_api.as_mut()) {
        let items = projection.items.get_or_insert_default();
        items.push(annotation_file(PROJECTED, RACK));
    }
}

/// Tells a broker with an empty volume which brokers may hold the cluster. This is no part of the
/// target either: a pod with a new volume is a new pod, so scaling restarts no broker for it.
fn list_brokers(cluster: &Cluster, pod: &mut PodSpec) {
    for broker in &mut pod.containers {
        let env = broker.env.get_or_insert_default();
        env.retain(|variable| variable.name != BROKERS_VARIABLE);
        env.push(EnvVar {
            name: BROKERS_VARIABLE.to_owned(),
            value: Some(cluster.peers(cluster.replicas)),
            value_from: None,
        });
    }
}

/// Makes a deleted or evicted pod wait until its broker may stop. This is no part of the target, so it
/// restarts no broker. A build without the route answers 404, which the kubelet takes as done.
fn await_verdict(cluster: &Cluster, pod: &mut PodSpec) {
    let grace = pod
        .termination_grace_period_seconds
        .unwrap_or(GRACE_SECONDS);
    let wait_ms = (grace - STOP_SECONDS).max(0) * 1000;
    let mut hook = LifecycleHandler::default();
    if cluster.needs_admin_login {
        let command = [BINARY, "pre-stop", "--wait-ms", &wait_ms.to_string()].map(str::to_owned);
        let command = Some(command.into());
        hook.exec = Some(ExecAction { command });
    } else {
        hook.http_get = probe(&format!("/v1/pre-stop?wait_ms={wait_ms}")).http_get;
    }
    for broker in &mut pod.containers {
        broker.lifecycle = Some(Lifecycle {
            pre_stop: Some(hook.clone()),
            ..Lifecycle::default()
        });
    }
}

fn annotation_file(path: &str, annotation: &str) -> DownwardAPIVolumeFile {
    DownwardAPIVolumeFile {
        path: path.to_owned(),
        field_ref: Some(ObjectFieldSelector {
            field_path: format!("metadata.annotations['{annotation}']"),
            ..ObjectFieldSelector::default()
        }),
        ..DownwardAPIVolumeFile::default()
    }
}

fn pull_secrets(cluster: &Cluster) -> Option<Vec<LocalObjectReference>> {
    let secrets = &cluster.image_pull_secrets;
    let named = |secret: &PullSecret| LocalObjectReference {
        name: secret.name.clone(),
    };
    (!secrets.is_empty()).then(|| secrets.iter().map(named).collect())
}

/// Over zones first, then over nodes; soft, so that a cluster with too few of either still starts.
fn spread(cluster: &Cluster) -> Vec<TopologySpreadConstraint> {
    [cluster.zone_label.as_str(), "kubernetes.io/hostname"]
        .map(|key| TopologySpreadConstraint {
            max_skew: 1,
            topology_key: key.to_owned(),
            when_unsatisfiable: "ScheduleAnyway".to_owned(),
            label_selector: Some(label_selector(cluster)),
            ..TopologySpreadConstraint::default()
        })
        .to_vec()
}

fn await_rack(cluster: &Cluster) -> Container {
    Container {
        name: super::AWAIT_RACK.to_owned(),
        image: Some(cluster.image.clone()),
        image_pull_policy: Some(cluster.image_pull_policy.clone()),
        command: Some(vec![BINARY.to_owned()]),
        args: Some(vec!["await-rack".to_owned(), format!("{POD_DIR}/placed")]),
        // As the broker, which runs after it and so costs no more: a quota wants them of everybody.
        resources: cluster.resources.as_ref().map(resources),
        security_context: Some(security::of_container(&cluster.pod)),
        volume_mounts: Some(vec![mount("pod", POD_DIR, true)]),
        ..Container::default()
    }
}

fn broker(cluster: &Cluster) -> Container {
    let host = cluster.broker_host("$(POD_NAME)");
    let ports = listeners::ports(&cluster.listeners);
    // A dynamic config replaces the address of an external listener.
    let advertised = ports
        .iter()
        .filter(|p| !p.0.starts_with("MANAGEMENT") && !p.0.starts_with("REGISTRY"));
    let advertised = advertised.map(|(name, _, port)| format!("{name}://{host}:{port}"));
    let advertised = advertised.collect::<Vec<_>>().join(",");
    let advertised = format!("advertised.listeners={advertised}");
    let overrides = [
        "node.id=$(BROKER_ID)",
        "broker.rack=$(BROKER_RACK)",
        advertised.as_str(),
    ];
    let mut args = vec![
        "broker".to_owned(),
        "--config".to_owned(),
        format!("{CONFIG_DIR}/{}", config_map::FILE),
    ];
    for setting in overrides {
        args.extend(["--override".to_owned(), setting.to_owned()]);
    }
    Container {
        name: "broker".to_owned(),
        image: Some(cluster.image.clone()),
        image_pull_policy: Some(cluster.image_pull_policy.clone()),
        command: Some(vec![BINARY.to_owned()]),
        args: Some(args),
        env: Some(vec![
            field("POD_NAME", "metadata.name"),
            field(
                "BROKER_ID",
                "metadata.labels['apps.kubernetes.io/pod-index']",
            ),
            field("BROKER_RACK", &format!("metadata.annotations['{RACK}']")),
        ]),
        ports: Some(
            ports
                .into_iter()
                .map(|(_, name, port)| ContainerPort {
                    name: Some(name.to_owned()),
                    container_port: port,
                    ..ContainerPort::default()
                })
                .collect(),
        ),
        startup_probe: Some(Probe {
            period_seconds: Some(1),
            failure_threshold: Some(START_SECONDS),
            ..probe("/healthz")
        }),
        liveness_probe: Some(Probe {
            period_seconds: Some(10),
            failure_threshold: Some(6),
            timeout_seconds: Some(5),
            ..probe("/healthz")
        }),
        readiness_probe: Some(Probe {
            period_seconds: Some(2),
            failure_threshold: Some(3),
            timeout_seconds: Some(2),
            ..probe("/readyz")
        }),
        resources: cluster.resources.as_ref().map(resources),
        // A broker that refuses to run says why in its last line, which the operator passes on.
        termination_message_policy: Some("FallbackToLogsOnError".to_owned()),
        security_context: Some(security::of_container(&cluster.pod)),
        volume_mounts: Some(
            [
                Some(mount("config", CONFIG_DIR, true)),
                Some(mount("data", DATA_DIR, false)),
                cluster
                    .users
                    .as_ref()
                    .map(|_| mount("users", USERS_DIR, true)),
            ]
            .into_iter()
            .flatten()
            .collect(),
        ),
        ..Container::default()
    }
}

fn volumes(cluster: &Cluster) -> Vec<Volume> {
    let users = cluster.users.as_ref().map(|users| Volume {
        name: "users".to_owned(),
        secret: Some(SecretVolumeSource {
            secret_name: Some(users.name.clone()),
            default_mode: Some(0o440),
            ..SecretVolumeSource::default()
        }),
        ..Volume::default()
    });
    let mut volumes = vec![
        Volume {
            name: "config".to_owned(),
            config_map: Some(ConfigMapVolumeSource {
                name: config_map::name(cluster),
                ..ConfigMapVolumeSource::default()
            }),
            ..Volume::default()
        },
        Volume {
            name: "pod".to_owned(),
            downward_api: Some(DownwardAPIVolumeSource {
                items: Some(vec![annotation_file("placed", PLACED)]),
                ..DownwardAPIVolumeSource::default()
            }),
            ..Volume::default()
        },
    ];
    volumes.extend(users);
    volumes
}

fn claim(cluster: &Cluster) -> PersistentVolumeClaim {
    let size = cluster.claim_size.clone();
    PersistentVolumeClaim {
        metadata: ObjectMeta {
            name: Some("data".to_owned()),
            // Of these, only what never changes: claim templates are immutable.
            labels: Some(selector(cluster)),
            annotations: Some(made(cluster)),
            ..ObjectMeta::default()
        },
        spec: Some(PersistentVolumeClaimSpec {
            access_modes: Some(vec!["ReadWriteOnce".to_owned()]),
            storage_class_name: cluster.storage.class.clone(),
            resources: Some(VolumeResourceRequirements {
                requests: Some(BTreeMap::from([("storage".to_owned(), size)])),
                ..VolumeResourceRequirements::default()
            }),
            ..PersistentVolumeClaimSpec::default()
        }),
        ..PersistentVolumeClaim::default()
    }
}

fn probe(path: &str) -> Probe {
    Probe {
        http_get: Some(HTTPGetAction {
            path: Some(path.to_owned()),
            port: IntOrString::String("admin".to_owned()),
            ..HTTPGetAction::default()
        }),
        ..Probe::default()
    }
}

fn field(name: &str, path: &str) -> EnvVar {
    EnvVar {
        name: name.to_owned(),
        value_from: Some(EnvVarSource {
            field_ref: Some(ObjectFieldSelector {
                field_path: path.to_owned(),
                ..ObjectFieldSelector::default()
            }),
            ..EnvVarSource::default()
        }),
        ..EnvVar::default()
    }
}

pub(super) fn mount(name: &str, path: &str, read_only: bool) -> VolumeMount {
    VolumeMount {
        name: name.to_owned(),
        mount_path: path.to_owned(),
        read_only: read_only.then_some(true),
        ..VolumeMount::default()
    }
}

pub(super) fn resources(given: &Resources) -> ResourceRequirements {
    let quantities = |map: &BTreeMap<String, crds::quantity::Amount>| {
        (!map.is_empty()).then(|| {
            map.iter()
                .map(|(name, amount)| (name.clone(), Quantity(amount.to_string())))
                .collect()
        })
    };
    ResourceRequirements {
        requests: quantities(&given.requests),
        limits: quantities(&given.limits),
        ..ResourceRequirements::default()
    }
}

/// The patch that tells a pod its rack.
pub(in crate::cluster) fn placement(rack: &str) -> serde_json::Value {
    json!({ "metadata": { "annotations": { RACK: rack, PLACED: "true" } } })
}
