//! The brokers' identity: an account of their own without a token, since they never speak to the API
//! server. Only a pod with a workload identity asks for one.

use k8s_openapi::api::core::v1::ServiceAccount;

use super::{Cluster, metadata};

pub(in crate::cluster) fn build(cluster: &Cluster) -> ServiceAccount {
    let mut metadata = metadata(cluster, cluster.brokers_service());
    metadata.annotations = Some(cluster.account_annotations.clone()).filter(|all| !all.is_empty());
    ServiceAccount {
        metadata,
        automount_service_account_token: Some(false),
        ..ServiceAccount::default()
    }
}
