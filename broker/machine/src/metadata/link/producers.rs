//! Keeps this cluster's producer ids apart from those of its sources.
//!
//! Kafka counts producer ids from 0. A log drops a batch as a repeat if another producer has used its id and sequence.

use super::super::PRODUCER_ID_BLOCK;
use super::super::image::Image;

/// No cluster counts this far.
const FLOOR: i64 = 1 << 48;
/// A move skips fewer blocks than this, so more than 500 moves fit into an `i64`.
const BLOCKS_SKIPPED_MAX: u64 = 1 << 44;
/// Ids are never handed out twice, so a move only goes up. From here on it skips nothing.
const CEILING: i64 = i64::MAX - (1 << 56);

impl Image {
    /// Whether this cluster has handed the id out after its first Kafka link. No source has such a producer of its own.
    pub fn is_own_producer(&self, producer_id: i64) -> bool {
        let from = self.links.own_producers_from;
        from.is_some_and(|from| (from..self.next_producer_id).contains(&producer_id))
    }
}

pub(super) fn move_ids(image: &mut Image, random: u64) {
    let mut from = image.next_producer_id.max(FLOOR);
    if from < CEILING {
        from += (random % BLOCKS_SKIPPED_MAX).cast_signed() * i64::from(PRODUCER_ID_BLOCK);
    }
    image.next_producer_id = from;
    image.links.own_producers_from = Some(from);
}

/// Gives a restored cluster a range of its own. Its parent may go on, forward to the same source, or become its source.
///
/// The number comes from a broker's random directory id, so a restore gets the same one at each attempt.
pub(in crate::metadata) fn leave_parents_ids(image: &mut Image) {
    if image.links.own_producers_from.is_some() {
        let first = image.origin.map(|origin| origin.incarnation);
        move_ids(image, first.unwrap_or_default().as_u64_pair().1);
    }
}
