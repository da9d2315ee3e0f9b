//! Rewrites a `User` so that it stays within its tenant. Pure.

use crds::broker_cluster::Tenant;
use crds::condition::PAUSE;
use crds::policy::DriftPolicy;
use crds::user::{Tag, User};
use kube::ResourceExt;

use super::Use;
use super::footprint::{acl_use, permission_use};
use crate::user::tenancy::is_privileged;

pub(super) fn without(user: &User, refused: &[Use]) -> User {
    let mut copy = user.clone();
    let spec = &mut copy.spec;
    spec.acls.retain(|acl| {
        !is_privileged(acl) && acl_use(acl).is_none_or(|one| !refused.contains(&one))
    });
    spec.permissions
        .retain(|one| !refused.contains(&permission_use(&one.vhost)));
    spec.topic_permissions
        .retain(|one| !refused.contains(&permission_use(&one.vhost)));
    spec.tags.retain(|tag| *tag == Tag::Management);
    spec.drift_policy = Some(DriftPolicy::Correct);
    copy.annotations_mut().remove(PAUSE);
    copy
}

pub(super) fn bounded(user: &User, tenant: &Tenant) -> Option<User> {
    let (bounds, mut copy) = (tenant.quotas.as_ref()?, user.clone());
    let mut quotas = copy.spec.quotas.take().unwrap_or_default();
    for (own, bound) in [
        (&mut quotas.producer_byte_rate, &bounds.producer_byte_rate),
        (&mut quotas.consumer_byte_rate, &bounds.consumer_byte_rate),
    ] {
        *own = own
            .take()
            .into_iter()
            .chain(bound.clone())
            .min_by_key(crds::quantity::Bytes::get);
    }
    let mut limits = copy.spec.limits.take().unwrap_or_default();
    limits.max_connections = limits
        .max_connections
        .into_iter()
        .chain(bounds.max_connections)
        .min();
    // The copy is returned even if the spec is within the bounds, because the user in the brokers may exceed them.
    let has_bound = bounds.producer_byte_rate.is_some()
        || bounds.consumer_byte_rate.is_some()
        || bounds.max_connections.is_some();
    (copy.spec.quotas, copy.spec.limits) = (Some(quotas), Some(limits));
    copy.spec.drift_policy = Some(DriftPolicy::Correct);
    copy.annotations_mut().remove(PAUSE);
    has_bound.then_some(copy)
}
