//! A shard's state as bytes.
//!
//! Versions 1 and 2 hold all bodies, and are read as a whole: next position, origins with their last reply, (2:
//! ids of deleted queues,) queues with their machines, bodies by position. Version 3 is written once the level says
//! that all members know it:
//!
//! ```text
//! u8 3, bytes(next, origins, deleted queues, level, from level 11 on the allowance, letters, how far topics have come in, if some have,
//!             from level 5 on: always that, and what queues retain; bytes(ledgers), if there are any;
//!             in a held shard: always those, and u8 1;
//!             with annotations: always those, u8 held, and the annotations;
//!             with closed queues: always those, and the fences),
//! n, n x (bytes(id, virtual host, name, arguments, skipped records if there are any), bytes(machine)),
//! 0, (position + 1, bytes(message)) ..., 0     with all bodies, for another broker
//! or 1, reach                                  with those below `reach` in the log of bodies here
//! the receipts of the ledgers, see `ledgers::stores`
//! ```
//! Numbers are LEB128 varints, `bytes` are preceded by their length.

pub(super) mod input;

use std::io::{self, Read, Write};
use std::sync::Arc;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use machine::metadata::image::{Queue, QueueKind};
use machine::metadata::topology::retention;
use machine::queue::{Machine, Version as Layout, Volume};
use model::{BrokerId, ShardId};
use sha2::{Digest as _, Sha256};

use self::input::Input;
use super::annotations::Annotated;
use super::body_log::reclaim::Needs;
use super::body_log::{BodyLog, Shelving};
use super::fences::DeletionFences;
use super::ledgers::{self, Stores};
use super::letters::Letter;
use super::retention::Retention;
use super::{Hosted, LEVEL_4, Last, State, letters, source};
use crate::codec::{self, Malformed};
use crate::dead_letter::Tally;
use crate::ledger::call;
use crate::message::Message;
use crate::metrics::Labels;
use crate::pack::Packed;
use crate::traffic::Counts;

/// The level from which on backlogs are written as they are in memory.
const PACKED_FROM: i16 = 6;
const WITH_BODIES: u64 = 0;
const BODIES_BESIDE: u64 = 1;
/// Gathered before it is written out.
const CHUNK_BYTES: usize = 256 << 10;

/// A shard at one index.
pub(super) struct Captured {
    state: State,
    shelving: Shelving,
    receipts: ledgers::Captured,
    log: Arc<BodyLog>,
}

/// The bodies that follow a state.
pub(super) enum Bodies<'a> {
    Beside { reach: u64 },
    Here(Here<'a>),
}

pub(super) enum Here<'a> {
    /// Of an older version, read already.
    Read(std::vec::IntoIter<(u64, Message)>),
    Following(Input<'a>),
}

impl Captured {
    pub(super) fn of(state: &State, log: &Arc<BodyLog>, stores: &Arc<Stores>) -> Self {
        Self {
            receipts: stores.capture(&state.ledgers),
            state: State {
                queues: state.queues.clone(),
                origins: state.origins.clone(),
                removed: state.removed.clone(),
                letters: state.letters.clone(),
                annotated: state.annotated.clone(),
                fences: state.fences.clone(),
                sources: state.sources.clone(),
                retention: state.retention.clone(),
                ledgers: state.ledgers.clone(),
                ledger_of: std::collections::BTreeMap::new(),
                bodies: super::Bodies::default(),
                ..*state
            },
            shelving: Shelving {
                generation: log.generation(),
                bodies: state.bodies.unlogged(),
                reach: state.next,
            },
            log: log.clone(),
        }
    }

    /// As the shard's own snapshot.
    pub(super) fn write(&self, to: &mut dyn Write) -> io::Result<()> {
        if self.state.level < LEVEL_4 {
            write_2(&self.state, &self.shelving.bodies, to)?;
        } else {
            self.log.append(&self.shelving)?;
            write_state(&self.state, layout(&self.state), to)?;
            let mut out = BytesMut::new();
            codec::put_uint(&mut out, BODIES_BESIDE);
            codec::put_uint(&mut out, self.shelving.reach);
            to.write_all(&out)?;
            self.receipts.write(to)?;
        }
        let state = &self.state;
        let list = || (positions(state).collect(), volume(state));
        let needs = Needs {
            first: least_position(state),
            next: state.next,
            listed: self.log.wants_positions().then(list),
        };
        self.log.snapshot_written(self.shelving.generation, needs);
        Ok(())
    }
}

/// Makes of a shard's own snapshot one for other brokers.
pub(super) fn complete(
    shard: ShardId,
    log: &BodyLog,
    stores: &Stores,
    from: &mut dyn Read,
    to: &mut dyn Write,
) -> io::Result<()> {
    let mut version = [0];
    from.read_exact(&mut version)?;
    if version[0] < 3 {
        to.write_all(&version)?;
        return io::copy(from, to).map(drop);
    }
    let (state, bodies) = read_3(shard, Input::new(from))?;
    write_state(&state, layout(&state), to)?;
    match bodies {
        Bodies::Beside { .. } => stores.complete(&state.ledgers, from, to, |to| {
            let mut positions: Vec<u64> = positions(&state).collect();
            positions.sort_unstable();
            write_bodies(to, |put| log.read_all(&positions, put))
        }),
        Bodies::Here(mut here) => {
            write_bodies(to, |put| {
                while let Some((position, message)) = here.next()? {
                    put(position, &(&message).into())?;
                }
                Ok(())
            })?;
            // It came from another broker, so it has the receipts too.
            io::copy(from, to).map(drop)
        }
    }
}

type PutBody<'a> = &'a mut dyn FnMut(u64, &Packed) -> io::Result<()>;

fn write_bodies(
    to: &mut dyn Write,
    each: impl FnOnce(PutBody<'_>) -> io::Result<()>,
) -> io::Result<()> {
    let mut out = BytesMut::new();
    codec::put_uint(&mut out, WITH_BODIES);
    each(&mut |position, message| {
        codec::put_uint(&mut out, position + 1);
        codec::put_bytes(&mut out, message.encoded());
        if out.len() > CHUNK_BYTES {
            to.write_all(&out)?;
            out.clear();
        }
        Ok(())
    })?;
    codec::put_uint(&mut out, 0);
    to.write_all(&out)
}

/// SHA-256 of all that is replicated but the bodies, which have checksums of their own where they lie.
pub(super) fn digest(state: &State) -> io::Result<Bytes> {
    let mut digest = Hashing(Sha256::new());
    // Members pack the same messages differently.
    write_state(state, Layout::Two, &mut digest)?;
    Ok(Bytes::copy_from_slice(&digest.0.finalize()))
}

struct Hashing(Sha256);

impl Write for Hashing {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.update(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Whose bodies the shard needs, in no particular order.
fn positions(state: &State) -> impl Iterator<Item = u64> + '_ {
    let queues = state.queues.values();
    let queued = queues.flat_map(|hosted| hosted.machine.positions());
    queued.chain(outgoing(state))
}

/// The next position if the shard needs none.
pub(super) fn least_position(state: &State) -> u64 {
    let queues = state.queues.values();
    let queued = queues.filter_map(|hosted| hosted.machine.least_position());
    queued.chain(outgoing(state)).min().unwrap_or(state.next)
}

/// The shard does not know the sizes of outgoing messages.
pub(super) fn volume(state: &State) -> Volume {
    let queued = state.queues.values().map(|hosted| hosted.machine.volume());
    let messages = outgoing(state).count() as u64;
    queued.chain([Volume { messages, bytes: 0 }]).sum()
}

/// What has left its queue and is not safe elsewhere yet.
fn outgoing(state: &State) -> impl Iterator<Item = u64> + '_ {
    let acknowledged = state.retention.acknowledged.keys();
    let inboxes = state
        .ledgers
        .values()
        .flat_map(|ledger| ledger.inbox.positions());
    state
        .letters
        .keys()
        .chain(acknowledged)
        .copied()
        .chain(inboxes)
}

// === writing ===

fn layout(state: &State) -> Layout {
    if state.level >= PACKED_FROM {
        Layout::Packed
    } else {
        Layout::Two
    }
}

fn write_state(state: &State, layout: Layout, to: &mut dyn Write) -> io::Result<()> {
    let mut out = BytesMut::new();
    put_head(&mut out, state);
    out.put_i16(state.level);
    if state.level >= super::allowance::LEVEL {
        codec::put_uint(&mut out, state.allowance);
    }
    codec::put_uint(&mut out, state.letters.len() as u64);
    for (position, letter) in &state.letters {
        codec::put_uint(&mut out, *position);
        codec::put_uint(&mut out, letter.queue);
        out.put_u8(codec::message::reason_code(letter.reason));
        out.put_i64(letter.died_ms);
        if state.level >= letters::LIMITED_LEVEL {
            out.put_u32(letter.size);
        }
        if state.level >= letters::FAILURES_LEVEL {
            out.put_u32(letter.failures);
        }
    }
    let may_retain = state.level >= retention::LEVEL.0;
    if may_retain || !state.sources.is_empty() {
        source::put_sources(&mut out, &state.sources);
    }
    if may_retain {
        state.retention.put(&mut out);
    }
    let is_annotated = !state.annotated.is_empty() || !state.fences.is_empty();
    if !state.ledgers.is_empty() || state.is_held || is_annotated {
        codec::put_bytes(&mut out, &call::encode(&state.ledgers));
    }
    if state.is_held || is_annotated {
        out.put_u8(u8::from(state.is_held));
    }
    if is_annotated {
        state.annotated.put(&mut out);
    }
    if !state.fences.is_empty() {
        state.fences.put(&mut out);
    }
    let head = out.split();
    out.put_u8(3);
    codec::put_bytes(&mut out, &head);
    codec::put_uint(&mut out, state.queues.len() as u64);
    for (id, hosted) in &state.queues {
        let mut description = BytesMut::new();
        put_description(&mut description, *id, &hosted.queue)?;
        if hosted.skipped_records > 0 {
            codec::put_uint(&mut description, hosted.skipped_records);
        }
        codec::put_bytes(&mut out, &description);
        to.write_all(&out)?;
        out.clear();
        write_machine(&hosted.machine, layout, to)?;
    }
    to.write_all(&out)
}

/// Its length comes first, so one with a backlog is encoded twice rather than held whole.
fn write_machine(machine: &Machine, layout: Layout, to: &mut dyn Write) -> io::Result<()> {
    let mut chunked_bytes = 0;
    let rest = in_chunks(machine, layout, |chunk| chunked_bytes += chunk.len());
    let mut len = BytesMut::new();
    codec::put_uint(&mut len, (chunked_bytes + rest.len()) as u64);
    let mut written = to.write_all(&len);
    if chunked_bytes > 0 {
        in_chunks(machine, layout, |chunk| {
            if written.is_ok() {
                written = to.write_all(chunk);
            }
        });
    }
    written?;
    to.write_all(&rest)
}

/// Gives `each` the encoded machine chunk by chunk, and returns what is left over.
fn in_chunks(machine: &Machine, layout: Layout, mut each: impl FnMut(&[u8])) -> Vec<u8> {
    let mut rest = Vec::new();
    machine.encode_draining(layout, &mut rest, |out| {
        if out.len() > CHUNK_BYTES {
            each(out);
            out.clear();
        }
    });
    rest
}

fn write_2(state: &State, bodies: &[(u64, Packed)], to: &mut dyn Write) -> io::Result<()> {
    let mut out = BytesMut::new();
    out.put_u8(2);
    put_head(&mut out, state);
    codec::put_uint(&mut out, state.queues.len() as u64);
    for (id, hosted) in &state.queues {
        put_description(&mut out, *id, &hosted.queue)?;
        let mut machine = Vec::new();
        hosted.machine.encode(Layout::One, &mut machine);
        codec::put_bytes(&mut out, &machine);
    }
    codec::put_uint(&mut out, bodies.len() as u64);
    for (position, message) in bodies {
        codec::put_uint(&mut out, *position);
        out.put_slice(message.encoded());
        if out.len() > CHUNK_BYTES {
            to.write_all(&out)?;
            out.clear();
        }
    }
    to.write_all(&out)
}

fn put_head(out: &mut BytesMut, state: &State) {
    codec::put_uint(out, state.next);
    codec::put_uint(out, state.origins.len() as u64);
    for (broker, last) in &state.origins {
        out.put_i32(broker.0);
        out.put_u64(last.boot);
        codec::put_uint(out, last.seq);
        codec::put_bytes(out, &last.reply);
    }
    codec::put_uint(out, state.removed.len() as u64);
    for id in &state.removed {
        codec::put_uint(out, *id);
    }
}

fn put_description(out: &mut BytesMut, id: u64, queue: &Queue) -> io::Result<()> {
    codec::put_uint(out, id);
    codec::put_bytes(out, queue.vhost.as_bytes());
    codec::put_bytes(out, queue.name.as_bytes());
    codec::put_bytes(out, &serde_json::to_vec(&queue.arguments)?);
    Ok(())
}

// === reading ===

/// The state, and where its bodies are.
pub(super) fn read(shard: ShardId, from: &mut dyn Read) -> io::Result<(State, Bodies<'_>)> {
    let mut version = [0];
    from.read_exact(&mut version)?;
    match version[0] {
        version @ (1 | 2) => {
            let mut bytes = Vec::new();
            from.read_to_end(&mut bytes)?;
            let read = read_2(shard, version, Bytes::from(bytes));
            let (state, bodies) = read.map_err(malformed)?;
            Ok((state, Bodies::Here(Here::Read(bodies.into_iter()))))
        }
        3 => read_3(shard, Input::new(from)),
        _ => Err(malformed(Malformed)),
    }
}

fn read_3(shard: ShardId, mut input: Input<'_>) -> io::Result<(State, Bodies<'_>)> {
    let mut head = input.bytes()?;
    let mut state = parse_head(&mut head, true).map_err(malformed)?;
    parse_letters(&mut head, &mut state).map_err(malformed)?;
    if !head.is_empty() {
        state.sources = source::sources(&mut head).map_err(malformed)?;
    }
    if !head.is_empty() {
        state.retention = Retention::parse(&mut head).map_err(malformed)?;
    }
    if !head.is_empty() {
        state.ledgers = codec::bytes(&mut head)
            .and_then(|ledgers| call::decode(&ledgers))
            .map_err(malformed)?;
    }
    state.is_held = head.first() == Some(&1);
    if head.len() > 1 {
        let mut rest = head.slice(1..);
        state.annotated = Annotated::parse(&mut rest).map_err(malformed)?;
        if !rest.is_empty() {
            state.fences = DeletionFences::parse(&mut rest).map_err(malformed)?;
        }
    }
    for _ in 0..input.uint()? {
        let mut description = input.bytes()?;
        let queue = parse_queue(shard, &mut description).map_err(malformed)?;
        let machine = input.bytes()?;
        let hosted = host(&mut state, queue, &machine).map_err(malformed)?;
        if !description.is_empty() {
            hosted.skipped_records = codec::uint(&mut description).map_err(malformed)?;
        }
    }
    if !state.ledgers.is_empty() {
        state.bind_ledgers();
    }
    for letter in state.letters.values() {
        if let Some(hosted) = state.queues.get_mut(&letter.queue) {
            hosted
                .letters
                .add(letter.reason, letter.size, letter.died_ms);
        }
    }
    let bodies = match input.uint()? {
        WITH_BODIES => Bodies::Here(Here::Following(input)),
        BODIES_BESIDE => Bodies::Beside {
            reach: input.uint()?,
        },
        _ => return Err(malformed(Malformed)),
    };
    Ok((state, bodies))
}

fn read_2(
    shard: ShardId,
    version: u8,
    mut input: Bytes,
) -> Result<(State, Vec<(u64, Message)>), Malformed> {
    let mut state = parse_head(&mut input, version == 2)?;
    for _ in 0..codec::count(&mut input)? {
        let queue = parse_queue(shard, &mut input)?;
        let machine = codec::bytes(&mut input)?;
        host(&mut state, queue, &machine)?;
    }
    let mut bodies = Vec::new();
    for _ in 0..codec::count(&mut input)? {
        let position = codec::uint(&mut input)?;
        bodies.push((position, codec::message::message(&mut input)?));
    }
    Ok((state, bodies))
}

fn parse_head(input: &mut Bytes, has_removed: bool) -> Result<State, Malformed> {
    let mut state = State {
        next: codec::uint(input)?,
        ..State::default()
    };
    for _ in 0..codec::count(input)? {
        let broker = BrokerId(input.try_get_i32().map_err(|_| Malformed)?);
        let last = Last {
            boot: input.try_get_u64().map_err(|_| Malformed)?,
            seq: codec::uint(input)?,
            reply: codec::bytes(input)?,
        };
        state.origins.insert(broker, last);
    }
    if has_removed {
        for _ in 0..codec::count(input)? {
            state.removed.insert(codec::uint(input)?);
        }
    }
    Ok(state)
}

fn parse_letters(input: &mut Bytes, state: &mut State) -> Result<(), Malformed> {
    state.level = input.try_get_i16().map_err(|_| Malformed)?;
    if state.level >= super::allowance::LEVEL {
        state.allowance = codec::uint(input)?;
    }
    for _ in 0..codec::count(input)? {
        let position = codec::uint(input)?;
        let letter = Letter {
            queue: codec::uint(input)?,
            reason: codec::message::reason_of(codec::byte(input)?)?,
            died_ms: input.try_get_i64().map_err(|_| Malformed)?,
            size: if state.level >= letters::LIMITED_LEVEL {
                input.try_get_u32().map_err(|_| Malformed)?
            } else {
                0
            },
            failures: if state.level >= letters::FAILURES_LEVEL {
                input.try_get_u32().map_err(|_| Malformed)?
            } else {
                0
            },
        };
        state.letters.insert(position, letter);
    }
    Ok(())
}

fn parse_queue(shard: ShardId, input: &mut Bytes) -> Result<Queue, Malformed> {
    let id = codec::uint(input)?;
    let vhost = text(input)?;
    let name = text(input)?;
    let arguments = codec::bytes(input)?;
    Ok(Queue {
        vhost,
        name,
        id,
        kind: QueueKind::Quorum { shard },
        durable: true,
        auto_delete: false,
        exclusive: None,
        arguments: serde_json::from_slice(&arguments).map_err(|_| Malformed)?,
        overrides: None,
        moving_to: None,
        converting_to: None,
        move_attempt: 0,
    })
}

fn host<'a>(
    state: &'a mut State,
    queue: Queue,
    machine: &Bytes,
) -> Result<&'a mut Hosted, Malformed> {
    let (config, _) = state.config(&queue.arguments);
    let machine = Machine::decode(config, &mut &machine[..]).map_err(|_| Malformed)?;
    let hosted = Hosted {
        labels: Labels::of(&queue),
        stage: super::arriving::Stage::of(&queue.arguments),
        queue: Arc::new(queue),
        machine,
        letters: Tally::default(),
        skipped_records: 0,
        counts: Counts::default(),
    };
    Ok(state.queues.entry(hosted.queue.id).or_insert(hosted))
}

fn text(input: &mut Bytes) -> Result<Arc<str>, Malformed> {
    let bytes = codec::bytes(input)?;
    let text = std::str::from_utf8(&bytes).map_err(|_| Malformed)?;
    Ok(text.into())
}

fn malformed(error: Malformed) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}

// === impl Here ===

impl Here<'_> {
    pub(super) fn next(&mut self) -> io::Result<Option<(u64, Message)>> {
        let input = match self {
            Self::Read(bodies) => return Ok(bodies.next()),
            Self::Following(input) => input,
        };
        let Some(position) = input.uint()?.checked_sub(1) else {
            return Ok(None);
        };
        let mut message = input.bytes()?;
        let message = codec::message::message(&mut message).map_err(malformed)?;
        Ok(Some((position, message)))
    }
}
