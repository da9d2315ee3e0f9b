//! The last resource version, the pending confirmation and the recorded generation of each resource of one kind.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use kube::{Client, Resource, ResourceExt};

use super::{Declared, name_of};
use crate::directory::Name;
use crate::error::{Doing, Error};
use crate::parsed::Parsed;
use crate::status;

#[derive(Default)]
pub(super) struct Cache {
    /// The resource version that each resource had after the last read or write of a reconcile.
    versions: Mutex<HashMap<Name, String>>,
    /// When a change is to be confirmed. The reconcile that its own status causes would otherwise replace that one.
    confirmations: Mutex<HashMap<Name, Instant>>,
    /// The generation whose manifest the brokers have.
    recorded: Mutex<HashMap<Name, Option<i64>>>,
}

impl Cache {
    /// The resource as the API server has it. The cache may not know yet the status written a moment
    /// ago, in which case the topic that this resource created would look like one found there; or
    /// that the resource is gone, in which case its successor's topic would be deleted.
    pub(super) async fn current<K: Declared>(
        &self,
        client: &Client,
        cached: &Arc<Parsed<K>>,
    ) -> Result<Option<Arc<Parsed<K>>>, Error> {
        let metadata = cached.meta();
        let known = lock(&self.versions).get(&name_of(&**cached)).cloned();
        if metadata.deletion_timestamp.is_none() && known == metadata.resource_version {
            return Ok(Some(cached.clone()));
        }
        let live = status::namespaced::<K>(client, metadata)?
            .get_opt(&cached.name_any())
            .await
            .doing("read the resource")?;
        let live = live.filter(|live| live.uid() == cached.uid());
        if let Some(live) = &live {
            self.remember(live, live.resource_version());
        }
        Ok(live.map(Arc::new))
    }

    pub(super) fn remember(&self, object: &impl ResourceExt, version: Option<String>) {
        if let Some(version) = version {
            lock(&self.versions).insert(name_of(object), version);
        }
    }

    pub(super) fn confirm_after(&self, object: &impl ResourceExt, wait: Duration) {
        lock(&self.confirmations).insert(name_of(object), Instant::now() + wait);
    }

    pub(super) fn until_confirmation(&self, object: &impl ResourceExt) -> Option<Duration> {
        let (mut all, name) = (lock(&self.confirmations), name_of(object));
        let left = all.get(&name)?.checked_duration_since(Instant::now());
        if left.is_none() {
            all.remove(&name);
        }
        left
    }

    pub(super) fn is_recorded(&self, object: &impl ResourceExt) -> bool {
        lock(&self.recorded).get(&name_of(object)) == Some(&object.meta().generation)
    }

    pub(super) fn set_recorded(&self, object: &impl ResourceExt, generation: Option<i64>) {
        lock(&self.recorded).insert(name_of(object), generation);
    }

    pub(super) fn forget(&self, name: &Name) {
        lock(&self.recorded).remove(name);
        lock(&self.versions).remove(name);
        lock(&self.confirmations).remove(name);
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
