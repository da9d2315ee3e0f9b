//! The reconcile of a declared resource, and the writes to the resource itself.

use std::sync::Arc;
use std::time::Duration;

use api::client::Admin;
use crds::broker_cluster::BrokerCluster;
use crds::condition::{DRIFTED, Finding, Summary};
use crds::deletion::Origin;

use super::cache::Cache;
use super::claim::Record;
use super::confinement::{judge_uses, tenant_of};
use super::mandate::{Mandate, Standing, mandate, refused};
use super::ownership::Claim;
use super::reach::{Reached, Unreached, reach};
use super::{
    Cause, Claimants, Declared, Health, History, Installation, Report, Surroundings, conditions,
    is_paused, manifest, name_of,
};
use crate::controller::Reconciler;
use crate::desk::{Desk, Note};
use crate::directory::Name;
use crate::error::{API_SERVER_REFUSED, Error};
use crate::finalizer;
use crate::parsed::{Invalid, Parsed};
use crate::plan::Facts;
use crate::plan::{NEEDS_LEVEL, is_refusal, needs_level};
use crate::status::Kind;

/// Wait before a resource that is stalled by the brokers' state is looked at again.
const STALLED: Duration = Duration::from_secs(60);
/// Wait after a change in the brokers. If a client undoes the change at once, the drift detection
/// sees the same state before and after.
const CONFIRM: Duration = Duration::from_secs(5);
/// Wait for a cluster that is not there or not up; the drift detection usually comes first.
const CLUSTER: Duration = Duration::from_secs(15);

/// What a reconcile writes into the status.
pub(super) struct Outcome<S> {
    status: S,
    summary: Summary,
    health: Health,
    findings: Vec<Finding>,
    again: Option<Duration>,
}

impl<S> Outcome<S> {
    /// `summary` takes the place of the report's own.
    pub(super) fn of(report: Report<S>, summary: Option<Summary>) -> Self {
        let summary = summary.unwrap_or_else(|| match report.ready {
            Ok(Cause { reason, message }) => Summary::Ready { reason, message },
            Err(cause) => cause.reconciling(),
        });
        Self {
            status: report.status,
            summary,
            health: report.health,
            findings: report.findings,
            again: report.again,
        }
    }

    /// Keeps the status as it is.
    pub(super) fn unobserved<K: Kind<Status = S>>(object: &K, summary: Summary) -> Self
    where
        S: Clone + Default,
    {
        Self {
            status: object.status().cloned().unwrap_or_default(),
            summary,
            health: Health::unknown(),
            findings: Vec::new(),
            again: Some(CLUSTER),
        }
    }
}

/// Makes the count of a tenant's objects and the creation of more a single step. Several kinds add to one quota.
static QUOTA_TURN: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());

/// The reconcile of kind `K`.
pub(crate) struct Declarer<K: Declared> {
    pub(super) desk: Desk,
    pub(super) claimants: Claimants<K>,
    pub(super) installation: Arc<Installation>,
    cache: Cache,
}

impl<K: Declared> Reconciler for Declarer<K> {
    type Kind = K;

    async fn reconcile(&self, cached: Arc<Parsed<K>>) -> Result<Option<Duration>, Error> {
        let parsed = match self.cache.current(&self.desk.client, &cached).await {
            Ok(Some(parsed)) => parsed,
            Ok(None) => return Ok(None),
            Err(error) => {
                // No condition: a status written from the cache could undo a newer one.
                if error.answer().is_some() {
                    let note = Note::warning(API_SERVER_REFUSED, error.chain());
                    self.desk.publish(&*cached, note).await;
                }
                return Err(error);
            }
        };
        let outcome = match &*parsed {
            Parsed::Invalid(invalid) => self.unreadable(&parsed, invalid).await,
            Parsed::Valid(object) if object.meta().deletion_timestamp.is_some() => {
                Box::pin(self.clean_up(&parsed, object)).await
            }
            Parsed::Valid(object) => Box::pin(self.declare(&parsed, object)).await,
        };
        if outcome.is_err() {
            // A write that failed may still have happened.
            self.forget(&name_of(&*parsed));
        }
        outcome
    }

    fn forget(&self, name: &Name) {
        self.cache.forget(name);
    }
}

impl<K: Declared> Declarer<K> {
    pub(crate) fn new(
        desk: Desk,
        claimants: Claimants<K>,
        installation: Arc<Installation>,
    ) -> Self {
        Self {
            desk,
            claimants,
            installation,
            cache: Cache::default(),
        }
    }

    async fn declare(&self, parsed: &Parsed<K>, object: &K) -> Result<Option<Duration>, Error> {
        self.set_finalizer(parsed, object, object.needs_finalizer())
            .await?;
        let (outcome, failure) = match self.reach(object) {
            Err(outcome) => (*outcome, None),
            Ok((cluster, brokers)) => {
                match Box::pin(self.confine(object, &cluster, &brokers)).await {
                    Ok(outcome) => (outcome, None),
                    Err(Error::Brokers { source, .. }) if is_refusal(&source) => {
                        let reason = if needs_level(&source) {
                            NEEDS_LEVEL
                        } else {
                            "Refused"
                        };
                        let summary = Cause::new(reason, source.to_string()).stalled();
                        (Outcome::unobserved(object, summary), None)
                    }
                    Err(error) => (Outcome::unobserved(object, error.summary()), Some(error)),
                }
            }
        };
        let again = match outcome.summary {
            Summary::Stalled { .. } => Some(STALLED),
            _ => outcome.again,
        };
        self.conclude(object, outcome).await?;
        let again = again
            .into_iter()
            .chain(self.cache.until_confirmation(object));
        failure.map_or_else(|| Ok(again.min()), Err)
    }

    /// The resource's cluster and its brokers, or the reason why it cannot use them.
    fn reach(&self, object: &K) -> Result<Reached, Box<Outcome<K::Status>>> {
        let (directory, (own, _)) = (&self.desk.directory, name_of(object));
        reach(directory, &self.installation, object.cluster(), &own).map_err(|unreached| {
            let Unreached { summary, health } = *unreached;
            Box::new(Outcome {
                health,
                ..Outcome::unobserved(object, summary)
            })
        })
    }

    /// Converges as far as the limits of the resource's namespace allow.
    async fn confine(
        &self,
        object: &K,
        cluster: &Parsed<BrokerCluster>,
        brokers: &Admin,
    ) -> Result<Outcome<K::Status>, Error> {
        let (namespace, _) = name_of(object);
        if K::AFFECTS_OTHERS
            && cluster
                .valid()
                .is_some_and(|cluster| !cluster.trusts_namespace(&namespace))
            && let (Claim::Held { .. }, _) = self.claim(object, cluster, brokers).await?
        {
            let around = Surroundings {
                client: &self.desk.client,
                cluster,
                brokers,
                manages: true,
            };
            Box::pin(object.revoke(&namespace, around)).await?;
        }
        let found = judge_uses(object.uses(), &namespace, cluster, brokers).await?;
        let bounded = tenant_of(object, cluster).and_then(|tenant| object.bounded(tenant));
        let object = bounded.as_ref().unwrap_or(object);
        let Some(cause) = refused(&found.refusals) else {
            let mut outcome = Box::pin(self.converge(object, cluster, brokers)).await?;
            let again = outcome.again.into_iter();
            outcome.again = again.chain(found.may_change.then_some(STALLED)).min();
            return Ok(outcome);
        };
        let (history, rest) = (object.history(), object.without(&found.uses));
        let Some(rest) = rest.filter(|_| history.origin.is_some()) else {
            return Ok(Outcome::unobserved(object, cause.stalled()));
        };
        let mut outcome = Box::pin(self.converge(&rest, cluster, brokers)).await?;
        outcome.summary = cause.stalled();
        let history = History {
            applied_generation: None,
            ..history
        };
        K::set_history(&mut outcome.status, history);
        Ok(outcome)
    }

    async fn converge(
        &self,
        object: &K,
        cluster: &Parsed<BrokerCluster>,
        brokers: &Admin,
    ) -> Result<Outcome<K::Status>, Error> {
        let (claim, mut record) = self.claim(object, cluster, brokers).await?;
        if !matches!(claim, Claim::Held { .. }) {
            self.cache.set_recorded(object, None);
        }
        let history = object.history();
        let refused_name = || {
            refused(
                cluster
                    .valid()
                    .and_then(|of| object.refuse_name(of))
                    .as_slice(),
            )
        };
        let claim = match claim {
            Claim::Pending(_) | Claim::Refused(_) => refused_name().map_or(claim, Claim::Refused),
            claim => claim,
        };
        let recorded_origin = match claim {
            Claim::Held { created: true } => Some(Origin::Created),
            Claim::Held { created: false } | Claim::Inherited => Some(Origin::Adopted),
            Claim::Free => None,
            Claim::Pending(cause) => return Ok(Outcome::unobserved(object, cause.reconciling())),
            Claim::Refused(cause) => {
                // Should it get the object later, it adopts what another resource has managed.
                let mut outcome = Outcome::unobserved(object, cause.stalled());
                K::set_history(&mut outcome.status, History::default());
                return Ok(outcome);
            }
        };
        let origin = history.origin.or(recorded_origin);
        let replicas = cluster.valid().map(|cluster| cluster.spec.replicas);
        let facts = Facts {
            brokers: replicas.map_or(usize::MAX, |n| usize::try_from(n).unwrap_or_default()),
        };
        let mut seen = object.look(brokers).await?;
        let around = Surroundings {
            client: &self.desk.client,
            cluster,
            brokers,
            manages: origin.is_some(),
        };
        if let Some(summary) = object.prepare(&mut seen, around).await? {
            return Ok(Outcome {
                again: Some(K::PREPARE_INTERVAL),
                ..Outcome::unobserved(object, summary)
            });
        }
        let found = judge_uses(K::seen_uses(&seen), &name_of(object).0, cluster, brokers).await?;
        if let Some(cause) = refused(&found.refusals) {
            return Ok(Outcome::unobserved(object, cause.stalled()));
        }
        let gap = object.gap(&seen, &facts);
        let standing = Standing {
            is_paused: is_paused(object),
            manages: origin.is_some(),
            is_applied: history.applied_generation == object.meta().generation
                && !gap.has_new_input,
        };
        let stalled = refused(&gap.refusals).map(Cause::stalled);
        let (summary, drift) = match mandate(standing, object.policies(), &gap, K::NOUN) {
            Mandate::Apply => {
                let mut _turn = None;
                if let Some(tenant) = tenant_of(object, cluster).filter(|t| t.quotas.is_some()) {
                    _turn = Some(QUOTA_TURN.lock().await);
                    let demands = object.demands(&seen, tenant, around).await?;
                    let over: Vec<_> = demands.iter().filter_map(|d| d.refusal(tenant)).collect();
                    if let Some(cause) = refused(&over) {
                        return Ok(Outcome::of(
                            object.report(&seen, false),
                            Some(cause.stalled()),
                        ));
                    }
                }
                let origin = if gap.is_absent {
                    Origin::Created
                } else {
                    origin.unwrap_or(Origin::Adopted)
                };
                if !record.take(brokers, origin == Origin::Created).await? {
                    let cause = Cause::new("Retrying", "the ownership record has just changed");
                    return Ok(Outcome {
                        again: Some(CONFIRM),
                        ..Outcome::unobserved(object, cause.reconciling())
                    });
                }
                let change = Change {
                    seen,
                    facts,
                    origin,
                    creates: gap.is_absent,
                };
                return self.apply(object, brokers, &mut record, change).await;
            }
            Mandate::Observe => (stalled, None),
            Mandate::Wait(cause) => (Some(cause.reconciling()), None),
            Mandate::Refuse(cause) => (Some(cause.stalled()), None),
            Mandate::ReportDrift(differences) if gap.is_absent => {
                let message = format!(
                    "{differences}; it is created again when the resource is not paused, after an edit of the spec \
                     or with spec.driftPolicy Correct"
                );
                let summary = Cause::new("Missing", message).stalled();
                (Some(summary), Some(differences))
            }
            Mandate::ReportDrift(differences) => (stalled, Some(differences)),
        };
        let mut outcome = Outcome::of(object.report(&seen, false), summary);
        let drifted = drift.map(|differences| Finding::warning(DRIFTED, differences));
        outcome.findings.extend(drifted);
        Ok(outcome)
    }

    async fn apply(
        &self,
        object: &K,
        brokers: &Admin,
        record: &mut Record,
        mut change: Change<K::Seen>,
    ) -> Result<Outcome<K::Status>, Error> {
        let before = object.history();
        let applied = object.apply(brokers, &mut change.seen, &change.facts).await;
        if let Err(Error::Brokers { source, .. }) = &applied
            && is_refusal(source)
            && change.creates
            && before.origin.is_none()
        {
            // The record must not call this resource the creator of an object that a client makes later.
            record.give_up(brokers).await?;
        }
        let applied = applied?;
        if applied.is_still_absent {
            if before.origin.is_none() {
                record.give_up(brokers).await?;
            }
            return Ok(Outcome::of(
                object.report(&change.seen, true),
                refused(&applied.refusals).map(Cause::stalled),
            ));
        }
        let has_changed = change.creates || !applied.notes.is_empty();
        if change.creates {
            let (kind, (namespace, name)) = (K::NOUN, name_of(object));
            tracing::info!(step = "Create", kind, namespace, name, "step taken");
            let note = match (before.origin, object.identity().1) {
                (Some(_), name) if K::GRANTS_ACCESS => Note::warning(
                    "Recreated",
                    format!("{kind} {name} was gone and has its access again"),
                ),
                (origin, name) => Note::made(kind, name, origin.is_some()),
            };
            self.desk.publish_once(object, note).await;
        }
        for note in applied.notes {
            self.desk.publish_once(object, note).await;
        }
        let stalled = refused(&applied.refusals).map(Cause::stalled);
        let mut outcome = Outcome::of(object.report(&change.seen, true), stalled);
        let history = History {
            origin: Some(change.origin),
            applied_generation: if applied.is_partial || !applied.refusals.is_empty() {
                before.applied_generation
            } else {
                object.meta().generation
            },
        };
        K::set_history(&mut outcome.status, history);
        if let Summary::Ready { message, .. } = &mut outcome.summary
            && !record.is_kept
        {
            message.push_str("; recording its owner needs feature level 9");
        }
        if has_changed {
            self.cache.confirm_after(object, CONFIRM);
        }
        if record.is_kept && !self.cache.is_recorded(object) {
            self.record_manifest(object, brokers).await;
        }
        Ok(outcome)
    }

    /// A failure does not fail the reconcile, whose status must record what has been applied.
    async fn record_manifest(&self, object: &K, brokers: &Admin) {
        match Box::pin(manifest::record(&self.desk.client, object, brokers)).await {
            Ok(()) => self.cache.set_recorded(object, object.meta().generation),
            Err(error) => {
                let (error, (namespace, name)) = (error.chain(), name_of(object));
                tracing::warn!(namespace, name, error, "the manifest is not recorded yet");
                self.cache.confirm_after(object, CONFIRM);
            }
        }
    }

    /// The deletion policy of an unreadable resource is unknown, so deleting it deletes no data.
    async fn unreadable(
        &self,
        parsed: &Parsed<K>,
        invalid: &Invalid,
    ) -> Result<Option<Duration>, Error> {
        self.forget(&name_of(parsed));
        if invalid.metadata.deletion_timestamp.is_none() {
            self.desk.refuse_invalid::<K>(invalid).await?;
        } else if finalizer::is_set(parsed) {
            finalizer::set(&self.desk.client, parsed, false).await?;
            let message =
                "the resource was unreadable, so its object in the brokers is not deleted";
            let note = Note::warning("Retained", message);
            self.desk.publish(parsed, note).await;
        }
        Ok(None)
    }

    pub(super) async fn set_finalizer(
        &self,
        parsed: &Parsed<K>,
        object: &K,
        wanted: bool,
    ) -> Result<(), Error> {
        match finalizer::set(&self.desk.client, parsed, wanted).await {
            Ok(version) => self.cache.remember(object, version),
            Err(error) => {
                if !error.is_conflict() {
                    let outcome = Outcome::unobserved(object, error.summary());
                    self.conclude(object, outcome).await?;
                }
                return Err(error);
            }
        }
        Ok(())
    }

    pub(super) async fn conclude(
        &self,
        object: &K,
        outcome: Outcome<K::Status>,
    ) -> Result<(), Error> {
        let Outcome {
            status,
            summary,
            mut health,
            findings,
            ..
        } = outcome;
        let (namespace, cluster) = object.cluster();
        if self.desk.directory.lacks_controller(namespace, cluster) {
            health = health.without_controller();
        }
        let findings = conditions::findings(object, &summary, &health, findings);
        let written = self.desk.write(object, status, &summary, findings).await;
        self.cache.remember(object, written?);
        Ok(())
    }
}

/// A change that the resource may make.
struct Change<S> {
    seen: S,
    facts: Facts,
    /// The origin once the change is made.
    origin: Origin,
    creates: bool,
}
