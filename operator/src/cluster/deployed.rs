//! The cluster as its StatefulSet describes it. Pods are placed, restarted and reported by this and
//! not by the spec, so that they are looked after while the spec is refused or unreadable.

use k8s_openapi::api::apps::v1::StatefulSet;
use kube::ResourceExt;

use super::build::statefulset;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Deployed {
    pub(super) name: String,
    pub(super) namespace: String,
    /// Of the StatefulSet.
    pub(super) uid: String,
    pub(super) replicas: i32,
    /// What every pod should run.
    pub(super) target: String,
    /// Kubernetes makes pods from the current template, and from no earlier one.
    pub(super) in_use: bool,
    pub(super) selector: String,
    pub(super) image: Option<String>,
    pub(super) zone_label: Option<String>,
    pub(super) kafka_port: Option<i32>,
    pub(super) amqp_port: Option<i32>,
    pub(super) users_secret: Option<String>,
}

impl Deployed {
    pub(super) fn of(set: &StatefulSet) -> Self {
        let spec = set.spec.clone().unwrap_or_default();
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
        Self {
            name: set.name_any(),
            namespace: set.namespace().unwrap_or_default(),
            uid: set.uid().unwrap_or_default(),
            replicas: spec.replicas.unwrap_or_default(),
            target: statefulset::target_of(set).unwrap_or_default().to_owned(),
            in_use: statefulset::is_in_use(set),
            selector: labels.join(","),
            image: broker.and_then(|c| c.image.clone()),
            zone_label: over_zones.map(|spread| spread.topology_key.clone()),
            kafka_port: port("kafka"),
            amqp_port: port("amqp"),
            users_secret: volume("users").and_then(|v| v.secret.as_ref()?.secret_name.clone()),
        }
    }
}
