//! This operator as an owner: its Kubernetes cluster, the namespaces that it sees, and its deletion guard.

use std::time::Duration;

use api::admin::Owner;
use k8s_openapi::api::core::v1::Namespace;
use kube::runtime::reflector::ObjectRef;
use kube::{Api, Client, Resource, ResourceExt};

use super::Declared;
use super::guard::Guard;
use super::ownership::{Holder, UNKNOWN_INSTALLATION, is_same_installation};
use crate::args::Args;
use crate::error::{Doing, Error};
use crate::finalizer;
use crate::parsed::Parsed;
use crate::scope::Scope;
use crate::watch::Watched;

const RETRY_INTERVAL: Duration = Duration::from_secs(2);

pub(crate) struct Installation {
    client: Client,
    /// The uid of the namespace `kube-system`, which lasts as long as the Kubernetes cluster.
    pub(super) id: String,
    pub(super) watched: Scope,
    pub(super) guard: Guard,
}

impl Installation {
    /// Waits until the API server answers.
    pub(crate) async fn identify(client: Client, args: &Args) -> Self {
        let namespaces = Api::<Namespace>::all(client.clone());
        let id = loop {
            match namespaces.get("kube-system").await {
                Ok(namespace) => break namespace.uid(),
                Err(kube::Error::Api(e)) if matches!(e.code, 403 | 404) => {
                    tracing::warn!(
                        error = e.message,
                        "ownership records cannot tell Kubernetes clusters apart; let the operator get the \
                         namespace kube-system"
                    );
                    break None;
                }
                Err(error) => tracing::warn!(%error, "cannot read the namespace kube-system"),
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        };
        Self {
            id: id.unwrap_or_else(|| UNKNOWN_INSTALLATION.to_owned()),
            watched: Scope::new(client.clone(), &args.namespace),
            guard: Guard::new(client.clone(), args),
            client,
        }
    }

    pub(super) fn watches(&self, namespace: &str) -> bool {
        self.watched.contains(namespace)
    }

    pub(crate) fn can_see(&self, owner: &Owner) -> bool {
        is_same_installation(&self.id, &owner.installation) && self.watches(&owner.namespace)
    }

    /// Only the API server can say that an owner is gone: the store may lag.
    pub(super) async fn holder<K: Declared>(
        &self,
        all: &Watched<K>,
        owner: &Owner,
    ) -> Result<Holder, Error> {
        if !self.can_see(owner) {
            return Ok(Holder::OutOfReach);
        }
        if let Some(holder) = stored(all, owner) {
            return Ok(holder);
        }
        let api = Api::<Parsed<K>>::namespaced(self.client.clone(), &owner.namespace);
        let live = api.get_opt(&owner.name).await.doing("read the owner")?;
        Ok(live.and_then(|o| state(&o, owner)).unwrap_or(Holder::Gone))
    }
}

/// `None` if the store does not have the owner.
pub(super) fn stored<K: Declared>(all: &Watched<K>, owner: &Owner) -> Option<Holder> {
    let reference = ObjectRef::new(&owner.name).within(&owner.namespace);
    state(&*all.store.get(&reference)?, owner)
}

fn state<K: Declared>(resource: &Parsed<K>, owner: &Owner) -> Option<Holder> {
    let is_deleted = resource.meta().deletion_timestamp.is_some();
    (resource.meta().uid.as_ref() == Some(&owner.uid)).then(|| {
        match (is_deleted, finalizer::is_set(resource)) {
            (false, _) => Holder::Present,
            (true, true) => Holder::Leaving,
            (true, false) => Holder::Gone,
        }
    })
}
