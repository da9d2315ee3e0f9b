//! Each broker's part in the restore of a cluster: it writes its replicas before it opens any log.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use archive::Store;
use broker_partition::tier::Stores;
use broker_raft::{GroupId, Groups};
use machine::metadata::image::Image;
use machine::metadata::restore::cluster::Attempt;
use model::ShardId;
use model::archive::LogKey;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use super::copy::{Layouts, Transfer, blocking, check_room};
use super::report::Tracked;
use super::tiered::Tiered;
use super::trouble::{Trouble, pause};
use super::{Restores, Settings, contents, directory};
use crate::source::{classic, groups, partitions};

/// Runs until it is dropped.
pub(super) async fn run(restores: &Restores, settings: &Settings, store: &Store, groups: &Groups) {
    let (this, keys) = (restores.this(), settings.keys());
    let own = |image: &Image| {
        let attempt = image.staged_attempt().cloned();
        attempt.filter(|of| of.keys == keys && of.brokers.contains(&this))
    };
    let mut images = restores.0.metadata.watch();
    while images.wait_for(|image| own(image).is_some()).await.is_ok() {
        let image = restores.0.metadata.image();
        let Some(attempt) = own(&image) else {
            continue;
        };
        let tracked = restores.0.reporter.track(attempt.id);
        let copier = Copier {
            restores,
            store,
            groups,
            image,
            attempt: &attempt,
            stop: CancellationToken::new(),
        };
        let replaced = async {
            let is_replaced = |image: &Arc<Image>| own(image).is_none_or(|of| of.id != attempt.id);
            drop(images.wait_for(is_replaced).await);
            copier.stop.cancel();
        };
        tokio::join!(copier.persist(&tracked), replaced);
    }
}

/// The cluster has opened with the attempt `opened`. A broker that was lost meanwhile has logs that nothing may serve.
pub(super) async fn end(restores: &Restores, groups: &Groups, opened: Uuid) -> Result<(), Trouble> {
    let is_left_behind = restores.on_disk(move |path| directory::is_left_behind(path, opened));
    if is_left_behind.await? {
        tracing::warn!(
            "the restore has gone on without this broker, so its unfinished replicas are removed"
        );
        erase(restores, groups).await?;
    }
    restores.on_disk(directory::end).await
}

pub(super) async fn erase(restores: &Restores, groups: &Groups) -> Result<(), Trouble> {
    erase_shards(restores, groups, restores.on_disk(directory::begin).await?).await
}

/// Also erases the shards that have a Raft log and no folder.
pub(super) async fn erase_shards(
    restores: &Restores,
    groups: &Groups,
    folders: Vec<(ShardId, PathBuf)>,
) -> Result<(), Trouble> {
    let stored = groups.stored_shards().into_iter();
    let stored = stored.map(|id| (id, directory::shard(&restores.0.directory, id)));
    for (shard, folder) in BTreeMap::from_iter(stored.chain(folders)) {
        groups.erase(GroupId::shard(shard), folder).await?;
    }
    Ok(())
}

pub(super) async fn check_unused(restores: &Restores) -> Result<(), Trouble> {
    match restores.on_disk(directory::has_other_logs).await? {
        true => Err(Trouble::Disk(
            "the data directory has topics or queues of an earlier cluster, and a restore overwrites nothing; give the broker an empty one".to_owned(),
        )),
        false => Ok(()),
    }
}

struct Copier<'a> {
    restores: &'a Restores,
    store: &'a Store,
    groups: &'a Groups,
    /// It has the staged image.
    image: Arc<Image>,
    attempt: &'a Attempt,
    stop: CancellationToken,
}

impl Copier<'_> {
    async fn persist(&self, tracked: &Tracked) {
        for failures in 0.. {
            let Err(trouble) = self.lay_out(tracked).await else {
                return;
            };
            if self.stop.is_cancelled() {
                return;
            }
            tracked.fail(trouble.advice());
            let paused = self.stop.run_until_cancelled(sleep(pause(failures)));
            if paused.await.is_none() {
                return;
            }
        }
    }

    async fn lay_out(&self, tracked: &Tracked) -> Result<(), Trouble> {
        let (restores, staged, id) = (self.restores, Arc::clone(&self.image), self.attempt.id);
        let image = blocking(move || staged.opened().map_err(std::io::Error::other)).await?;
        let logs = contents::logs_on(&image, restores.this());
        let mut transfer = Transfer::of(self.store, &self.attempt.source, logs).await?;
        let tiered = Tiered::of(&image, &transfer.catalog());
        let stores = Stores {
            own: None,
            parent: Some(self.store.clone()),
        };
        let inherited = transfer.leave_in_store(&tiered, &stores).await?;
        let is_complete = restores.on_disk(move |path| Ok(directory::is_complete(path, id)));
        if !is_complete.await? {
            self.clear().await?;
            let layouts = self.layouts(image, &transfer, inherited).await?;
            check_room(restores, transfer.bytes(), 0).await?;
            transfer
                .run(Box::new(layouts), &stores, tracked, &self.stop)
                .await?;
            restores
                .on_disk(move |path| directory::complete(path, id))
                .await?;
        }
        let bytes = transfer.bytes();
        tracing::info!(bytes, "this broker's replicas are restored");
        tracked.edit(|progress| {
            (progress.bytes, progress.is_done, progress.problem) = (bytes, true, None);
        });
        Ok(())
    }

    /// An earlier attempt may have given this broker other logs.
    async fn clear(&self) -> Result<(), Trouble> {
        check_unused(self.restores).await?;
        erase(self.restores, self.groups).await
    }

    async fn layouts(
        &self,
        image: Image,
        transfer: &Transfer,
        inherited: partitions::Inherited,
    ) -> Result<Layouts, Trouble> {
        let of_partitions = transfer.heads(|log| matches!(log, LogKey::Partition(_)));
        let of_shards = transfer.heads(|log| matches!(log, LogKey::Shard(_)));
        let of_classic = transfer.heads(|log| matches!(log, LogKey::Classic(_)));
        let (restores, raft) = (self.restores.clone(), self.groups.clone());
        blocking(move || {
            let own = &restores.0;
            let (directory, queue_config) = (&own.directory, &own.queue_config);
            Ok(Layouts {
                partitions: partitions::layout(
                    directory,
                    &own.config,
                    &image,
                    (of_partitions, inherited),
                )?,
                shards: groups::layout(directory, &raft, queue_config, &image, of_shards)?,
                classic: classic::layout(directory, queue_config, &image, of_classic)?,
            })
        })
        .await
    }
}
