//! The guard against mass deletion.
//!
//! A cluster's ledger lists the recent deletions of objects that held data. It is a ConfigMap, so it survives a
//! restart of the operator. A deletion is entered before it is carried out.

use std::collections::BTreeMap;

use crds::broker_cluster::BrokerCluster;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::jiff::Timestamp;
use kube::api::{ObjectMeta, Patch, PatchParams};
use kube::{Api, Client, Resource, ResourceExt};
use tokio::sync::Mutex;

use super::{Cause, Removal, name_of};
use crate::MANAGER;
use crate::args::Args;
use crate::error::{Doing, Error};
use crate::finalizer::FORCE;
use crate::parsed::Parsed;

#[cfg(test)]
mod tests;

/// With the value `true`, the guard lets this resource's object be deleted and does not count it.
pub(super) const CONFIRM: &str = "millrace.dev/confirm-deletion";
/// Reason of the condition `Stalled`. The status is also the memory of a hold, which outlasts the window.
pub(super) const HELD: &str = "DeletionHeld";
/// Marks a ConfigMap as a ledger.
const LEDGER_LABEL: &str = "millrace.dev/deletions-of";

/// The time of each deletion in seconds since 1970, by the resource's uid. A tenant's entries begin with `NAMESPACE_`.
type Ledger = BTreeMap<String, String>;

pub(super) struct Guard {
    client: Client,
    limit: Limit,
    /// Makes one deletion and its changes of a ledger one step. Only the leading operator writes.
    turn: Mutex<()>,
}

#[derive(Clone, Copy, Debug)]
struct Limit {
    deletions: usize,
    window_minutes: u16,
}

impl Guard {
    pub(super) fn new(client: Client, args: &Args) -> Self {
        Self {
            client,
            limit: Limit {
                deletions: args.deletion_limit.into(),
                window_minutes: args.deletion_window_minutes,
            },
            turn: Mutex::new(()),
        }
    }

    pub(super) fn is_on(&self) -> bool {
        self.limit.deletions > 0
    }

    /// Enters the deletion of the resource `uid` and runs `removal`. `None` if the cluster has reached its limit.
    /// The entry of an object that is in use is taken back.
    pub(super) async fn admit(
        &self,
        cluster: &Parsed<BrokerCluster>,
        uid: &str,
        removal: impl Future<Output = Result<Removal, Error>>,
    ) -> Result<Option<Removal>, Error> {
        let (namespace, cluster_name) = name_of(cluster);
        let name = format!("{cluster_name}-deletions");
        let api = Api::<ConfigMap>::namespaced(self.client.clone(), &namespace);
        let _turn = self.turn.lock().await;
        let stored = api.get_opt(&name).await.doing("read recent deletions")?;
        if let Some(stored) = &stored
            && !stored.labels().contains_key(LEDGER_LABEL)
        {
            return Err(Error::Stalled {
                reason: "NameTaken",
                message: format!(
                    "the deletion guard needs the name of the ConfigMap {namespace}/{name}, which has another \
                     owner: rename it, or annotate this resource with {CONFIRM}=true"
                ),
            });
        }
        let before = stored.and_then(|stored| stored.data).unwrap_or_default();
        let Some(mut after) = self.limit.enter(&before, uid, Timestamp::now().as_second()) else {
            return Ok(None);
        };
        if after != before {
            write(&api, &name, cluster, after.clone()).await?;
        }
        let removal = removal.await?;
        if let Removal::InUse(_) = removal {
            after.remove(uid);
            write(&api, &name, cluster, after).await?;
        }
        Ok(Some(removal))
    }

    pub(super) fn hold(&self, noun: &str) -> Cause {
        let Limit {
            deletions,
            window_minutes,
        } = self.limit;
        let message = format!(
            "more than {deletions} objects with data were to be deleted in this cluster within {window_minutes} \
             minutes; annotate this resource with {CONFIRM}=true to delete the {noun}, or with {FORCE}=true to \
             keep it"
        );
        Cause::new(HELD, message)
    }
}

async fn write(
    api: &Api<ConfigMap>,
    name: &str,
    cluster: &Parsed<BrokerCluster>,
    entries: Ledger,
) -> Result<(), Error> {
    let ledger = ConfigMap {
        metadata: ObjectMeta {
            name: Some(name.to_owned()),
            labels: Some([(LEDGER_LABEL.to_owned(), cluster.name_any())].into()),
            owner_references: cluster.owner_ref(&()).map(|owner| vec![owner]),
            ..ObjectMeta::default()
        },
        data: Some(entries),
        ..ConfigMap::default()
    };
    let params = PatchParams::apply(MANAGER).force();
    let written = api.patch(name, &params, &Patch::Apply(&ledger)).await;
    written.doing("record the deletion").map(drop)
}

impl Limit {
    /// The ledger with `uid` and without expired entries, or `None` if it is full.
    fn enter(self, ledger: &Ledger, uid: &str, now: i64) -> Option<Ledger> {
        let start = now - i64::from(self.window_minutes) * 60;
        let mut ledger = ledger.clone();
        ledger.retain(|_, at| at.parse::<i64>().is_ok_and(|at| at > start));
        if !ledger.contains_key(uid) {
            // Each tenant has its own limit, so it cannot hold the deletions of others.
            let tenant = |entry: &str| entry.split_once('_').map(|(tenant, _)| tenant.to_owned());
            if ledger
                .keys()
                .filter(|entry| tenant(entry) == tenant(uid))
                .count()
                >= self.deletions
            {
                return None;
            }
            ledger.insert(uid.to_owned(), now.to_string());
        }
        Some(ledger)
    }
}
