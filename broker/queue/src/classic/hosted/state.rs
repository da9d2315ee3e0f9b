//! The state of a moving queue as bytes: the marks of its store, its dead letters, its machine, and the lives
//! of its log if a backup has seen it.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use machine::queue::{Config, Machine, Version};

use super::letters::Died;
use crate::codec::{Malformed, byte, count, message, put_uint, uint};
use crate::store::copy::Marks;

pub(super) struct State {
    pub(super) marks: Marks,
    pub(super) letters: Vec<Died>,
    pub(super) machine: Machine,
    pub(super) lives: Vec<u8>,
}

pub(super) fn encode(marks: Marks, letters: Vec<Died>, machine: &Machine, lives: &[u8]) -> Bytes {
    let mut out = BytesMut::new();
    for number in [marks.next, marks.delivered_to, marks.lost] {
        put_uint(&mut out, number);
    }
    put_uint(&mut out, letters.len() as u64);
    for died in letters {
        put_uint(&mut out, died.position);
        out.put_u8(message::reason_code(died.reason));
        out.put_i64(died.at_ms);
    }
    let mut out = Vec::from(out);
    machine.encode(Version::Packed, &mut out);
    out.extend_from_slice(lives);
    out.into()
}

pub(super) fn decode(mut input: &[u8], config: Config) -> Result<State, Malformed> {
    let marks = Marks {
        next: uint(&mut input)?,
        delivered_to: uint(&mut input)?,
        lost: uint(&mut input)?,
    };
    let mut letters = Vec::new();
    for _ in 0..count(&mut input)? {
        letters.push(Died {
            position: uint(&mut input)?,
            reason: message::reason_of(byte(&mut input)?)?,
            at_ms: input.try_get_i64().map_err(|_| Malformed)?,
            size: 0,
        });
    }
    Ok(State {
        marks,
        letters,
        machine: Machine::decode(config, &mut input).map_err(|_| Malformed)?,
        lives: input.to_vec(),
    })
}
