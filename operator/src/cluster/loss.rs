//! Finds the brokers whose node or volume is lost, from what Kubernetes says of them.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{Event, Node, PersistentVolume, PersistentVolumeClaim, Pod};
use kube::api::ListParams;
use kube::{Api, Client, ResourceExt};

use super::view::View;
use super::{pods, storage};
use crate::directory::is_ready;
use crate::error::{Doing, Error};

#[cfg(test)]
mod tests;

const HOSTNAME: &str = "kubernetes.io/hostname";
/// On a claim: the node that the scheduler chose for its first pod.
pub(super) const SELECTED_NODE: &str = "volume.kubernetes.io/selected-node";

/// By broker id.
pub(super) type Losses = BTreeMap<i32, Loss>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Loss {
    pub(super) words: String,
    /// The broker cannot run again with its volume. Otherwise only its node is lost.
    pub(super) volume: bool,
}

/// Sends no request while every pod is ready.
pub(super) async fn find(client: &Client, view: &View) -> Result<Losses, Error> {
    let mut losses = Losses::new();
    for pod in view.pods.iter().filter(|pod| !is_ready(pod)) {
        let Some(id) = pods::ordinal(pod) else {
            continue;
        };
        let volume = match view.claim(id) {
            Some(claim) => Box::pin(of_volume(client, pod, claim)).await?,
            None => None,
        };
        let loss = match volume {
            Some(words) => Some((words, true)),
            None => of_node(client, pod).await?.map(|words| (words, false)),
        };
        losses.extend(loss.map(|(words, volume)| (id, Loss { words, volume })));
    }
    Ok(losses)
}

async fn of_node(client: &Client, pod: &Pod) -> Result<Option<String>, Error> {
    let Some(name) = pod.spec.as_ref().and_then(|s| s.node_name.as_ref()) else {
        return Ok(None);
    };
    let node = Api::<Node>::all(client.clone()).get_opt(name).await;
    let node = node.doing("read the broker's node")?;
    Ok(outage(node.as_slice()).map(|state| format!("its node {name} {state}")))
}

async fn of_volume(
    client: &Client,
    pod: &Pod,
    claim: &PersistentVolumeClaim,
) -> Result<Option<String>, Error> {
    let name = claim.spec.as_ref().and_then(|s| s.volume_name.as_ref());
    let Some(name) = name.filter(|name| !name.is_empty()) else {
        return Ok(None);
    };
    if storage::phase(claim) == Some("Lost") {
        return Ok(Some(format!("its volume {name} has been deleted")));
    }
    let volumes: Api<PersistentVolume> = Api::all(client.clone());
    let volume = volumes.get_opt(name).await.doing("read a volume")?;
    let Some((key, node)) = volume.as_ref().and_then(|volume| home(volume, claim)) else {
        return Ok(None);
    };
    let labelled = ListParams::default().labels(&format!("{key}={node}"));
    let nodes = Api::<Node>::all(client.clone()).list(&labelled).await;
    if let Some(state) = outage(&nodes.doing("find the node of a volume")?.items) {
        return Ok(Some(format!("its volume is on node {node}, which {state}")));
    }
    if pods::has_started(pod) {
        return Ok(None);
    }
    let events: Api<Event> = Api::namespaced(client.clone(), &pod.namespace().unwrap_or_default());
    let uid = pod.uid().unwrap_or_default();
    let of_pod = format!("involvedObject.uid={uid},reason=FailedMount");
    let events = events.list(&ListParams::default().fields(&of_pod)).await;
    let events = events.doing("list a pod's events")?.items;
    let mut messages = events.iter().filter_map(|event| event.message.as_deref());
    let is_missing = messages.any(|message| is_path_missing(message, name));
    Ok(is_missing.then(|| format!("its volume is missing on node {node}")))
}

/// The label of the one node that can mount a local volume. `None` for a volume that can follow its pod,
/// even if only within a zone.
fn home<'a>(
    volume: &'a PersistentVolume,
    claim: &PersistentVolumeClaim,
) -> Option<(&'a str, &'a str)> {
    let affinity = volume.spec.as_ref()?.node_affinity.as_ref()?;
    let [term] = affinity.required.as_ref()?.node_selector_terms.as_slice() else {
        return None;
    };
    let selected = claim.annotations().get(SELECTED_NODE);
    term.match_expressions.iter().flatten().find_map(|rule| {
        let [value] = rule.values.as_deref()? else {
            return None;
        };
        // Drivers of local volumes have a label of their own, whose value is the node's name.
        let names_node = rule.key == HOSTNAME || Some(value) == selected;
        (rule.operator == "In" && names_node).then_some((rule.key.as_str(), value.as_str()))
    })
}

/// `None` if one of `nodes` is ready. A cordoned node is ready.
fn outage(nodes: &[Node]) -> Option<&'static str> {
    let statuses = nodes.iter().filter_map(|node| node.status.as_ref());
    let mut conditions = statuses.flat_map(|status| status.conditions.iter().flatten());
    if conditions.any(|c| c.type_ == "Ready" && c.status == "True") {
        None
    } else if nodes.is_empty() {
        Some("is gone")
    } else {
        Some("is not ready")
    }
}

/// Whether the kubelet's message says that the directory of the local `volume` is gone.
fn is_path_missing(message: &str, volume: &str) -> bool {
    message.contains(&format!("volume \"{volume}\" : path ")) && message.ends_with("does not exist")
}
