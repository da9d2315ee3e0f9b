//! Removes ownership records whose resource is gone.
//!
//! A resource that retains its object has no finalizer, so its record outlives it. The record stays for a grace
//! period, in which a restored resource inherits it. Its manifest is removed as soon as the resource is found missing.

use std::collections::HashMap;
use std::time::Duration;

use api::admin::{AppliedManifest, OwnedKind, OwnerSwap, Ownership};
use api::client::Admin;
use tokio::time::Instant;

use super::installation::stored;
use super::ownership::Holder;
use super::{Declared, Installation, name_of};
use crate::directory::Directory;
use crate::drift::Resources;
use crate::error::{Doing, Error, found};
use crate::watch::Watched;

const INTERVAL_MAX: Duration = Duration::from_secs(300);

/// Since when each owner has been missing, by uid.
type Missing = HashMap<String, Instant>;

/// Sweeps all clusters for ever.
pub(crate) async fn run(
    resources: &Resources,
    directory: &Directory,
    installation: &Installation,
    grace: Duration,
) {
    let mut sweeper = Sweeper {
        resources,
        installation,
        grace,
        before: Missing::new(),
        now: Missing::new(),
    };
    loop {
        tokio::time::sleep(grace.min(INTERVAL_MAX)).await;
        sweeper.before = std::mem::take(&mut sweeper.now);
        for cluster in resources.clusters.store.state() {
            let (namespace, name) = name_of(&*cluster);
            if let Ok(brokers) = directory.admin(&namespace, &name)
                && let Err(error) = sweeper.sweep(&brokers).await
            {
                tracing::debug!(cluster = name, error = error.chain(), "sweep failed");
            }
        }
    }
}

struct Sweeper<'a> {
    resources: &'a Resources,
    installation: &'a Installation,
    grace: Duration,
    before: Missing,
    now: Missing,
}

impl Sweeper<'_> {
    async fn sweep(&mut self, brokers: &Admin) -> Result<(), Error> {
        let records = found(brokers.owners().await).doing("list the ownership records")?;
        let all = self.resources;
        for record in records.unwrap_or_default() {
            let is_stale = match record.object.kind {
                OwnedKind::Topic => self.is_stale(&all.topics, &record, brokers).await,
                OwnedKind::Queue => self.is_stale(&all.queues, &record, brokers).await,
                OwnedKind::Exchange => self.is_stale(&all.exchanges, &record, brokers).await,
                OwnedKind::Group => self.is_stale(&all.groups, &record, brokers).await,
                OwnedKind::User => self.is_stale(&all.users, &record, brokers).await,
                OwnedKind::Schema => self.is_stale(&all.schemas, &record, brokers).await,
                OwnedKind::Contract => self.is_stale(&all.contracts, &record, brokers).await,
            };
            if is_stale? {
                let swap = OwnerSwap {
                    object: record.object,
                    expected: Some(record.owner),
                    owner: None,
                };
                let answer = brokers.swap_owner(&swap).await;
                answer.doing("remove an ownership record")?;
            }
        }
        Ok(())
    }

    async fn is_stale<K: Declared>(
        &mut self,
        all: &Watched<K>,
        Ownership { object, owner }: &Ownership,
        brokers: &Admin,
    ) -> Result<bool, Error> {
        if !self.installation.can_see(owner) || stored(all, owner).is_some() {
            return Ok(false);
        }
        let since = self.before.get(&owner.uid).copied();
        if since.is_none() && self.installation.holder(all, owner).await? == Holder::Gone {
            let removal = AppliedManifest {
                object: object.clone(),
                uid: owner.uid.clone(),
                manifest: None,
            };
            found(brokers.put_applied(&removal).await).doing("remove a manifest")?;
        }
        let since = since.unwrap_or_else(Instant::now);
        self.now.insert(owner.uid.clone(), since);
        Ok(since.elapsed() >= self.grace
            && self.installation.holder(all, owner).await? == Holder::Gone)
    }
}
