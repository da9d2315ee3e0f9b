//! `User` resources: a user in the brokers, and a Secret with its credentials.
//!
//! ```text
//! read Secrets -> next credentials -> send them to the brokers -> write the Secret
//! ```
//!
//! The brokers come first, so the Secret never shows a password that does not work yet. Local mode shares every step
//! but the Secrets.

use api::admin::{self, Outcome, OwnedKind};
use api::client::Admin;
use crds::broker_cluster::{BrokerCluster, Tenant};
use crds::cluster_ref::ClusterRef;
use crds::condition::Summary;
use crds::policy::{AdoptionPolicy, DriftPolicy};
use crds::user::{User, UserStatus};

use crate::declared::{
    Applied, Cause, Declared, Gap, History, OnlyIf, Policies, Removal, Report, Surroundings,
};
use crate::desk::Note;
use crate::error::{Doing, Error, found};
use crate::parsed::Parsed;
use crate::plan::{Facts, NEEDS_LEVEL, Refusal};
use crate::tenancy::quota::Demand;
use crate::tenancy::revocation;

pub mod change;
pub mod credentials;
pub mod entries;
mod intent;
mod report;
mod secret;
mod sources;
pub mod tenancy;
#[cfg(test)]
pub(crate) mod testing;
#[cfg(test)]
mod tests;

use change::Change;
use intent::Intent;
pub use report::summary;
pub use sources::no_certificates;
use sources::{Failure, Obstacle};

/// The feature level from which brokers store users with their ACLs.
pub const LEVEL: i16 = 9;

pub(crate) struct Seen {
    user: Option<admin::User>,
    /// `None` while the resource is being deleted.
    intent: Option<Intent>,
}

impl Declared for User {
    type Seen = Seen;
    const OWNED: OwnedKind = OwnedKind::User;
    const NOUN: &'static str = "user";
    const GRANTS_ACCESS: bool = true;
    const AFFECTS_OTHERS: bool = true;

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
        (cluster.valid()).is_some_and(|cluster| cluster.trusts_namespace(namespace))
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
        match Intent::of(self, cluster, seen.user.as_ref(), &around).await {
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

    fn refuse_name(&self, cluster: &BrokerCluster) -> Option<Refusal> {
        let refusal = tenancy::check(self, cluster, false).err();
        refusal.filter(|refusal| refusal.field == "name")
    }

    async fn revoke(&self, namespace: &str, around: Surroundings<'_>) -> Result<(), Error> {
        let (name, brokers) = (self.broker_name(), around.brokers);
        let Some(cluster) = around
            .cluster
            .valid()
            .filter(|cluster| cluster.tenant(namespace).is_some())
        else {
            return Ok(());
        };
        let Some(user) = self.look(brokers).await?.user else {
            return Ok(());
        };
        let (acls, change) = revocation::of_user(cluster, namespace, &user.grants);
        if !acls.is_empty() {
            let principal = format!("User:{name}");
            let bindings = Vec::from_iter(acls.into_iter().map(|acl| admin::AclBinding {
                principal: principal.clone(),
                acl,
            }));
            match brokers.delete_acls(&bindings).await {
                // Brokers without an authorizer refuse the request, and enforce no ACL.
                Err(error) if error.code() == Some(admin::ErrorCode::Conflict) => {}
                deleted => deleted.doing("revoke the user's ACLs")?,
            }
        }
        if change != admin::UserChange::default() {
            brokers
                .change_user(name, &change)
                .await
                .doing("revoke the user's rights")?;
        }
        Ok(())
    }

    async fn demands(
        &self,
        seen: &Seen,
        tenant: &Tenant,
        around: Surroundings<'_>,
    ) -> Result<Vec<Demand>, Error> {
        let limit = tenant.quotas.as_ref().and_then(|quotas| quotas.users);
        if seen.user.is_some() || limit.is_none() {
            return Ok(Vec::new());
        }
        let users = around.brokers.users().await.doing("list the users")?;
        let prefix = format!("{}.", tenant.namespace);
        Ok(vec![Demand {
            field: "name",
            quota: "users",
            limit,
            used: users
                .iter()
                .filter(|user| user.name.starts_with(&prefix))
                .count(),
            added: 1,
        }])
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
        if intent.is_refused {
            intent.write_secret(false).await?;
            intent.published();
            return Ok(intent.applied(Vec::new()));
        }
        let is_rotation = intent.next.password_text() != intent.held.password_text();
        if is_rotation {
            // A password that cannot be published must not reach the brokers.
            intent.write_secret(true).await?;
        }
        // New credentials are no reason to end drift that is only to be reported.
        let keeps_drift = self.policies().drift == DriftPolicy::Report
            && self.history().applied_generation == self.metadata.generation;
        let drifted = seen.user.as_ref().filter(|_| keeps_drift);
        let mut change = Change {
            user: self,
            observed: seen.user.as_ref(),
            grants: drifted.map_or(&intent.grants, |user| &user.grants),
            published: intent.held.password_text(),
            password: intent.next.password_text(),
        };
        let put = match (change.send(brokers).await, &seen.user) {
            // A right that the brokers refuse does not hold back the credentials.
            (Err(error), Some(observed)) => {
                let refusal = Refusal::by_brokers("permissions", error).doing("set the user")?;
                intent.obstacle = Some(Obstacle::Refused(refusal));
                change.grants = &observed.grants;
                change.send(brokers).await
            }
            (sent, _) => sent,
        };
        let put = put.doing("set the user")?;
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
        intent.published();
        seen.user = Some(put.object);
        Ok(intent.applied(notes))
    }

    fn report(&self, seen: &Seen, _: bool) -> Report<UserStatus> {
        report::of(self, seen)
    }

    /// The garbage collector deletes the Secret.
    async fn remove(&self, brokers: &Admin, _: OnlyIf) -> Result<Removal, Error> {
        Removal::of(brokers.delete_user(self.broker_name()).await)
    }
}
