//! The cluster as its StatefulSet describes it. Pods are placed, restarted and reported by this and
//! not by the spec, so that they are looked after while the spec is refused or unreadable.

use std::collections::BTreeMap;

use crds::broker_cluster::{Resources, UserIds};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use kube::ResourceExt;

use super::build::{
    BROKERS, CLUSTER_ID, DEFAULT_RESOURCES, EQUIVALENT_TARGETS, FOLLOWED_IMAGE, RESOURCES, RESTART,
    USER_IDS, config_map, statefulset, tls,
};
use super::{scheduling_gate, storage};
use crate::directory::KAFKA_TLS_PORT;

/// `kubectl rollout restart` sets this annotation in the pod template.
const RESTARTED_AT: &str = "kubectl.kubernetes.io/restartedAt";

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Deployed {
    pub(super) name: String,
    pub(super) namespace: String,
    /// Of the StatefulSet.
    pub(super) uid: String,
    pub(super) cluster_id: String,
    /// Also while the cluster is stopped.
    pub(super) replicas: i32,
    pub(super) is_scaled_to_zero: bool,
    /// What every pod should run.
    pub(super) target: String,
    /// Other targets whose pods need no restart.
    pub(super) equivalent_targets: Vec<String>,
    /// Kubernetes makes pods from the current template, and from no earlier one.
    pub(super) in_use: bool,
    pub(super) selector: String,
    pub(super) image: Option<String>,
    /// The operator's image that the template was made with; `None` if the spec named an image.
    pub(super) followed_image: Option<String>,
    pub(super) zone_label: Option<String>,
    /// The plain port while there is one, else the one with TLS.
    pub(super) kafka_port: Option<i32>,
    pub(super) amqp_port: Option<i32>,
    /// The pod template was made from a spec with `security`.
    pub(super) is_secured: bool,
    pub(super) has_plain_listeners: bool,
    pub(super) requires_peer_tls: bool,
    pub(super) users_secret: Option<String>,
    /// The Secret of each volume that has one.
    pub(super) secret_volumes: BTreeMap<String, String>,
    /// Name of the ConfigMap in the pod template.
    pub(super) config_map: Option<String>,
    /// Size in the claim template.
    pub(super) claim_size: Option<Quantity>,
    pub(super) user_ids: UserIds,
    pub(super) restart: Option<String>,
    /// The time of the last `kubectl rollout restart`.
    pub(super) restarted_at: Option<String>,
    /// New pods get the [scheduling gate](scheduling_gate).
    pub(super) gates_pods: bool,
    /// `spec.resources` as it was written; `None` if the StatefulSet does not record it.
    pub(super) resources: Option<Option<Resources>>,
    pub(super) default_resources: Option<Resources>,
}

impl Deployed {
    /// Whether `pod` is older than a `kubectl rollout restart`. With `OnDelete`, Kubernetes restarts nothing for it.
    pub(super) fn awaits_rollout(&self, pod: &Pod) -> bool {
        let asked = self.restarted_at.as_ref();
        asked.is_some_and(|at| pod.annotations().get(RESTARTED_AT) != Some(at))
    }

    pub(super) fn of(set: &StatefulSet) -> Self {
        let spec = set.spec.clone().unwrap_or_default();
        let annotation = |key: &str| set.annotations().get(key).map(String::as_str);
        let of_pods = spec.template.metadata.and_then(|meta| meta.annotations);
        let pod = spec.template.spec.unwrap_or_default();
        let broker = pod.containers.iter().find(|c| c.name == "broker");
        let port = |name: &str| {
            let mut ports = broker?.ports.iter().flatten();
            Some(
                ports
                    .find(|p| p.name.as_deref() == Some(name))?
                    .container_port,
            )
        };
        let volume = |name: &str| pod.volumes.iter().flatten().find(|v| v.name == name);
        let labels = spec.selector.match_labels.iter().flatten();
        let labels: Vec<String> = labels.map(|(k, v)| format!("{k}={v}")).collect();
        let over_zones = pod.topology_spread_constraints.iter().flatten().next();
        let image = broker.and_then(|c| c.image.clone());
        let pods = spec.replicas.filter(|pods| *pods > 0);
        Self {
            name: set.name_any(),
            namespace: set.namespace().unwrap_or_default(),
            uid: set.uid().unwrap_or_default(),
            cluster_id: annotation(CLUSTER_ID).unwrap_or_default().to_owned(),
            replicas: (pods.or_else(|| annotation(BROKERS)?.parse().ok())).unwrap_or_default(),
            is_scaled_to_zero: pods.is_none(),
            target: statefulset::target_of(set).unwrap_or_default().to_owned(),
            equivalent_targets: (annotation(EQUIVALENT_TARGETS).into_iter())
                .flat_map(str::split_whitespace)
                .map(str::to_owned)
                .collect(),
            in_use: statefulset::is_in_use(set),
            selector: labels.join(","),
            followed_image: match annotation(FOLLOWED_IMAGE) {
                Some("") => None,
                Some(followed) => Some(followed.to_owned()),
                None => image.clone(),
            },
            image,
            zone_label: over_zones.map(|spread| spread.topology_key.clone()),
            kafka_port: port("kafka").or_else(|| port(KAFKA_TLS_PORT)),
            amqp_port: port("amqp").or_else(|| port("amqp-tls")),
            is_secured: port(KAFKA_TLS_PORT).is_some(),
            has_plain_listeners: port("kafka").is_some(),
            requires_peer_tls: tls::requires_peer_tls(&pod),
            users_secret: volume("users").and_then(|v| v.secret.as_ref()?.secret_name.clone()),
            secret_volumes: (pod.volumes.iter().flatten())
                .filter_map(|v| Some((v.name.clone(), v.secret.as_ref()?.secret_name.clone()?)))
                .collect(),
            config_map: config_map::mounted(&pod).map(str::to_owned),
            claim_size: (spec.volume_claim_templates.iter().flatten())
                .find_map(storage::request)
                .cloned(),
            user_ids: match annotation(USER_IDS) {
                Some("Platform") => UserIds::Platform,
                _ => UserIds::Fixed,
            },
            restarted_at: (of_pods.as_ref()).and_then(|all| all.get(RESTARTED_AT).cloned()),
            gates_pods: scheduling_gate::is_in(&pod),
            restart: of_pods.and_then(|mut all| all.remove(RESTART)),
            resources: annotation(RESOURCES).and_then(|text| serde_json::from_str(text).ok()),
            default_resources: annotation(DEFAULT_RESOURCES)
                .and_then(|text| serde_json::from_str(text).ok()),
        }
    }
}
