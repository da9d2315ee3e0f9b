//! Verbs that are one request each, or one a field.

use anyhow::{Context as _, Result};
use reqwest::Method;
use serde_json::{Map, Value, json};

use super::threshold::{of_memory, size};
use super::words::Words;

pub(super) struct Change<'a> {
    /// What is told while it is done.
    pub(super) said: String,
    /// What is changed, for when it does not exist.
    pub(super) object: String,
    pub(super) method: Method,
    /// Below `/api`.
    pub(super) path: Vec<&'a str>,
    pub(super) body: Option<Value>,
    pub(super) reason: Option<&'a str>,
    /// Of the query.
    pub(super) flags: Vec<&'static str>,
}

impl<'a> Change<'a> {
    fn delete(object: String, path: &[&'a str]) -> Self {
        Self {
            said: format!("Deleting {object} ..."),
            object,
            method: Method::DELETE,
            path: path.to_vec(),
            body: None,
            reason: None,
            flags: Vec::new(),
        }
    }

    fn put(object: String, path: &[&'a str], body: Value) -> Self {
        Self {
            said: format!("Setting {object} ..."),
            method: Method::PUT,
            body: Some(body),
            ..Self::delete(object, path)
        }
    }
}

/// What `verb` changes; `None` when it is another kind of verb, or lacks arguments.
pub(super) fn of<'a>(
    verb: &str,
    arguments: &[&'a str],
    words: &'a Words,
) -> Result<Option<Vec<Change<'a>>>> {
    let vhost = words.vhost();
    let within = |what: &str| format!("{what} in vhost \"{vhost}\"");
    let change = match (verb, arguments) {
        ("delete_user", [name]) => Change::delete(format!("user \"{name}\""), &["users", name]),
        ("add_vhost", [name]) => {
            let kind = words.option("default-queue-type").unwrap_or_default();
            let about = json!({ "default_queue_type": kind });
            Change::put(format!("vhost \"{name}\""), &["vhosts", name], about)
        }
        ("delete_vhost", [name]) => Change::delete(format!("vhost \"{name}\""), &["vhosts", name]),
        ("trace_on" | "trace_off", []) => {
            let tracing = json!({ "tracing": verb == "trace_on" });
            Change::put(
                format!("tracing of vhost \"{vhost}\""),
                &["vhosts", vhost],
                tracing,
            )
        }
        ("set_permissions", [user, configure, write, read]) => Change::put(
            within(&format!("permissions for user \"{user}\"")),
            &["permissions", vhost, user],
            json!({ "configure": configure, "write": write, "read": read }),
        ),
        ("clear_permissions", [user]) => Change::delete(
            within(&format!("permissions for user \"{user}\"")),
            &["permissions", vhost, user],
        ),
        ("set_topic_permissions", [user, exchange, write, read]) => Change::put(
            within(&format!(
                "topic permissions on \"{exchange}\" for user \"{user}\""
            )),
            &["topic-permissions", vhost, user],
            json!({ "exchange": exchange, "write": write, "read": read }),
        ),
        ("clear_topic_permissions", [user, exchange @ ..]) if exchange.len() < 2 => {
            let path = ["topic-permissions", vhost, user];
            let path = [&path[..], exchange].concat();
            Change::delete(
                within(&format!("topic permissions for user \"{user}\"")),
                &path,
            )
        }
        ("set_policy", [name, pattern, definition]) => {
            let body = policy(pattern, definition, words)?;
            Change::put(
                within(&format!("policy \"{name}\"")),
                &["policies", vhost, name],
                body,
            )
        }
        ("set_operator_policy", [name, pattern, definition]) => {
            let path = ["operator-policies", vhost, name];
            let body = policy(pattern, definition, words)?;
            Change::put(within(&format!("operator policy \"{name}\"")), &path, body)
        }
        ("clear_policy", [name]) => Change::delete(
            within(&format!("policy \"{name}\"")),
            &["policies", vhost, name],
        ),
        ("clear_operator_policy", [name]) => Change::delete(
            within(&format!("operator policy \"{name}\"")),
            &["operator-policies", vhost, name],
        ),
        ("set_parameter", [component, name, value]) => Change::put(
            within(&format!("parameter \"{name}\"")),
            &["parameters", component, vhost, name],
            json!({ "value": read_json(value)? }),
        ),
        ("clear_parameter", [component, name]) => Change::delete(
            within(&format!("parameter \"{name}\"")),
            &["parameters", component, vhost, name],
        ),
        ("set_global_parameter", [name, value]) => Change::put(
            format!("global parameter \"{name}\""),
            &["global-parameters", name],
            json!({ "value": read_json(value)? }),
        ),
        ("clear_global_parameter", [name]) => Change::delete(
            format!("global parameter \"{name}\""),
            &["global-parameters", name],
        ),
        ("delete_queue", [name]) => {
            let flags = ["if-empty", "if-unused"];
            Change {
                flags: flags.into_iter().filter(|flag| words.has(flag)).collect(),
                ..Change::delete(
                    within(&format!("queue \"{name}\"")),
                    &["queues", vhost, name],
                )
            }
        }
        ("purge_queue", [name]) => {
            let path = ["queues", vhost, name, "contents"];
            Change {
                said: within(&format!("Purging queue \"{name}\"")) + " ...",
                ..Change::delete(within(&format!("queue \"{name}\"")), &path)
            }
        }
        ("close_connection", [name, reason]) => Change {
            said: format!("Closing connection {name}, reason: {reason}..."),
            reason: Some(reason),
            ..Change::delete(format!("connection {name}"), &["connections", name])
        },
        ("close_all_user_connections", [user, reason]) => Change {
            said: format!("Closing the connections of user \"{user}\", reason: {reason}..."),
            reason: Some(reason),
            ..Change::delete(
                format!("user \"{user}\""),
                &["connections", "username", user],
            )
        },
        ("set_vm_memory_high_watermark", [part]) => alarm("memory", of_memory(part)?),
        ("set_vm_memory_high_watermark", ["absolute", bytes]) => alarm("memory", size(bytes)?),
        ("set_disk_free_limit", [bytes]) => alarm("disk", size(bytes)?),
        ("set_disk_free_limit", ["mem_relative", factor]) => alarm("disk", of_memory(factor)?),
        ("set_vhost_limits", [limits]) => return limits_of(vhost, limits).map(Some),
        _ => return Ok(None),
    };
    Ok(Some(vec![change]))
}

fn alarm(resource: &str, threshold: Value) -> Change<'_> {
    let object = format!("{resource} threshold");
    Change::put(object, &["alarms", resource], threshold)
}

fn read_json(text: &str) -> Result<Value> {
    serde_json::from_str(text).with_context(|| format!("'{text}' is no JSON"))
}

fn policy(pattern: &str, definition: &str, words: &Words) -> Result<Value> {
    let priority: i64 = match words.option("priority") {
        Some(text) => (text.parse()).with_context(|| format!("priority '{text}' is no number"))?,
        None => 0,
    };
    Ok(json!({
        "pattern": pattern,
        "definition": read_json(definition)?,
        "priority": priority,
        "apply-to": words.option("apply-to").unwrap_or("all"),
    }))
}

/// One request a limit, as the API has it.
fn limits_of<'a>(vhost: &'a str, limits: &str) -> Result<Vec<Change<'a>>> {
    let limits: Map<String, Value> =
        serde_json::from_str(limits).with_context(|| format!("'{limits}' is no JSON object"))?;
    let changes = limits.into_iter().map(|(name, limit)| {
        let known = ["max-connections", "max-queues"];
        let found = known.into_iter().find(|known| *known == name);
        let name = found.with_context(|| format!("{name} is none of {}", known.join(", ")))?;
        Ok(Change::put(
            format!("limit {name} of vhost \"{vhost}\""),
            &["vhost-limits", vhost, name],
            json!({ "value": limit }),
        ))
    });
    changes.collect()
}
