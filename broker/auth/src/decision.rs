//! The one decision about topics, groups and Kafka's other resources. Every front reaches it, through [`Permissions`] or [`crate::topics`].

use machine::access::acl::{Operation, ResourceType};
use machine::metadata::image::Image;

use super::Permissions;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Request<'a> {
    pub(crate) operation: Operation,
    pub(crate) resource: ResourceType,
    pub(crate) name: &'a str,
}

/// The ACLs decide where the client's listener checks them. Elsewhere `by_owner` does, with RabbitMQ's permissions for the object's owner.
pub(crate) fn is_allowed(
    image: &Image,
    permissions: &Permissions,
    request: Request<'_>,
    by_owner: impl FnOnce() -> bool,
) -> bool {
    if !permissions.origin.listener.checks_acls {
        return by_owner();
    }
    let allowed = permissions.allowed(image, request.resource, request.name);
    allowed.contains(request.operation)
}
