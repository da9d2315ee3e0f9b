//! A queue as bytes, for the snapshot of its shard. Version 1:
//!
//! ```text
//! u8 version, varint deliveries, i64 used_at, u8 had_consumer,
//! varint n, n x (u8 place, message),
//! varint n, n x consumer, varint n, n x key in turn
//! ```
//! Version 2 adds when overdue deliveries were looked for (behind `had_consumer`), how often a message was
//! acquired and the group of its key, when a delivery was made, and in the end `varint n, n x (i64 due, message)` of
//! what is delayed and `varint n, n x (key, first, varint m, m x message)` of keys of which a message is out. A
//! consumer may have a timeout of its own there, behind the byte that says so, and whether it is exclusive.
//! Version 3 is written where keys are parked, and adds those: `varint n, n x (key, u8 reason, i64 since, varint
//! deliveries, varint m, m x message)`.
//! In [`Version::Packed`] `u8 3, varint m, varint size, bytes` stands for m of the n ready messages (`backlog::block`).
//! Bit 2 of a consumer's flags says that a converted queue awaits it. With such a consumer, `i64 until` follows the consumers.
//! Bit 3 says that it has link credit, which follows its timeout: `count, serial, limit, u8 ask, epoch, u8 asking` (level 10).
//! Bit 4 says that a quorum queue's consumer has a window in bytes, which follows that: `bytes, used, n, n x size` (level 11).
//! Numbers are LEB128 varints; times zig-zag.

use std::collections::VecDeque;

use super::backlog::{Block, Stored};
use super::consumers::{Consumer, State, Taken};
use super::credit::{Account, Ask, Credit, Grant};
use super::groups::Group;
use super::parking::Key;
use super::ready::{Message, Place, Ready};
use super::varint::{byte, put, put_signed, take, take_signed, take_u32};
use super::{Attach, Config, ConsumerKey, Machine, Reason};

/// Which builds can read it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Version {
    /// Every build. Of a queue that goes by `Config::before_level_4`, and has nothing that needs more.
    One,
    /// Those that know level 4 of `metadata::feature`. Where keys are parked its first byte is 3.
    Two,
    /// Those that know level 6: as [`Version::Two`], with a backlog as it is in memory. Equal queues may differ in that.
    Packed,
}

/// First byte of what has parked keys beside the rest of [`Version::Two`].
const PARKING: u8 = 3;
/// In the stead of a [`Place`]: a block of fresh messages follows.
const BLOCK: u8 = 3;

/// The bytes are not a snapshot of a queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("snapshot of a queue is corrupt")]
pub struct Corrupt;

impl Machine {
    /// Everything but the config, which comes from the metadata image.
    pub fn encode(&self, version: Version, out: &mut Vec<u8>) {
        self.encode_draining(version, out, |_| {});
    }

    /// As [`Self::encode`]. `drain` is shown `out` between ready messages and may empty it: a backlog that is not packed
    /// takes many times more bytes here than in memory.
    pub fn encode_draining(
        &self,
        version: Version,
        out: &mut Vec<u8>,
        drain: impl FnMut(&mut Vec<u8>),
    ) {
        let parks = version >= Version::Two && !self.parking.is_empty();
        out.push(match version {
            Version::One => 1,
            _ if parks => PARKING,
            Version::Two | Version::Packed => 2,
        });
        put(out, self.deliveries);
        put_signed(out, self.disuse.used_at_ms);
        out.push(u8::from(self.disuse.had_consumer));
        if version >= Version::Two {
            put_signed(out, self.looked_at_ms);
        }
        put_ready(out, version, &self.ready, drain);
        // Members that were restored have counted fewer attachments: only who was first matters.
        let mut orders: Vec<u64> = self.consumers.iter().map(|(c, _)| c.order).collect();
        orders.sort_unstable();
        put(out, orders.len() as u64);
        for (consumer, active) in self.consumers.iter() {
            let order = orders.partition_point(|order| *order < consumer.order);
            let has_window =
                self.config.kind == super::Kind::Quorum && consumer.attach.window_bytes > 0;
            put_consumer(
                out,
                version,
                (consumer, has_window),
                active,
                order as u64 + 1,
            );
        }
        if self.consumers.awaits_any() {
            put_signed(out, self.consumers.awaited_until_ms);
        }
        put(out, self.consumers.turns().count() as u64);
        for key in self.consumers.turns() {
            put_key(out, key);
        }
        if version >= Version::Two {
            let delayed = self.delayed.messages();
            put(out, delayed.len() as u64);
            for (due_ms, message) in delayed {
                put_signed(out, due_ms);
                put_message(out, version, message);
            }
            let groups = self.groups.iter();
            put(out, groups.len() as u64);
            for (key, group) in groups {
                put(out, key);
                put(out, group.first);
                put_messages(out, version, &group.behind);
            }
        }
        if parks {
            let parked = self.parking.iter();
            put(out, parked.len() as u64);
            for (group, key) in parked {
                put(out, group);
                out.push(u8::from(key.reason == Reason::DeliveryLimit));
                put_signed(out, key.since_ms);
                put(out, key.delivery);
                put_messages(out, version, &key.messages);
            }
        }
    }

    /// Takes one queue off the front of `bytes`.
    pub fn decode(config: Config, bytes: &mut &[u8]) -> Result<Self, Corrupt> {
        let (version, parks) = match byte(bytes)? {
            1 => (Version::One, false),
            2 => (Version::Two, false),
            PARKING => (Version::Two, true),
            _ => return Err(Corrupt),
        };
        let mut machine = Self::new(config, 0);
        machine.deliveries = take(bytes)?;
        machine.disuse.used_at_ms = take_signed(bytes)?;
        machine.disuse.had_consumer = byte(bytes)? != 0;
        if version >= Version::Two {
            machine.looked_at_ms = take_signed(bytes)?;
        }
        take_ready(version, bytes, &mut machine.ready)?;
        for _ in 0..take(bytes)? {
            let (consumer, active) = take_consumer(version, bytes)?;
            machine.consumers.restore(consumer, active);
        }
        if machine.consumers.awaits_any() {
            machine.consumers.awaited_until_ms = take_signed(bytes)?;
        }
        for _ in 0..take(bytes)? {
            let key = take_key(bytes)?;
            machine.consumers.restore_turn(key);
        }
        if version >= Version::Two {
            for _ in 0..take(bytes)? {
                let due_ms = take_signed(bytes)?;
                machine.delayed.add(due_ms, take_message(version, bytes)?);
            }
            for _ in 0..take(bytes)? {
                let (key, first) = (take(bytes)?, take(bytes)?);
                let behind = take_messages(version, bytes)?;
                machine.groups.restore(key, Group { first, behind });
            }
        }
        if parks {
            for _ in 0..take(bytes)? {
                let group = take(bytes)?;
                let key = Key {
                    reason: match byte(bytes)? {
                        0 => Reason::Rejected,
                        1 => Reason::DeliveryLimit,
                        _ => return Err(Corrupt),
                    },
                    since_ms: take_signed(bytes)?,
                    delivery: take(bytes)?,
                    messages: take_messages(version, bytes)?,
                };
                if key.messages.is_empty() || machine.parking.holds(group) {
                    return Err(Corrupt);
                }
                machine.parking.add(group, key);
            }
        }
        Ok(machine)
    }
}

fn put_ready(
    out: &mut Vec<u8>,
    version: Version,
    ready: &Ready,
    mut drain: impl FnMut(&mut Vec<u8>),
) {
    put(out, ready.len());
    for (place, stored) in ready.stored() {
        match stored {
            Stored::Full(message) => put_placed(out, version, place, message),
            Stored::Packed(block) if version >= Version::Packed => {
                out.push(BLOCK);
                block.encode(out);
            }
            Stored::Packed(block) => {
                for message in block.unpack() {
                    put_placed(out, version, place, &message);
                }
            }
        }
        drain(out);
    }
}

fn put_placed(out: &mut Vec<u8>, version: Version, place: Place, message: &Message) {
    out.push(match place {
        Place::Front => 0,
        Place::Returned => 1,
        Place::Fresh => 2,
    });
    put_message(out, version, message);
}

/// Into `ready`, which is empty.
fn take_ready(version: Version, bytes: &mut &[u8], ready: &mut Ready) -> Result<(), Corrupt> {
    let len = take(bytes)?;
    while ready.len() < len {
        match byte(bytes)? {
            0 => ready.put_first(take_message(version, bytes)?),
            1 => ready.put_back(take_message(version, bytes)?),
            2 => ready.push(take_message(version, bytes)?),
            BLOCK => {
                for message in Block::decode(bytes)? {
                    ready.push(message);
                }
            }
            _ => return Err(Corrupt),
        }
    }
    (ready.len() == len).then_some(()).ok_or(Corrupt)
}

fn put_messages(out: &mut Vec<u8>, version: Version, messages: &VecDeque<Message>) {
    put(out, messages.len() as u64);
    for message in messages {
        put_message(out, version, message);
    }
}

fn take_messages(version: Version, bytes: &mut &[u8]) -> Result<VecDeque<Message>, Corrupt> {
    let len = take(bytes)?;
    let messages = (0..len).map(|_| take_message(version, bytes));
    messages.collect()
}

fn put_message(out: &mut Vec<u8>, version: Version, message: &Message) {
    put(out, message.position);
    put(out, u64::from(message.size));
    put_signed(out, message.enqueued_ms);
    put_signed(out, message.deadline_ms);
    out.push(message.priority);
    put(out, u64::from(message.delivery_count));
    if version >= Version::Two {
        put(out, u64::from(message.acquired_count));
        put(out, message.group);
    }
    out.push(u8::from(message.redelivered));
}

fn take_message(version: Version, bytes: &mut &[u8]) -> Result<Message, Corrupt> {
    let mut message = Message {
        position: take(bytes)?,
        size: take_u32(bytes)?,
        enqueued_ms: take_signed(bytes)?,
        deadline_ms: take_signed(bytes)?,
        priority: byte(bytes)?,
        delivery_count: take_u32(bytes)?,
        acquired_count: 0,
        redelivered: false,
        group: 0,
    };
    if version >= Version::Two {
        message.acquired_count = take_u32(bytes)?;
        message.group = take(bytes)?;
    }
    message.redelivered = byte(bytes)? != 0;
    Ok(message)
}

fn put_consumer(
    out: &mut Vec<u8>,
    version: Version,
    (consumer, has_window): (&Consumer, bool),
    active: bool,
    order: u64,
) {
    put_key(out, consumer.attach.key);
    let timeout_ms = consumer.attach.timeout_ms;
    let flags = u8::from(consumer.attach.exclusive) | (u8::from(timeout_ms.is_some()) << 1);
    let flags = flags | (u8::from(consumer.account.is_some()) << 3) | (u8::from(has_window) << 4);
    out.push(flags | (u8::from(consumer.is_awaited) << 2));
    if let Some(timeout_ms) = timeout_ms {
        put(out, timeout_ms);
    }
    if let Some(account) = &consumer.account {
        put_account(out, account);
    }
    if has_window {
        put(out, consumer.attach.window_bytes);
        put(out, consumer.window_used);
        put(out, consumer.unwritten_sizes.len() as u64);
        for size in &consumer.unwritten_sizes {
            put(out, u64::from(*size));
        }
    }
    put(out, u64::from(consumer.attach.prefetch));
    put(out, u64::from(consumer.attach.window));
    put_signed(out, i64::from(consumer.attach.priority));
    out.push(match consumer.state {
        State::Consuming => 0,
        State::Draining => 1,
        State::Holding => 2,
    });
    out.push(u8::from(active));
    put(out, order);
    put(out, u64::from(consumer.unwritten));
    put(out, consumer.taken.len() as u64);
    for taken in consumer.taken.values() {
        put(out, taken.delivery);
        if version >= Version::Two {
            put_signed(out, taken.at_ms);
        }
        put_message(out, version, &taken.message);
    }
}

fn take_consumer(version: Version, bytes: &mut &[u8]) -> Result<(Consumer, bool), Corrupt> {
    let key = take_key(bytes)?;
    let flags = byte(bytes)?;
    let timeout_ms = match flags & 2 {
        0 => None,
        _ => Some(take(bytes)?),
    };
    let account = match flags & 8 {
        0 => None,
        _ => Some(take_account(bytes)?),
    };
    // For classic queues see `Machine::set_windows`.
    let (mut window_bytes, mut window_used, mut unwritten_sizes) = (0, 0, VecDeque::new());
    if flags & 16 != 0 {
        (window_bytes, window_used) = (take(bytes)?, take(bytes)?);
        for _ in 0..take(bytes)? {
            unwritten_sizes.push_back(take_u32(bytes)?);
        }
    }
    let mut consumer = Consumer::new(Attach {
        key,
        exclusive: flags & 1 != 0,
        prefetch: take_u32(bytes)?,
        window: take_u32(bytes)?,
        window_bytes,
        priority: i32::try_from(take_signed(bytes)?).map_err(|_| Corrupt)?,
        timeout_ms,
    });
    consumer.is_awaited = flags & 4 != 0;
    consumer.account = account;
    (consumer.window_used, consumer.unwritten_sizes) = (window_used, unwritten_sizes);
    consumer.state = match byte(bytes)? {
        0 => State::Consuming,
        1 => State::Draining,
        2 => State::Holding,
        _ => return Err(Corrupt),
    };
    let active = byte(bytes)? != 0;
    consumer.order = take(bytes)?;
    consumer.unwritten = take_u32(bytes)?;
    for _ in 0..take(bytes)? {
        let taken = Taken {
            delivery: take(bytes)?,
            at_ms: match version {
                Version::One => 0,
                Version::Two | Version::Packed => take_signed(bytes)?,
            },
            message: take_message(version, bytes)?,
        };
        consumer.taken.insert(taken.message.position, taken);
    }
    Ok((consumer, active))
}

fn put_account(out: &mut Vec<u8>, account: &Account) {
    let Credit { count, grant } = account.credit;
    for number in [count, grant.serial, grant.limit] {
        put(out, number);
    }
    out.push(grant.ask.code());
    put(out, u64::from(account.epoch));
    out.push(u8::from(account.is_asking));
}

fn take_account(bytes: &mut &[u8]) -> Result<Account, Corrupt> {
    let count = take(bytes)?;
    let grant = Grant {
        serial: take(bytes)?,
        limit: take(bytes)?,
        ask: Ask::of_code(byte(bytes)?).ok_or(Corrupt)?,
    };
    Ok(Account {
        credit: Credit { count, grant },
        epoch: take_u32(bytes)?,
        is_asking: byte(bytes)? != 0,
    })
}

fn put_key(out: &mut Vec<u8>, key: ConsumerKey) {
    put_signed(out, i64::from(key.broker));
    put(out, key.session);
    put(out, u64::from(key.number));
}

fn take_key(bytes: &mut &[u8]) -> Result<ConsumerKey, Corrupt> {
    Ok(ConsumerKey {
        broker: i32::try_from(take_signed(bytes)?).map_err(|_| Corrupt)?,
        session: take(bytes)?,
        number: take_u32(bytes)?,
    })
}
