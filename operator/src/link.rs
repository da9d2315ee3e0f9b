//! `Link`: gives the brokers its spec and its Secret, and follows its state.
//!
//! The operator may read Secrets by name only, so it polls. The Secret's values go to the brokers and nowhere else.

use std::time::Duration;

use api::admin::{self, LinkCredentials, LinkRequest, LinkState};
use api::client::{self, Admin};
use crds::broker_cluster::BrokerCluster;
use crds::cluster_ref::ClusterRef;
use crds::condition::Summary;
use crds::link::{Action as CutOverAction, Link, LinkStatus, Outcome};
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::jiff::Timestamp;
use kube::{Api, ResourceExt};

use crate::action::{self, Action};
use crate::declared::{Cause, Installation, Surroundings, awaits_restore, is_paused};
use crate::error::{Doing, Error, found};
use crate::plan::link::{self as plan, check_namespace, cut_over, report};
use crate::status::time;

mod attempt;

const LOOK_INTERVAL: Duration = Duration::from_secs(10);
const CUT_OVER_INTERVAL: Duration = Duration::from_secs(2);

impl Action for Link {
    const FEATURE: &'static str = "links";
    const INTERVAL: Option<Duration> = Some(LOOK_INTERVAL);

    fn cluster_ref(&self) -> &ClusterRef {
        &self.spec.cluster_ref
    }

    fn needs_finalizer(&self) -> bool {
        check_namespace(self, None).is_ok()
    }

    /// The links of a standby belong to its primary.
    fn may_withdraw(&self, cluster: &BrokerCluster) -> bool {
        check_namespace(self, Some(cluster)).is_ok() && !awaits_restore(cluster)
    }

    fn rest(&self) -> Option<Duration> {
        let status = self.status.as_ref();
        let status = status.filter(|of| of.observed_generation == self.metadata.generation)?;
        let interval = match status.cut_over.as_ref().map(|attempt| attempt.result) {
            Some(Outcome::Running) => CUT_OVER_INTERVAL,
            _ => LOOK_INTERVAL,
        };
        let age = Timestamp::now().duration_since(status.observed_at.as_ref()?.0);
        interval.checked_sub(Duration::try_from(age).ok()?)
    }

    fn unobserved(&self) -> LinkStatus {
        LinkStatus {
            state: None,
            lag_seconds: None,
            ..self.status.clone().unwrap_or_default()
        }
    }

    async fn advance(
        &self,
        around: Surroundings<'_>,
        _: &Installation,
    ) -> Result<(LinkStatus, Summary), Error> {
        check_namespace(self, around.cluster.valid())?;
        let mut status = self.status.clone().unwrap_or_default();
        // Before the link is read, so that its members are at least as new as an attempt's result.
        status.cut_over = attempt::last(self);
        let known = found(around.brokers.link(&self.name_any()).await);
        let known = known.doing("show the link")?;
        let (link, obstacle) = match known {
            Some(known) if is_paused(self) => (known, Some(action::paused())),
            None if is_paused(self) => return Ok((self.unobserved(), action::paused())),
            _ => match Box::pin(declare(self, known.as_ref(), &mut status, around)).await {
                Ok(link) => (link, None),
                Err(error) => {
                    let obstacle = action::refusal::<Self>(&error);
                    match known.zip(obstacle) {
                        Some((known, obstacle)) => (known, Some(obstacle)),
                        None => return Err(error),
                    }
                }
            },
        };
        let (seen, now) = (&link.status, Timestamp::now());
        report::observe(&mut status, seen);
        status.observed_at = time(now.as_millisecond());
        status.failed_over = cut_over::failed_over(&self.spec, &status.failed_over, &seen.members);
        let settle = |last| cut_over::settled(last, &self.spec, &status.failed_over, &seen.members);
        if let Some(settled) = status.cut_over.as_ref().and_then(settle) {
            // The task's result goes only when the stored status has replaced it.
            if self.status.as_ref().and_then(|of| of.cut_over.as_ref()) == Some(&settled) {
                attempt::forget(self);
            }
            status.cut_over = Some(settled);
        }
        // A fail-over needs neither the source nor its Secret.
        let due = cut_over::due(&self.spec, &status.failed_over, seen);
        let due = due.filter(|due| obstacle.is_none() || due.action == CutOverAction::FailOver);
        let generation = self.metadata.generation;
        if (due.as_ref()).is_some_and(|due| cut_over::is_early(due, generation, seen.state)) {
            let message = "spec.failOver came with the resource, so it waits for the first copy; edit the spec to fail over now";
            return Ok((status, Cause::new("Copying", message).reconciling()));
        }
        if let Some(due) = due.filter(|_| !is_paused(self)) {
            attempt::start(self, due, &mut status.cut_over, around.brokers, now);
        }
        let summary = obstacle.unwrap_or_else(|| report::summary(&self.spec, &status, seen));
        Ok((status, summary))
    }

    async fn withdraw(&self, brokers: &Admin) -> Result<(), client::Error> {
        attempt::forget(self);
        brokers.delete_link(&self.name_any()).await
    }
}

/// Sends the credentials only if the brokers may lack them.
async fn declare(
    link: &Link,
    known: Option<&admin::Link>,
    status: &mut LinkStatus,
    around: Surroundings<'_>,
) -> Result<admin::Link, Error> {
    let (brokers, name, spec) = (around.brokers, link.name_any(), plan::spec(&link.spec));
    // First, so that a missing Secret does not prevent a pause.
    if link.spec.paused && known.is_some_and(|known| known.spec != admin::LinkSpec::default()) {
        brokers.pause_link(&name).await.doing("pause the link")?;
    }
    let (credentials, version) = read_secret(link, around.client).await?;
    let is_current = known.is_some_and(|known| {
        known.spec == spec && known.status.state != LinkState::NeedsCredentials
    });
    // A new resource may meet a link that has other credentials.
    if !is_current || version != status.secret_version || status.state.is_none() {
        let request = LinkRequest {
            spec,
            credentials: Some(credentials),
        };
        let put = brokers.put_link(&name, &request).await;
        if put.doing("store the link")?.outcome != admin::Outcome::Unchanged {
            let namespace = link.namespace().unwrap_or_default();
            tracing::info!(step = "Link", namespace, name, "step taken");
        }
        status.secret_version = version;
    }
    match link.spec.paused {
        true => brokers.pause_link(&name).await.doing("pause the link"),
        false => brokers.resume_link(&name).await.doing("resume the link"),
    }
}

/// The credentials, and the version of their Secret.
async fn read_secret(
    link: &Link,
    client: &kube::Client,
) -> Result<(LinkCredentials, Option<String>), Error> {
    let Some((field, name)) = link.spec.secret() else {
        return Ok((LinkCredentials::new(), None));
    };
    let namespace = link.namespace().ok_or(Error::Incomplete("namespace"))?;
    let secrets = Api::<Secret>::namespaced(client.clone(), &namespace);
    let Some(secret) = secrets.get_opt(name).await.doing("read the Secret")? else {
        let message = format!("spec.{field}: this namespace has no Secret {name}");
        let reason = "SecretNotFound";
        return Err(Error::Stalled { reason, message });
    };
    let version = secret.uid().zip(secret.resource_version());
    let values = secret.data.into_iter().flatten();
    let values = values.map(|(key, value)| (key, value.0)).collect();
    Ok((
        plan::credentials((field, name), values)?,
        version.map(|(uid, version)| format!("{uid}/{version}")),
    ))
}
