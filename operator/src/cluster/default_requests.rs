//! Requests for the brokers of a spec without `resources`, so that they are not the first pods that a full node evicts.
//!
//! Only a new cluster gets them, and its StatefulSet records that. In an older cluster they would restart every broker,
//! and a broker with a local volume might no longer fit its node.

use crds::broker_cluster::Resources;
use k8s_openapi::api::core::v1::LimitRange;
use kube::api::ListParams;
use kube::{Api, Client};
use serde_json::json;

use super::validated::Cluster;
use crate::error::{Doing, Error};

/// `None` in a namespace that has, or may have, a `LimitRange`. That has defaults of its own, and may refuse others.
pub(super) async fn of_new_cluster(
    client: &Client,
    namespace: &str,
) -> Result<Option<Resources>, Error> {
    let api: Api<LimitRange> = Api::namespaced(client.clone(), namespace);
    let ranges = match api.list_metadata(&ListParams::default()).await {
        Err(kube::Error::Api(e)) if e.code == 403 => return Ok(None),
        answer => answer.doing("list the LimitRanges")?.items,
    };
    Ok(ranges.is_empty().then(requests).transpose()?)
}

fn requests() -> serde_json::Result<Resources> {
    serde_json::from_value(json!({ "requests": { "cpu": "100m", "memory": "256Mi" } }))
}

pub(super) fn fill_in(cluster: &mut Cluster, defaults: Option<Resources>) {
    cluster.resources = cluster.resources.take().or_else(|| defaults.clone());
    cluster.default_resources = defaults;
}

#[cfg(test)]
mod tests {
    use axum::http::StatusCode;
    use axum::routing::get;
    use serde_json::Value;

    use super::*;
    use crate::cluster::build::statefulset;
    use crate::cluster::deployed::Deployed;
    use crate::cluster::validated::tests::validated;

    /// The StatefulSet, and the requests of its broker.
    fn deploy(spec: Value, defaults: Option<Resources>) -> (Deployed, Value) {
        let mut cluster = validated(spec);
        fill_in(&mut cluster, defaults);
        let set = statefulset::build(&cluster).unwrap();
        let broker = &json!(set)["spec"]["template"]["spec"]["containers"][0];
        (Deployed::of(&set), broker["resources"]["requests"].clone())
    }

    #[test]
    fn a_new_cluster_keeps_its_defaults_and_an_older_one_gets_none() {
        let (new, asked) = deploy(json!({}), requests().ok());
        assert_eq!(asked, json!({ "cpu": "100m", "memory": "256Mi" }));
        assert_eq!(
            deploy(json!({}), new.default_resources).0.target,
            new.target
        );

        let older = Deployed::of(&statefulset::build(&validated(json!({}))).unwrap());
        let (after, asked) = deploy(json!({}), older.default_resources);
        assert_eq!((after.target, asked), (older.target, Value::Null));
    }

    /// The outcome in the namespace `shop`, whose LimitRanges the API server lists with this answer.
    async fn with_answer(code: u16, body: Value) -> Result<Option<Resources>, Error> {
        let answer = (StatusCode::from_u16(code).unwrap(), body.to_string());
        let list = get(move || std::future::ready(answer.clone()));
        let server = axum::Router::new().route("/api/v1/namespaces/shop/limitranges", list);
        of_new_cluster(&Client::new(server, "other"), "shop").await
    }

    #[tokio::test]
    async fn a_namespace_that_has_or_may_have_a_limit_range_gets_no_defaults() {
        let list = |items| with_answer(200, json!({ "metadata": {}, "items": items }));
        let failure = |code| with_answer(code, json!({ "status": "Failure", "code": code }));
        assert_eq!(list(json!([])).await.unwrap(), requests().ok());
        let one = json!([{ "metadata": { "name": "small" } }]);
        assert_eq!(list(one).await.unwrap(), None);
        assert_eq!(failure(403).await.unwrap(), None);
        // The choice is made once, so a passing failure must not make it.
        assert!(failure(500).await.is_err());
    }

    #[test]
    fn any_resources_in_the_spec_replace_the_defaults() {
        for resources in [json!({}), json!({ "limits": { "memory": "128Mi" } })] {
            let (_, asked) = deploy(json!({ "resources": resources }), requests().ok());
            assert_eq!(asked, Value::Null);
        }
    }
}
