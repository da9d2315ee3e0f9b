//! Records which manifest owns each object of a local cluster, and releases the objects whose manifest is gone.

use std::collections::BTreeMap;

use api::admin::{AppliedManifest, Owned, Owner, OwnerSwap};
use api::client::{Admin, Error};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use kube::ResourceExt as _;
use operator::Ownable;
use operator::plan::needs_level;

use super::retry;
use crate::manifest::{Located, raw};

/// Concurrent writes share an entry of the metadata log.
const REQUESTS_AT_ONCE: usize = 32;

/// The declared objects, each with its owner and its manifest. `None`: the manifest was not applied, so the record stays.
#[derive(Default)]
pub(super) struct Claims(BTreeMap<Owned, Option<(Owner, String)>>);

impl Claims {
    /// `result` is the word in the resource's row.
    pub(super) fn add(&mut self, located: &Located<impl Ownable>, result: &str) {
        let Located { resource, document } = located;
        let (namespace, name) = (resource.namespace(), resource.name_any());
        let owner = Owner {
            installation: Owner::LOCAL.to_owned(),
            namespace: namespace.unwrap_or_default(),
            uid: name.clone(),
            name,
            created: result == "created",
        };
        let is_applied = !matches!(result, "paused" | "differs");
        let claim = is_applied.then(|| (owner, operator::applied_manifest(&raw::value(document))));
        self.0.insert(resource.ownership_key(), claim);
    }

    /// Data below feature level 9 keeps no records.
    pub(super) async fn record(self, admin: &Admin) -> Result<(), Error> {
        let records = retry(|| admin.owners()).await?.into_iter();
        let mut recorded: BTreeMap<_, _> = records.map(|r| (r.object, r.owner)).collect();
        let mut changes = Vec::new();
        for (object, claim) in self.0 {
            let expected = recorded.remove(&object);
            if let Some((mut owner, manifest)) = claim {
                owner.created |= expected.as_ref().is_some_and(|before| before.created);
                let owner = Some(owner);
                changes.push((
                    OwnerSwap {
                        object,
                        expected,
                        owner,
                    },
                    Some(manifest),
                ));
            }
        }
        recorded.retain(|_, owner| owner.installation == Owner::LOCAL);
        let releases = recorded.into_iter().map(|(object, owner)| OwnerSwap {
            object,
            expected: Some(owner),
            owner: None,
        });
        let writes = stream::iter(releases.map(|swap| (swap, None)).chain(changes))
            .map(|(swap, manifest)| write(admin, swap, manifest))
            .buffer_unordered(REQUESTS_AT_ONCE);
        match writes.try_collect().await {
            Err(error) if needs_level(&error) => Ok(()),
            result => result,
        }
    }
}

async fn write(admin: &Admin, swap: OwnerSwap, manifest: Option<String>) -> Result<(), Error> {
    if swap.owner != swap.expected {
        retry(|| admin.swap_owner(&swap)).await?;
    }
    let Some(Owner { uid, .. }) = swap.owner else {
        return Ok(());
    };
    let object = swap.object;
    let applied = AppliedManifest {
        object,
        uid,
        manifest,
    };
    if !retry(|| admin.put_applied(&applied)).await? {
        let name = applied.object.name;
        tracing::warn!(name, "the brokers have no room for the manifest");
    }
    Ok(())
}
