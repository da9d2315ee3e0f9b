//! Applies [`crate::tenancy`] to a resource, with the ownership records and the counts of the brokers.

use api::admin::OwnerSwap;
use api::client::Admin;
use crds::broker_cluster::{BrokerCluster, Tenant};

use super::{Declared, Surroundings, name_of};
use crate::error::{Doing, Error, found};
use crate::parsed::Parsed;
use crate::plan::{Refusal, needs_level};
use crate::tenancy::quota::{self, Demand};
use crate::tenancy::{self, Effect, Use, has_prefix};

/// The uses that a resource may not make, each with its refusal.
#[derive(Default)]
pub(super) struct RefusedUses {
    pub(super) uses: Vec<Use>,
    pub(super) refusals: Vec<Refusal>,
    /// The verdict changes when another namespace takes an object, which no watch of this kind shows.
    pub(super) may_change: bool,
}

/// Finds none for a trusted namespace.
pub(super) async fn judge_uses(
    uses: Vec<Use>,
    namespace: &str,
    cluster: &Parsed<BrokerCluster>,
    brokers: &Admin,
) -> Result<RefusedUses, Error> {
    let mut found = RefusedUses::default();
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

pub(crate) async fn refused_uses(
    uses: Vec<Use>,
    namespace: &str,
    around: Surroundings<'_>,
) -> Result<Vec<Use>, Error> {
    Ok(judge_uses(uses, namespace, around.cluster, around.brokers)
        .await?
        .uses)
}

pub(crate) async fn refusals_of(
    uses: Vec<Use>,
    namespace: &str,
    around: Surroundings<'_>,
) -> Result<Vec<Refusal>, Error> {
    let found = judge_uses(uses, namespace, around.cluster, around.brokers).await?;
    Ok(found.refusals)
}

/// For the topics that a resource makes beside its own object. Each has as many partitions as the largest of `sources`.
pub(crate) async fn topic_demands(
    field: &'static str,
    mut names: Vec<String>,
    sources: &[String],
    tenant: &Tenant,
    brokers: &Admin,
) -> Result<Vec<Demand>, Error> {
    let quotas = tenant.quotas.clone().unwrap_or_default();
    if names.is_empty() || quotas.topics.or(quotas.partitions).is_none() {
        return Ok(Vec::new());
    }
    let topics = brokers.topics().await.doing("list the topics")?;
    names.retain(|name| {
        has_prefix(name, &tenant.prefixes) && topics.iter().all(|topic| topic.name != *name)
    });
    let sources = topics.iter().filter(|topic| sources.contains(&topic.name));
    let partitions = sources.map(|topic| topic.partitions.len()).max();
    let added = [names.len(), names.len() * partitions.unwrap_or(1)];
    Ok(quota::of_topics(
        tenant,
        &topics,
        added.map(|added| (field, added)),
    ))
}

pub(crate) async fn queue_demand(
    field: &'static str,
    added: usize,
    tenant: &Tenant,
    brokers: &Admin,
) -> Result<Demand, Error> {
    let limit = tenant.quotas.as_ref().and_then(|quotas| quotas.queues);
    let mut used = 0;
    for vhost in tenant
        .vhosts
        .iter()
        .filter(|_| limit.is_some() && added > 0)
    {
        let queues = found(brokers.queues(vhost).await).doing("list the queues")?;
        used += queues.unwrap_or_default().len();
    }
    Ok(Demand {
        field,
        quota: "queues",
        limit,
        used,
        added,
    })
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
