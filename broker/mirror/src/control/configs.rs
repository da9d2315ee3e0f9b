//! Chooses the configs of a source's topic that its mirror gets. It does no IO.

use std::collections::BTreeMap;

use api::admin::{LinkFinding, is_never_copied};
use api::config::{Scope, catalogue};
use broker_link::Reason;
use broker_link::finding::{listed, warning};

/// They decide which records survive, so the mirror gets even Kafka's default. This cluster's default may be shorter.
const ALWAYS: [&str; 3] = ["cleanup.policy", "retention.bytes", "retention.ms"];
/// They describe the records or the clients' view, so a default of the source's brokers counts too.
const INHERITED: [&str; 9] = [
    "compression.type",
    "delete.retention.ms",
    "max.compaction.lag.ms",
    "max.message.bytes",
    "message.timestamp.after.max.ms",
    "message.timestamp.before.max.ms",
    "message.timestamp.type",
    "millrace.key.version.header",
    "min.compaction.lag.ms",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SetBy {
    Topic,
    Broker,
    Default,
}

#[derive(Clone, Debug)]
pub(super) struct SourceConfig {
    pub(super) key: String,
    pub(super) value: String,
    pub(super) set_by: SetBy,
}

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Choice {
    pub(super) copied: BTreeMap<String, String>,
    /// Each key with the reason.
    left_out: Vec<(String, &'static str)>,
}

/// A check that is set here must not vanish because the source lacks it.
fn is_schema_check(key: &str) -> bool {
    key.starts_with("millrace.schema.") || key.starts_with("confluent.")
}

impl Choice {
    pub(super) fn of(configs: &[SourceConfig]) -> Self {
        let mut choice = Self::default();
        for SourceConfig { key, value, set_by } in configs {
            let is_wanted = match set_by {
                SetBy::Topic => true,
                SetBy::Broker => ALWAYS.contains(&&**key) || INHERITED.contains(&&**key),
                SetBy::Default => ALWAYS.contains(&&**key),
            };
            if !is_wanted {
                continue;
            }
            let reason = match catalogue(Scope::Topic).get(key) {
                None => "Millrace has no such key",
                Some(_) if is_never_copied(key) => {
                    "replication, placement and storage are this cluster's own"
                }
                Some(definition) if definition.check(value).is_err() => {
                    "its value is not valid here"
                }
                Some(_) => {
                    choice.copied.insert(key.clone(), value.clone());
                    continue;
                }
            };
            choice.left_out.push((key.clone(), reason));
        }
        choice
    }

    /// For a topic whose configs the source does not tell. It deletes nothing after its promotion.
    pub(super) fn unknown() -> Self {
        let unlimited = ["retention.bytes", "retention.ms"].map(|key| (key.into(), "-1".into()));
        Self {
            copied: unlimited.into(),
            left_out: Vec::new(),
        }
    }

    /// The changes that give the mirror these configs. Its keys that are never copied stay.
    pub(super) fn changes(&self, present: &[(String, String)]) -> Vec<(String, Option<String>)> {
        let is_left_out = |key: &String| self.left_out.iter().any(|(own, _)| own == key);
        let removed = present
            .iter()
            .filter(|(key, _)| {
                !is_never_copied(key) && !is_left_out(key) && !self.copied.contains_key(key)
            })
            .filter(|(key, _)| !is_schema_check(key))
            .map(|(key, _)| (key.clone(), None));
        let set = (self.copied.iter())
            .filter(|(key, value)| !present.iter().any(|(k, v)| k == *key && v == *value))
            .map(|(key, value)| (key.clone(), Some(value.clone())));
        removed.chain(set).collect()
    }
}

/// One finding for each key, with its topics.
pub(super) fn left_out(choices: &BTreeMap<String, Choice>) -> Vec<LinkFinding> {
    let mut topics: BTreeMap<_, Vec<&String>> = BTreeMap::new();
    for (topic, choice) in choices {
        for entry in &choice.left_out {
            topics.entry(entry).or_default().push(topic);
        }
    }
    let finding = |((key, reason), topics): (&(String, &str), Vec<&String>)| {
        let message = format!(
            "The config {key} is not copied: {reason}. It is set on {}.",
            listed(topics)
        );
        warning(Reason::ConfigLeftOut, key, message)
    };
    topics.into_iter().map(finding).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn choice() -> Choice {
        let configs = [
            ("retention.ms", "604800000", SetBy::Default),
            ("segment.ms", "604800000", SetBy::Default),
            ("segment.bytes", "2097152", SetBy::Broker),
            ("max.message.bytes", "5000000", SetBy::Broker),
            ("min.insync.replicas", "2", SetBy::Topic),
            ("vendor.key", "1", SetBy::Topic),
            ("compression.type", "brotli", SetBy::Topic),
        ];
        Choice::of(&configs.map(|(key, value, set_by)| SourceConfig {
            key: key.into(),
            value: value.into(),
            set_by,
        }))
    }

    #[test]
    fn configs_of_the_records_are_copied_and_the_rest_is_reported() {
        let copied: Vec<_> = choice().copied.into_keys().collect();
        assert_eq!(copied, ["max.message.bytes", "retention.ms"]);
        let findings = left_out(&[("a".to_owned(), choice())].into());
        let keys: Vec<_> = findings.iter().map(|of| &of.subject).collect();
        assert_eq!(
            keys,
            ["compression.type", "min.insync.replicas", "vendor.key"]
        );
    }

    #[test]
    fn a_key_that_the_source_has_removed_goes_and_an_own_one_stays() {
        let present = [
            ("segment.ms", "1000"),
            ("flush.messages", "1"),
            ("millrace.schema.check", "payload"),
            ("retention.ms", "604800000"),
        ];
        let changes = choice().changes(&present.map(|(key, value)| (key.into(), value.into())));
        let set = ("max.message.bytes".to_owned(), Some("5000000".to_owned()));
        assert_eq!(changes, [("segment.ms".to_owned(), None), set]);
    }
}
