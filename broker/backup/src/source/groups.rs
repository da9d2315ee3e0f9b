//! The metadata group and the shards: pieces are committed entries, and a base is a snapshot.

mod layout;
#[cfg(test)]
mod tests;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use archive::{Chunk, Covered, Manifest, Parcels, Position, Slab, Slabs};
use broker_metadata as metadata;
use broker_queue::Queues;
use broker_raft::{Base, End, GroupId, Groups, Logged};
use bytes::Bytes;
use futures::future::{BoxFuture, join_all};
use machine::metadata::image::Image;
use model::archive::LogKey;
use tokio::time::{Instant, sleep};
use tokio_util::task::AbortOnDropHandle;

pub use self::layout::stored_image;
pub(crate) use self::layout::{layout, shard_messages};
use super::{CHUNK_BYTES, Consolidated, Error, FIRST_PIECES_BYTES, SLAB_BYTES, Source, Task};

/// The purged entries that a broker keeps for the store, over all its groups. A short disk lowers this.
const KEPT_BYTES_MAX: u64 = 2 << 30;
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// A shard frees no body while its base is read. So a base ends when the store takes nothing for this long.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);
/// How long a base may keep a shard from freeing a short disk.
const SHORT_DISK_TIMEOUT: Duration = Duration::from_secs(10);

struct GroupSource {
    groups: Groups,
    queues: Queues,
    _keeping: AbortOnDropHandle<()>,
}

/// Purges wait for the store while this lives.
struct Keeping(Groups);

pub(crate) fn source(groups: Groups, queues: Queues) -> impl Source {
    let (keeping, disk) = (Keeping(groups.clone()), queues.clone());
    let task = tokio::spawn(async move { keeping.run(&disk).await });
    GroupSource {
        groups,
        queues,
        _keeping: AbortOnDropHandle::new(task),
    }
}

/// On the controller, after [`Source::note`]: the image at exactly the noted position.
pub(crate) fn image_at(metadata: &metadata::Handle, cut: u64) -> Option<Arc<Image>> {
    metadata.image_at(cut)
}

impl Keeping {
    async fn run(&self, queues: &Queues) {
        loop {
            let bytes_max = KEPT_BYTES_MAX.min(queues.spare_disk_bytes());
            self.0.keep_entries(bytes_max);
            sleep(CHECK_INTERVAL).await;
        }
    }
}

impl Drop for Keeping {
    fn drop(&mut self) {
        self.0.keep_entries(0);
    }
}

impl Source for GroupSource {
    fn has(&self, log: LogKey) -> bool {
        group_of(log).is_ok()
    }

    fn note(
        &self,
        cut: u64,
        image: Arc<Image>,
    ) -> BoxFuture<'_, Vec<(Position, Option<model::Epoch>)>> {
        let shards = image.shards.keys().map(|shard| LogKey::Shard(*shard));
        let noting = shards.chain([LogKey::Metadata]).map(|log| async move {
            let end = self.groups.note(group_of(log).ok()?, cut).await?;
            let position = Position {
                log,
                start: 0,
                end: end.next_index.cast_signed(),
                epoch: end.term.cast_signed(),
                state: Bytes::new(),
                has_base: true,
            };
            Some((position, None))
        });
        let noting = join_all(noting);
        Box::pin(async move { noting.await.into_iter().flatten().collect() })
    }

    fn upload<'a>(
        &'a self,
        _cut: u64,
        task: &'a Task,
        to: &'a mut Parcels,
    ) -> BoxFuture<'a, Result<Covered, Error>> {
        Box::pin(async move {
            let (log, end) = (task.position.log, task.position.end.cast_unsigned());
            let id = group_of(log)?;
            let logged = self.groups.logged(id).ok_or(Error::Changed)?;
            let covered = plan(task, logged, |index| self.groups.term_at(id, index));
            let mut from = covered.from.cast_unsigned();
            while from < end {
                let read = self.groups.entries(id, from..end, CHUNK_BYTES).await;
                let (bytes, next) = read.map_err(unreadable)?.ok_or(Error::Changed)?;
                to.put(log, chunk(from, next, bytes)).await?;
                from = next;
            }
            Ok(covered)
        })
    }

    fn release(&self, _cut: u64) {}

    fn stored(&self, ends: &[(LogKey, i64)]) {
        for (log, end) in ends {
            if let Ok(id) = group_of(*log) {
                self.groups.stored(id, end.cast_unsigned());
            }
        }
    }

    fn consolidate<'a>(
        &'a self,
        log: LogKey,
        end: i64,
        _before: Option<&'a Manifest>,
        to: &'a Slabs,
    ) -> BoxFuture<'a, Result<Option<Consolidated>, Error>> {
        Box::pin(async move {
            let id = group_of(log)?;
            to.allow_for(self.base_bytes(log).await.ok_or(Error::Changed)?);
            let base = self.groups.base(id, end.cast_unsigned()).await;
            let Some(base) = base.map_err(unreadable)? else {
                return Ok(None);
            };
            let (snapshot, moved_at) = (base.end, parking_lot::Mutex::new(Instant::now()));
            let written = tokio::select! {
                written = write_base(base, to, &moved_at) => written,
                error = self.watch_base(log, id, &moved_at) => Err(error),
            };
            let is_replaced = |of: Logged| of.snapshot != Some(snapshot);
            match written {
                // A newer snapshot has freed what this one needs.
                Err(Error::Disk(_)) if self.groups.logged(id).is_none_or(is_replaced) => {
                    Err(Error::Changed)
                }
                written => Ok(Some(Consolidated {
                    slabs: written?,
                    leader_epoch: None,
                })),
            }
        })
    }
}

impl GroupSource {
    /// `None` once this broker does not lead the group.
    async fn base_bytes(&self, log: LogKey) -> Option<u64> {
        let LogKey::Shard(shard) = log else {
            return Some(0);
        };
        while self.groups.logged(GroupId::shard(shard))?.leads {
            if let Some(bytes) = self.queues.shard_bytes(shard) {
                return Some(bytes);
            }
            // The shard applies an entry.
            sleep(Duration::from_millis(1)).await;
        }
        None
    }

    /// Returns when the base must end for the sake of its group. A former leader may have to install a snapshot.
    async fn watch_base(
        &self,
        log: LogKey,
        id: GroupId,
        moved_at: &parking_lot::Mutex<Instant>,
    ) -> Error {
        let mut had_room_at = Instant::now();
        loop {
            sleep(CHECK_INTERVAL).await;
            if log == LogKey::Metadata || !self.queues.is_short_of_disk() {
                had_room_at = Instant::now();
            }
            if had_room_at.elapsed() > SHORT_DISK_TIMEOUT {
                let why = "its snapshot keeps a nearly full disk from being freed; free space, or enlarge the disk";
                return Error::Disk(why.to_owned());
            }
            let is_stalled = moved_at.lock().elapsed() > STALL_TIMEOUT;
            if is_stalled || !self.groups.logged(id).is_some_and(|of| of.leads) {
                return Error::Changed;
            }
        }
    }
}

/// Decides where the pieces begin. Committed entries never change within a timeline, so only a different term is a mismatch.
fn plan(task: &Task, logged: Logged, term_at: impl Fn(u64) -> Option<u64>) -> Covered {
    let end = task.position.end;
    let matches = |until: i64, epoch: i64| {
        let term = until.cast_unsigned().checked_sub(1).and_then(&term_at);
        until <= end && term.is_none_or(|term| term.cast_signed() == epoch)
    };
    let head = task.head.as_ref().filter(|of| matches(of.end, of.epoch));
    let manifest = task.manifest.filter(|of| matches(of.end, of.epoch));
    let (head_end, manifest_end) = (head.map(|of| of.end), manifest.map(|of| of.end));
    let first = (logged.bytes <= FIRST_PIECES_BYTES).then_some(0);
    let is_there = |from: &i64| *from == end || from.cast_unsigned() >= logged.first_index;
    let from = head_end.max(manifest_end).or(first).filter(is_there);
    Covered {
        from: from.unwrap_or(end),
        continues: from.is_some() && from == head_end,
        trusts_manifest: manifest.is_some(),
    }
}

async fn write_base(
    mut base: Base,
    to: &Slabs,
    moved_at: &parking_lot::Mutex<Instant>,
) -> Result<Vec<Slab>, Error> {
    let End { next_index, term } = base.end;
    let (mut slabs, mut writer) = (Vec::new(), to.begin());
    while let Some(bytes) = base.next().await.map_err(unreadable)? {
        if writer.bytes() >= SLAB_BYTES {
            let full = std::mem::replace(&mut writer, to.begin());
            slabs.push(full.finish(term.cast_signed(), Bytes::new()).await?);
        }
        writer.put(chunk(0, next_index, bytes)).await?;
        *moved_at.lock() = Instant::now();
    }
    slabs.push(writer.finish(term.cast_signed(), Bytes::new()).await?);
    Ok(slabs)
}

pub(super) fn chunk(from: u64, to: u64, bytes: Bytes) -> Chunk {
    Chunk {
        from: from.cast_signed(),
        to: to.cast_signed(),
        max_time_ms: -1,
        bytes,
    }
}

fn group_of(log: LogKey) -> Result<GroupId, Error> {
    match log {
        LogKey::Metadata => Ok(GroupId::METADATA),
        LogKey::Shard(shard) => Ok(GroupId::shard(shard)),
        LogKey::Classic(_) | LogKey::Partition(_) => Err(Error::Changed),
    }
}

fn unreadable(error: io::Error) -> Error {
    Error::Disk(error.to_string())
}
