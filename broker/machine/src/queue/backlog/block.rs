//! Some messages in few bytes: field by field, each as its difference to that of the message before.
//!
//! A difference is a zig-zag varint; a 0 is followed by how many more of them there are. Snapshots hold these bytes
//! as they are: another layout needs another [`Version`](crate::queue::Version).

use super::BLOCK_MESSAGES;
use crate::queue::varint::{put, put_signed, take, take_signed, take_u32};
use crate::queue::{Corrupt, Message, NEVER};

const FIELDS: usize = 9;

/// A message as numbers that mostly equal those of its neighbours.
type Row = [i64; FIELDS];

/// Never empty.
#[derive(Clone, Debug)]
pub(in crate::queue) struct Block {
    /// The least and the greatest position.
    span: (u64, u64),
    len: usize,
    bytes: Box<[u8]>,
}

impl Block {
    /// `None` of no messages.
    pub(super) fn pack(messages: &[Message]) -> Option<Self> {
        let positions = messages.iter().map(|message| message.position);
        let span = (positions.clone().min()?, positions.max()?);
        let rows: Vec<Row> = messages.iter().zip(0..).map(row).collect();
        let (mut bytes, mut zeros) = (Vec::new(), 0);
        for field in 0..FIELDS {
            for difference in differences(&rows, field) {
                if difference == 0 {
                    zeros += 1;
                } else {
                    put_zeros(&mut bytes, std::mem::take(&mut zeros));
                    put_signed(&mut bytes, difference);
                }
            }
        }
        put_zeros(&mut bytes, zeros);
        Some(Self {
            span,
            len: messages.len(),
            bytes: bytes.as_slice().into(),
        })
    }

    pub(in crate::queue) fn unpack(&self) -> Vec<Message> {
        Differences::of(&self.bytes).messages(self.len)
    }

    pub(in crate::queue) fn encode(&self, out: &mut Vec<u8>) {
        put(out, self.len as u64);
        put(out, self.bytes.len() as u64);
        out.extend_from_slice(&self.bytes);
    }

    /// Takes the messages of one block off the front of `bytes`.
    pub(in crate::queue) fn decode(bytes: &mut &[u8]) -> Result<Vec<Message>, Corrupt> {
        let (len, size) = (take_u32(bytes)? as usize, take_u32(bytes)? as usize);
        let packed = bytes.split_off(..size).ok_or(Corrupt)?;
        if !(1..=BLOCK_MESSAGES).contains(&len)
            || Differences::of(packed).take(len * FIELDS + 1).count() != len * FIELDS
        {
            return Err(Corrupt);
        }
        Ok(Differences::of(packed).messages(len))
    }

    pub(in crate::queue) fn least_position(&self) -> u64 {
        self.span.0
    }

    /// Whether that message may be here.
    pub(super) fn spans(&self, position: u64) -> bool {
        (self.span.0..=self.span.1).contains(&position)
    }

    #[cfg(test)]
    pub(super) fn memory_bytes(&self) -> usize {
        size_of::<Self>() + self.bytes.len()
    }
}

fn put_zeros(bytes: &mut Vec<u8>, zeros: u64) {
    if let Some(more) = zeros.checked_sub(1) {
        put_signed(bytes, 0);
        put(bytes, more);
    }
}

fn differences(rows: &[Row], field: usize) -> impl Iterator<Item = i64> {
    let mut before = 0;
    let column = rows.iter().filter_map(move |row| row.get(field));
    column.map(move |value| value.wrapping_sub(std::mem::replace(&mut before, *value)))
}

fn row((message, index): (&Message, u64)) -> Row {
    [
        message.position.wrapping_sub(index).cast_signed(),
        message.size.into(),
        message.enqueued_ms,
        message.deadline_ms ^ NEVER,
        message.priority.into(),
        message.delivery_count.into(),
        message.acquired_count.into(),
        message.redelivered.into(),
        message.group.cast_signed(),
    ]
}

/// The inverse of [`row`], so no cast loses anything.
fn message((row, index): (&Row, u64)) -> Message {
    Message {
        position: row[0].cast_unsigned().wrapping_add(index),
        size: row[1] as u32,
        enqueued_ms: row[2],
        deadline_ms: row[3] ^ NEVER,
        priority: row[4] as u8,
        delivery_count: row[5] as u32,
        acquired_count: row[6] as u32,
        redelivered: row[7] != 0,
        group: row[8].cast_unsigned(),
    }
}

/// Reads the bytes of a block.
struct Differences<'a> {
    bytes: &'a [u8],
    /// That come before the next byte is read.
    zeros: u64,
}

impl<'a> Differences<'a> {
    fn of(bytes: &'a [u8]) -> Self {
        Self { bytes, zeros: 0 }
    }

    fn messages(mut self, len: usize) -> Vec<Message> {
        let mut rows = vec![Row::default(); len];
        for field in 0..FIELDS {
            let mut value = 0_i64;
            let column = rows.iter_mut().filter_map(|row| row.get_mut(field));
            for (cell, difference) in column.zip(&mut self) {
                value = value.wrapping_add(difference);
                *cell = value;
            }
        }
        rows.iter().zip(0..).map(message).collect()
    }
}

impl Iterator for Differences<'_> {
    type Item = i64;

    #[inline]
    fn next(&mut self) -> Option<i64> {
        if self.zeros > 0 {
            self.zeros -= 1;
            return Some(0);
        }
        let difference = take_signed(&mut self.bytes).ok()?;
        if difference == 0 {
            self.zeros = take(&mut self.bytes).ok()?;
        }
        Some(difference)
    }
}
