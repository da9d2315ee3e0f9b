//! Finds the classic and the quorum queues of a directory.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use broker_queue::dump::{StoppedShard, read_classic};
use broker_raft::Stopped;
use machine::metadata::image::{Queue, QueueKind};
use model::ShardId;

use super::{Directory, Kind, Object, Output, Selection};

/// The queues of the metadata, by id.
type Declared<'a> = BTreeMap<u64, &'a Queue>;

pub(super) fn read(
    directory: &Directory,
    selection: &Selection,
    output: &mut dyn Output,
) -> io::Result<()> {
    let wanted = match selection {
        Selection::Topic(_) => return Ok(()),
        Selection::All => None,
        Selection::Queue { vhost, name } => directory
            .queues()
            .find(|queue| *queue.vhost == **vhost && *queue.name == **name),
    };
    let declared: Declared<'_> = directory.queues().map(|queue| (queue.id, queue)).collect();
    read_classic_queues(directory, &declared, selection, output)?;
    let groups = directory.raft.iter().flat_map(Stopped::groups);
    let mut shards: BTreeSet<u32> = groups.filter_map(|group| group.0.checked_sub(1)).collect();
    shards.extend(
        directory
            .list("shards", output)
            .iter()
            .filter_map(|name| name.parse::<u32>().ok()),
    );
    for shard in shards.into_iter().map(ShardId) {
        if wanted.is_none_or(|queue| queue.kind == QueueKind::Quorum { shard }) {
            read_shard(directory, shard, &declared, selection, output)?;
        }
    }
    Ok(())
}

fn read_classic_queues(
    directory: &Directory,
    declared: &Declared<'_>,
    selection: &Selection,
    output: &mut dyn Output,
) -> io::Result<()> {
    let names = directory.list("queues", output);
    let mut ids: BTreeSet<u64> = names.iter().filter_map(|name| name.parse().ok()).collect();
    // A queue without any persistent message has no folder.
    let is_here = |queue: &&Queue| matches!(queue.kind, QueueKind::Classic { home } if directory.is_broker(home));
    ids.extend(directory.queues().filter(is_here).map(|queue| queue.id));
    for id in ids {
        let queue = declared.get(&id);
        let object = match queue {
            Some(queue) => Object::named(Kind::Classic, Some(&queue.vhost), &queue.name),
            None => Object::unnamed(Kind::Classic, &id.to_string()),
        };
        if !selection.has(&object) {
            continue;
        }
        output.begin(object);
        if let Some(QueueKind::Classic { home }) = queue.map(|queue| queue.kind)
            && directory.broker_id.is_some_and(|id| id != home.0)
        {
            output.note(format!(
                "its home is broker {home}, so this copy from a move may be incomplete or outdated"
            ));
        }
        read_classic(&directory.path.join("queues").join(id.to_string()), output)?;
        output.end()?;
    }
    Ok(())
}

fn read_shard(
    directory: &Directory,
    id: ShardId,
    declared: &Declared<'_>,
    selection: &Selection,
    output: &mut dyn Output,
) -> io::Result<()> {
    let dir = directory.path.join("shards").join(id.to_string());
    let has_bodies = dir.exists();
    let mut shard = StoppedShard::replay(directory.raft.as_ref(), id, dir, output);
    let bodies = Object::unnamed(Kind::Bodies, &format!("shard-{id}"));
    if shard.has_lost_queues() && has_bodies && selection.has(&bodies) {
        output.begin(bodies);
        output.damage("the shard has lost the state of its queues, so their messages are mixed and may be acknowledged already".to_owned());
        shard.read_bodies(output)?;
        output.end()?;
    }
    for queue in shard.queues() {
        // A shard knows the names of its queues. The name of a deleted queue may belong to a new one.
        let is_deleted =
            directory.image.has_declared(queue.id) && !declared.contains_key(&queue.id);
        let object = if is_deleted {
            Object::unnamed(Kind::Quorum, &queue.id.to_string())
        } else {
            Object::named(Kind::Quorum, Some(&queue.vhost), &queue.name)
        };
        if selection.has(&object) {
            output.begin(object);
            shard.read(queue.id, output)?;
            output.end()?;
        }
    }
    Ok(())
}
