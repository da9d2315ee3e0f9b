//! What a host shows of a queue at once. The members of a shard must answer alike, so these bounds change only with
//! a level.

use machine::queue::{Machine, Message as Ready};

use crate::pack::Packed;
use crate::protocol::Delivered;

/// Messages of a page.
pub const MESSAGES_MAX: u32 = 1_000;
/// Bytes of properties and bodies of a page; its last message may exceed it.
pub(super) const BYTES_MAX: usize = 1 << 20;
/// Messages before a page: the host counts through them while its other queues wait.
pub const SKIP_MAX: u32 = 1_000_000;

/// Up to `count` ready messages behind the first `skip`.
pub(crate) fn choose(machine: &Machine, skip: u32, count: u32) -> Vec<Ready> {
    let behind = machine.browse().skip(skip.min(SKIP_MAX) as usize);
    behind.take(count.min(MESSAGES_MAX) as usize).collect()
}

/// Adds the bodies, by position, until the page is full. A message whose body is lost is left out.
///
/// # Errors
/// The first of `body`.
pub(crate) fn fill<E>(
    chosen: Vec<Ready>,
    mut body: impl FnMut(u64) -> Result<Option<Packed>, E>,
) -> Result<Vec<Delivered>, E> {
    let (mut page, mut bytes) = (Vec::new(), 0);
    for ready in chosen {
        let Some(message) = body(ready.position)? else {
            continue;
        };
        let (head, content) = message.open();
        bytes += head.properties.len() + content.len();
        page.push(Delivered {
            position: ready.position,
            redelivered: ready.redelivered,
            delivery_count: ready.delivery_count,
            acquired_count: ready.acquired_count,
            message,
        });
        if bytes >= BYTES_MAX {
            break;
        }
    }
    Ok(page)
}
