//! Bytes that groups keep: what members say of themselves, and what their leader assigns to them. They are
//! counted for as long as anything keeps them, for members may be many and their sessions long.

use std::sync::Arc;

use broker_coordinator_machine::MemoryBudget;
use broker_net::{Claim, Room};
use bytes::Bytes;

/// As long as one of the copies lives.
struct Counted {
    bytes: Vec<u8>,
    _claim: Claim,
}

impl AsRef<[u8]> for Counted {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// Copies of the parts, in their order; `None` when the room has not enough left for them and for the
/// `beside_bytes` that are kept as long as they are.
pub(super) fn keep(room: &Arc<Room>, beside_bytes: usize, parts: &[&[u8]]) -> Option<Vec<Bytes>> {
    let bytes = parts.concat();
    let kept_bytes = bytes.len() + beside_bytes;
    if kept_bytes > room.free_bytes() {
        return None;
    }
    let mut claim = room.claim();
    claim.set(kept_bytes);
    let mut whole = Bytes::from_owner(Counted {
        bytes,
        _claim: claim,
    });
    Some(parts.iter().map(|p| whole.split_to(p.len())).collect())
}

/// Counts members of consumer groups and share groups against `millrace.kafka.group.bytes`.
pub(super) struct Budget(pub(super) Arc<Room>);

impl std::fmt::Debug for Budget {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Budget").field(&self.0.free_bytes()).finish()
    }
}

impl MemoryBudget for Budget {
    fn reserve(&self, bytes: usize) -> Option<Bytes> {
        keep(&self.0, bytes, &[b""])?.pop()
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    #[test]
    fn what_is_kept_takes_room_until_the_last_of_it_is_forgotten() {
        let room = Room::new(10);
        let mut kept = keep(&room, 0, &[b"abc", b"", b"defg"]).unwrap();
        assert_eq!(kept, [&b"abc"[..], b"", b"defg"]);
        assert_eq!(room.free_bytes(), 3);
        assert_eq!(keep(&room, 0, &[b"four"]), None);
        kept.truncate(1);
        assert_eq!(room.free_bytes(), 3, "one buffer holds all");
        kept.clear();
        assert_eq!(room.free_bytes(), 10);
        assert!(keep(&room, 0, &[b"0123456789"]).is_some());
    }

    #[test]
    fn what_lies_beside_counts_also_where_the_parts_are_empty() {
        let room = Room::new(10);
        assert_eq!(keep(&room, 11, &[b""]), None);
        let kept = keep(&room, 10, &[b"", b""]).unwrap();
        assert_eq!(room.free_bytes(), 0);
        drop(kept);
        assert_eq!(room.free_bytes(), 10);
    }
}
