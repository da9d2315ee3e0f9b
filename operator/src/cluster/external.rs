//! External listeners: applies their Services, finds their addresses, and tells the brokers to advertise them.
//!
//! The addresses are a dynamic config, so a change restarts no broker. A new address goes into the status first, from
//! there into the certificates, and is advertised once the brokers have loaded those.

use std::collections::BTreeMap;

use api::admin::ConfigChanges;
use crds::broker_cluster::{ExternalListener, ServiceType};
use k8s_openapi::api::core::v1::{Node, Service};
use kube::api::ListParams;
use kube::{Api, Client, ResourceExt};

use super::apply::{self, Applied};
use super::build::{self, LISTENER};
use super::pass::Pass;
use super::report::first_of;
use super::security_config::ADVERTISED_ADDRESSES;
use super::validated::Cluster;
use super::view::View;
use super::{ownership, pods};
use crate::CLUSTER_LABEL;
use crate::desk::Note;
use crate::error::{Doing, Error};

mod address;
mod template;

pub(super) use address::hosts;
pub(super) use template::check;

const ADVERTISING: &str = "Advertising";

/// Writes `status.listeners`. `is_loading`: a broker does not use the newest certificates yet.
pub(super) async fn step(
    applied: &Applied,
    pass: &mut Pass<'_>,
    view: &View,
    cluster: &Cluster,
    is_loading: bool,
) -> Result<(), Error> {
    let services = services(applied, pass, cluster).await?;
    let nodes = nodes(&pass.desk.client, view, cluster).await?;
    let before = std::mem::take(&mut pass.status.listeners);
    let seen = address::Seen {
        cluster,
        services: &services,
        nodes: &nodes,
        before: &before,
    };
    pass.status.listeners = seen.listeners();
    let missing = address::missing(&pass.status.listeners, cluster.replicas);
    if !missing.is_empty() {
        pass.working("AwaitingAddress", first_of(&missing, "; "));
    }
    let wanted = address::advertised(&pass.status.listeners);
    let is_new = !cluster.external.is_empty() && before != pass.status.listeners;
    if is_new {
        pass.working(ADVERTISING, "the certificates get the new addresses");
        pass.more = true;
    } else if wanted.is_some() || address::advertised(&before).is_some() {
        advertise(pass, view, wanted, is_loading).await?;
    }
    Ok(())
}

/// Applies the Services, deletes those of earlier listeners and brokers, and returns the rest.
async fn services(
    applied: &Applied,
    pass: &mut Pass<'_>,
    cluster: &Cluster,
) -> Result<Vec<Service>, Error> {
    let client = &pass.desk.client;
    let api: Api<Service> = Api::namespaced(client.clone(), &cluster.namespace);
    let labels = format!("{CLUSTER_LABEL}={},{LISTENER}", cluster.name);
    let listed = api.list(&ListParams::default().labels(&labels)).await;
    let mut listed = listed.doing("list the Services")?.items;
    listed.retain(|service| ownership::is_of(&cluster.name, &service.metadata));
    let wanted = build::external::services(cluster);
    let is_wanted = |there: &Service| {
        wanted
            .iter()
            .any(|s| s.metadata.name == there.metadata.name)
    };
    let (kept, unwanted): (Vec<_>, Vec<_>) = listed.into_iter().partition(is_wanted);
    // First, since a new Service may ask for the node port of an old one.
    for service in unwanted {
        apply::delete(&api, &service.metadata, "delete a Service").await?;
    }
    let mut services = Vec::new();
    for service in wanted {
        let there = kept.iter().find(|s| s.name_any() == service.name_any());
        let (listed, doing) = (there.map(|s| &s.metadata), "apply an external Service");
        let put = applied.put_one(client, cluster, service, listed, doing);
        let changed = pass.attempt(Box::pin(put).await).flatten();
        services.extend(changed.or_else(|| there.cloned()));
    }
    Ok(services)
}

/// The node of each broker, if an address depends on it.
async fn nodes(
    client: &Client,
    view: &View,
    cluster: &Cluster,
) -> Result<BTreeMap<i32, Node>, Error> {
    let needs_nodes = |listener: &ExternalListener| {
        let mut host = listener.broker_host.iter();
        listener.service_type == ServiceType::NodePort || host.any(|h| h.contains("{node}"))
    };
    let mut nodes = BTreeMap::new();
    if !cluster.external.iter().any(needs_nodes) {
        return Ok(nodes);
    }
    let api: Api<Node> = Api::all(client.clone());
    for pod in &view.pods {
        let name = pod.spec.as_ref().and_then(|spec| spec.node_name.as_ref());
        if let Some((id, name)) = pods::ordinal(pod).zip(name) {
            let node = api.get_opt(name).await.doing("read the broker's node")?;
            nodes.extend(node.map(|node| (id, node)));
        }
    }
    Ok(nodes)
}

async fn advertise(
    pass: &mut Pass<'_>,
    view: &View,
    wanted: Option<String>,
    is_loading: bool,
) -> Result<(), Error> {
    let Some(admin) = &view.admin else {
        return Ok(());
    };
    let set = admin.configs().await.doing("list their configs")?.configs;
    if set.get(ADVERTISED_ADDRESSES) == wanted.as_ref() {
        return Ok(());
    }
    if is_loading && wanted.is_some() {
        pass.working(
            ADVERTISING,
            "the brokers load certificates with the new addresses",
        );
        return Ok(());
    }
    let configs = [(ADVERTISED_ADDRESSES.to_owned(), wanted)].into();
    let changed = admin.alter_configs(&ConfigChanges { configs }).await;
    changed.doing("advertise their addresses")?;
    let message = "changed the addresses of the external listeners in the running brokers";
    pass.took(Note::normal("AddressesChanged", message)).await;
    Ok(())
}
