//! Links: their specs, their credentials and their status.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::Named;
use crate::secret::Secret;

/// The keys of a link's Secret, with their values. No answer contains them.
pub type LinkCredentials = BTreeMap<String, Secret>;

/// Exactly one source is set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LinkSpec {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kafka: Option<KafkaSource>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rabbitmq: Option<RabbitSource>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct KafkaSource {
    /// Each is `host:port`.
    pub bootstrap: Vec<String>,
    pub topics: NameFilter,
    pub groups: NameFilter,
    /// Whether the source's ACLs are copied.
    pub acls: bool,
    /// The URL of the source's schema registry.
    pub registry: Option<String>,
    pub writes: MirrorWrites,
}

/// Selects the names that match a pattern of `include` and none of `exclude`. In a pattern, `*` stands for any text.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct NameFilter {
    pub include: Vec<String>,
    pub exclude: Vec<String>,
}

impl NameFilter {
    pub fn selects(&self, name: &str) -> bool {
        matches_any(&self.include, name) && !matches_any(&self.exclude, name)
    }
}

/// Keys with these starts concern replication, placement, disks and tiering. Each cluster has its own.
const NEVER_COPIED: [&str; 12] = [
    "file.delete.delay.ms",
    "flush.",
    "follower.",
    "internal.",
    "leader.",
    "local.retention.",
    "millrace.group.owner",
    "millrace.placement.",
    "min.insync.replicas",
    "preallocate",
    "remote.",
    "unclean.",
];

/// Whether a link leaves this config of a mirror to the cluster that has the mirror.
#[must_use]
pub fn is_never_copied(key: &str) -> bool {
    NEVER_COPIED.iter().any(|start| key.starts_with(start))
}

/// Whether one of `patterns` matches all of `name`. In a pattern, `*` stands for any text.
pub fn matches_any(patterns: &[String], name: &str) -> bool {
    patterns.iter().any(|pattern| matches(pattern, name))
}

/// Each pattern that matches none of `names`.
pub fn unmatched_patterns<'a, 'n>(
    patterns: &'a [String],
    names: impl Iterator<Item = &'n str> + Clone,
) -> Vec<&'a str> {
    let is_unmatched = |pattern: &&str| !names.clone().any(|name| matches(pattern, name));
    let patterns = patterns.iter().map(String::as_str);
    patterns.filter(is_unmatched).collect()
}

/// A sentence for a pattern that may be meant as a regular expression.
#[must_use]
pub fn pattern_advice(pattern: &str) -> Option<String> {
    const RULE: &str = "A pattern is not a regular expression";
    if pattern.contains(['^', '$', '+', '|', '(', '[', '\\']) {
        return Some(format!("{RULE}: * stands for any text."));
    }
    let meant = pattern.replace(".*", "*");
    (meant != pattern).then(|| {
        format!("{RULE}: * stands for any text, and a dot only for a dot. For '{pattern}', write '{meant}'.")
    })
}

fn matches(pattern: &str, name: &str) -> bool {
    let mut parts = pattern.split('*');
    let Some(mut rest) = parts.next().and_then(|first| name.strip_prefix(first)) else {
        return false;
    };
    let Some(last) = parts.next_back() else {
        return rest.is_empty();
    };
    for part in parts {
        let Some((_, after)) = rest.split_once(part) else {
            return false;
        };
        rest = after;
    }
    rest.ends_with(last)
}

/// The answer of a mirror to a producer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MirrorWrites {
    #[default]
    Refuse,
    /// The mirror's leader passes the batch to the source.
    Forward,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct RabbitSource {
    /// `amqp://` or `amqps://` with a host, and without a user.
    pub url: String,
    /// The URL of the source's management API.
    pub management: String,
    /// Patterns as in [`NameFilter`]. None means every virtual host.
    pub vhosts: Vec<String>,
    pub messages: LinkMessages,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LinkMessages {
    /// Messages move while a consumer waits for them here.
    #[default]
    OnDemand,
    Drain,
}

/// Creates, changes or checks a link.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LinkRequest {
    pub spec: LinkSpec,
    /// `None` keeps the stored credentials, and is refused if an address of the spec changes. An empty map removes them.
    #[serde(default)]
    pub credentials: Option<LinkCredentials>,
}

/// Topics of a Kafka link, or virtual hosts of a RabbitMQ link.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LinkSelection {
    /// Patterns as in [`NameFilter`]. None means all.
    #[serde(default)]
    pub names: Vec<String>,
}

impl LinkSelection {
    pub fn selects(&self, name: &str) -> bool {
        self.names.is_empty() || matches_any(&self.names, name)
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Link {
    pub name: String,
    /// Without a source if the link is deleted, and only its mirrors remain.
    pub spec: LinkSpec,
    pub status: LinkStatus,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct LinkStatus {
    pub state: LinkState,
    /// One sentence for people.
    pub message: String,
    /// The source's cluster id, or RabbitMQ's cluster name.
    pub source_id: Option<String>,
    /// The age of the newest observation of the source's ends that is wholly copied. It grows while the source is
    /// unreachable. `None` until the first copy is complete.
    pub lag_seconds: Option<f64>,
    /// Records or messages that the source had at its last observation, and that are not here yet.
    pub remaining: u64,
    /// Records or messages that are here. With `remaining` it gives the progress.
    pub copied: u64,
    /// The age of the last complete copy of the groups' offsets.
    pub offsets_age_seconds: Option<f64>,
    /// Topics of a Kafka link, or virtual hosts of a RabbitMQ link.
    pub members: Vec<LinkMember>,
    pub findings: Named<LinkFinding>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LinkState {
    /// The source has not been observed yet, or the first copy is not complete.
    #[default]
    Copying,
    Following,
    Paused,
    /// The brokers cannot open the stored credentials, as after a restore.
    NeedsCredentials,
    /// The source does not answer, refuses the login, or is not allowed.
    Unreachable,
    /// A member has stopped. The others go on.
    Stopped,
    Promoting,
    /// Every member is promoted or has failed over.
    Promoted,
    #[serde(other)]
    Unknown,
}

/// One topic or one virtual host of a link.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct LinkMember {
    pub name: String,
    pub state: LinkState,
    /// The cause of a stop, with the way out.
    pub problem: Option<LinkFinding>,
    pub lag_seconds: Option<f64>,
    pub remaining: u64,
    pub copied: u64,
}

/// A difference between the two sides, or something that does not move.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LinkFinding {
    /// One word for programs, such as `Diverged`, `Conflict` or `OpenTransaction`.
    pub reason: String,
    /// The topic, partition, group, subject or queue.
    pub subject: String,
    /// The cause and the fix.
    pub message: String,
    /// Whether it prevents the action. Otherwise it is a warning.
    pub is_blocking: bool,
}

/// The answer of `check`, `verify`, `promote`, `fail-over` and `resync`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct LinkReport {
    /// False if a finding is blocking. A promotion has then changed nothing.
    pub is_ok: bool,
    /// One sentence for people.
    pub message: String,
    /// The source's product and version, as far as it tells them.
    pub source: Option<String>,
    /// The topics or virtual hosts that the action covers.
    pub members: Vec<String>,
    pub findings: Named<LinkFinding>,
}

#[cfg(test)]
mod tests {
    use super::matches;

    #[test]
    fn a_star_stands_for_any_text_and_nothing_else_is_special() {
        for (pattern, name, expected) in [
            ("*", "", true),
            ("orders.*", "orders.eu", true),
            ("orders.*", "orders_eu", false),
            ("orders", "orders.eu", false),
            ("*.eu", "orders.eu", true),
            ("a*b*b", "ab", false),
            ("a*b*b", "abb", true),
            ("a*a", "a", false),
        ] {
            assert_eq!(matches(pattern, name), expected, "{pattern} on {name}");
        }
    }
}
