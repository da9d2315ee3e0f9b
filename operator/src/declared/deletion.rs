//! The reconcile of a resource that is being deleted.

use std::time::Duration;

use api::admin::OwnedKind;
use api::client::Admin;
use crds::broker_cluster::BrokerCluster;
use crds::condition::{PAUSE, PAUSED, STALLED, Summary};
use crds::deletion::DeletionPolicy;
use kube::{Resource, ResourceExt};

use super::conditions::is_annotated;
use super::confinement::judge_uses;
use super::guard::{CONFIRM, HELD};
use super::ownership::Claim;
use super::reach::is_standby;
use super::reconcile::Outcome;
use super::terminating::is_terminating;
use super::{Cause, Declared, Declarer, OnlyIf, Removal, is_paused, keeps_objects, name_of};
use crate::desk::Note;
use crate::directory::allows;
use crate::error::Error;
use crate::finalizer::{self, FORCE};
use crate::parsed::Parsed;
use crate::tenancy::Effect;

/// Wait before an object that is in use is tried again.
const IN_USE_INTERVAL: Duration = Duration::from_secs(15);

enum Verdict {
    /// The resource may go. The text says why its object stays against its policy.
    Release(Option<String>),
    Stay(Summary, Option<Duration>),
}

impl<K: Declared> Declarer<K> {
    pub(super) async fn clean_up(
        &self,
        parsed: &Parsed<K>,
        object: &K,
    ) -> Result<Option<Duration>, Error> {
        if !finalizer::is_set(object) {
            return Ok(None);
        }
        match self.verdict(parsed, object).await {
            Ok(Verdict::Release(retained)) => {
                if let Some(why) = retained {
                    let message = format!("the {} stays in the brokers: {why}", K::NOUN);
                    let note = Note::warning("Retained", message);
                    self.desk.publish_once(object, note).await;
                }
                self.set_finalizer(parsed, object, false).await?;
                Ok(None)
            }
            Ok(Verdict::Stay(summary, again)) => {
                let outcome = self.observed(object, summary).await;
                self.conclude(object, outcome).await?;
                Ok(again)
            }
            Err(error) => {
                let message = format!(
                    "{}; annotate it with {FORCE}=true to let it go and leave the brokers alone",
                    error.chain(),
                );
                let summary = match error {
                    Error::Stalled { reason, .. } => Cause::new(reason, message).stalled(),
                    _ => Cause::new("DeletionBlocked", message).reconciling(),
                };
                let outcome = Outcome::unobserved(object, summary);
                self.conclude(object, outcome).await?;
                Err(error)
            }
        }
    }

    async fn verdict(&self, parsed: &Parsed<K>, object: &K) -> Result<Verdict, Error> {
        let retained = |why: &str| Ok(Verdict::Release(Some(why.to_owned())));
        let (namespace, name) = object.cluster();
        // A cluster that is gone or going takes what it holds with it.
        let cluster = self.desk.directory.cluster(namespace, name);
        let cluster = cluster.filter(|c| c.meta().deletion_timestamp.is_none());
        let deletes = object.deletion() != DeletionPolicy::Retain && !is_annotated(object, FORCE);
        let Some(cluster) = cluster.filter(|_| deletes) else {
            return Ok(Verdict::Release(None));
        };
        // The cluster's own deletion may come later. Its last points would then lack the object.
        if Box::pin(is_terminating(&self.desk.client, namespace)).await? {
            return Ok(Verdict::Release(None));
        }
        // A user that stayed would have its access again when the cluster opens.
        let is_pending = |cluster: &&BrokerCluster| K::GRANTS_ACCESS && !is_standby(cluster);
        let settled = cluster.valid().filter(|cluster| !is_pending(cluster));
        if let Some(why) = settled.and_then(keeps_objects) {
            return retained(why);
        }
        let is_allowed = allows(&cluster, &name_of(object).0);
        if !K::GRANTS_ACCESS && !is_allowed {
            return retained("its cluster does not allow this namespace");
        }
        if !K::GRANTS_ACCESS && !self.rivals(object, &cluster).is_empty() {
            return retained("another resource declares it");
        }
        let mut conditions = parsed.conditions().iter();
        if self.is_guarded(object) && conditions.any(|c| c.type_ == STALLED && c.reason == HELD) {
            return Ok(self.held());
        }
        if is_paused(object) {
            let message = format!(
                "remove the annotation {PAUSE} to delete the {}, or annotate with {FORCE}=true to keep it",
                K::NOUN
            );
            return Ok(Verdict::Stay(
                Cause::new(PAUSED, message).reconciling(),
                None,
            ));
        }
        let brokers = self.desk.directory.admin(namespace, name)?;
        let (claim, mut record) = self.claim(object, &cluster, &brokers).await?;
        match claim {
            Claim::Held { .. } => {}
            Claim::Free | Claim::Inherited if is_allowed && object.history().origin.is_some() => {}
            Claim::Free | Claim::Inherited => return retained("this resource never managed it"),
            Claim::Pending(_) | Claim::Refused(_) => return retained("it has another owner"),
        }
        // Deleting a user or a contract only ends its effect on others.
        if !K::GRANTS_ACCESS && K::OWNED != OwnedKind::Contract {
            let mut uses = object.uses();
            uses.retain(|one| matches!(one.effect, Effect::Declares | Effect::Changes));
            let found = judge_uses(uses, &name_of(object).0, &cluster, &brokers).await?;
            if let Some(refusal) = found.refusals.first() {
                return retained(&refusal.message);
            }
        }
        match self.remove(object, &cluster, &brokers).await? {
            None => Ok(self.held()),
            Some(Removal::InUse(why)) => {
                let message = format!(
                    "{why}; spec.deletionPolicy is {:?}, so the resource waits; set it to Retain to keep the {}",
                    object.deletion(),
                    K::NOUN
                );
                let summary = Cause::new("InUse", message).reconciling();
                Ok(Verdict::Stay(summary, Some(IN_USE_INTERVAL)))
            }
            Some(Removal::Done) => {
                let (kind, (namespace, name)) = (K::NOUN, name_of(object));
                tracing::info!(step = "Delete", kind, namespace, name, "step taken");
                record.give_up(&brokers).await?;
                Ok(Verdict::Release(None))
            }
        }
    }

    /// `None` if the guard holds the deletion.
    async fn remove(
        &self,
        object: &K,
        cluster: &Parsed<BrokerCluster>,
        brokers: &Admin,
    ) -> Result<Option<Removal>, Error> {
        let only_if = OnlyIf {
            empty: object.deletion() == DeletionPolicy::DeleteIfEmpty,
            unused: object.deletion() == DeletionPolicy::DeleteIfUnused,
        };
        if self.is_guarded(object) {
            // An empty object does not count. One whose contents are unknown does.
            let if_empty = OnlyIf {
                empty: true,
                ..only_if
            };
            if let Ok(Removal::Done) = object.remove(brokers, if_empty).await {
                return Ok(Some(Removal::Done));
            }
            // Brokers that do not answer are no reason to use up the limit.
            object.look(brokers).await?;
            let uid = object.uid().ok_or(Error::Incomplete("uid"))?;
            let uid = match super::confinement::tenant_of(object, cluster) {
                Some(tenant) => format!("{}_{uid}", tenant.namespace),
                None => uid,
            };
            let removal = object.remove(brokers, only_if);
            return self.installation.guard.admit(cluster, &uid, removal).await;
        }
        object.remove(brokers, only_if).await.map(Some)
    }

    fn is_guarded(&self, object: &K) -> bool {
        self.installation.guard.is_on()
            && !matches!(
                K::OWNED,
                OwnedKind::Exchange | OwnedKind::User | OwnedKind::Schema | OwnedKind::Contract
            )
            && object.deletion() != DeletionPolicy::DeleteIfEmpty
            && !is_annotated(object, CONFIRM)
    }

    fn held(&self) -> Verdict {
        Verdict::Stay(self.installation.guard.hold(K::NOUN).stalled(), None)
    }

    /// The object's present state, if the brokers answer.
    async fn observed(&self, object: &K, summary: Summary) -> Outcome<K::Status> {
        let (namespace, name) = object.cluster();
        if let Ok(brokers) = self.desk.directory.admin(namespace, name)
            && let Ok(seen) = object.look(&brokers).await
        {
            return Outcome::of(object.report(&seen, false), Some(summary));
        }
        Outcome::unobserved(object, summary)
    }
}
