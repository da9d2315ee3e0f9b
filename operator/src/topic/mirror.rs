//! Keeps a `Topic` from creating a topic that a link is about to create as a mirror.

use crds::broker_cluster::BrokerCluster;
use crds::condition::READY;
use crds::link::Link;
use crds::topic::Topic;
use k8s_openapi::jiff::Timestamp;
use kube::api::ListParams;
use kube::{Api, ResourceExt};

use crate::declared::{Cause, Surroundings};
use crate::error::{Doing, Error, found};
use crate::parsed::Parsed;
use crate::plan::link;
use crate::plan::topic::mirror::awaited_link;

const AWAITING_MIRROR: &str = "AwaitingMirror";
/// A `Link` may be later in the same file, and a link needs a moment to notice that its mirror is gone.
const GRACE_SECONDS: i64 = 4;

/// Why the absent `topic` is not created yet.
pub(super) async fn obstacle(
    topic: &Topic,
    cluster: &BrokerCluster,
    around: Surroundings<'_>,
) -> Result<Option<Cause>, Error> {
    if cluster.spec.links.is_none() && !cluster.spec.config.contains_key(api::config::allow::KEY) {
        return Ok(None);
    }
    let declared = declared_links(cluster, around.client).await?;
    let known = match found(around.brokers.links().await) {
        Err(error) if crate::plan::needs_level(&error) => None,
        answer => answer.doing("list the links")?,
    };
    let known = known.unwrap_or_default();
    let message = match awaited_link(topic.broker_name(), &declared, &known) {
        Some(link) => format!(
            "the link {link} selects the topic, and creates it if its source has it; to create an empty topic, exclude it from the link"
        ),
        None if is_in_grace(topic, Timestamp::now()) => {
            "the cluster allows links, so the topic waits a few seconds for one that selects it"
                .to_owned()
        }
        None => return Ok(None),
    };
    Ok(Some(Cause::new(AWAITING_MIRROR, message)))
}

/// The grace begins when the resource stops being ready, which is by this clock.
fn is_in_grace(topic: &Topic, now: Timestamp) -> bool {
    let mut conditions = topic.status.iter().flat_map(|status| &status.conditions);
    let unready = conditions.find(|of| of.type_ == READY && of.status != "True");
    unready.is_none_or(|of| {
        (0..GRACE_SECONDS).contains(&(now.as_second() - of.last_transition_time.0.as_second()))
    })
}

/// From the API server, because the watch may lack a `Link` that was applied with the topic.
async fn declared_links(
    cluster: &BrokerCluster,
    client: &kube::Client,
) -> Result<Vec<(String, api::admin::LinkSpec)>, Error> {
    let namespace = cluster.namespace().ok_or(Error::Incomplete("namespace"))?;
    let links = Api::<Parsed<Link>>::namespaced(client.clone(), &namespace);
    let links = match links.list(&ListParams::default()).await {
        // An older installation lacks the kind or its role.
        Err(kube::Error::Api(refusal)) if matches!(refusal.code, 403 | 404) => Vec::new(),
        answer => answer.doing("list the Links")?.items,
    };
    let is_of_cluster = |one: &&Link| {
        one.spec.cluster_ref.name == cluster.name_any()
            && one.metadata.deletion_timestamp.is_none()
            && link::check_namespace(one, Some(cluster)).is_ok()
    };
    let links = links.iter().filter_map(Parsed::valid).filter(is_of_cluster);
    Ok(links
        .map(|one| (one.name_any(), link::spec(&one.spec)))
        .collect())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_new_or_deleted_topic_gets_one_short_grace() {
        for (ready, second, waits) in [
            (None, 100, true),
            (Some("True"), 100, true),
            (Some("False"), 63, true),
            (Some("False"), 64, false),
            (Some("False"), 0, false),
        ] {
            let condition = ready.map(|status| {
                json!({ "type": READY, "status": status, "reason": "", "message": "", "lastTransitionTime": "1970-01-01T00:01:00Z" })
            });
            let topic = json!({
                "metadata": {}, "spec": { "clusterRef": { "name": "main" } },
                "status": { "conditions": Vec::from_iter(condition) },
            });
            let now = Timestamp::from_second(second).unwrap();
            assert_eq!(
                is_in_grace(&serde_json::from_value(topic).unwrap(), now),
                waits,
                "{ready:?} {second}"
            );
        }
    }
}
