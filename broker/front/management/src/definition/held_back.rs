//! Policies of the definitions file that wait for level 9.
//!
//! Older builds left a policy out when they refused one of its keys. An upgrade must not bring such a policy into force
//! by itself: its `max-length` or `message-ttl` would drop messages that are queued already.

use machine::metadata::feature::Level;
use machine::metadata::policy::Author;
use serde_json::{Map, Value};

use super::super::body::Body;
use super::OPERATOR_POLICY;

const LEVEL: Level = Level(9);

/// Keys that builds before [`LEVEL`] refuse.
const NEW_KEYS: [&str; 5] = [
    "ha-params",
    "ha-sync-batch-size",
    "ha-promote-on-failure",
    "ha-promote-on-shutdown",
    "nack-counts",
];

/// Removes the policies that wait at `level` from `definitions`, and returns their names.
pub(super) fn remove(definitions: &mut Map<String, Value>, level: Level) -> Vec<String> {
    let mut names = Vec::new();
    for kind in ["policies", "parameters"] {
        let objects = definitions.get_mut(kind).and_then(Value::as_array_mut);
        let Some(objects) = objects.filter(|_| level < LEVEL) else {
            continue;
        };
        objects.retain(|object| {
            let waits = match kind {
                "policies" => was_refused(Author::User, object),
                _ => {
                    object["component"] == OPERATOR_POLICY
                        && was_refused(Author::Operator, &object["value"])
                }
            };
            if waits {
                names.push(object["name"].as_str().unwrap_or_default().to_owned());
            }
            !waits
        });
    }
    names
}

fn was_refused(author: Author, policy: &Value) -> bool {
    let body = policy.as_object().cloned().map(Body::from);
    let Some(Ok(definition)) = body.map(|body| body.table("definition")) else {
        return false;
    };
    let mut new_keys = NEW_KEYS.iter().chain(&machine::policy::FEDERATION_KEYS);
    new_keys.any(|key| definition.contains_key(*key))
        || machine::policy::check(author, &definition).is_err()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_policy_that_older_builds_left_out_waits_for_the_level() {
        let policy = |name, definition| json!({ "name": name, "definition": definition });
        let Value::Object(all) = json!({
            "policies": [
                policy("plain", json!({ "max-length": 10, "ha-mode": "all" })),
                policy("mirrored", json!({ "max-length": 10, "ha-params": 2 })),
                policy("federated", json!({ "max-length": 10, "federation-upstream": "u" })),
                policy("quoted", json!({ "max-length": "10" })),
            ],
            "parameters": [{
                "component": OPERATOR_POLICY,
                "name": "operator",
                "value": { "definition": { "max-length": "10" } },
            }],
        }) else {
            unreachable!("an object");
        };
        let mut old = all.clone();
        let waiting = ["mirrored", "federated", "quoted", "operator"];
        assert_eq!(remove(&mut old, Level(8)), waiting);
        assert_eq!(old["policies"], json!([all["policies"][0]]));
        let mut new = all.clone();
        assert!(remove(&mut new, LEVEL).is_empty());
        assert_eq!(new, all);
    }
}
