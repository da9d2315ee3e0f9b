//! Tells of a quorum queue that has fewer members than it asked for: its client hears nothing of that.

use machine::metadata::command::Reply;
use machine::metadata::image::{Image, Queue};
use machine::metadata::topology::locator;

/// `reply` is that to the queue's declaration: only the one that made it is told of.
pub fn report(image: &Image, queue: &Queue, reply: &Reply) {
    if matches!(reply, Reply::Declared { created: true })
        && let Some(asked) = locator::unmet_group_size(image, queue)
    {
        tracing::warn!(
            vhost = %queue.vhost, queue = %queue.name, asked,
            "no shard has as many members as x-quorum-initial-group-size asks for; add some with `millrace shard grow`"
        );
    }
}
