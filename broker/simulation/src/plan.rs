//! What a seed decides before anything happens: the cluster, its promise, and how rough it gets.

use machine::metadata::feature::Levels;
use machine::replica::needs::Room;

use crate::dice::Dice;

/// What a topic promises, and so which faults are fair.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Promise {
    /// `flush.messages=1`: no loss of power loses anything, not even everywhere at once.
    Synced,
    /// Two in-sync replicas that hold it in memory: one broker at a time may lose power.
    TwoInMemory,
    /// One in-sync replica that holds it in memory: processes may die, all of them, but no power is lost.
    OneInMemory,
}

/// See the module.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    pub(crate) dice: Dice,
    pub(crate) nodes: usize,
    pub(crate) partitions: i32,
    pub(crate) promise: Promise,
    pub(crate) in_sync_min: usize,
    pub(crate) segment_bytes: u64,
    pub(crate) lag_max_ms: i64,
    pub(crate) sync_ms: i64,
    /// Microseconds that a message takes at most.
    pub(crate) delay_max_us: u64,
    /// Of a thousand messages between brokers, those that are lost with their connection.
    pub(crate) loss_per_mille: u64,
    /// Milliseconds between faults, about.
    pub(crate) fault_every_ms: u64,
    /// Milliseconds before the first fault and the first move. Compaction removes markers only in a sound cluster.
    pub(crate) calm_ms: u64,
    /// Milliseconds until everything is mended.
    pub(crate) rough_ms: u64,
    /// Milliseconds until the last upload. An unclean election loses no record if that comes after the last write.
    pub(crate) uploads_ms: u64,
    /// Milliseconds that each node's clock is ahead.
    pub(crate) skew_max_ms: u64,
    /// The seed of the transactional producers, if the run has any.
    pub(crate) transactions: Option<u64>,
    /// The cluster is at level 10 or later.
    pub(crate) compares_logs: bool,
    /// The level of such a cluster: 10, or the newest.
    pub(crate) level: i16,
    /// Some batches have a delivery time. That needs a topic without compaction.
    pub(crate) delays: bool,
    /// Partitions are reassigned, and the topic has one more partition without clients.
    pub(crate) reassigns: bool,
    /// The topic is compacted, and no record is deleted by offset.
    pub(crate) compacts: bool,
    /// Each replica deletes its oldest segments beyond this size. That needs a topic that is neither compacted nor tiered.
    pub(crate) retention_bytes: Option<u64>,
    /// Without room, a cleaner keeps no tombstone or marker for a replica that is behind.
    pub(crate) cleaner_room: Room,
    /// Brokers stay away for longer than every retention. The faults go on for longer then.
    pub(crate) has_absences: bool,
    /// The topic is tiered. That needs level 10 and no compaction.
    pub(crate) tiers: bool,
    /// The topic is a mirror until it is promoted. That needs level 10.
    pub(crate) mirrors: bool,
}

impl Plan {
    pub(crate) fn draw(seed: u64) -> Self {
        let mut dice = Dice::new(seed);
        let promise = match dice.roll(4) {
            0 => Promise::Synced,
            1 => Promise::OneInMemory,
            _ => Promise::TwoInMemory,
        };
        let in_sync_min = match promise {
            Promise::Synced => 1 + dice.index(2),
            Promise::OneInMemory => 1,
            Promise::TwoInMemory => 2,
        };
        let nodes = 3 + dice.index(3);
        let has_absences = dice.chance(400);
        let transactions = (seed % 3 == 2).then_some(!seed);
        let compacts = seed % 5 < 2;
        let tiers = seed % 2 == 1 && seed % 5 > 2;
        let calm_ms = if compacts && dice.chance(750) {
            4_000
        } else {
            1_000
        };
        let rough_ms = calm_ms + dice.between(3_000, 11_000) + 6_000 * u64::from(has_absences);
        Self {
            nodes,
            calm_ms,
            has_absences,
            cleaner_room: if seed % 11 < 3 {
                Room::Exhausted
            } else {
                Room::Enough
            },
            partitions: if dice.chance(300) { 2 } else { 1 },
            promise,
            in_sync_min,
            segment_bytes: dice.one_of(&[4_096, 10_000, 40_000]).unwrap_or(10_000),
            lag_max_ms: dice.one_of(&[400, 1_000, 3_000]).unwrap_or(1_000),
            sync_ms: dice.one_of(&[20, 100]).unwrap_or(100),
            delay_max_us: dice.one_of(&[1_000, 10_000, 80_000]).unwrap_or(1_000),
            loss_per_mille: dice.one_of(&[0, 0, 5, 50]).unwrap_or(0),
            fault_every_ms: dice.one_of(&[150, 400, 1_000]).unwrap_or(400),
            rough_ms,
            uploads_ms: rough_ms + 3_000 * dice.roll(2),
            level: if dice.chance(200) {
                10
            } else {
                Levels::BUILD.max
            },
            delays: !compacts && dice.chance(400),
            skew_max_ms: dice.one_of(&[0, 50, 60_000]).unwrap_or(0),
            transactions,
            compares_logs: seed % 2 == 1,
            reassigns: nodes > 3 && (seed % 7 < 4 || (compacts && transactions.is_some())),
            compacts,
            retention_bytes: (!compacts && !tiers && seed % 13 < 5).then_some(8_192),
            tiers,
            mirrors: false,
            dice,
        }
    }

    pub(crate) fn draw_mirror(seed: u64) -> Self {
        Self {
            mirrors: true,
            compares_logs: true,
            transactions: None,
            reassigns: false,
            compacts: false,
            retention_bytes: None,
            tiers: false,
            delays: false,
            ..Self::draw(seed)
        }
    }
}
