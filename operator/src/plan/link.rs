//! Links: the request for a `Link`, and the namespaces that may have one.

use std::collections::BTreeMap;

use api::admin::{self, LinkCredentials, LinkMessages, MirrorWrites};
use api::secret::Secret;
use crds::broker_cluster::BrokerCluster;
use crds::link::{KafkaSource, Link, LinkSpec, Messages, NameFilter, RabbitSource, Writes};

use super::Refusal;

pub mod cut_over;
pub mod report;
#[cfg(test)]
mod tests;

#[must_use]
pub fn spec(spec: &LinkSpec) -> admin::LinkSpec {
    admin::LinkSpec {
        kafka: spec.kafka.as_ref().map(kafka),
        rabbitmq: spec.rabbitmq.as_ref().map(rabbit),
    }
}

fn kafka(source: &KafkaSource) -> admin::KafkaSource {
    let filter = |filter: &NameFilter| admin::NameFilter {
        include: filter.include.clone(),
        exclude: filter.exclude.clone(),
    };
    admin::KafkaSource {
        bootstrap: source.bootstrap.clone(),
        topics: filter(&source.topics),
        groups: source.groups.as_ref().map(filter).unwrap_or_default(),
        acls: source.acls,
        registry: source.registry.as_ref().map(|of| of.url.clone()),
        writes: match source.writes {
            Writes::Refuse => MirrorWrites::Refuse,
            Writes::Forward => MirrorWrites::Forward,
        },
    }
}

fn rabbit(source: &RabbitSource) -> admin::RabbitSource {
    admin::RabbitSource {
        url: source.url.clone(),
        management: source.management.clone(),
        vhosts: source.vhosts.clone(),
        messages: match source.messages {
            Messages::OnDemand => LinkMessages::OnDemand,
            Messages::Drain => LinkMessages::Drain,
        },
    }
}

/// An editor may add a byte order mark and a last line break. Neither is part of a password.
pub fn credential(text: &str) -> Secret {
    let text = text.trim_start_matches('\u{feff}');
    Secret::new(text.trim_end_matches(['\r', '\n']))
}

/// `values` are those of the Secret `name`, which `field` names. No refusal quotes a value.
pub fn credentials(
    (field, name): (&'static str, &str),
    values: BTreeMap<String, Vec<u8>>,
) -> Result<LinkCredentials, Refusal> {
    let refusal = |message| Refusal {
        field,
        reason: "InvalidSecret",
        message,
    };
    // Without credentials the link would connect in plain text.
    if values.is_empty() {
        return Err(refusal(format!("the Secret {name} has no keys")));
    }
    let text = |(key, bytes): (String, Vec<u8>)| match String::from_utf8(bytes) {
        Ok(text) => Ok((key, credential(&text))),
        Err(_) => Err(refusal(format!(
            "the key {key} of the Secret {name} is not text; give certificates as PEM"
        ))),
    };
    values.into_iter().map(text).collect()
}

/// A link creates topics, users and ACLs under any name, so only the administrators' namespace may have one.
pub fn check_namespace(link: &Link, cluster: Option<&BrokerCluster>) -> Result<(), Refusal> {
    let Some(own) = &link.metadata.namespace else {
        return Ok(());
    };
    let (reason, message) = match &link.spec.cluster_ref.namespace {
        Some(other) if other != own => (
            "OtherNamespace",
            format!("a Link affects the whole cluster: create it in the namespace {other}"),
        ),
        _ if cluster.is_some_and(|cluster| cluster.tenant(own).is_some()) => (
            "TenantNotAllowed",
            format!("a Link affects the whole cluster, and the namespace {own} is a tenant"),
        ),
        _ => return Ok(()),
    };
    Err(Refusal {
        field: "clusterRef.namespace",
        reason,
        message,
    })
}
