//! The dry run of a link. It changes nothing on either side.

use api::admin::{LinkCredentials, LinkFinding, LinkReport, LinkSpec, RabbitSource};
use broker_link::Reason;
use broker_queue_store::values::json;
use machine::metadata::policy::Author;
use machine::value::Table;
use serde_json::Value;

use super::finding::{self, Vhosts, blocker, counted, counted_vhosts, warning};
use super::merge::Merge;
use super::objects::{self, Key, Objects, text};
use super::source::{Identity, Source};
use super::{Links, look, selects};

const EXCHANGE_TYPES: [&str; 10] = [
    "direct",
    "fanout",
    "topic",
    "headers",
    "x-consistent-hash",
    "x-modulus-hash",
    "x-random",
    "x-local-random",
    "x-delayed-message",
    "x-recent-history",
];

const REFUSED: &str = "the link would not work as it is";

impl Links {
    pub(super) async fn check(
        &self,
        name: &str,
        spec: &LinkSpec,
        credentials: &LinkCredentials,
    ) -> LinkReport {
        let spec = spec.rabbitmq.clone().unwrap_or_default();
        let checked = Box::pin(self.check_source(name, &spec, credentials)).await;
        checked
            .unwrap_or_else(|finding| finding::report(&Vhosts::new(), vec![finding], "", REFUSED))
    }

    async fn check_source(
        &self,
        name: &str,
        spec: &RabbitSource,
        credentials: &LinkCredentials,
    ) -> Result<LinkReport, LinkFinding> {
        let source = Source::new(&self.parts, name, spec, credentials)?;
        let identity = source.identity().await?;
        let listed = look::listed(&source, |vhost| selects(spec, vhost)).await?;
        let document = source.definitions().await?;
        let (product, all) = (look::product(&document), objects::of(document));
        let mut vhosts = objects::vhosts(&all);
        let mut findings = finding::unmatched(&spec.vhosts, &vhosts);
        vhosts.retain(|vhost| selects(spec, vhost));

        findings.extend(unusable(&all, &vhosts, source.user()));
        if vhosts.is_empty() {
            findings.push(blocker(
                Reason::NoMatch,
                "rabbitmq.vhosts",
                "no virtual host of the source matches",
            ));
        }
        let known = self.by_name(name).filter(|known| known.spec == *spec);
        let pinned = known.and_then(|known| known.link.source_id.clone());
        findings.extend(pinned.and_then(|pinned| identity.check(&pinned).err()));
        for vhost in &vhosts {
            findings.extend(log_in(&source, &identity, vhost).await);
        }
        let found = self
            .merge(all, &vhosts, &mut Merge::default(), None)
            .await?;
        findings.extend(
            found
                .into_iter()
                .map(|(_, of)| of)
                .filter(|of| of.reason != Reason::NotImported.name()),
        );
        let image = self.parts.metadata.image();
        findings.extend(listed.iter().filter_map(|queue| queue.route(&image).1));

        let messages: u64 = listed.iter().filter_map(|queue| queue.messages).sum();
        let done = format!(
            "the source has {} in {} of {}",
            counted(messages, "message"),
            counted(listed.len() as u64, "queue"),
            counted_vhosts(&vhosts),
        );
        Ok(LinkReport {
            source: product,
            ..finding::report(&vhosts, findings, &done, REFUSED)
        })
    }
}

async fn log_in(source: &Source, identity: &Identity, vhost: &str) -> Option<LinkFinding> {
    let connection = match source.dialer(vhost).connection().await {
        Ok(connection) => connection,
        Err(error) => {
            let message = format!(
                "{error}; check rabbitmq.url, and the user's permission in this virtual host"
            );
            return Some(blocker(Reason::SourceUnavailable, vhost, message));
        }
    };
    // Without a configured name, each node of a cluster tells its own.
    let name = connection
        .peer()
        .cluster_name
        .as_ref()
        .filter(|name| **name != identity.name)?;
    let message = format!(
        "rabbitmq.url leads to '{name}', and rabbitmq.management to '{}'; check that they are one cluster",
        identity.name
    );
    Some(warning(Reason::OtherCluster, "source", message))
}

/// The definitions that an import would leave out, and the limits of the link's user.
fn unusable(all: &Objects, vhosts: &Vhosts, user: &str) -> Vec<LinkFinding> {
    let mut findings = Vec::new();
    for (key, object) in all {
        let object = &object.whole;
        match key.kind.list {
            _ if key
                .vhost
                .as_ref()
                .is_none_or(|vhost| !vhosts.contains(vhost)) => {}
            "exchanges" if !EXCHANGE_TYPES.contains(&text(object, "type")) => {
                let message = format!(
                    "Millrace has no exchanges of type '{}'; create a replacement here before the promotion",
                    text(object, "type")
                );
                findings.push(warning(Reason::UnsupportedType, &key.subject(), message));
            }
            "policies" => findings.extend(unusable_keys(key, object)),
            "permissions" if key.name() == user && text(object, "read") != ".*" => {
                let message = format!(
                    "the link can move only queues that match '{}'; allow it to read .*",
                    text(object, "read")
                );
                findings.push(warning(Reason::MissingRight, &key.subject(), message));
            }
            _ => {}
        }
    }
    findings
}

fn unusable_keys(key: &Key, policy: &Value) -> Vec<LinkFinding> {
    let definition = policy.get("definition").and_then(Value::as_object);
    let entries = definition.and_then(json::table).into_iter().flatten();
    let findings = entries.filter_map(|(name, value)| {
        let message = format!("{name}: the key has no meaning here, or its value is invalid; the policy is imported without it");
        machine::policy::check(Author::User, &Table::from([(name, value)])).err()?;
        Some(warning(Reason::LeftOut, &key.subject(), message))
    });
    findings.collect()
}
