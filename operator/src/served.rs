//! Waits for the definition of a kind that an installation may not have yet.

use std::fmt::Debug;
use std::time::Duration;

use futures::future::select_ok;
use kube::api::ListParams;
use kube::{Api, Resource};
use serde::de::DeserializeOwned;

const INTERVAL: Duration = Duration::from_secs(15);

/// Returns once the resources of one namespace can be listed. A watch would log its failure at every attempt.
pub(crate) async fn wait<K>(apis: &[Api<K>])
where
    K: Resource<DynamicType = ()> + Clone + Debug + DeserializeOwned,
{
    let mut is_logged = false;
    let params = &ListParams::default().limit(1);
    let lists = || apis.iter().map(|api| Box::pin(api.list_metadata(params)));
    while let Some(error) = select_ok(lists()).await.err() {
        if !std::mem::replace(&mut is_logged, true) {
            tracing::warn!(
                kind = %K::kind(&()),
                %error,
                "this kind is not reconciled until its definition and the chart's roles are installed"
            );
        }
        tokio::time::sleep(INTERVAL).await;
    }
}
