//! Applies [`crate::tenancy`] to a resource, with the ownership records and the counts of the brokers.

use api::admin::OwnerSwap;
use api::client::Admin;
use crds::broker_cluster::{BrokerCluster, Tenant};

use super::{Declared, name_of};
use crate::error::{Doing, Error};
use crate::parsed::Parsed;
use crate::plan::{Refusal, needs_level};
use crate::tenancy::{self, Effect, Use};

/// The uses that a resource may not make, each with its refusal.
#[derive(Default)]
pub(super) struct Trespasses {
    pub(super) uses: Vec<Use>,
    pub(super) refusals: Vec<Refusal>,
    /// The verdict changes when another namespace takes an object, which no watch of this kind shows.
    pub(super) may_change: bool,
}

/// Finds none for a trusted namespace.
pub(super) async fn trespasses(
    uses: Vec<Use>,
    namespace: &str,
    cluster: &Parsed<BrokerCluster>,
    brokers: &Admin,
) -> Result<Trespasses, Error> {
    let mut found = Trespasses::default();
    let Some(cluster) = cluster
        .valid()
        .filter(|cluster| !cluster.trusts_namespace(namespace))
    else {
        return Ok(found);
    };
    for one in uses {
        let mut refusal = tenancy::check(cluster, namespace, &one).err();
        if refusal.is_none() && one.effect == Effect::Changes {
            found.may_change = true;
            let owner = owning_namespace(&one, brokers).await?;
            let other = owner.filter(|owner| owner != namespace);
            refusal = other.map(|owner| tenancy::foreign(cluster, namespace, &one, &owner));
        }
        if let Some(refusal) = refusal {
            found.uses.push(one);
            found.refusals.push(refusal);
        }
    }
    Ok(found)
}

async fn owning_namespace(one: &Use, brokers: &Admin) -> Result<Option<String>, Error> {
    let Some(object) = one.name.owned() else {
        return Ok(None);
    };
    // With no expected and no new owner, the swap only reads the record.
    let read = OwnerSwap {
        object,
        expected: None,
        owner: None,
    };
    match brokers.swap_owner(&read).await {
        Err(error) if error.is_not_found() || needs_level(&error) => Ok(None),
        answer => Ok(answer
            .doing("read an ownership record")?
            .map(|owner| owner.namespace)),
    }
}

pub(super) fn tenant_of<'a>(
    object: &impl Declared,
    cluster: &'a Parsed<BrokerCluster>,
) -> Option<&'a Tenant> {
    cluster.valid()?.tenant(&name_of(object).0)
}
