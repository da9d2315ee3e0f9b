//! Checks the spec of a link without IO.

use api::admin::{LinkCredentials, LinkSpec};
use broker_link::finding::printable;

use crate::client::{Address, Login};

/// Addresses of a spec, and patterns of each of its lists.
const ITEMS_MAX: usize = 1_000;

pub(crate) fn validate(
    spec: &LinkSpec,
    credentials: Option<&LinkCredentials>,
) -> Result<(), String> {
    let kafka = spec.kafka.as_ref().ok_or("kafka is not set")?;
    if !(1..=ITEMS_MAX).contains(&kafka.bootstrap.len()) {
        return Err(format!(
            "kafka.bootstrap needs 1 to {ITEMS_MAX} addresses of the form host:port"
        ));
    }
    for address in &kafka.bootstrap {
        Address::parse(address)?;
    }
    if kafka.topics.include.is_empty() {
        return Err("kafka.topics.include is empty; name the topics, or * for all".to_owned());
    }
    for (field, filter) in [("topics", &kafka.topics), ("groups", &kafka.groups)] {
        for patterns in [&filter.include, &filter.exclude] {
            if patterns.len() > ITEMS_MAX || patterns.iter().any(String::is_empty) {
                return Err(format!(
                    "kafka.{field} has an empty pattern, or more than {ITEMS_MAX} in one list"
                ));
            }
        }
    }
    let mut patterns = kafka.topics.include.iter().chain(&kafka.topics.exclude);
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "._-*".contains(c);
    if let Some(pattern) = patterns.find(|pattern| !pattern.chars().all(is_plain)) {
        return Err(format!(
            "no topic can match '{}' of kafka.topics: a pattern is no regular expression, and only * is special",
            printable(pattern)
        ));
    }
    kafka
        .registry
        .as_deref()
        .map_or(Ok(()), super::registry::check_url)?;
    credentials.map_or(Ok(()), |credentials| {
        Login::from_credentials(credentials).map(drop)
    })
}

#[cfg(test)]
mod tests {
    use api::admin::KafkaSource;

    use super::*;

    fn refusal(change: impl Fn(&mut KafkaSource)) -> Option<String> {
        let mut kafka = KafkaSource::default();
        kafka.bootstrap.push("old:9092".to_owned());
        kafka.topics.include.push("orders.*".to_owned());
        change(&mut kafka);
        let spec = LinkSpec {
            kafka: Some(kafka),
            rabbitmq: None,
        };
        validate(&spec, None).err()
    }

    #[test]
    fn a_spec_that_cannot_work_is_refused_without_quoting_a_password() {
        assert_eq!(refusal(|_| ()), None);
        assert!(refusal(|of| of.bootstrap.clear()).is_some());
        assert!(refusal(|of| of.topics.include.clear()).is_some());
        assert!(refusal(|of| of.topics.exclude.push("^tmp.+".to_owned())).is_some());
        let with_password = refusal(|of| of.registry = Some("https://ann:hunter2@old".to_owned()));
        assert!(!with_password.unwrap().contains("hunter2"));
    }
}
