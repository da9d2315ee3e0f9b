//! The messages of one queue at a point.

use std::io;
use std::path::Path;
use std::sync::Arc;

use archive::{Catalog, Timeline};
use broker_queue::Message;
use futures::StreamExt;
use futures::stream::{self, BoxStream};
use machine::metadata::image::{Queue, QueueKind};
use model::archive::LogKey;

use super::{classic, groups};

/// The unsettled messages and the waiting dead letters of `queue`, in the order of their arrival. `queue` is from the
/// point's image. The messages are complete only if the stream ends without an error.
///
/// A quorum queue needs room for its whole shard below `scratch`. A queue whose log was never uploaded is empty.
pub(crate) fn queue_messages(
    timeline: &Timeline,
    catalog: Arc<Catalog>,
    queue: &Queue,
    scratch: &Path,
) -> BoxStream<'static, io::Result<Message>> {
    let failed = |error| stream::iter([Err(error)]).boxed();
    let log = match queue.kind {
        QueueKind::Classic { .. } => LogKey::Classic(queue.id),
        QueueKind::Quorum { shard } => LogKey::Shard(shard),
        QueueKind::Stream { .. } => {
            let why = format!("queue '{}' is a stream; restore its topic", queue.name);
            return failed(io::Error::other(why));
        }
    };
    let Some(head) = catalog.heads.get(&log).cloned() else {
        return stream::empty().boxed();
    };
    let chunks = timeline.replay(catalog, [log].into());
    match log {
        LogKey::Shard(shard) => groups::shard_messages(chunks, (shard, &head), queue.id, scratch),
        _ => classic::classic_messages(chunks, &head, queue).unwrap_or_else(failed),
    }
}
