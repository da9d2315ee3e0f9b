//! `User` resources: a user in the brokers, and a Secret with its credentials.
//!
//! ```text
//! read Secrets -> next credentials -> send them to the brokers -> write the Secret
//! ```
//!
//! The brokers come first, so the Secret never shows a password that does not work yet. Local mode shares every step
//! but the Secrets.

use api::admin::{self, Grants, Outcome, OwnedKind};
use api::client::Admin;
use crds::broker_cluster::BrokerCluster;
use crds::cluster_ref::ClusterRef;
use crds::condition::{Finding, Summary};
use crds::policy::{AdoptionPolicy, DriftPolicy};
use crds::user::{User, UserStatus};
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::jiff::Timestamp;
use kube::api::PostParams;
use kube::{Api, ResourceExt};

use crate::MANAGER;
use crate::declared::{
    Applied, Cause, Declared, Gap, History, OnlyIf, Policies, Removal, Report, Surroundings,
};
use crate::desk::Note;
use crate::error::{Doing, Error, found};
use crate::parsed::Parsed;
use crate::plan::{self, Facts, NEEDS_LEVEL, Refusal};

pub(crate) mod change;
pub(crate) mod credentials;
pub(crate) mod entries;
mod report;
mod secret;
mod sources;
pub(crate) mod tenancy;
#[cfg(test)]
pub(crate) mod testing;
#[cfg(test)]
mod tests;

use change::Change;
use credentials::Credentials;
pub(crate) use report::summary;
pub(crate) use sources::no_certificates;
use sources::{Failure, Obstacle, Sources};

/// The feature level from which brokers store users with their ACLs.
pub(crate) const LEVEL: i16 = 9;

pub(crate) struct Seen {
    user: Option<admin::User>,
    /// `None` while the resource is being deleted.
    intent: Option<Intent>,
}

/// The state that the user and its Secret are to have.
struct Intent {
    grants: Grants,
    has_secret: bool,
    /// The credentials in the Secret.
    held: Credentials,
    next: Credentials,
    /// The Secret, if it has to be written.
    unwritten: Option<Secret>,
    /// The credentials stay as they are for this reason. Rights are still applied, so that a revocation does not wait.
    obstacle: Option<Obstacle>,
    warning: Option<Finding>,
    secrets: Api<Secret>,
}

impl Declared for User {
    type Seen = Seen;
    const OWNED: OwnedKind = OwnedKind::User;
    const NOUN: &'static str = "user";
    const GRANTS_ACCESS: bool = true;

    fn cluster_ref(&self) -> &ClusterRef {
        &self.spec.cluster_ref
    }

    fn identity(&self) -> (&str, &str) {
        ("", self.broker_name())
    }

    fn policies(&self) -> Policies {
        Policies {
            deletion: Some(self.spec.deletion_policy),
            adoption: (self.spec.adoption_policy).unwrap_or(AdoptionPolicy::AdoptIfIdentical),
            drift: self.spec.drift_policy.unwrap_or_default(),
        }
    }

    fn history(&self) -> History {
        let status = self.status.as_ref();
        History {
            origin: status.and_then(|s| s.origin),
            applied_generation: status.and_then(|s| s.applied_generation),
        }
    }

    fn set_history(status: &mut UserStatus, history: History) {
        status.origin = history.origin;
        status.applied_generation = history.applied_generation;
    }

    fn trusts(cluster: &Parsed<BrokerCluster>, namespace: &str) -> bool {
        (cluster.valid()).is_some_and(|cluster| tenancy::trusts(cluster, namespace))
    }

    async fn look(&self, brokers: &Admin) -> Result<Seen, Error> {
        let user = found(brokers.user(self.broker_name()).await).doing("describe the user")?;
        Ok(Seen { user, intent: None })
    }

    async fn prepare(
        &self,
        seen: &mut Seen,
        around: Surroundings<'_>,
    ) -> Result<Option<Summary>, Error> {
        let Some(cluster) = around.cluster.valid() else {
            let cause = Cause::new("ClusterNotReady", "the BrokerCluster is unreadable");
            return Ok(Some(cause.reconciling()));
        };
        let features = found(around.brokers.features().await).doing("report the feature level")?;
        if features.is_none_or(|features| features.level < LEVEL) {
            let message = format!(
                "a User needs feature level {LEVEL}: upgrade the brokers, then set spec.featureLevel of the BrokerCluster"
            );
            return Ok(Some(Cause::new(NEEDS_LEVEL, message).stalled()));
        }
        match intend(self, cluster, seen.user.is_some(), &around).await {
            Ok(intent) => seen.intent = Some(intent),
            Err(Failure::Error(error)) => return Err(error),
            Err(Failure::Obstacle(Obstacle::Waiting(cause))) => {
                return Ok(Some(cause.reconciling()));
            }
            Err(Failure::Obstacle(Obstacle::Refused(refusal))) => {
                return Ok(Some(
                    Cause::new(refusal.reason, refusal.to_string()).stalled(),
                ));
            }
        }
        Ok(None)
    }

    fn gap(&self, seen: &Seen, _: &Facts) -> Gap {
        let (Some(observed), Some(intent)) = (&seen.user, &seen.intent) else {
            return Gap {
                is_absent: seen.user.is_none(),
                ..Gap::default()
            };
        };
        Gap {
            is_absent: false,
            changes: change::differences(observed, &intent.grants, &intent.held, &intent.next),
            refusals: intent.refusals(),
            has_new_input: intent.unwritten.is_some(),
        }
    }

    async fn apply(&self, brokers: &Admin, seen: &mut Seen, _: &Facts) -> Result<Applied, Error> {
        let intent = seen
            .intent
            .as_mut()
            .ok_or(Error::Incomplete("credentials"))?;
        let is_rotation = intent.next.password_text() != intent.held.password_text();
        if is_rotation {
            // A password that cannot be published must not reach the brokers.
            intent.write_secret(true).await?;
        }
        // New credentials are no reason to end drift that is only to be reported.
        let keeps_drift = self.policies().drift == DriftPolicy::Report
            && self.history().applied_generation == self.metadata.generation;
        let drifted = seen.user.as_ref().filter(|_| keeps_drift);
        let change = Change {
            user: self,
            observed: seen.user.as_ref(),
            grants: drifted.map_or(&intent.grants, |user| &user.grants),
            published: intent.held.password_text(),
            password: intent.next.password_text(),
        };
        let put = change.send(brokers).await.doing("set the user")?;
        intent.write_secret(false).await?;

        let mut notes = Vec::new();
        if seen.user.is_some() && is_rotation {
            notes.push(Note::normal(
                "PasswordChanged",
                "the user's password has changed",
            ));
        } else if put.outcome == Outcome::Altered {
            notes.push(Note::normal(
                "Altered",
                "the user was changed to match the resource",
            ));
        }
        if intent.next.identity.is_some() && intent.next.identity != intent.held.identity {
            notes.push(Note::normal(
                "CertificateIssued",
                "the Secret has a new client certificate",
            ));
        }
        intent.has_secret |= intent.unwritten.take().is_some();
        intent.held = intent.next.clone();
        seen.user = Some(put.object);
        Ok(Applied {
            notes,
            refusals: intent.refusals(),
            is_partial: intent.obstacle.is_some(),
        })
    }

    fn report(&self, seen: &Seen, _: bool) -> Report<UserStatus> {
        report::of(self, seen)
    }

    /// The garbage collector deletes the Secret.
    async fn remove(&self, brokers: &Admin, _: OnlyIf) -> Result<Removal, Error> {
        Removal::of(brokers.delete_user(self.broker_name()).await)
    }
}

async fn intend(
    user: &User,
    cluster: &BrokerCluster,
    exists: bool,
    around: &Surroundings<'_>,
) -> Result<Intent, Failure> {
    let refused = |refusal| Failure::Obstacle(Obstacle::Refused(refusal));
    tenancy::check(user, cluster, exists && !around.manages).map_err(refused)?;
    let grants = plan::user::grants(user).map_err(refused)?;
    let client = around.client;
    let sources = Sources {
        client,
        user,
        cluster,
    };
    let stored = sources.own_secret().await?;
    let held = secret::held(user, stored.as_ref(), exists).map_err(refused)?;
    let mut intent = Intent {
        grants,
        has_secret: stored.is_some(),
        next: held.clone(),
        held,
        unwritten: None,
        obstacle: None,
        warning: report::unenforced(user, cluster),
        secrets: Api::namespaced(client.clone(), &user.namespace().unwrap_or_default()),
    };
    if !user.spec.authentication.has_password() {
        intent.next.password = None;
    }
    // A request without a password would remove the one that the user has.
    let knows_password = intent.next.password.is_some() == user.spec.authentication.has_password();
    match sources
        .next(&intent.held, Timestamp::now().as_second())
        .await
    {
        Ok((next, endpoints)) => {
            let wanted = secret::wanted(user, stored.as_ref(), &next, &endpoints);
            intent.unwritten = Some(wanted).filter(|wanted| Some(wanted) != stored.as_ref());
            intent.next = next;
        }
        Err(Failure::Obstacle(obstacle)) if exists && around.manages && knows_password => {
            intent.obstacle = Some(obstacle);
        }
        Err(failure) => return Err(failure),
    }
    Ok(intent)
}

impl Intent {
    fn refusals(&self) -> Vec<Refusal> {
        match &self.obstacle {
            Some(Obstacle::Refused(refusal)) => vec![refusal.clone()],
            Some(Obstacle::Waiting(_)) | None => Vec::new(),
        }
    }

    /// Fails with a conflict if the Secret was created or changed since it was read.
    async fn write_secret(&self, dry_run: bool) -> Result<(), Error> {
        let Some(secret) = &self.unwritten else {
            return Ok(());
        };
        let params = PostParams {
            dry_run,
            field_manager: Some(MANAGER.to_owned()),
        };
        let written = if self.has_secret {
            self.secrets
                .replace(&secret.name_any(), &params, secret)
                .await
        } else {
            self.secrets.create(&params, secret).await
        };
        written.doing("write the user's Secret").map(drop)
    }
}
