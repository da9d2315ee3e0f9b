//! Resources that live inside the brokers: topics, queues, exchanges, groups, users. One reconcile serves all kinds.
//!
//! ```text
//! confinement -> ownership -> look -> gap -> mandate -> apply -> report
//! its names?     may it act?  observe  plan   policies   steps    status
//! ```
//!
//! Each kind implements [`Declared`]. [`mandate`], [`ownership`] and the guard's ledger are pure.

use std::future::Future;
use std::time::Duration;

use api::admin::{Owned, OwnedKind};
use api::client::Admin;
use crds::broker_cluster::{BrokerCluster, Tenant};
use crds::cluster_ref::ClusterRef;
use crds::condition::{Finding, Summary};
use crds::deletion::{DeletionPolicy, Origin};
use crds::policy::{AdoptionPolicy, DriftPolicy};

use crate::desk::Note;
use crate::directory::Name;
use crate::error::{Doing, Error};
use crate::parsed::Parsed;
use crate::plan::Facts;
use crate::plan::Refusal;
use crate::status::Kind;
use crate::tenancy::quota::Demand;
use crate::tenancy::{Footprint, Use};

mod cache;
mod claim;
mod claimants;
mod conditions;
mod confinement;
mod deletion;
mod guard;
mod installation;
mod mandate;
pub(crate) mod manifest;
mod ownership;
mod reach;
mod reconcile;
pub(crate) mod sweep;
mod terminating;

pub(crate) use claimants::Claimants;
pub use conditions::is_paused;
pub(crate) use conditions::{Cause, Health};
pub(crate) use confinement::{queue_demand, refusals_of, refused_uses, topic_demands};
pub(crate) use installation::Installation;
pub(crate) use reach::{awaits_restore, hands_over, keeps_objects, reach};
pub(crate) use reconcile::Declarer;

/// A kind that lives inside the brokers.
pub(crate) trait Declared: Kind + Footprint {
    /// What the brokers show of the object.
    type Seen: Send + Sync;
    const OWNED: OwnedKind;
    /// The kind's name in messages.
    const NOUN: &'static str;
    /// Deleting the object revokes access. A rival or a withdrawn allowance therefore does not keep it.
    const GRANTS_ACCESS: bool = false;
    /// The kind has a [`Self::revoke`] of its own.
    const AFFECTS_OTHERS: bool = false;
    /// The wait after [`Self::prepare`] has ended a reconcile.
    const PREPARE_INTERVAL: Duration = Duration::from_secs(15);

    fn cluster_ref(&self) -> &ClusterRef;

    /// Virtual host and name in the brokers.
    fn identity(&self) -> (&str, &str);

    fn policies(&self) -> Policies;

    fn history(&self) -> History;

    fn set_history(status: &mut Self::Status, history: History);

    fn look(&self, brokers: &Admin) -> impl Future<Output = Result<Self::Seen, Error>> + Send;

    /// Adds to `seen` what the object depends on outside the brokers. A summary ends the reconcile before any change.
    fn prepare(
        &self,
        _seen: &mut Self::Seen,
        _around: Surroundings<'_>,
    ) -> impl Future<Output = Result<Option<Summary>, Error>> + Send {
        std::future::ready(Ok(None))
    }

    fn gap(&self, seen: &Self::Seen, facts: &Facts) -> Gap;

    /// Uses that only the brokers' state shows.
    fn seen_uses(_seen: &Self::Seen) -> Vec<Use> {
        Vec::new()
    }

    /// Takes from the object in the brokers what `namespace` may not use. See [`crate::tenancy::revocation`].
    fn revoke(
        &self,
        _namespace: &str,
        _around: Surroundings<'_>,
    ) -> impl Future<Output = Result<(), Error>> + Send {
        std::future::ready(Ok(()))
    }

    /// What [`Self::apply`] would add to the tenant's quotas.
    fn demands(
        &self,
        _seen: &Self::Seen,
        _tenant: &Tenant,
        _around: Surroundings<'_>,
    ) -> impl Future<Output = Result<Vec<Demand>, Error>> + Send {
        std::future::ready(Ok(Vec::new()))
    }

    /// Creates or changes the object, and updates `seen`. A refused creation is an error.
    fn apply(
        &self,
        brokers: &Admin,
        seen: &mut Self::Seen,
        facts: &Facts,
    ) -> impl Future<Output = Result<Applied, Error>> + Send;

    /// `applied` tells whether [`Self::apply`] has run on `seen`.
    fn report(&self, seen: &Self::Seen, applied: bool) -> Report<Self::Status>;

    /// Deletes the object. An absent object counts as deleted.
    fn remove(
        &self,
        brokers: &Admin,
        only_if: OnlyIf,
    ) -> impl Future<Output = Result<Removal, Error>> + Send;

    /// A refusal of the name that the tenant's names do not cover. It is reported in place of another resource's claim.
    fn refuse_name(&self, _cluster: &BrokerCluster) -> Option<Refusal> {
        None
    }

    /// Whether resources of an allowed namespace may compete with those of other namespaces for an object.
    fn trusts(_cluster: &Parsed<BrokerCluster>, _namespace: &str) -> bool {
        true
    }

    /// Namespace and name of its BrokerCluster.
    fn cluster(&self) -> (&str, &str) {
        let own = self.meta().namespace.as_deref().unwrap_or_default();
        let cluster = self.cluster_ref();
        (cluster.namespace_or(own), &cluster.name)
    }

    /// The present spec has been applied completely before.
    fn is_spec_applied(&self) -> bool {
        self.history().applied_generation == self.meta().generation
    }

    /// The key of its ownership record.
    fn owned(&self) -> Owned {
        let (vhost, name) = self.identity();
        Owned {
            kind: Self::OWNED,
            vhost: vhost.to_owned(),
            name: name.to_owned(),
        }
    }

    /// What deleting the resource does, as far as it is known now.
    fn deletion(&self) -> DeletionPolicy {
        DeletionPolicy::effective(self.policies().deletion, self.history().origin)
    }

    /// Whether deleting may have something to delete: true also before anything was created.
    fn needs_finalizer(&self) -> bool {
        let undecided = self.policies().deletion.is_none() && self.history().origin.is_none();
        undecided || self.deletion() != DeletionPolicy::Retain
    }
}

/// A resource whose object in the brokers has an ownership record.
pub trait Ownable: kube::Resource {
    fn ownership_key(&self) -> Owned;
}

impl<K: Declared> Ownable for K {
    fn ownership_key(&self) -> Owned {
        self.owned()
    }
}

/// The part of [`Declared`] that Topic, Queue and Exchange read from fields of the same names.
macro_rules! managed_by_its_fields {
    (default adoption: $adoption:ident) => {
        fn cluster_ref(&self) -> &crds::cluster_ref::ClusterRef {
            &self.spec.cluster_ref
        }

        fn policies(&self) -> $crate::declared::Policies {
            let adoption = self.spec.adoption_policy;
            $crate::declared::Policies {
                deletion: self.spec.deletion_policy,
                adoption: adoption.unwrap_or(crds::policy::AdoptionPolicy::$adoption),
                drift: self.spec.drift_policy.unwrap_or_default(),
            }
        }

        fn history(&self) -> $crate::declared::History {
            let status = self.status.as_ref();
            $crate::declared::History {
                origin: status.and_then(|s| s.origin),
                applied_generation: status.and_then(|s| s.applied_generation),
            }
        }

        fn set_history(status: &mut Self::Status, history: $crate::declared::History) {
            status.origin = history.origin;
            status.applied_generation = history.applied_generation;
        }
    };
}
pub(crate) use managed_by_its_fields;

/// The arguments of [`Declared::prepare`].
#[derive(Clone, Copy)]
pub(crate) struct Surroundings<'a> {
    pub(crate) client: &'a kube::Client,
    pub(crate) cluster: &'a Parsed<BrokerCluster>,
    pub(crate) brokers: &'a Admin,
    /// The resource has created or adopted the object, or succeeds a resource that had.
    pub(crate) manages: bool,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Policies {
    /// As stated: the default depends on the origin.
    pub(crate) deletion: Option<DeletionPolicy>,
    pub(crate) adoption: AdoptionPolicy,
    pub(crate) drift: DriftPolicy,
}

/// What the status remembers of earlier reconciles.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct History {
    /// `None` until the resource manages its object.
    pub(crate) origin: Option<Origin>,
    pub(crate) applied_generation: Option<i64>,
}

/// How the object differs from the spec.
#[derive(Debug, Default)]
pub(crate) struct Gap {
    pub(crate) is_absent: bool,
    /// Differences that the operator can remove, as `what: have -> want`.
    pub(crate) changes: Vec<String>,
    /// Differences that it cannot remove.
    pub(crate) refusals: Vec<Refusal>,
    /// An input outside the spec has changed, which is applied as an edit of the spec is.
    pub(crate) has_new_input: bool,
}

/// What [`Declared::apply`] did.
#[derive(Default)]
pub(crate) struct Applied {
    pub(crate) notes: Vec<Note>,
    /// Fields that were left as they are.
    pub(crate) refusals: Vec<Refusal>,
    /// A step has to wait for the brokers, so the spec is not yet applied completely.
    pub(crate) is_partial: bool,
    /// The object was to be created, and waits for another one or was refused.
    pub(crate) is_still_absent: bool,
}

/// The state of an object.
pub(crate) struct Report<S> {
    pub(crate) status: S,
    pub(crate) health: Health,
    /// `Ok` describes an object that is as specified. `Err` says what the brokers still work on.
    pub(crate) ready: Result<Cause, Cause>,
    /// Conditions of the kind's own.
    pub(crate) findings: Vec<Finding>,
    pub(crate) again: Option<Duration>,
}

impl<S> Report<S> {
    pub(crate) fn declared(status: S, health: Health, message: String) -> Self {
        Self {
            status,
            health,
            ready: Ok(Cause::new("Declared", message)),
            findings: Vec::new(),
            again: None,
        }
    }

    pub(crate) fn absent(status: S, noun: &str) -> Self {
        let cause = Cause::new("Absent", format!("the {noun} is not in the brokers"));
        Self {
            status,
            health: Health::absent(cause.clone()),
            ready: Err(cause),
            findings: Vec::new(),
            again: None,
        }
    }
}

/// Conditions of a deletion.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OnlyIf {
    pub(crate) empty: bool,
    pub(crate) unused: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Removal {
    Done,
    /// The object stays, for this reason.
    InUse(String),
}

impl Removal {
    pub(crate) fn of(answer: Result<(), api::client::Error>) -> Result<Self, Error> {
        match answer {
            Err(e) if e.is_not_found() => Ok(Self::Done),
            Err(e) if e.code() == Some(api::admin::ErrorCode::InUse) => {
                Ok(Self::InUse(e.to_string()))
            }
            answer => answer.doing("delete it").map(|()| Self::Done),
        }
    }
}

/// Namespace and name of a resource.
fn name_of(object: &impl kube::ResourceExt) -> Name {
    (object.namespace().unwrap_or_default(), object.name_any())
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
