//! Resources that live inside the brokers: topics, queues, exchanges, groups. One reconcile for all;
//! each kind adds how it is declared and removed.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use api::client::Admin;
use crds::condition::{Finding, Summary};
use crds::deletion::{DeletionPolicy, Origin};
use kube::api::ObjectMeta;
use kube::runtime::reflector::Store;
use kube::{Resource, ResourceExt};

use crate::controller::Reconciler;
use crate::desk::{Desk, Note};
use crate::error::{API_SERVER_REFUSED, Doing, Error};
use crate::finalizer;
use crate::parsed::{Invalid, Parsed};
use crate::plan::Refusal;
use crate::status::{self, Kind};

#[cfg(test)]
mod tests;

/// Wait before a resource that is stalled by the brokers' state is looked at again.
const STALLED: Duration = Duration::from_secs(60);
/// Wait after a change in the brokers. If a client undoes the change at once, the drift detection
/// sees the same state before and after.
const CONFIRM: Duration = Duration::from_secs(5);
/// Wait for a cluster that is not there or not up; the drift detection usually comes first.
const CLUSTER: Duration = Duration::from_secs(15);

/// A kind that lives inside the brokers.
pub(crate) trait Declared: Kind {
    /// Name of its BrokerCluster, in the same namespace.
    fn cluster(&self) -> &str;

    /// Its name in the brokers, told apart from all others of its kind in that cluster.
    fn identity(&self) -> (&str, &str);

    /// The deletion policy that the resource states.
    fn policy(&self) -> Option<DeletionPolicy>;

    /// Whether the resource made what it stands for, once that is known.
    fn origin(&self) -> Option<Origin>;

    /// What deleting the resource does, as far as it is known now.
    fn deletion(&self) -> DeletionPolicy {
        DeletionPolicy::effective(self.policy(), self.origin())
    }

    /// Whether deleting may have something to delete: true also before anything was created.
    fn needs_finalizer(&self) -> bool {
        let undecided = self.policy().is_none() && self.origin().is_none();
        undecided || self.deletion() == DeletionPolicy::Delete
    }

    /// Looks, plans, takes the steps.
    fn declare(
        &self,
        brokers: &Admin,
    ) -> impl Future<Output = Result<Declaration<Self::Status>, Error>> + Send;

    /// Deletes it in the brokers; not being there is success.
    fn remove(
        &self,
        brokers: &Admin,
    ) -> impl Future<Output = Result<(), api::client::Error>> + Send;
}

/// What [`Declared`] asks of a resource where its kind has the fields `spec.clusterRef`,
/// `spec.deletionPolicy` and `status.origin`; the rest is its identity.
macro_rules! told_by_its_fields {
    (|$self:ident| $identity:expr) => {
        fn cluster(&self) -> &str {
            &self.spec.cluster_ref.name
        }

        fn identity(&$self) -> (&str, &str) {
            $identity
        }

        fn policy(&self) -> Option<crds::deletion::DeletionPolicy> {
            self.spec.deletion_policy
        }

        fn origin(&self) -> Option<crds::deletion::Origin> {
            self.status.as_ref().and_then(|s| s.origin)
        }
    };
}
pub(crate) use told_by_its_fields;

/// What a look found and the steps did.
pub(crate) struct Declaration<S> {
    pub(crate) status: S,
    pub(crate) summary: Summary,
    /// Conditions of the kind's own.
    pub(crate) findings: Vec<Finding>,
    pub(crate) notes: Vec<Note>,
    pub(crate) again: Option<Duration>,
}

impl<S> Declaration<S> {
    pub(crate) fn ready(status: S, message: String) -> Self {
        let summary = Summary::Ready {
            reason: "Declared",
            message,
        };
        Self {
            status,
            summary,
            findings: Vec::new(),
            notes: Vec::new(),
            again: None,
        }
    }

    pub(crate) fn refused(status: S, refusal: &Refusal) -> Self {
        let summary = Summary::Stalled {
            reason: refusal.reason.to_owned(),
            message: refusal.to_string(),
        };
        Self {
            status,
            summary,
            findings: Vec::new(),
            notes: Vec::new(),
            again: Some(STALLED),
        }
    }

    pub(crate) fn note(mut self, note: Note) -> Self {
        self.notes.push(note);
        self
    }
}

/// The reconcile of kind `K`.
pub(crate) struct Declarer<K: Declared> {
    desk: Desk,
    /// All of the kind, to see two that stand for the same thing.
    all: Store<Parsed<K>>,
}

impl<K: Declared> Declarer<K> {
    pub(crate) fn new(desk: Desk, all: Store<Parsed<K>>) -> Self {
        Self { desk, all }
    }
}

impl<K: Declared> Reconciler for Declarer<K> {
    type Kind = K;

    async fn reconcile(&self, cached: Arc<Parsed<K>>) -> Result<Option<Duration>, Error> {
        let parsed = match self.now(&cached).await {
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
        match &parsed {
            Parsed::Invalid(invalid) => self.unreadable(&parsed, invalid).await,
            Parsed::Valid(object) if object.meta().deletion_timestamp.is_some() => {
                self.clean_up(&parsed, object).await
            }
            Parsed::Valid(object) => {
                self.set_finalizer(&parsed, object, object.needs_finalizer())
                    .await?;
                self.declare(object).await
            }
        }
    }
}

impl<K: Declared> Declarer<K> {
    async fn declare(&self, object: &K) -> Result<Option<Duration>, Error> {
        if let Some(elder) = elder(&self.all, object) {
            return self.yield_to(object, &elder).await;
        }
        let namespace = object.namespace().ok_or(Error::Incomplete("namespace"))?;
        if self
            .desk
            .directory
            .cluster(&namespace, object.cluster())
            .is_none()
        {
            let message = format!(
                "there is no BrokerCluster {} in this namespace",
                object.cluster()
            );
            return self.wait(object, "ClusterNotFound", message).await;
        }
        let Ok(brokers) = self.desk.directory.admin(&namespace, object.cluster()) else {
            let message = format!("no broker of {} runs", object.cluster());
            return self.wait(object, "ClusterNotReady", message).await;
        };
        match object.declare(&brokers).await {
            Ok(declaration) => self.record(object, declaration).await,
            Err(e) => self.explain(object, e).await,
        }
    }

    /// The deletion policy of an unreadable resource is unknown, so deleting it deletes no data.
    async fn unreadable(
        &self,
        parsed: &Parsed<K>,
        invalid: &Invalid,
    ) -> Result<Option<Duration>, Error> {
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

    async fn set_finalizer(
        &self,
        parsed: &Parsed<K>,
        object: &K,
        wanted: bool,
    ) -> Result<(), Error> {
        let outcome = finalizer::set(&self.desk.client, parsed, wanted).await;
        if let Err(error) = &outcome
            && !error.is_conflict()
        {
            let status = object.status().cloned().unwrap_or_default();
            self.desk
                .conclude(object, status, &error.summary(), Vec::new())
                .await?;
        }
        outcome
    }

    /// The object as the API server has it. The cache may not know yet the status written a moment
    /// ago, in which case the topic that this resource created would look like one found there; or
    /// that the resource is gone, in which case its successor's topic would be deleted.
    async fn now(&self, cached: &Parsed<K>) -> Result<Option<Parsed<K>>, Error> {
        let object = status::namespaced::<K>(&self.desk.client, cached.meta())?
            .get_opt(&cached.name_any())
            .await
            .doing("read the resource")?;
        Ok(object.filter(|now| now.uid() == cached.uid()))
    }

    /// Two that declare the same thing would undo each other for ever: the older one counts.
    async fn yield_to(&self, object: &K, elder: &Parsed<K>) -> Result<Option<Duration>, Error> {
        let refusal = Refusal {
            field: "name",
            reason: "Conflict",
            message: format!(
                "{} {}, which is older, stands for the same in {}: delete one of the two",
                K::kind(&()),
                elder.name_any(),
                object.cluster()
            ),
        };
        let d = Declaration::refused(object.status().cloned().unwrap_or_default(), &refusal);
        self.desk
            .conclude(object, d.status, &d.summary, d.findings)
            .await?;
        Ok(d.again)
    }

    async fn record(
        &self,
        object: &K,
        d: Declaration<K::Status>,
    ) -> Result<Option<Duration>, Error> {
        let confirm = (!d.notes.is_empty()).then_some(CONFIRM);
        for note in d.notes {
            self.desk.publish(object, note).await;
        }
        self.desk
            .conclude(object, d.status, &d.summary, d.findings)
            .await?;
        Ok(d.again.into_iter().chain(confirm).min())
    }

    /// What the brokers refuse for good is the user's to mend; the rest is tried again.
    async fn explain(&self, object: &K, error: Error) -> Result<Option<Duration>, Error> {
        use api::admin::ErrorCode::{Conflict, Invalid};
        let status = object.status().cloned().unwrap_or_default();
        if let Error::Brokers { source, .. } = &error
            && matches!(source.code(), Some(Invalid | Conflict))
        {
            let summary = Summary::Stalled {
                reason: "Refused".to_owned(),
                message: source.to_string(),
            };
            self.desk
                .conclude(object, status, &summary, Vec::new())
                .await?;
            return Ok(Some(STALLED));
        }
        let summary = Summary::Reconciling {
            reason: "BrokersUnavailable",
            message: error.chain(),
        };
        self.desk
            .conclude(object, status, &summary, Vec::new())
            .await?;
        Err(error)
    }

    async fn wait(
        &self,
        object: &K,
        reason: &'static str,
        message: String,
    ) -> Result<Option<Duration>, Error> {
        let status = object.status().cloned().unwrap_or_default();
        let summary = Summary::Reconciling { reason, message };
        self.desk
            .conclude(object, status, &summary, Vec::new())
            .await?;
        Ok(Some(CLUSTER))
    }

    async fn clean_up(&self, parsed: &Parsed<K>, object: &K) -> Result<Option<Duration>, Error> {
        let namespace = object.namespace().ok_or(Error::Incomplete("namespace"))?;
        if self.has_to_remove(object, &namespace)
            && let Err(e) = self.remove(object, &namespace).await
        {
            return self.stay(object, e).await;
        }
        self.set_finalizer(parsed, object, false).await?;
        Ok(None)
    }

    fn has_to_remove(&self, object: &K, namespace: &str) -> bool {
        // A cluster that is gone or going takes what it holds with it.
        let cluster = self.desk.directory.cluster(namespace, object.cluster());
        let stays = cluster.is_some_and(|c| c.meta().deletion_timestamp.is_none());
        let forced = object.annotations().get(finalizer::FORCE);
        finalizer::is_set(object)
            && object.deletion() == DeletionPolicy::Delete
            && stays
            && forced.is_none_or(|v| v != "true")
            // Another resource stands for it from now on.
            && others(&self.all, object).next().is_none()
    }

    async fn remove(&self, object: &K, namespace: &str) -> Result<(), Error> {
        let brokers = self.desk.directory.admin(namespace, object.cluster())?;
        match object.remove(&brokers).await {
            Err(e) if !e.is_not_found() => return Err(e).doing("delete it"),
            _ => {}
        }
        let kind = K::kind(&());
        tracing::info!(kind = %kind, namespace, name = object.name_any(), "deleted in the brokers");
        Ok(())
    }

    /// Says why a resource that is deleted is still there, and how it goes all the same.
    async fn stay(&self, object: &K, error: Error) -> Result<Option<Duration>, Error> {
        if let Error::Brokers { source, .. } = &error
            && source.code() == Some(api::admin::ErrorCode::InUse)
        {
            return self.wait(object, "InUse", source.to_string()).await;
        }
        let message = format!(
            "{}; annotate it with {}=true to let it go and leave the brokers alone",
            error.chain(),
            finalizer::FORCE
        );
        self.wait(object, "DeletionBlocked", message).await?;
        Err(error)
    }
}

/// Other resources that stand for the same thing and stay.
fn others<K: Declared>(all: &Store<Parsed<K>>, object: &K) -> impl Iterator<Item = Arc<Parsed<K>>> {
    all.state()
        .into_iter()
        .filter(|o| o.namespace() == object.namespace() && o.uid() != object.uid())
        .filter(|o| target(o) == (object.cluster(), object.identity()))
        .filter(|o| o.meta().deletion_timestamp.is_none())
}

/// Cluster and identity. An unreadable resource keeps its claim to them.
fn target<K: Declared>(parsed: &Parsed<K>) -> (&str, (&str, &str)) {
    match parsed {
        Parsed::Valid(object) => (object.cluster(), object.identity()),
        Parsed::Invalid(invalid) => {
            let target = &invalid.target;
            let cluster = target.cluster_ref.as_ref().map_or("", |c| c.name.as_str());
            let name = target.name.as_deref().or(invalid.metadata.name.as_deref());
            (cluster, (target.vhost.as_str(), name.unwrap_or_default()))
        }
    }
}

/// One of them that was there before: by age, and by uid between those of one second.
fn elder<K: Declared>(all: &Store<Parsed<K>>, object: &K) -> Option<Arc<Parsed<K>>> {
    let age = |m: &ObjectMeta| (m.creation_timestamp.as_ref().map(|t| t.0), m.uid.clone());
    others(all, object).find(|o| age(o.meta()) < age(object.meta()))
}

/// Makes the virtual host of a queue or an exchange; `/` is always there.
pub(crate) async fn make_vhost(brokers: &Admin, vhost: &str) -> Result<(), Error> {
    if vhost == "/" {
        return Ok(());
    }
    brokers
        .put_vhost(vhost)
        .await
        .doing("create the virtual host")
}
