//! Keeps a cluster's CA and certificates in three Secrets, and reports on them.
//!
//! The step reads the spec without validating it, so certificates are renewed while an edit is refused.

use crds::broker_cluster::IssuedCertificate;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Patch, PatchParams};
use kube::{Api, ResourceExt};
use serde_json::json;

use super::deployed::Deployed;
use super::pass::{Pass, Work};
use super::view::View;
use super::{build, client_access};
use crate::directory::is_ready;
use crate::error::{Doing, Error};
use crate::pki;

mod authority;
mod cert_manager;
pub(super) mod credentials;
pub(super) mod file;
mod given;
mod health;
mod keystores;
mod rotation;
mod sources;
mod status;
mod store;
mod wanted;

use authority::Situation;
use file::Files;
use health::Behind;
use keystores::Inputs;
use store::Stored;

/// On a pod: the version of the Secret that its broker was found to lack. Any change of a pod makes the kubelet update
/// its mounts at once, and not within a minute.
const WANTED_VERSION: &str = "millrace.dev/certificates";

/// The state of the certificates after a step.
#[derive(Default)]
pub(super) struct Outcome {
    problems: Vec<String>,
    /// A broker answers with earlier certificates than those of the Secret.
    pub(super) is_loading: bool,
}

struct Secrets {
    ca: Stored,
    brokers: Stored,
    bundle: Stored,
}

/// Writes `status.certificates` and the condition. Returns `None` after a fault.
pub(super) async fn step(pass: &mut Pass<'_>, view: &View, deployed: &Deployed) -> Option<Outcome> {
    let outcome = if pass.is_paused() {
        Ok(Outcome::default())
    } else {
        Box::pin(renew(pass, view, deployed)).await
    };
    let problems = match &outcome {
        Ok(outcome) => outcome.problems.clone(),
        Err(error) if error.is_conflict() => Vec::new(),
        Err(error) => vec![error.chain()],
    };
    let (status, now) = (pass.status.certificates.as_ref(), pass.now.as_second());
    let finding = health::finding(problems, status, &view.answers, now);
    pass.findings.push(finding);
    pass.attempt(outcome)
}

async fn renew(pass: &mut Pass<'_>, view: &View, deployed: &Deployed) -> Result<Outcome, Error> {
    let (object, desk) = (pass.object, pass.desk);
    let (namespace, name) = (&deployed.namespace, &deployed.name);
    let read = |secret| Stored::read(&desk.client, namespace, name, secret);
    let mut secrets = Secrets {
        ca: read(client_access::ca_secret(name)).await?,
        brokers: read(file::secret(name)).await?,
        bundle: read(client_access::ca_bundle_secret(name)).await?,
    };
    let settings = object.spec.ca.clone().unwrap_or_default();
    let servers = wanted::servers(object, &pass.status.listeners);
    let configurations = view.files(deployed).into_iter();
    let inputs = Inputs {
        internal: wanted::internal(namespace, name, &deployed.cluster_id),
        supplied: Box::pin(sources::read(&desk.client, object, &servers)).await?,
        servers,
        in_use: configurations.flat_map(Files::into_values).collect(),
        lifetime: settings.certificate_lifetime.into(),
        now: pass.now.as_second(),
    };
    let has_tls_clients = object.spec.security.is_some() || deployed.is_secured;
    let grace = settings.client_grace.as_millis() / 1000;
    let at = Situation {
        cluster: name,
        now: inputs.now,
        request: settings.rotate.as_deref(),
        grace: if has_tls_clients { grace } else { 0 },
        is_loaded: false,
    };
    let unusable = |error: pki::Error| Error::Stalled {
        reason: "CaUnusable",
        message: format!(
            "Secret {}: {error}: restore it, or delete it to get a new CA",
            client_access::ca_secret(name)
        ),
    };
    let seen = rotation::Observed {
        cluster_id: &deployed.cluster_id,
        ca: secrets.ca.files(),
        brokers: secrets.brokers.files().unwrap_or_default(),
        bundle: secrets.bundle.files().unwrap_or_default(),
        answers: &view.answers,
        replicas: deployed.replicas,
    };
    let (ca, note) = rotation::next(&seen, &inputs, at).map_err(unusable)?;
    let plan = keystores::plan(&ca, &seen.brokers, &inputs).map_err(unusable)?;

    // In this order nothing is signed by a key that is not stored, or that clients cannot find.
    let own = build::owned(object, name);
    secrets.ca.write(&own, &ca.files()).await?;
    secrets.bundle.write(&own, &plan.bundle).await?;
    let is_new = secrets.brokers.write(&own, &plan.brokers).await?;
    credentials::renew(desk, namespace, name, &ca).map_err(unusable)?;
    if let Some(note) = note {
        pass.took(note).await;
    }
    let behind = Behind::of(&plan.brokers, &view.answers, deployed.replicas);
    if is_new {
        // The kubelet may not have seen the write yet, so the pods are marked by the next reconcile.
        pass.more = true;
    } else {
        mark(pass, view, &behind, &secrets.brokers.version()).await?;
    }
    let issued = status::issued(name, &inputs.servers, &plan.brokers);
    withdraw_requests(pass, &issued).await?;
    pass.status.certificates = Some(status::of(&ca, name, issued, &behind, at.grace));
    if plan.is_incomplete {
        pass.working("AwaitingCertificate", plan.problems.join("; "));
    }
    let is_loading = !behind.stale.is_empty();
    if let Some(message) = behind.describe().filter(|_| is_loading) {
        pass.work.push(Work {
            reason: "LoadingCertificates",
            message,
            required: false,
        });
    }
    let problems = plan.problems;
    Ok(Outcome {
        problems,
        is_loading,
    })
}

/// A ready broker that is silent may refuse the operator because it lacks the new CA.
async fn mark(pass: &Pass<'_>, view: &View, behind: &Behind, version: &str) -> Result<(), Error> {
    let stale = behind.stale.iter().filter_map(|id| view.pod(*id));
    let silent = behind.silent.iter().filter_map(|id| view.pod(*id));
    let mut pods: Vec<&Pod> = stale.chain(silent.filter(|pod| is_ready(pod))).collect();
    pods.retain(|pod| {
        pod.annotations()
            .get(WANTED_VERSION)
            .is_none_or(|v| v != version)
    });
    let patch = Patch::Merge(json!({ "metadata": { "annotations": { WANTED_VERSION: version } } }));
    let namespace = pass.object.namespace().unwrap_or_default();
    let api: Api<Pod> = Api::namespaced(pass.desk.client.clone(), &namespace);
    for pod in pods {
        match api
            .patch(&pod.name_any(), &PatchParams::default(), &patch)
            .await
        {
            Err(kube::Error::Api(e)) if e.code == 404 => {}
            answer => answer.doing("annotate a pod").map(drop)?,
        }
    }
    Ok(())
}

/// Deletes the Certificates that the status records and the spec no longer needs.
async fn withdraw_requests(pass: &Pass<'_>, issued: &[IssuedCertificate]) -> Result<(), Error> {
    let recorded = pass.status.certificates.iter().flat_map(|s| &s.issued);
    let mut names: Vec<&String> = recorded.filter_map(|c| c.request.as_ref()).collect();
    names.retain(|name| issued.iter().all(|c| c.request.as_ref() != Some(name)));
    for name in names {
        cert_manager::withdraw(&pass.desk.client, pass.object, name).await?;
    }
    Ok(())
}
