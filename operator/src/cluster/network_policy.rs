//! Applies the cluster's NetworkPolicy, or deletes it when the spec has none.

use k8s_openapi::api::networking::v1::NetworkPolicy;
use kube::Api;

use super::validated::Cluster;
use super::{Brokers, apply, build, ownership};
use crate::error::{Doing, Error};

pub(super) async fn step(
    brokers: &Brokers,
    object: &crds::broker_cluster::BrokerCluster,
    cluster: &Cluster,
) -> Result<(), Error> {
    let client = &brokers.desk.client;
    let operator = brokers.namespace.as_deref();
    if let Some(policy) = build::network_policy::build(object, cluster, operator) {
        let doing = "apply the NetworkPolicy";
        let put = (brokers.applied).put_one(client, cluster, policy, None, doing);
        return Box::pin(put).await.map(drop);
    }
    let api: Api<NetworkPolicy> = Api::namespaced(client.clone(), &cluster.namespace);
    let there = api.get_metadata_opt(&cluster.brokers_service()).await;
    match there.doing("read the NetworkPolicy")? {
        Some(there) if ownership::is_of(&cluster.name, &there.metadata) => {
            apply::delete(&api, &there.metadata, "delete the NetworkPolicy").await
        }
        _ => Ok(()),
    }
}
