//! Rebuilds the metadata and the shards as they were at a point.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;

use archive::{Catalog, Chunk, Head, Timeline};
use broker_metadata::ImageRebuild;
use broker_queue::backup::{RestoredShard, ShardRestorer};
use broker_queue::{Config, Message};
use broker_raft::{End, Groups};
use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt};
use machine::metadata::image::Image;
use model::archive::LogKey;
use model::{BrokerId, ShardId};
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::task::spawn_blocking;
use uuid::Uuid;

use crate::source::{CHUNK_BYTES, Layout};

type Chunks = BoxStream<'static, Result<(LogKey, Chunk, bool), archive::Error>>;

struct ShardLayout {
    groups: Groups,
    /// With their new members.
    shards: BTreeMap<LogKey, (RestoredShard, Vec<BrokerId>)>,
}

/// The metadata at a point.
///
/// # Errors
/// An object is missing or damaged, or the log has a command of a newer build.
pub async fn stored_image(timeline: &Timeline, catalog: Arc<Catalog>) -> io::Result<Image> {
    let log = LogKey::Metadata;
    let head = catalog.heads.get(&log);
    let head = head.ok_or_else(|| io::Error::other("the point has no metadata"))?;
    let mut rebuild = ImageRebuild::new(end_of(head));
    let mut chunks = timeline.replay(catalog, [log].into());
    while let Some((_, chunk, is_of_base)) = chunks.try_next().await? {
        let take = move || rebuild.take(chunk.bytes, is_of_base).map(|()| rebuild);
        rebuild = spawn_blocking(take).await?.map_err(naming(log))?;
    }
    let finished = spawn_blocking(move || rebuild.finish()).await?;
    finished.map_err(naming(log))
}

/// A shard without a head is not laid out. It begins as a new group, and its leader declares its queues.
pub(crate) fn layout(
    directory: &Path,
    groups: &Groups,
    queue_config: &Config,
    image: &Image,
    heads: BTreeMap<LogKey, Head>,
) -> io::Result<Box<dyn Layout>> {
    let (restorer, mut shards) = (ShardRestorer::new(queue_config), BTreeMap::new());
    for shard in image.shards.values() {
        let log = LogKey::Shard(shard.id);
        if let Some(head) = heads.get(&log) {
            let restored = restorer.begin(directory, shard.id, end_of(head));
            let restored = restored.map_err(naming(log))?;
            shards.insert(log, (restored, shard.members.clone()));
        }
    }
    let groups = groups.clone();
    Ok(Box::new(ShardLayout { groups, shards }))
}

impl Layout for ShardLayout {
    fn take(&mut self, log: LogKey, chunk: Chunk, is_from_slab: bool) -> io::Result<()> {
        let Some((shard, _)) = self.shards.get_mut(&log) else {
            return Ok(());
        };
        shard.take(chunk.bytes, is_from_slab).map_err(naming(log))
    }

    fn finish(self: Box<Self>) -> io::Result<()> {
        for (log, (shard, members)) in self.shards {
            shard.seed(&self.groups, &members).map_err(naming(log))?;
        }
        Ok(())
    }
}

/// The messages of one quorum queue. Its shard is rebuilt in a directory below `scratch`, which goes with the stream.
pub(crate) fn shard_messages(
    chunks: Chunks,
    (shard, head): (ShardId, &Head),
    queue: u64,
    scratch: &Path,
) -> BoxStream<'static, io::Result<Message>> {
    let (to, batches) = mpsc::channel(1);
    let (dir, end) = (scratch.join(Uuid::new_v4().to_string()), end_of(head));
    let reading = spawn_blocking(move || {
        let restored = ShardRestorer::new(&Config::default()).begin(&dir, shard, end);
        let sent = restored.and_then(|restored| send_messages(restored, chunks, queue, &to));
        if let Err(error) = std::fs::remove_dir_all(&dir) {
            tracing::warn!(dir = %dir.display(), %error, "the files of a restore remain");
        }
        sent.map_err(naming(LogKey::Shard(shard)))
    });
    let batches = stream::unfold(batches, |mut batches| async move {
        Some((io::Result::Ok(batches.recv().await?), batches))
    });
    let outcome = stream::once(async move { reading.await?.map(|()| Vec::new()) });
    let messages = |batch: Vec<Message>| stream::iter(batch).map(Ok);
    batches
        .chain(outcome)
        .map_ok(messages)
        .try_flatten()
        .boxed()
}

fn send_messages(
    mut shard: RestoredShard,
    chunks: Chunks,
    queue: u64,
    to: &mpsc::Sender<Vec<Message>>,
) -> io::Result<()> {
    let mut chunks = chunks.take_until(Box::pin(to.closed()));
    while let Some((_, chunk, is_of_base)) = Handle::current().block_on(chunks.try_next())? {
        shard.take(chunk.bytes, is_of_base)?;
    }
    let send = |batch| {
        let sent = to.blocking_send(batch);
        sent.map_err(|_| io::Error::from(io::ErrorKind::BrokenPipe))
    };
    let (mut batch, mut bytes) = (Vec::new(), 0);
    shard.read(queue, &mut |message| {
        bytes += message.memory_bytes();
        batch.push(message);
        if bytes < CHUNK_BYTES {
            return Ok(());
        }
        bytes = 0;
        send(std::mem::take(&mut batch))
    })?;
    send(batch)
}

fn end_of(head: &Head) -> End {
    End {
        next_index: head.end.cast_unsigned(),
        term: head.epoch.cast_unsigned(),
    }
}

/// An error of the store names its object, and stays as it is.
fn naming(log: LogKey) -> impl FnOnce(io::Error) -> io::Error {
    move |error| match error.get_ref() {
        Some(inner) if inner.is::<archive::Error>() => error,
        _ => io::Error::new(error.kind(), format!("cannot restore {log}: {error}")),
    }
}
