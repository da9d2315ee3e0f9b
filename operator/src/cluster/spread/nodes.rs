//! The scheduler's rules for labels and taints. Pure. Resources and the affinity between pods are left to the scheduler.

use crds::broker_cluster::BrokerClusterSpec;
use k8s_openapi::api::core::v1::{
    Node, NodeSelector, NodeSelectorRequirement, NodeSelectorTerm, PersistentVolume, Taint,
    Toleration,
};
use kube::ResourceExt;

use super::layout::Place;

/// Kubernetes sets these taints while a node is cordoned, down or short of resources.
const PASSING: &str = "node.kubernetes.io/";

pub(super) fn place(node: &Node, zone_label: &str) -> Place {
    Place {
        node: node.name_any(),
        zone: node
            .labels()
            .get(zone_label)
            .filter(|z| !z.is_empty())
            .cloned(),
    }
}

/// Whether the node affinity and the tolerations allow a broker on `node`, once that is up and not cordoned.
pub(super) fn is_eligible(node: &Node, spec: &BrokerClusterSpec) -> bool {
    let pod = spec.template.as_ref().and_then(|t| t.pod.as_ref());
    let affinity = pod.and_then(|pod| pod.affinity.as_ref()?.node_affinity.as_ref());
    let required = affinity.and_then(|a| {
        a.required_during_scheduling_ignored_during_execution
            .as_ref()
    });
    let is_tolerated = |taint: &Taint| spec.tolerations.iter().any(|t| tolerates(t, taint));
    required.is_none_or(|selector| selects(selector, node))
        && taints(node).all(|taint| taint.key.starts_with(PASSING) || is_tolerated(taint))
}

/// Whether an eligible node takes pods now.
pub(super) fn is_open(node: &Node) -> bool {
    let mut conditions = node
        .status
        .iter()
        .flat_map(|s| s.conditions.iter().flatten());
    conditions.any(|c| c.type_ == "Ready" && c.status == "True")
        && node.metadata.deletion_timestamp.is_none()
        && node
            .spec
            .as_ref()
            .is_none_or(|s| s.unschedulable != Some(true))
        && taints(node).all(|taint| !taint.key.starts_with(PASSING))
}

/// Whether the data of `volume` is there on `node`. A host path without an affinity would mount anywhere, and be empty.
pub(super) fn can_mount(node: &Node, volume: &PersistentVolume) -> bool {
    volume.spec.as_ref().is_some_and(|spec| {
        let required = spec
            .node_affinity
            .as_ref()
            .and_then(|a| a.required.as_ref());
        spec.host_path.is_none()
            && spec.local.is_none()
            && required.is_none_or(|selector| selects(selector, node))
    })
}

fn taints(node: &Node) -> impl Iterator<Item = &Taint> {
    let all = node.spec.iter().flat_map(|s| s.taints.iter().flatten());
    all.filter(|taint| taint.effect != "PreferNoSchedule")
}

fn tolerates(toleration: &Toleration, taint: &Taint) -> bool {
    let fits = |given: &Option<String>, wanted: &str| {
        given.as_deref().is_none_or(|g| g.is_empty() || g == wanted)
    };
    let [given, wanted] =
        [&toleration.value, &taint.value].map(|value| value.as_deref().unwrap_or_default());
    fits(&toleration.key, &taint.key)
        && fits(&toleration.effect, &taint.effect)
        && (toleration.operator.as_deref() == Some("Exists") || given == wanted)
}

fn selects(selector: &NodeSelector, node: &Node) -> bool {
    let holds = |term: &NodeSelectorTerm| {
        let labels = (term.match_expressions.iter().flatten())
            .map(|rule| meets(rule, node.labels().get(&rule.key)));
        let fields = (term.match_fields.iter().flatten())
            .map(|rule| meets(rule, node.metadata.name.as_ref()));
        // An empty term selects no node.
        labels.chain(fields).reduce(|a, b| a && b) == Some(true)
    };
    selector.node_selector_terms.iter().any(holds)
}

fn meets(rule: &NodeSelectorRequirement, value: Option<&String>) -> bool {
    let values = rule.values.as_deref().unwrap_or_default();
    let number = |text: Option<&String>| text?.parse::<i64>().ok();
    let numbers = number(value).zip(number(values.first()));
    match rule.operator.as_str() {
        "In" => value.is_some_and(|value| values.contains(value)),
        "NotIn" => value.is_none_or(|value| !values.contains(value)),
        "Exists" => value.is_some(),
        "DoesNotExist" => value.is_none(),
        "Gt" => numbers.is_some_and(|(value, limit)| value > limit),
        "Lt" => numbers.is_some_and(|(value, limit)| value < limit),
        _ => false,
    }
}
