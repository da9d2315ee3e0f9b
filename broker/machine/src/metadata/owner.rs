//! Which Kubernetes resource manages a topic, a queue, an exchange or a group. Needs level 9.
//!
//! No rule of the brokers depends on an owner. Operators use the records to stay out of each other's way.

use std::sync::Arc;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::command::{Refusal, Reply};
use super::image::Image;

mod applied;
#[cfg(test)]
mod tests;

pub use applied::Applied;

/// Records in one cluster. They are independent of their objects, so nothing else bounds them.
pub const OWNERS_MAX: usize = 200_000;

pub type Owners = OrdMap<Owned, Arc<Owner>>;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Owned {
    pub kind: Kind,
    /// Empty for a topic or a group.
    pub vhost: String,
    pub name: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Kind {
    Topic,
    Queue,
    Exchange,
    Group,
    User,
    Schema,
    Contract,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Owner {
    pub installation: String,
    pub namespace: String,
    pub name: String,
    pub uid: String,
    pub created: bool,
}

/// Sets the owner of `object` if it is `expected`. Otherwise nothing changes.
pub(super) fn swap(
    image: &mut Image,
    object: Owned,
    expected: Option<&Owner>,
    owner: Option<Owner>,
) -> Result<Reply, Refusal> {
    if image.owners.get(&object).map(Arc::as_ref) != expected {
        return Ok(Reply::Done);
    }
    if expected.map(|old| &old.uid) != owner.as_ref().map(|new| &new.uid) {
        image.applied.set(object.clone(), None);
    }
    match owner {
        Some(_) if expected.is_none() && image.owners.len() >= OWNERS_MAX => {
            return Err(Refusal::InvalidArgument(format!(
                "the cluster records {OWNERS_MAX} owners, which is its limit; delete resources that are no longer needed"
            )));
        }
        Some(owner) => image.owners.insert(object, Arc::new(owner)),
        None => image.owners.remove(&object),
    };
    Ok(Reply::Done)
}

/// Sets or removes the manifest of `object` if its owner has `uid`. Otherwise nothing changes.
pub(super) fn set_applied(image: &mut Image, object: Owned, uid: &str, manifest: Option<Arc<str>>) {
    let owner = image.owners.get(&object);
    if owner.is_some_and(|owner| owner.uid == uid) {
        image.applied.set(object, manifest);
    }
}
