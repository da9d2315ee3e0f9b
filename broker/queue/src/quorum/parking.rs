//! Parked keys of a shard's queues: what is told of them, and what somebody has decided.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use machine::queue::{Parked, Resolution};

use super::Shard;
use crate::codec::{self, Malformed};
use crate::parked::{ParkedKey, Report, Resolved};
use crate::protocol::QueueId;

/// Keys that one answer describes, those that have been parked longest.
const DESCRIBED_MAX: usize = 100;

/// What becomes of parked keys of a queue, see `machine::queue::Machine::resolve`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Resolve {
    pub(crate) queue: QueueId,
    /// `None`: all of them.
    pub(crate) group: Option<u64>,
    pub(crate) until: u64,
    pub(crate) resolution: Resolution,
}

impl Shard {
    /// Answers what is parked in a queue, with that key or at all. Only the leader does, since it reads messages for
    /// that; nothing if there is no such queue.
    pub(super) fn parked(&mut self, id: QueueId, group: Option<u64>) -> Bytes {
        let Some(hosted) = self.state.queues.get(&id).filter(|_| self.leading) else {
            return Bytes::new();
        };
        let machine = &hosted.machine;
        let (until, of) = (machine.deliveries(), machine.config().group_key.clone());
        let asked = |key: &Parked| group.is_none_or(|group| group == key.group);
        let mut parked: Vec<Parked> = machine.parked().filter(asked).collect();
        let mut report = Report {
            until,
            keys: parked.len() as u64,
            messages: parked.iter().map(|key| key.messages).sum(),
            longest: Vec::new(),
        };
        parked.sort_unstable_by_key(|key| (key.since_ms, key.position));
        for key in parked.into_iter().take(DESCRIBED_MAX) {
            let failed = self.body(key.position).map(|message| message.unpack());
            let text = failed.as_ref().zip(of.as_ref());
            let text = text.and_then(|(message, of)| message.key(of));
            report.longest.push(ParkedKey {
                key: text.unwrap_or_default().into_owned(),
                messages: key.messages,
                reason: key.reason,
                since_ms: key.since_ms,
            });
        }
        encode(&report)
    }

    /// Answers how many keys it was about, and messages; nothing if there is no such queue.
    pub(super) fn resolve(&mut self, resolve: Resolve, now_ms: i64) -> Bytes {
        let Some(hosted) = self.state.queues.get_mut(&resolve.queue) else {
            return Bytes::new();
        };
        let mut effects = Vec::new();
        let (keys, messages) = hosted.machine.resolve(
            now_ms,
            resolve.group,
            resolve.until,
            resolve.resolution,
            &mut effects,
        );
        self.carry_effects(resolve.queue, effects, now_ms);
        let mut out = BytesMut::new();
        codec::put_uint(&mut out, keys);
        codec::put_uint(&mut out, messages);
        out.freeze()
    }
}

// === bytes ===

/// A group is never 0.
pub(super) fn put_group(out: &mut BytesMut, group: Option<u64>) {
    codec::put_uint(out, group.unwrap_or(0));
}

pub(super) fn group(input: &mut Bytes) -> Result<Option<u64>, Malformed> {
    Ok(Some(codec::uint(input)?).filter(|group| *group > 0))
}

pub(super) fn put_resolve(out: &mut BytesMut, resolve: &Resolve) {
    codec::put_uint(out, resolve.queue);
    put_group(out, resolve.group);
    codec::put_uint(out, resolve.until);
    out.put_u8(match resolve.resolution {
        Resolution::Release => 0,
        Resolution::Skip => 1,
        Resolution::Discard => 2,
    });
}

pub(super) fn resolve(input: &mut Bytes) -> Result<Resolve, Malformed> {
    Ok(Resolve {
        queue: codec::uint(input)?,
        group: group(input)?,
        until: codec::uint(input)?,
        resolution: match codec::byte(input)? {
            0 => Resolution::Release,
            1 => Resolution::Skip,
            2 => Resolution::Discard,
            _ => return Err(Malformed),
        },
    })
}

pub(crate) fn resolved(mut reply: Bytes) -> Result<Resolved, Malformed> {
    Ok(Resolved {
        keys: codec::uint(&mut reply)?,
        messages: codec::uint(&mut reply)?,
    })
}

fn encode(report: &Report) -> Bytes {
    let mut out = BytesMut::new();
    codec::put_uint(&mut out, report.until);
    codec::put_uint(&mut out, report.keys);
    codec::put_uint(&mut out, report.messages);
    codec::put_uint(&mut out, report.longest.len() as u64);
    for key in &report.longest {
        codec::put_bytes(&mut out, key.key.as_bytes());
        codec::put_uint(&mut out, key.messages);
        out.put_u8(codec::message::reason_code(key.reason));
        out.put_i64(key.since_ms);
    }
    out.freeze()
}

pub(crate) fn report(mut reply: Bytes) -> Result<Report, Malformed> {
    let input = &mut reply;
    let mut report = Report {
        until: codec::uint(input)?,
        keys: codec::uint(input)?,
        messages: codec::uint(input)?,
        longest: Vec::new(),
    };
    for _ in 0..codec::count(input)? {
        let key = codec::bytes(input)?;
        report.longest.push(ParkedKey {
            key: String::from_utf8(key.to_vec()).map_err(|_| Malformed)?,
            messages: codec::uint(input)?,
            reason: codec::message::reason_of(codec::byte(input)?)?,
            since_ms: input.try_get_i64().map_err(|_| Malformed)?,
        });
    }
    Ok(report)
}
