//! Decides which blocks stay in memory. It reads no clock and makes no request.
//!
//! A block for which a reader waits is not evicted before that reader has had its turn. So every load serves a reader,
//! however many readers compete for the room.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use archive::Block;
use model::{Epoch, Offset, TopicPartition};
use tokio::sync::watch;
use tokio::time::Instant;

use super::damage::Failure;
use super::piece::Piece;

/// A block is kept this long for its first read, and at most this long again for the reads after that.
const HOLD: Duration = Duration::from_secs(2);
/// A reader that pauses for longer in the middle of a block loses its hold.
const PAUSE: Duration = Duration::from_millis(250);
/// A block that nobody has read for this long is freed.
const IDLE: Duration = Duration::from_secs(15);
/// A block counts as at least this large, which bounds the number of blocks.
const SLOT_BYTES_MIN: usize = 64 << 10;

/// One history of a partition. Other records at the same offsets need another leader epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) struct Log {
    pub(super) partition: TopicPartition,
    pub(super) epoch: Epoch,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key {
    log: Log,
    to: i64,
    from: i64,
}

/// `None` until the load has ended.
pub(super) type Arrival = Option<Result<Arc<Piece>, Failure>>;

/// How far the readers of a block have come, in the order of eviction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stage {
    /// It was read to its end, or loaded for a search.
    Finished,
    /// No reader has reached it yet.
    Ahead,
    Begun,
    Awaited,
}

/// A request for room.
#[derive(Clone, Copy, Debug)]
pub(super) struct Claim {
    pub(super) key: Key,
    pub(super) bytes: usize,
    pub(super) stage: Stage,
    /// The blocks to load ahead at its first read.
    pub(super) depth: usize,
}

#[derive(Debug)]
struct Slot {
    claim: Claim,
    arrival: watch::Receiver<Arrival>,
    /// `None` while it is loaded.
    piece: Option<Arc<Piece>>,
    touched: Instant,
    held_until: Instant,
    /// Reads extend the hold up to this time.
    hold_ends: Instant,
}

#[derive(Debug)]
pub(super) struct Cache {
    bytes_max: usize,
    /// Includes the blocks that are being loaded.
    used_bytes: usize,
    slots: BTreeMap<Key, Slot>,
    /// When a reader last found no room.
    full_at: Option<Instant>,
}

impl Key {
    pub(super) fn of(log: Log, block: &Block) -> Self {
        let (from, to) = (block.from, block.to);
        Self { log, to, from }
    }
}

impl Cache {
    pub(super) fn new(bytes_max: usize) -> Self {
        Self {
            bytes_max,
            used_bytes: 0,
            slots: BTreeMap::new(),
            full_at: None,
        }
    }

    pub(super) fn used_bytes(&self) -> usize {
        self.used_bytes
    }

    /// The loaded block that has `offset`.
    pub(super) fn find(&self, log: Log, offset: Offset) -> Option<Arc<Piece>> {
        let first = Key {
            log,
            to: offset.0.saturating_add(1),
            from: i64::MIN,
        };
        self.slots
            .range(first..)
            .take_while(|(key, _)| key.log == log)
            .filter(|(key, _)| key.from <= offset.0)
            .find_map(|(_, slot)| slot.piece.clone())
    }

    /// Follows a block that has its room already.
    pub(super) fn join(&mut self, claim: &Claim, now: Instant) -> Option<watch::Receiver<Arrival>> {
        let slot = self.slots.get_mut(&claim.key)?;
        slot.touched = now;
        if claim.stage == Stage::Awaited {
            (slot.claim.stage, slot.held_until) = (Stage::Awaited, now + HOLD);
        }
        Some(slot.arrival.clone())
    }

    /// Makes room for a block that [`Self::join`] has not found. The caller loads it, and calls [`Self::arrived`].
    /// A block above the bound gets the room of all others.
    pub(super) fn reserve(
        &mut self,
        mut claim: Claim,
        now: Instant,
    ) -> Option<watch::Sender<Arrival>> {
        claim.bytes = claim.bytes.max(SLOT_BYTES_MIN);
        let is_ahead = claim.stage == Stage::Ahead;
        if is_ahead && !self.may_read_ahead(claim.bytes, now) {
            return None;
        }
        let Some(victims) = self.victims(claim.bytes, is_ahead, now) else {
            if !is_ahead {
                self.full_at = Some(now);
            }
            return None;
        };
        victims.iter().for_each(|key| self.remove(key));
        let (sender, arrival) = watch::channel(None);
        let slot = Slot {
            claim,
            arrival,
            piece: None,
            touched: now,
            held_until: now,
            hold_ends: now,
        };
        self.used_bytes += claim.bytes;
        self.slots.insert(claim.key, slot);
        Some(sender)
    }

    /// `piece` is `None` if the load has failed.
    pub(super) fn arrived(&mut self, key: &Key, piece: Option<Arc<Piece>>, now: Instant) {
        let Some(slot) = self.slots.get_mut(key).filter(|_| piece.is_some()) else {
            return self.remove(key);
        };
        (slot.piece, slot.touched) = (piece, now);
        if slot.claim.stage == Stage::Awaited {
            slot.held_until = now + HOLD;
        }
    }

    /// Notes a read, and returns the number of blocks to load ahead now.
    pub(super) fn was_read(&mut self, key: &Key, is_to_end: bool, now: Instant) -> usize {
        let Some(slot) = self.slots.get_mut(key) else {
            return 0;
        };
        if matches!(slot.claim.stage, Stage::Ahead | Stage::Awaited) {
            slot.hold_ends = now + HOLD;
        }
        slot.touched = now;
        (slot.claim.stage, slot.held_until) = match is_to_end {
            true => (Stage::Finished, now),
            false => (Stage::Begun, slot.hold_ends.min(now + PAUSE)),
        };
        std::mem::take(&mut slot.claim.depth)
    }

    /// Frees the idle blocks.
    pub(super) fn sweep(&mut self, now: Instant) {
        let is_idle = |slot: &&Slot| slot.piece.is_some() && slot.touched + IDLE <= now;
        let idle = self.slots.values().filter(is_idle);
        let idle: Vec<Key> = idle.map(|slot| slot.claim.key).collect();
        idle.iter().for_each(|key| self.remove(key));
    }

    /// Reading ahead takes at most three quarters of the room, and none while readers wait for room.
    fn may_read_ahead(&self, bytes: usize, now: Instant) -> bool {
        let claims = self.slots.values().map(|slot| &slot.claim);
        let ahead = claims.filter(|claim| claim.stage == Stage::Ahead);
        let ahead: usize = ahead.map(|claim| claim.bytes).sum();
        ahead + bytes <= self.bytes_max / 4 * 3 && self.full_at.is_none_or(|at| at + PAUSE <= now)
    }

    /// The blocks that have to go for `bytes` more. `None` if too few may.
    fn victims(&self, bytes: usize, is_ahead: bool, now: Instant) -> Option<Vec<Key>> {
        let mut excess = (self.used_bytes + bytes).saturating_sub(self.bytes_max.max(bytes));
        if excess == 0 {
            return Some(Vec::new());
        }
        let may_go = |slot: &&Slot| {
            let is_spent = slot.claim.stage == Stage::Finished || slot.touched + 2 * HOLD <= now;
            slot.piece.is_some() && slot.held_until <= now && (is_spent || !is_ahead)
        };
        let mut candidates: Vec<&Slot> = self.slots.values().filter(may_go).collect();
        candidates.sort_unstable_by_key(|slot| (slot.claim.stage, slot.touched));
        let mut victims = Vec::new();
        for slot in candidates {
            victims.push(slot.claim.key);
            excess = excess.saturating_sub(slot.claim.bytes);
            if excess == 0 {
                return Some(victims);
            }
        }
        None
    }

    fn remove(&mut self, key: &Key) {
        if let Some(slot) = self.slots.remove(key) {
            self.used_bytes -= slot.claim.bytes;
        }
    }
}
