//! Whether a change fits the quotas of a tenant. Pure.

use api::admin::Topic;
use crds::broker_cluster::Tenant;

use super::has_prefix;
use crate::plan::Refusal;

/// The objects or partitions that a resource adds to one quota of its tenant.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Demand {
    /// Path below `spec` of the field that asks for it.
    pub(crate) field: &'static str,
    /// The field of `quotas`.
    pub(crate) quota: &'static str,
    pub(crate) limit: Option<i32>,
    pub(crate) used: usize,
    pub(crate) added: usize,
}

impl Demand {
    /// A tenant above a lowered quota keeps what it has.
    pub(crate) fn refusal(self, tenant: &Tenant) -> Option<Refusal> {
        let Self {
            field,
            quota,
            used,
            added,
            ..
        } = self;
        let limit = usize::try_from(self.limit?).unwrap_or_default();
        (added > 0 && used + added > limit).then(|| Refusal {
            field,
            reason: "QuotaExceeded",
            message: format!(
                "the tenant {} has {used} of at most {limit} {quota}, and this resource adds {added}: delete some, or raise \
                 quotas.{quota} in spec.tenants of the BrokerCluster",
                tenant.namespace
            ),
        })
    }
}

/// `all` are the topics of the cluster. `added` are the new topics and the new partitions, each with the field that asks for them.
pub(crate) fn of_topics(
    tenant: &Tenant,
    all: &[Topic],
    added: [(&'static str, usize); 2],
) -> Vec<Demand> {
    let quotas = tenant.quotas.clone().unwrap_or_default();
    let own = || {
        all.iter()
            .filter(|topic| has_prefix(&topic.name, &tenant.prefixes))
    };
    let partitions = own().map(|topic| topic.partitions.len()).sum();
    let uses = [
        ("topics", quotas.topics, own().count()),
        ("partitions", quotas.partitions, partitions),
    ];
    let demands = uses.into_iter().zip(added);
    demands
        .map(|((quota, limit, used), (field, added))| Demand {
            field,
            quota,
            limit,
            used,
            added,
        })
        .collect()
}
