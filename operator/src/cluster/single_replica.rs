//! Names the topics that have one replica in a cluster whose new topics get more. Sends no request.

use std::collections::BTreeSet;

use api::admin::{self, Named};
use crds::broker_cluster::BrokerClusterSpec;
use crds::condition::{Finding, SINGLE_REPLICA};
use crds::topic::{Topic, TopicSpec};
use kube::ResourceExt;
use kube::runtime::reflector::Store;

use super::pass::Pass;
use super::view::View;
use crate::declared::Declared;
use crate::parsed::Parsed;
use crate::plan::topic::target_factor;

/// The replication factor of a new topic.
pub(crate) fn default_factor(spec: &BrokerClusterSpec) -> i32 {
    let stated = spec.defaults.as_ref().and_then(|d| d.replication_factor);
    stated.unwrap_or_else(|| spec.replicas.min(3))
}

/// The warning of a `Topic`. A stated `replicationFactor` is a choice, and needs none.
pub(crate) fn of_topic(spec: &TopicSpec, topic: &admin::Topic, default: i32) -> Option<Finding> {
    (spec.replication_factor.is_none() && is_single(topic, default)).then(|| {
        let message = format!(
            "the topic has one replica, so a restart interrupts it and a lost disk loses records: set \
             spec.replicationFactor to {default}, or to 1 to accept that"
        );
        Finding::warning(SINGLE_REPLICA, message)
    })
}

/// Adds the warning of the `BrokerCluster`.
pub(super) fn report(pass: &mut Pass<'_>, view: &View, resources: &Store<Parsed<Topic>>) {
    let Some(topics) = &view.topics else {
        return pass.keep_warning(SINGLE_REPLICA);
    };
    let (namespace, resources) = (
        pass.object.namespace().unwrap_or_default(),
        resources.state(),
    );
    let is_choice = |topic: &&Topic| {
        topic.cluster() == (&*namespace, &*view.name)
            && topic.spec.replication_factor == Some(1)
            && pass
                .object
                .allows_namespace(&topic.namespace().unwrap_or_default())
    };
    let choices = resources.iter().filter_map(|t| t.valid()).filter(is_choice);
    let chosen = choices.map(Topic::broker_name).collect();
    let warning = of_cluster(topics, &chosen, default_factor(&pass.object.spec));
    pass.findings.extend(warning);
}

/// `chosen` are the topics whose resource asks for one replica.
fn of_cluster(topics: &[admin::Topic], chosen: &BTreeSet<&str>, default: i32) -> Option<Finding> {
    let mut named = Named::default();
    for topic in topics {
        if is_single(topic, default) && !chosen.contains(topic.name.as_str()) {
            named.add(|| topic.name.as_str());
        }
    }
    (named.count > 0).then(|| {
        let message = format!(
            "these topics have one replica, so a restart interrupts them and a lost disk loses records: {named}; set \
             spec.replicationFactor of each Topic to {default}, or run millrace topic replicas TOPIC {default} for a \
             topic without a resource"
        );
        Finding::warning(SINGLE_REPLICA, message)
    })
}

/// The controller replicates internal topics by itself.
fn is_single(topic: &admin::Topic, default: i32) -> bool {
    default > 1 && !topic.internal && target_factor(topic) == 1
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn topic(name: &str, replicas: &[i32]) -> admin::Topic {
        serde_json::from_value(json!({
            "name": name, "id": name, "internal": name.starts_with("__"), "configs": {}, "min_insync_replicas": 1,
            "partitions": [{ "partition": 0, "replicas": replicas, "isr": replicas, "leader": 0, "leader_epoch": 0 }],
        }))
        .unwrap()
    }

    #[test]
    fn a_topic_is_warned_only_in_a_grown_cluster_and_without_a_stated_factor() {
        let warns = |factor: Value, replicas: &[i32], default| {
            let spec = json!({ "clusterRef": { "name": "main" }, "replicationFactor": factor });
            of_topic(
                &serde_json::from_value(spec).unwrap(),
                &topic("t", replicas),
                default,
            )
            .is_some()
        };
        assert!(warns(Value::Null, &[0], 3));
        assert!(!warns(Value::Null, &[0], 1));
        assert!(!warns(Value::Null, &[0, 1], 3));
        assert!(!warns(json!(1), &[0], 3));
    }

    #[test]
    fn the_cluster_names_the_topics_and_the_fix() {
        let topics = [
            topic("__offsets", &[0]),
            topic("chosen", &[0]),
            topic("early", &[0]),
            topic("late", &[0, 1, 2]),
        ];
        let message = of_cluster(&topics, &["chosen"].into(), 3).unwrap().message;
        assert!(
            message.contains("records: early; set spec.replicationFactor of each Topic to 3"),
            "{message}"
        );
        assert_eq!(of_cluster(&topics, &BTreeSet::new(), 1), None);
    }
}
