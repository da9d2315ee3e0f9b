//! Statuses: written by server-side apply, and only when they differ.

use std::fmt::Debug;

use crds::backup::{Backup, BackupStatus};
use crds::broker_cluster::{BrokerCluster, BrokerClusterStatus};
use crds::condition::{self, Finding};
use crds::consumer_group::{ConsumerGroup, ConsumerGroupStatus};
use crds::event_contract::{EventContract, EventContractStatus};
use crds::exchange::{Exchange, ExchangeStatus};
use crds::link::{Link, LinkStatus};
use crds::queue::{Queue, QueueStatus};
use crds::restore::{Restore, RestoreStatus};
use crds::schema::{Schema, SchemaStatus};
use crds::topic::{Topic, TopicStatus};
use crds::user::{User, UserStatus};
use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, ObjectMeta, Time};
use k8s_openapi::jiff::Timestamp;
use kube::api::{Patch, PatchParams};
use kube::{Api, Client, Resource, ResourceExt};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::value::to_raw_value;

use crate::MANAGER;
use crate::error::{Doing, Error};
use crate::parsed::{Invalid, Parsed};

/// A kind of ours: namespaced, with a status that has conditions.
pub(crate) trait Kind:
    Resource<DynamicType = (), Scope = NamespaceResourceScope>
    + Clone
    + Debug
    + DeserializeOwned
    + Serialize
    + Send
    + Sync
    + 'static
{
    type Status: Clone + Debug + Default + PartialEq + Serialize + Send + Sync;

    fn status(&self) -> Option<&Self::Status>;
    fn conditions(status: &Self::Status) -> &[Condition];
    fn observe(status: &mut Self::Status, generation: i64, conditions: Vec<Condition>);
}

macro_rules! kind {
    ($kind:ty, $status:ty) => {
        impl Kind for $kind {
            type Status = $status;

            fn status(&self) -> Option<&$status> {
                self.status.as_ref()
            }

            fn conditions(status: &$status) -> &[Condition] {
                &status.conditions
            }

            fn observe(status: &mut $status, generation: i64, conditions: Vec<Condition>) {
                status.observed_generation = Some(generation);
                status.conditions = conditions;
            }
        }
    };
}

kind!(BrokerCluster, BrokerClusterStatus);
kind!(Topic, TopicStatus);
kind!(Queue, QueueStatus);
kind!(Exchange, ExchangeStatus);
kind!(ConsumerGroup, ConsumerGroupStatus);
kind!(User, UserStatus);
kind!(Schema, SchemaStatus);
kind!(EventContract, EventContractStatus);
kind!(Backup, BackupStatus);
kind!(Restore, RestoreStatus);
kind!(Link, LinkStatus);

/// Rounds up, so that a status never shows less lag than was observed.
pub(crate) fn whole_seconds(seconds: f64) -> i64 {
    let duration = std::time::Duration::try_from_secs_f64(seconds.ceil()).unwrap_or_default();
    i64::try_from(duration.as_secs()).unwrap_or(i64::MAX)
}

/// A status keeps whole seconds.
pub(crate) fn time(time_ms: i64) -> Option<Time> {
    Timestamp::from_second(time_ms.div_euclid(1000))
        .ok()
        .map(Time)
}

/// The effect of a write. Both fields are empty if nothing was written.
#[derive(Default)]
pub(crate) struct Written {
    /// Conditions that have changed: what is worth an event.
    pub(crate) changed: Vec<Finding>,
    /// The new resource version.
    pub(crate) version: Option<String>,
}

/// Writes `status` with `findings` merged into the object's conditions, if that changes anything.
pub(crate) async fn write<K: Kind>(
    client: &Client,
    object: &K,
    mut status: K::Status,
    findings: &[Finding],
) -> Result<Written, Error> {
    let old = object.status().map_or(&[][..], K::conditions);
    let generation = object.meta().generation.unwrap_or_default();
    let conditions = condition::merge(old, findings, generation, &Time(Timestamp::now()));
    let changed = changed(findings, old, &conditions);
    K::observe(&mut status, generation, conditions);
    if object.status() == Some(&status) {
        return Ok(Written::default());
    }
    Box::pin(apply_to_any_crd::<K>(
        client,
        object.meta(),
        &status,
        changed,
    ))
    .await
}

/// Replaces the conditions of an unreadable resource, and keeps the rest of its status.
pub(crate) async fn write_invalid<K: Kind>(
    client: &Client,
    object: &Invalid,
    findings: &[Finding],
) -> Result<Written, Error> {
    let old = &object.conditions;
    let generation = object.metadata.generation.unwrap_or_default();
    let conditions = condition::merge(old, findings, generation, &Time(Timestamp::now()));
    if conditions == *old {
        return Ok(Written::default());
    }
    let mut status = object.status.clone();
    status.insert("observedGeneration".to_owned(), to_raw_value(&generation)?);
    status.insert("conditions".to_owned(), to_raw_value(&conditions)?);
    let changed = changed(findings, old, &conditions);
    apply::<K>(client, &object.metadata, &status, changed).await
}

/// Findings with another status or reason than before, or with another message for a new spec.
fn changed(findings: &[Finding], old: &[Condition], new: &[Condition]) -> Vec<Finding> {
    let is_known = |new: &Condition| {
        old.iter().any(|old| {
            (&old.type_, &old.status, &old.reason) == (&new.type_, &new.status, &new.reason)
                && (old.message == new.message
                    || old.observed_generation == new.observed_generation)
        })
    };
    let pairs = findings.iter().zip(new);
    pairs
        .filter(|(_, new)| !is_known(new))
        .map(|(finding, _)| finding.clone())
        .collect()
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct StatusPatch<S> {
    api_version: String,
    kind: String,
    metadata: ObjectMeta,
    status: S,
}

/// Fields that the CRDs of release 0.3.0 lack, each with its parent. The operator never reads them back.
const NEWER_FIELDS: [(&str, &str); 3] = [("", "minInSync"), ("", "retention"), ("/restore", "id")];

/// The API server refuses a whole status for one field that its CRD lacks. The status is then written without the newer fields.
async fn apply_to_any_crd<K: Kind>(
    client: &Client,
    metadata: &ObjectMeta,
    status: &K::Status,
    changed: Vec<Finding>,
) -> Result<Written, Error> {
    let written = apply::<K>(client, metadata, status, changed.clone()).await;
    let answer = written.as_ref().err().and_then(Error::answer);
    if !answer.is_some_and(|answer| answer.message.contains("field not declared in schema")) {
        return written;
    }
    let mut older = serde_json::to_value(status)?;
    for (parent, field) in NEWER_FIELDS {
        if let Some(parent) = older.pointer_mut(parent).and_then(|of| of.as_object_mut()) {
            parent.remove(field);
        }
    }
    apply::<K>(client, metadata, &older, changed).await
}

/// A resource that is gone is no error.
async fn apply<K: Kind>(
    client: &Client,
    metadata: &ObjectMeta,
    status: &(impl Serialize + Debug + Sync),
    changed: Vec<Finding>,
) -> Result<Written, Error> {
    let name = metadata.name.as_deref().ok_or(Error::Incomplete("name"))?;
    let patch = StatusPatch {
        api_version: K::api_version(&()).into_owned(),
        kind: K::kind(&()).into_owned(),
        metadata: ObjectMeta {
            name: metadata.name.clone(),
            ..ObjectMeta::default()
        },
        status,
    };
    let params = PatchParams::apply(MANAGER).force();
    match namespaced::<K>(client, metadata)?
        .patch_status(name, &params, &Patch::Apply(&patch))
        .await
    {
        Err(kube::Error::Api(e)) if e.code == 404 => Ok(Written::default()),
        answer => Ok(Written {
            changed,
            version: answer.doing("write the status")?.resource_version(),
        }),
    }
}

pub(crate) fn namespaced<K: Kind>(
    client: &Client,
    metadata: &ObjectMeta,
) -> Result<Api<Parsed<K>>, Error> {
    let namespace = metadata.namespace.as_deref();
    let namespace = namespace.ok_or(Error::Incomplete("namespace"))?;
    Ok(Api::namespaced(client.clone(), namespace))
}

#[cfg(test)]
mod tests {
    use axum::http::StatusCode;
    use serde_json::{Value, json};

    use super::*;

    #[tokio::test]
    async fn a_status_reaches_a_crd_that_lacks_its_newer_fields() {
        let topic = json!({
            "metadata": { "name": "t", "namespace": "shop", "resourceVersion": "2" },
            "spec": { "clusterRef": { "name": "main" } },
        });
        let stored = topic.to_string();
        let answer = move |body: String| {
            let status = serde_json::from_str::<Value>(&body).unwrap()["status"].take();
            assert_eq!(status["partitions"], 3);
            let message = ".status.minInSync: field not declared in schema";
            let refusal = json!({ "status": "Failure", "code": 500, "message": message });
            std::future::ready(
                match status.get("minInSync").or_else(|| status.get("retention")) {
                    Some(_) => (StatusCode::INTERNAL_SERVER_ERROR, refusal.to_string()),
                    None => (StatusCode::OK, stored.clone()),
                },
            )
        };
        let client = Client::new(axum::Router::new().fallback(answer), "shop");
        let topic: Topic = serde_json::from_value(topic).unwrap();
        let status = json!({ "partitions": 3, "minInSync": 2, "retention": "1h" });
        let written = write(
            &client,
            &topic,
            serde_json::from_value(status).unwrap(),
            &[],
        )
        .await;
        assert_eq!(written.unwrap().version.as_deref(), Some("2"));
    }
}
