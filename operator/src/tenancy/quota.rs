//! Whether a change fits the quotas of a tenant. Pure.

use crds::broker_cluster::Tenant;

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
