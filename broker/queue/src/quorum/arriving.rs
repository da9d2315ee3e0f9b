//! A classic queue that is being converted, as its shard receives it.
//!
//! The queue's home sends the bodies, and last the converted machine. The shard keeps them in an *arriving* queue, which
//! has no timers and no metrics. The first request or `Configure` for it puts it into service, because both come only
//! after the switch. Every step names its attempt, and may be applied twice or late.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use machine::queue::{Machine, Reason};
use machine::value::{Table, Value};
use roaring::RoaringTreemap;
use serde::{Deserialize, Serialize};

use super::Shard;
use crate::codec::{self, Malformed, message};
use crate::ledger::call;
use crate::pack::{Packed, Packs};
use crate::protocol::QueueId;

/// Holds the [`Stage`] among the shard's arguments of the queue, and so in snapshots. No client's argument takes its place.
pub(crate) const STAGE: &str = "x-millrace-arriving";

/// An index at which no attempt can begin, and which every image has passed.
const ENDED_ATTEMPT: u64 = 1;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Stage {
    pub(super) attempt: u64,
    pub(super) is_complete: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Arrive {
    pub(crate) queue: QueueId,
    pub(crate) attempt: u64,
    pub(crate) step: Step,
    /// Of [`Step::Bodies`].
    pub(crate) bodies: Vec<Packed>,
}

/// Positional: a new variant goes last.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Step {
    /// Drops what an earlier attempt has left.
    Begin { vhost: String, name: String },
    /// The bodies get consecutive positions. The copies below `floor` are settled.
    Bodies { floor: u64 },
    /// The bodies at `machine` are the pieces of the converted machine. `arguments` is a table as JSON.
    Finish {
        arguments: String,
        machine: Vec<u64>,
        letters: Vec<(u64, Reason)>,
    },
    /// The attempt has ended without a switch.
    Discard,
}

impl Stage {
    pub(super) fn of(arguments: &Table) -> Option<Self> {
        let Value::Array(fields) = arguments.get(STAGE)? else {
            return None;
        };
        let [Value::Int(attempt), Value::Bool(is_complete)] = fields[..] else {
            return None;
        };
        Some(Self {
            attempt: attempt.cast_unsigned(),
            is_complete,
        })
    }

    fn among(self, mut arguments: Table) -> Table {
        let attempt = Value::Int(self.attempt.cast_signed());
        let fields = vec![attempt, Value::Bool(self.is_complete)];
        arguments.insert(STAGE.to_owned(), Value::Array(fields));
        arguments
    }
}

impl Arrive {
    pub(super) fn put(&self, out: &mut BytesMut) {
        codec::put_uint(out, self.queue);
        codec::put_uint(out, self.attempt);
        codec::put_bytes(out, &call::encode(&self.step));
        codec::put_uint(out, self.bodies.len() as u64);
        for body in &self.bodies {
            out.put_slice(body.encoded());
        }
    }

    pub(super) fn parse(input: &mut Bytes) -> Result<Self, Malformed> {
        let (queue, attempt) = (codec::uint(input)?, codec::uint(input)?);
        let step = call::decode(&codec::bytes(input)?)?;
        let (mut packs, mut bodies) = (Packs::default(), Vec::new());
        for _ in 0..codec::count(input)? {
            message::pass(input, |envelope, body| packs.push((), envelope, body))?;
        }
        packs.finish(|(), body| bodies.push(body));
        Ok(Self {
            queue,
            attempt,
            step,
            bodies,
        })
    }

    /// The position of the step's first body. `None` if the shard has refused the step.
    pub(crate) fn first_position(mut reply: Bytes) -> Option<u64> {
        reply.try_get_u64().ok()
    }
}

impl Shard {
    pub(super) fn arrive(&mut self, arrive: Arrive, now_ms: i64) -> Bytes {
        let (id, attempt, first) = (arrive.queue, arrive.attempt, self.state.next);
        let present = self.state.queues.get(&id).map(|hosted| hosted.stage);
        let own = present.flatten().filter(|stage| stage.attempt == attempt);
        let is_taken = match (arrive.step, own) {
            (Step::Begin { vhost, name }, None) => {
                let is_older = |stage: Stage| stage.attempt < attempt;
                let may_begin = present.is_none_or(|stage| stage.is_some_and(is_older));
                if may_begin {
                    self.discard(id);
                    let stage = Stage {
                        attempt,
                        is_complete: false,
                    };
                    self.declare(id, &vhost, &name, stage.among(Table::new()), now_ms);
                }
                may_begin
            }
            (Step::Begin { .. }, Some(_)) => true,
            (Step::Bodies { floor }, Some(stage)) if !stage.is_complete => {
                self.keep_copies(id, &arrive.bodies, floor);
                true
            }
            (Step::Finish { .. }, Some(stage)) if stage.is_complete => true,
            (
                Step::Finish {
                    arguments,
                    machine,
                    letters,
                },
                Some(stage),
            ) => {
                let stage = Stage {
                    is_complete: true,
                    ..stage
                };
                let arguments = serde_json::from_str(&arguments).ok();
                let arguments = arguments.map(|arguments| stage.among(arguments));
                let finish = |arguments| self.finish(id, arguments, &machine, &letters, now_ms);
                arguments.and_then(finish).is_some()
            }
            (Step::Discard, Some(_)) => {
                self.discard(id);
                true
            }
            (Step::Bodies { .. } | Step::Finish { .. } | Step::Discard, _) => false,
        };
        if is_taken {
            Bytes::copy_from_slice(&first.to_be_bytes())
        } else {
            Bytes::new()
        }
    }

    /// Puts an arriving queue into service.
    pub(super) fn open_arrived(&mut self, id: QueueId, now_ms: i64) {
        if let Some(hosted) = self.state.queues.get(&id) {
            let mut arguments = Table::clone(&hosted.queue.arguments);
            arguments.remove(STAGE);
            self.go_by(id, Some(arguments), now_ms);
        }
    }

    /// In a restored cluster, which numbers its attempts anew. The leader opens a complete copy if the metadata have the
    /// switch, and drops it otherwise.
    pub(super) fn end_arrival(&mut self, id: QueueId, now_ms: i64) {
        let Some(hosted) = self.state.queues.get(&id) else {
            return;
        };
        match hosted.stage {
            None => {}
            Some(stage) if stage.is_complete => {
                let attempt = ENDED_ATTEMPT;
                let arguments =
                    Stage { attempt, ..stage }.among(Table::clone(&hosted.queue.arguments));
                self.go_by(id, Some(arguments), now_ms);
            }
            Some(_) => self.discard(id),
        }
    }

    fn keep_copies(&mut self, id: QueueId, bodies: &[Packed], floor: u64) {
        let state = &mut self.state;
        let Some(hosted) = state.queues.get_mut(&id) else {
            return;
        };
        while let Some(position) = hosted.machine.drop_copy_below(floor) {
            state.bodies.remove(position);
        }
        for body in bodies {
            let size = u32::try_from(body.split().1.len()).unwrap_or(u32::MAX);
            hosted.machine.keep_copy(state.next, size);
            state.bodies.insert(state.next, body);
            state.next += 1;
        }
    }

    /// Changes nothing unless the shard has every body that the machine and the letters need.
    fn finish(
        &mut self,
        id: QueueId,
        arguments: Table,
        pieces: &[u64],
        letters: &[(u64, Reason)],
        now_ms: i64,
    ) -> Option<()> {
        let copied: RoaringTreemap = self.state.queues.get(&id)?.machine.positions().collect();
        let mut encoded = Vec::new();
        for position in pieces {
            copied.contains(*position).then_some(())?;
            encoded.extend_from_slice(self.body(*position)?.split().1);
        }
        let (config, _) = self.state.config(&arguments);
        let machine = Machine::decode(config, &mut &encoded[..]).ok()?;
        let dead = letters.iter().map(|(position, _)| *position);
        let needed: RoaringTreemap = machine.positions().chain(dead).collect();
        needed.is_subset(&copied).then_some(())?;
        for position in copied - needed {
            self.release(position);
        }
        self.state.queues.get_mut(&id)?.machine = machine;
        self.go_by(id, Some(arguments), now_ms);
        for (position, reason) in letters {
            self.die(id, *position, *reason, 0, 0, now_ms);
        }
        Some(())
    }

    /// Leaves no trace, because the classic queue lives on.
    fn discard(&mut self, id: QueueId) {
        let Some(hosted) = self.state.queues.remove(&id) else {
            return;
        };
        for position in hosted.machine.positions() {
            self.release(position);
        }
        self.forget_letters(id);
        self.outlook.removed(id);
        self.touched.remove(&id);
    }
}
