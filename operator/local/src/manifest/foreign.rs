//! Objects of other API groups. They are skipped, and named with their counterpart here if they have one.

use super::{Document, Problem};

/// API group, kind, and what Millrace has for it.
const COUNTERPARTS: [(&str, &str, &str); 14] = [
    ("kafka.strimzi.io", "Kafka", "BrokerCluster"),
    ("kafka.strimzi.io", "KafkaNodePool", "BrokerCluster"),
    ("kafka.strimzi.io", "KafkaTopic", "Topic"),
    ("kafka.strimzi.io", "KafkaUser", "User"),
    ("rabbitmq.com", "RabbitmqCluster", "BrokerCluster"),
    ("rabbitmq.com", "Queue", "Queue"),
    ("rabbitmq.com", "Exchange", "Exchange"),
    ("rabbitmq.com", "Binding", "spec.bindings of an Exchange"),
    ("rabbitmq.com", "Vhost", "spec.vhost of a Queue or Exchange"),
    ("rabbitmq.com", "User", "User"),
    ("rabbitmq.com", "Permission", "spec.permissions of a User"),
    (
        "rabbitmq.com",
        "TopicPermission",
        "spec.topicPermissions of a User",
    ),
    ("rabbitmq.com", "Policy", "millrace amqpctl set_policy"),
    (
        "rabbitmq.com",
        "OperatorPolicy",
        "millrace amqpctl set_operator_policy",
    ),
];

/// The line that names a skipped object.
pub(super) fn describe(document: &Document) -> Problem {
    let Document {
        api_version, kind, ..
    } = document;
    let name = document.metadata("name").unwrap_or_default();
    let mut text = format!("{kind} {name} of {api_version}");
    let group = api_version.split('/').next().unwrap_or_default();
    let known = COUNTERPARTS.iter().find(|c| c.0 == group && c.1 == kind);
    let counterpart = known.map_or(kind.as_str(), |c| c.2);
    // Tools for volumes, databases and service meshes have these kinds too.
    let is_namesake = matches!(counterpart, "Backup" | "Restore" | "Link");
    if super::resource::KINDS.contains(&counterpart) && !is_namesake {
        let (group, version) = (crds::GROUP, crds::VERSION);
        text += &format!("; its counterpart here is {counterpart} of {group}/{version}");
    } else if known.is_some() {
        text += &format!("; its counterpart here is {counterpart}");
    }
    document.problem("", text)
}
