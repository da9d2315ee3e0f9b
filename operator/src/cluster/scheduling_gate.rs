//! Keeps the successor of a stopped broker from starting, so that the broker takes no new data while its volume is replaced.
//!
//! The gate is in the pod template only while that broker stops, and it is no part of the target.

use k8s_openapi::api::core::v1::{Pod, PodSchedulingGate, PodSpec};
use kube::api::{Patch, PatchParams};
use kube::{Api, Client, ResourceExt};
use serde_json::json;

use super::deployed::Deployed;
use super::pods;
use crate::error::{Doing, Error};

const NAME: &str = "millrace.dev/relocation";

pub(super) fn is_in(pod: &PodSpec) -> bool {
    pod.scheduling_gates
        .iter()
        .flatten()
        .any(|gate| gate.name == NAME)
}

pub(super) fn holds(pod: &Pod) -> bool {
    pod.spec.as_ref().is_some_and(is_in)
}

/// For the pod template.
pub(super) fn set(pod: &mut PodSpec, is_gated: bool) {
    let name = NAME.to_owned();
    pod.scheduling_gates = is_gated.then(|| vec![PodSchedulingGate { name }]);
}

/// Lets every pod go on, except that of the broker `held`.
pub(super) async fn lift(
    client: &Client,
    deployed: &Deployed,
    pods: &[Pod],
    held: Option<i32>,
) -> Result<(), Error> {
    let api: Api<Pod> = Api::namespaced(client.clone(), &deployed.namespace);
    for pod in pods {
        if !holds(pod) || pods::ordinal(pod) == held {
            continue;
        }
        let gates = json!([{ "name": NAME, "$patch": "delete" }]);
        let patch = Patch::Strategic(json!({ "spec": { "schedulingGates": gates } }));
        match api
            .patch(&pod.name_any(), &PatchParams::default(), &patch)
            .await
        {
            Err(kube::Error::Api(e)) if e.code == 404 => {}
            answer => answer.doing("remove a pod's scheduling gate").map(drop)?,
        }
    }
    Ok(())
}
