//! Writes a resource's manifest to the brokers once for each generation, and removes it when the resource is deleted.

use api::admin::AppliedManifest;
use api::client::Admin;
use kube::api::{ApiResource, DynamicObject};
use kube::runtime::watcher::Event;
use kube::{Api, Client, ResourceExt};
use tokio::sync::Semaphore;

use super::{Declared, name_of};
use crate::directory::Directory;
use crate::error::{Doing, Error, found};
use crate::parsed::Parsed;

/// Bounds the requests of a mass deletion.
static WITHDRAWALS: Semaphore = Semaphore::const_new(16);

/// Reads the resource again, because its typed form has lost the user's notation, such as `90m`.
pub(super) async fn record<K: Declared>(
    client: &Client,
    object: &K,
    brokers: &Admin,
) -> Result<(), Error> {
    let (namespace, name) = name_of(object);
    let kind = ApiResource::erase::<K>(&());
    let api = Api::<DynamicObject>::namespaced_with(client.clone(), &namespace, &kind);
    let stored = api.get_opt(&name).await.doing("read the resource")?;
    // A newer generation has a reconcile of its own.
    let is_same = |stored: &DynamicObject| {
        stored.uid() == object.uid() && stored.metadata.generation == object.meta().generation
    };
    let Some(stored) = stored.filter(is_same) else {
        return Ok(());
    };
    let manifest = crate::applied::of_stored::<K>(serde_json::json!(stored));
    let answer = brokers.put_applied(&request(object, Some(manifest))).await;
    if found(answer).doing("record the manifest")? == Some(false) {
        let kind = K::NOUN;
        tracing::warn!(
            kind,
            namespace,
            name,
            "the brokers have no room for the manifest"
        );
    }
    Ok(())
}

/// A resource that retains its object has no finalizer, so only the watch sees its deletion. The sweep repairs a failure.
pub(crate) fn withdraw_deleted<K: Declared>(directory: &Directory, event: &Event<Parsed<K>>) {
    let Event::Delete(Parsed::Valid(object)) = event else {
        return;
    };
    let (namespace, cluster) = object.cluster();
    let Ok(brokers) = directory.admin(namespace, cluster) else {
        return;
    };
    let request = request(&**object, None);
    tokio::spawn(async move {
        let _permit = WITHDRAWALS.acquire().await;
        if let Err(error) = brokers.put_applied(&request).await {
            tracing::debug!(name = request.object.name, %error, "the manifest stays until the next sweep");
        }
    });
}

fn request(object: &impl Declared, manifest: Option<String>) -> AppliedManifest {
    AppliedManifest {
        object: object.owned(),
        uid: object.uid().unwrap_or_default(),
        manifest,
    }
}
