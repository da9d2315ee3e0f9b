//! Whether the API server creates the brokers' pods. It accepts a StatefulSet whose pods it refuses: for
//! a request above a limit, a `LimitRange`, a quota or a policy.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{Event, PersistentVolumeClaimVolumeSource, Pod, Volume};
use kube::api::{ListParams, PostParams};
use kube::{Api, Client, Resource, ResourceExt};

use super::build::statefulset;
use super::deployed::Deployed;
use super::pods;
use crate::error::{Doing, Error};

/// Tries a pod of the `wanted` template in a dry run, before a broker is stopped for it.
///
/// # Errors
/// The API server refuses that pod and takes one of the `current` template. If it refuses both, the
/// change is not the cause: a policy may allow pods only from controllers.
pub(super) async fn dry_run(
    client: &Client,
    current: &StatefulSet,
    wanted: &StatefulSet,
) -> Result<(), Error> {
    if statefulset::target_of(current) == statefulset::target_of(wanted) {
        return Ok(());
    }
    match create(client, current, wanted).await {
        Err(error) if error.answer().is_none_or(|answer| answer.code >= 500) => Err(error),
        Err(error) if create(client, current, current).await.is_ok() => Err(error),
        _ => Ok(()),
    }
}

async fn create(client: &Client, owner: &StatefulSet, set: &StatefulSet) -> Result<(), Error> {
    let template = set.spec.clone().unwrap_or_default().template;
    let mut pod = Pod {
        metadata: template.metadata.unwrap_or_default(),
        spec: template.spec,
        status: None,
    };
    let name = set.name_any();
    pod.metadata.owner_references = owner.controller_owner_ref(&()).map(|owner| vec![owner]);
    if let Some(spec) = &mut pod.spec {
        spec.volumes.get_or_insert_default().push(Volume {
            name: "data".to_owned(),
            persistent_volume_claim: Some(PersistentVolumeClaimVolumeSource {
                claim_name: format!("data-{name}-0"),
                read_only: None,
            }),
            ..Volume::default()
        });
    }
    // A generated name would make each refusal another message.
    pod.metadata.name = Some(format!("{name}-dry-run"));
    let api: Api<Pod> = Api::namespaced(client.clone(), &set.namespace().unwrap_or_default());
    let params = PostParams {
        dry_run: true,
        field_manager: None,
    };
    match api.create(&params, &pod).await {
        // The dry run counts as one more pod, which a replacement does not.
        Err(kube::Error::Api(e)) if e.code == 409 || e.message.contains("exceeded quota") => Ok(()),
        answer => answer
            .doing("create a pod of this spec in a dry run")
            .map(drop),
    }
}

/// Why the StatefulSet's controller could not create a pod that is missing, by its latest event.
pub(super) async fn refusal(
    client: &Client,
    deployed: &Deployed,
    pods: &[Pod],
) -> Result<Option<String>, Error> {
    let missing: Vec<String> = (0..deployed.replicas)
        .filter(|id| pods.iter().all(|pod| pods::ordinal(pod) != Some(*id)))
        .map(|id| format!("pod {}-{id} ", deployed.name))
        .collect();
    if missing.is_empty() {
        return Ok(None);
    }
    let api: Api<Event> = Api::namespaced(client.clone(), &deployed.namespace);
    let of_set = format!("involvedObject.uid={},reason=FailedCreate", deployed.uid);
    let events = api.list(&ListParams::default().fields(&of_set)).await;
    let events = events.doing("list the StatefulSet's events")?.items;
    let is_current = |event: &Event| {
        let message = event.message.as_deref().unwrap_or_default().to_lowercase();
        missing.iter().any(|pod| message.contains(pod))
    };
    let latest = (events.into_iter().filter(is_current))
        .max_by_key(|event| event.last_timestamp.as_ref().map(|time| time.0));
    Ok(latest.and_then(|event| event.message))
}
