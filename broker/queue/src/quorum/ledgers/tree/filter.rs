//! A Bloom filter over all keys of a tree. It answers for a new key with one cache line, however many runs the tree has.
//!
//! It is only in memory, and never denies a key that the tree has. So members may differ in their filters.
//! Each of its parts covers a range of keys, and is built by a scan of that range. A part that is not built denies nothing.

use std::io;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use machine::ledger::Key;
use parking_lot::RwLock;

const PART_BITS: u32 = 6;
const PARTS: usize = 1 << PART_BITS;
/// A part has 20 bits for each key when it is built. It is built again at twice the keys, where it passes 1 % of new keys.
const KEYS_PER_BLOCK: usize = 25;
/// A fuller part would pass a fifth of the new keys from the start.
const KEYS_PER_BLOCK_MAX: usize = 100;
const PART_KEYS_MIN: usize = 100;
/// A renewal begins no further part after this many keys, because a snapshot waits for it.
const STEP_KEYS: usize = 1 << 20;

/// The memory that the filters of a broker share.
pub(super) struct Room {
    blocks_max: usize,
    blocks: AtomicUsize,
}

/// Calls of [`Self::add`] and [`Self::renew`] must not overlap.
pub(super) struct Filter {
    parts: [RwLock<Part>; PARTS],
    room: Arc<Room>,
}

#[derive(Default)]
struct Part {
    /// Empty unless the part is built.
    blocks: Box<[Block]>,
    /// The keys that it takes before it is built again.
    keys_left: usize,
}

/// A key has one bit in each word of one block.
#[derive(Clone, Copy, Default)]
#[repr(align(64))]
struct Block([u64; 8]);

impl Room {
    pub(super) fn new(bytes: usize) -> Self {
        Self {
            blocks_max: bytes / size_of::<Block>(),
            blocks: AtomicUsize::new(0),
        }
    }

    #[cfg(test)]
    pub(super) fn used_bytes(&self) -> usize {
        self.blocks.load(Relaxed) * size_of::<Block>()
    }

    /// The blocks for a part of `keys` that has `own` blocks now. Zero if too few are free.
    fn blocks_for(&self, keys: usize, own: usize) -> usize {
        let free = self.blocks_max.saturating_sub(self.blocks.load(Relaxed));
        let blocks = keys
            .div_ceil(KEYS_PER_BLOCK)
            .min(self.blocks_max / PARTS)
            .min(own + free);
        if keys > blocks * KEYS_PER_BLOCK_MAX {
            0
        } else {
            blocks
        }
    }
}

impl Filter {
    pub(super) fn new(room: Arc<Room>) -> Self {
        Self {
            parts: std::array::from_fn(|_| RwLock::default()),
            room,
        }
    }

    pub(super) fn may_have(&self, key: &Key) -> bool {
        self.part(key).read().may_have(key)
    }

    /// Call it before the tree has the key.
    pub(super) fn add(&self, key: &Key) {
        self.part(key).write().add(key);
    }

    /// Builds some of the parts that are missing or full, which also drops their expired keys.
    /// `scan` lists the tree's keys in a range. The tree has about `tree_keys` in all.
    pub(super) fn renew<I: Iterator<Item = io::Result<Key>>>(
        &self,
        tree_keys: usize,
        scan: impl Fn(RangeInclusive<Key>) -> I,
    ) -> io::Result<()> {
        let expected = (tree_keys / PARTS).max(PART_KEYS_MIN);
        let mut scanned = 0;
        for (index, part) in self.parts.iter().enumerate() {
            if scanned >= STEP_KEYS {
                break;
            }
            if part.read().keys_left > 0 {
                continue;
            }
            let own = part.read().blocks.len();
            let blocks = self.room.blocks_for(expected, own);
            let mut built = Part {
                blocks: vec![Block::default(); blocks].into(),
                keys_left: 0,
            };
            if blocks > 0 {
                let mut keys = 0;
                for key in scan(range_of(index)) {
                    built.add(&key?);
                    keys += 1;
                }
                built.keys_left = expected.max(keys);
                scanned += keys;
            }
            *part.write() = built;
            self.room.blocks.fetch_add(blocks, Relaxed);
            self.room.blocks.fetch_sub(own, Relaxed);
        }
        Ok(())
    }

    fn part(&self, key: &Key) -> &RwLock<Part> {
        &self.parts[usize::from(key[0] >> (u8::BITS - PART_BITS))]
    }
}

impl Drop for Filter {
    fn drop(&mut self) {
        let blocks = self.parts.iter().map(|part| part.read().blocks.len());
        self.room.blocks.fetch_sub(blocks.sum(), Relaxed);
    }
}

impl Part {
    fn may_have(&self, key: &Key) -> bool {
        self.blocks.get(self.block_of(key)).is_none_or(|block| {
            let mut words = block.0.iter().zip(bits_of(key));
            words.all(|(word, bit)| *word & bit != 0)
        })
    }

    fn add(&mut self, key: &Key) {
        self.keys_left = self.keys_left.saturating_sub(1);
        let index = self.block_of(key);
        if let Some(block) = self.blocks.get_mut(index) {
            for (word, bit) in block.0.iter_mut().zip(bits_of(key)) {
                *word |= bit;
            }
        }
    }

    /// Keys are hashes already. Their order is that of the blocks, so a sorted run passes through memory once.
    fn block_of(&self, key: &Key) -> usize {
        let place = (u128::from_be_bytes(*key) << PART_BITS) >> u64::BITS;
        ((place * self.blocks.len() as u128) >> u64::BITS) as usize
    }
}

fn bits_of(key: &Key) -> [u64; 8] {
    let last = u128::from_be_bytes(*key) as u64;
    last.to_be_bytes().map(|byte| 1 << (byte % 64))
}

fn range_of(part: usize) -> RangeInclusive<Key> {
    let first = (part as u128) << (u128::BITS - PART_BITS);
    first.to_be_bytes()..=(first | (u128::MAX >> PART_BITS)).to_be_bytes()
}
