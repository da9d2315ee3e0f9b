//! Decides which resource may manage an object, by the record in the brokers. Pure.

use api::admin::Owner;

use super::Cause;

#[cfg(test)]
mod tests;

/// Takes an object from an owner that this operator cannot see. Its value is that owner's installation, so that the
/// same manifests in two Kubernetes clusters cannot take the object back and forth.
pub(super) const TAKE_OVER: &str = "millrace.dev/take-over";
/// The installation of an operator that may not read its Kubernetes cluster's id. It matches every other one.
pub(super) const UNKNOWN_INSTALLATION: &str = "unknown";

/// What has become of the resource that a record names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Holder {
    Present,
    /// It is being deleted, and still has its finalizer.
    Leaving,
    Gone,
    /// It is in another Kubernetes cluster, or in a namespace that is not watched or no longer allowed.
    OutOfReach,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Claim {
    /// The record names this resource.
    Held {
        created: bool,
    },
    /// This resource was restored or told to take over. The adoption policy does not apply.
    Inherited,
    /// The object has no owner.
    Free,
    /// The owner is about to go.
    Pending(Cause),
    Refused(Cause),
}

pub(super) fn is_same_installation(a: &str, b: &str) -> bool {
    a == b || a == UNKNOWN_INSTALLATION || b == UNKNOWN_INSTALLATION
}

/// `holder` is not read when the record names `me`.
pub(super) fn claim(
    me: &Owner,
    recorded: &Owner,
    holder: Holder,
    take_over: Option<&str>,
    kind: &str,
) -> Claim {
    if recorded.uid == me.uid {
        let created = recorded.created;
        return Claim::Held { created };
    }
    let owner = format!("{kind} {}/{}", recorded.namespace, recorded.name);
    let installation = &recorded.installation;
    match holder {
        Holder::Gone if (&recorded.namespace, &recorded.name) == (&me.namespace, &me.name) => {
            Claim::Inherited
        }
        Holder::Gone => Claim::Free,
        Holder::Leaving => {
            let message = format!("{owner} owns the object and is being deleted");
            Claim::Pending(Cause::new("OwnerLeaving", message))
        }
        Holder::Present => {
            let message = format!("{owner} owns the same object: delete one of the two");
            Claim::Refused(Cause::new("Conflict", message))
        }
        Holder::OutOfReach if take_over == Some(installation) => Claim::Inherited,
        Holder::OutOfReach => {
            let place = if is_same_installation(installation, &me.installation) {
                "in a namespace that is not watched or no longer allowed"
            } else {
                "in another Kubernetes cluster"
            };
            let message = format!(
                "{owner} {place} owns the object; to take it over, annotate this resource with \
                 {TAKE_OVER}={installation}"
            );
            Claim::Refused(Cause::new("OwnedElsewhere", message))
        }
    }
}
