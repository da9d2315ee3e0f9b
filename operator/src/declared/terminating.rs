//! Tells whether a namespace is being deleted, without a right to read namespaces.
//!
//! The API server refuses new objects in such a namespace. Kubernetes deletes its contents only some seconds after that has begun.

use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{Api, PostParams};
use kube::{Client, core::Status};

use crate::error::{Doing, Error};

pub(super) async fn is_terminating(client: &Client, namespace: &str) -> Result<bool, Error> {
    let mut probe = ConfigMap::default();
    probe.metadata.name = Some("millrace-dry-run".to_owned());
    let params = PostParams {
        dry_run: true,
        field_manager: None,
    };
    let maps = Api::namespaced(client.clone(), namespace);
    match maps.create(&params, &probe).await {
        // The check of the namespace comes before quotas and policies.
        Err(kube::Error::Api(refusal)) if (400..429).contains(&refusal.code) => {
            Ok(names_termination(&refusal))
        }
        answer => answer
            .doing("check the cluster's namespace by a dry run")
            .map(|_| false),
    }
}

fn names_termination(refusal: &Status) -> bool {
    let mut causes = refusal.details.iter().flat_map(|details| &details.causes);
    causes.any(|cause| cause.reason == "NamespaceTerminating")
}

#[cfg(test)]
mod tests {
    use axum::http::StatusCode;
    use serde_json::json;

    use super::*;

    #[tokio::test]
    async fn only_the_refusal_of_a_terminating_namespace_counts() {
        for (code, reason, expected) in [
            (403, "NamespaceTerminating", Some(true)),
            (403, "Quota", Some(false)),
            (503, "Unavailable", None),
        ] {
            let details = json!({ "causes": [{ "reason": reason }] });
            let body = json!({ "status": "Failure", "code": code, "details": details });
            let answer = (StatusCode::from_u16(code).unwrap(), body.to_string());
            let server = axum::Router::new().fallback(move || std::future::ready(answer.clone()));
            let found = is_terminating(&Client::new(server, "shop"), "shop").await;
            assert_eq!(found.ok(), expected, "{reason}");
        }
    }
}
