//! The `User` resources of a conversion.

use serde_json::{Value, json};

use super::super::draft::{Cluster, Envelope};
use super::super::name::Names;
use super::super::remark::Origin;
use super::super::spec::mapping;
use super::collected::Collected;
use super::stated;

pub(super) struct User {
    pub(super) origin: Origin,
    pub(super) envelope: Envelope,
    /// In the brokers.
    pub(super) name: String,
    /// Without `clusterRef` and `name`.
    pub(super) spec: Value,
}

/// Of two users with one name, the first counts.
pub(super) fn add(all: &mut Collected<'_>, user: User) {
    match find(all, &user.envelope.cluster, &user.name) {
        Some(first) => {
            let remark = user.origin.repeats(&first.origin, first.spec == user.spec);
            all.remarks.push(remark);
        }
        None => all.users.push(user),
    }
}

pub(super) fn find<'a>(
    all: &'a mut Collected<'_>,
    cluster: &Cluster,
    name: &str,
) -> Option<&'a mut User> {
    let mut users = all.users.iter_mut();
    users.find(|user| user.envelope.cluster == *cluster && user.name == name)
}

pub(super) fn manifests(all: &mut Collected<'_>) -> Vec<String> {
    let (mut names, mut texts) = (Names::default(), Vec::new());
    for User {
        origin,
        envelope,
        name,
        mut spec,
    } in std::mem::take(&mut all.users)
    {
        let own = names.take(
            "User",
            envelope.namespace.as_deref(),
            envelope.name.as_deref(),
            ("/", &name),
        );
        let namespace = envelope.is_remote.then_some(&envelope.cluster.namespace);
        spec["clusterRef"] = mapping([
            ("name", json!(envelope.cluster.name)),
            ("namespace", json!(namespace)),
        ]);
        if own != name {
            spec["name"] = name.into();
        }
        stated::copy(&mut spec, &["deletionPolicy"], &json!(all.options.deletion));
        match stated::text("User", &own, &envelope, spec) {
            Ok(text) => texts.push(text),
            Err(reason) => all.problems.push(origin.problem("", reason)),
        }
    }
    texts
}
