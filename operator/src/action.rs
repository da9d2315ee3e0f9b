//! Resources that ask the brokers for an action: a `Backup`, a `Restore` and a `Link`. One reconcile serves these kinds.
//!
//! Unlike a [declared](crate::declared) object, the result has no owner. The status records what has happened and must
//! not be repeated, so each reconcile reads the resource from the API server.

use std::future::Future;
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use api::client::{self, Admin};
use crds::broker_cluster::BrokerCluster;
use crds::cluster_ref::ClusterRef;
use crds::condition::{Finding, PAUSE, PAUSED, Summary};
use kube::{Resource, ResourceExt};

use crate::controller::Reconciler;
use crate::declared::{Cause, Installation, Surroundings, is_paused, keeps_objects, reach};
use crate::desk::Desk;
use crate::error::{Doing, Error, found};
use crate::finalizer::{self, FORCE};
use crate::parsed::Parsed;
use crate::plan::{NEEDS_LEVEL, Refusal, is_refusal, needs_level};
use crate::status::{self, Kind};

/// Between two looks at an action that the brokers work on.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Between two looks for a cluster that cannot be used yet.
const CLUSTER_INTERVAL: Duration = Duration::from_secs(10);
/// Between two attempts of a refused action. A name may become free, and a time may enter the window.
const STALLED_INTERVAL: Duration = Duration::from_secs(30);

pub(crate) trait Action: Kind {
    /// The part of the brokers that the kind needs, as messages name it.
    const FEATURE: &'static str = "backup";
    /// The longest time between two looks, for a kind whose state changes by itself.
    const INTERVAL: Option<Duration> = None;

    fn cluster_ref(&self) -> &ClusterRef;

    /// Whether the status is final, so that the brokers are not asked again.
    fn is_settled(&self) -> bool {
        false
    }

    /// Whether deleting the resource calls [`Self::withdraw`].
    fn needs_finalizer(&self) -> bool;

    /// With false, deleting the resource leaves the brokers alone.
    fn may_withdraw(&self, _cluster: &BrokerCluster) -> bool {
        true
    }

    /// The time for which the status is recent enough. Each write of a status starts another reconcile.
    fn rest(&self) -> Option<Duration> {
        None
    }

    /// The status while the brokers do not tell the state.
    fn unobserved(&self) -> Self::Status {
        self.status().cloned().unwrap_or_default()
    }

    /// Starts the action, or looks at it. A paused resource only looks.
    fn advance(
        &self,
        around: Surroundings<'_>,
        installation: &Installation,
    ) -> impl Future<Output = Result<(Self::Status, Summary), Error>> + Send;

    fn withdraw(&self, brokers: &Admin) -> impl Future<Output = Result<(), client::Error>> + Send;

    /// Namespace and name of its BrokerCluster.
    fn cluster(&self) -> (&str, &str) {
        let own = self.meta().namespace.as_deref().unwrap_or_default();
        let cluster = self.cluster_ref();
        (cluster.namespace_or(own), &cluster.name)
    }
}

/// The reconcile of kind `K`.
pub(crate) struct Actor<K> {
    desk: Desk,
    installation: Arc<Installation>,
    kind: PhantomData<K>,
}

impl<K: Action> Reconciler for Actor<K> {
    type Kind = K;

    async fn reconcile(&self, cached: Arc<Parsed<K>>) -> Result<Option<Duration>, Error> {
        let client = &self.desk.client;
        let is_idle = !finalizer::is_set(&*cached) && cached.valid().is_some_and(K::is_settled);
        if is_idle {
            return Ok(None);
        }
        let api = status::namespaced::<K>(client, cached.meta())?;
        let live = api.get_opt(&cached.name_any()).await;
        let Some(parsed) = live.doing("read the resource")? else {
            return Ok(None);
        };
        let is_deleted = parsed.meta().deletion_timestamp.is_some();
        match &parsed {
            Parsed::Invalid(_) if is_deleted => {
                finalizer::set(client, &parsed, false).await?;
                Ok(None)
            }
            Parsed::Invalid(invalid) => self.desk.refuse_invalid::<K>(invalid).await.map(|()| None),
            Parsed::Valid(object) if is_deleted => Box::pin(self.clean_up(&parsed, object)).await,
            Parsed::Valid(object) => {
                finalizer::set(client, &parsed, object.needs_finalizer()).await?;
                Box::pin(self.act(object)).await
            }
        }
    }
}

impl<K: Action> Actor<K> {
    pub(crate) fn new(desk: Desk, installation: Arc<Installation>) -> Self {
        Self {
            desk,
            installation,
            kind: PhantomData,
        }
    }

    async fn act(&self, object: &K) -> Result<Option<Duration>, Error> {
        if object.is_settled() {
            return Ok(None);
        }
        if let Some(rest) = object.rest() {
            return Ok(Some(rest));
        }
        let (directory, own) = (&self.desk.directory, object.namespace().unwrap_or_default());
        let (cluster, brokers) = match reach(directory, &self.installation, object.cluster(), &own)
        {
            Ok(reached) => reached,
            Err(unreached) => {
                self.tell(object, unreached.summary).await?;
                return Ok(Some(CLUSTER_INTERVAL));
            }
        };
        let around = Surroundings {
            client: &self.desk.client,
            cluster: &cluster,
            brokers: &brokers,
            manages: false,
        };
        match Box::pin(object.advance(around, &self.installation)).await {
            Ok((status, summary)) => self.conclude(object, status, summary).await,
            Err(error) => match refusal::<K>(&error) {
                Some(summary) => self.tell(object, summary).await,
                None => self.tell(object, error.summary()).await.and(Err(error)),
            },
        }
    }

    async fn clean_up(&self, parsed: &Parsed<K>, object: &K) -> Result<Option<Duration>, Error> {
        let (namespace, name) = object.cluster();
        // A cluster that is being deleted keeps its named backups in the store, and its jobs end with it.
        let cluster = self.desk.directory.cluster(namespace, name);
        let has_cluster = cluster.is_some_and(|of| {
            of.meta().deletion_timestamp.is_none()
                && of
                    .valid()
                    .is_none_or(|of| keeps_objects(of).is_none() && object.may_withdraw(of))
        });
        let is_forced = object.annotations().get(FORCE).is_some_and(|v| v == "true");
        if finalizer::is_set(object) && object.needs_finalizer() && has_cluster && !is_forced {
            if is_paused(object) {
                return self.tell(object, paused()).await;
            }
            if let Err(error) = self.withdraw(object).await {
                let message = format!(
                    "{}; annotate it with {FORCE}=true to let it go and leave the brokers alone",
                    error.chain()
                );
                let summary = Cause::new("DeletionBlocked", message).reconciling();
                return self.tell(object, summary).await.and(Err(error));
            }
        }
        finalizer::set(&self.desk.client, parsed, false).await?;
        Ok(None)
    }

    async fn withdraw(&self, object: &K) -> Result<(), Error> {
        let (namespace, name) = object.cluster();
        let brokers = self.desk.directory.admin(namespace, name)?;
        let answer = found(object.withdraw(&brokers).await);
        answer.doing("withdraw it").map(drop)
    }

    async fn tell(&self, object: &K, summary: Summary) -> Result<Option<Duration>, Error> {
        self.conclude(object, object.unobserved(), summary).await
    }

    async fn conclude(
        &self,
        object: &K,
        status: K::Status,
        summary: Summary,
    ) -> Result<Option<Duration>, Error> {
        let (findings, again) = match &summary {
            Summary::Reconciling { reason, message } if *reason == PAUSED => {
                (vec![Finding::warning(PAUSED, message.clone())], None)
            }
            Summary::Reconciling { .. } => (Vec::new(), Some(POLL_INTERVAL)),
            Summary::Ready { .. } => (Vec::new(), None),
            _ => (Vec::new(), Some(STALLED_INTERVAL)),
        };
        let written = self.desk.conclude(object, status, &summary, findings);
        let again = again.into_iter().chain(K::INTERVAL).min();
        written.await.map(|()| again)
    }
}

/// The summary of a paused resource that has something to do.
pub(crate) fn paused() -> Summary {
    let message = format!("the annotation {PAUSE} stops all changes in the brokers");
    Cause::new(PAUSED, message).reconciling()
}

/// `None` if the same request may succeed at once.
pub(crate) fn refusal<K: Action>(error: &Error) -> Option<Summary> {
    let Error::Brokers { source, .. } = error else {
        return matches!(error, Error::Stalled { .. }).then(|| error.summary());
    };
    let cause = if source.unknown_part().is_some() {
        let message = format!(
            "the brokers' image has no {}: upgrade it, then raise the feature level to 10",
            K::FEATURE
        );
        Cause::new(NEEDS_LEVEL, message)
    } else if needs_level(source) {
        Cause::new(NEEDS_LEVEL, source.to_string())
    } else if is_refusal(source) || source.is_not_found() {
        Cause::new("Refused", source.to_string())
    } else {
        return None;
    };
    Some(cause.stalled())
}

/// The first of `refusals` as an error.
pub(crate) fn refuse(refusals: impl IntoIterator<Item = Refusal>) -> Result<(), Error> {
    let first = refusals.into_iter().next();
    first.map_or(Ok(()), |refusal| Err(refusal.into()))
}
