//! Kinds that are not converted, and what to do about each.

use super::super::Remark;
use super::resource::Resource;
use super::{RABBITMQ, STRIMZI};

pub(super) fn remark(resource: &Resource) -> Remark {
    let advice = match resource.kind() {
        (STRIMZI, "KafkaRebalance") => "the brokers rebalance by themselves; remove it",
        (STRIMZI, "KafkaConnect" | "KafkaConnector" | "KafkaMirrorMaker2" | "KafkaBridge") => {
            "it runs a Kafka client; keep it under Strimzi and set its bootstrap servers to the new cluster"
        }
        (RABBITMQ, "SuperStream") => {
            "there are no super streams; write a Topic with as many partitions, and a Queue of type Stream with the argument x-topic"
        }
        (RABBITMQ, "SchemaReplication") => {
            "there is no schema replication; apply the same manifests to each cluster"
        }
        ("rabbitmq.pivotal.io", _) => {
            "this API group is older than the operator 1.0; write rabbitmq.com/v1beta1"
        }
        (STRIMZI | RABBITMQ, _) => "this kind has no counterpart; check its spelling, or remove it",
        _ => {
            let version = resource.value["apiVersion"].as_str().unwrap_or_default();
            let text = format!("{version} needs no conversion; it is not in the output");
            return resource.origin.note("", text);
        }
    };
    resource.origin.left_out("", advice)
}
