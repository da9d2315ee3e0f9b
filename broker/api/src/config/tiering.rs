//! The rules that the configs of a tiered topic obey together. Each text begins as Kafka's does.

use super::topic::{AS_TOTAL, Keys};
use super::{Layers, rule};

pub const ENABLE: &str = "remote.storage.enable";
pub const COPY_DISABLE: &str = "remote.log.copy.disable";
pub const DELETE_ON_DISABLE: &str = "remote.log.delete.on.disable";
/// A broker sets this key itself: it is true if the broker has an object store.
pub const SYSTEM_ENABLE: &str = "remote.log.storage.system.enable";
pub const CLEANUP_POLICY: &str = "cleanup.policy";

pub const NO_STORE: &str = "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log storage. \
     Give the cluster an object store with spec.objectStore or millrace.object.store.url.";
pub const KEEPS_RECORDS: &str = "It is invalid to disable remote storage without deleting remote data. \
     To keep the tiered records and copy no more, set remote.storage.enable=true and remote.log.copy.disable=true. \
     To delete the records that are only in the object store, set remote.storage.enable=false and remote.log.delete.on.disable=true.";
const COMPACTED: &str = "Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an empty list. \
     Set cleanup.policy=delete, or do not tier the topic.";

/// Whether the boolean topic key `name` is true.
pub fn is_set(name: &str, layers: Layers<'_>) -> bool {
    Keys::of(layers).flag(name)
}

pub fn has_store(layers: Layers<'_>) -> bool {
    (layers.file)(SYSTEM_ENABLE).is_some()
}

pub fn names_compact(policies: &str) -> bool {
    rule::items(policies).any(|item| item == "compact")
}

/// Every rule that a topic with these configs would break if it were tiered.
pub fn faults(layers: Layers<'_>) -> Vec<String> {
    let keys = Keys::of(layers);
    let is_compacted = names_compact(&keys.text(CLEANUP_POLICY));
    let faults = [
        (!has_store(layers)).then(|| NO_STORE.to_owned()),
        is_compacted.then(|| COMPACTED.to_owned()),
        retention_fault(&keys, "retention.bytes"),
        retention_fault(&keys, "retention.ms"),
    ];
    faults.into_iter().flatten().collect()
}

fn retention_fault(keys: &Keys<'_>, total_key: &str) -> Option<String> {
    let key = format!("local.{total_key}");
    let (local, total): (i64, i64) = (keys.number(&key), keys.number(total_key));
    let invalid = |why: String| {
        Some(format!(
            "Invalid value {local} for configuration {key}: {why}. Lower the local retention, or raise the total one."
        ))
    };
    match local {
        _ if local == AS_TOTAL || local == total => None,
        -1 if total >= 0 => invalid(format!(
            "Value must not be -1 as {total_key} value is set as {total}"
        )),
        _ if total >= 0 && local > total => invalid(format!(
            "Value must not be more than {total_key} property value: {total}"
        )),
        _ if keys.flag(COPY_DISABLE) => Some(format!(
            "When `{COPY_DISABLE}` is set to true, the `{key}` and `{total_key}` must be set to the identical value because there will be no more logs copied to the remote storage. Set {key}={AS_TOTAL}."
        )),
        _ => None,
    }
}
