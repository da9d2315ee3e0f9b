//! Converts the messages of formats 0 and 1, which a source can still have on its disk, into batches.
//!
//! ```text
//! offset 8, length 4, CRC32 4, magic 1, attributes 1, timestamp 8 (format 1 only), key, value
//! ```
//! The value of a compressed message is a set of messages. Format 1 numbers them from any base, so that the last one has the
//! outer offset. The result depends only on the one message, so a later comparison with the source finds the same batches.

use bytes::{Buf, Bytes};
use model::Offset;
use model::batch::{self, Batch, Builder};
use twox_hash::XxHash32;

use crate::deflate::{Levels, deflate};
use crate::inflate;

const CODEC_MASK: u8 = 0x07;
const LOG_APPEND_TIME: u8 = 0x08;
const LZ4: u8 = 3;
const CUT_SHORT: &str = "a message is cut short";

struct Message {
    offset: i64,
    magic: u8,
    attributes: u8,
    timestamp: i64,
    key: Option<Bytes>,
    value: Option<Bytes>,
}

/// The batches with the records of one message, at their offsets and with its codec. A gap in the offsets begins a new batch.
/// May take a while.
///
/// # Errors
/// Says how the message is damaged.
pub fn convert(mut message: Bytes) -> Result<Vec<Batch>, String> {
    let outer = Message::read(&mut message)?;
    let inner;
    let records = match outer.codec() {
        0 => std::slice::from_ref(&outer),
        _ => {
            inner = outer.unwrap_set()?;
            &inner
        }
    };
    if !records.is_sorted_by(|a, b| a.offset < b.offset) || records.iter().any(|of| of.offset < 0) {
        return Err("the offsets of a message set do not ascend".into());
    }
    let runs = records.chunk_by(|a, b| b.offset - a.offset == 1);
    runs.map(|run| batch_of(&outer, run)).collect()
}

fn batch_of(outer: &Message, run: &[Message]) -> Result<Batch, String> {
    let mut builder = Builder::new(Offset(run.first().map_or(0, |first| first.offset)));
    for record in run {
        let (key, value) = (record.key.as_deref(), record.value.as_deref());
        builder.push(record.timestamp, key, value);
    }
    let parse = |bytes: &Bytes| Batch::parse(bytes).map_err(|why| why.to_string());
    let mut bytes = builder.build().unwrap_or_default();
    if outer.magic == 1 && outer.attributes & LOG_APPEND_TIME != 0 {
        bytes = batch::set_max_timestamp(bytes, outer.timestamp, true);
    }
    let plain = parse(&bytes)?;
    if outer.codec() == 0 {
        return Ok(plain);
    }
    let payload = deflate(outer.codec(), Levels::default(), &plain.payload());
    let payload = payload.map_err(|why| why.to_string())?;
    parse(&batch::set_payload(&plain, outer.codec(), &payload))
}

impl Message {
    fn codec(&self) -> u8 {
        self.attributes & CODEC_MASK
    }

    fn read(set: &mut Bytes) -> Result<Self, &'static str> {
        let offset = set.try_get_i64().map_err(|_| CUT_SHORT)?;
        let mut body = field(set)?.ok_or(CUT_SHORT)?;
        let stored = body.try_get_u32().map_err(|_| CUT_SHORT)?;
        let mut crc = flate2::Crc::new();
        crc.update(&body);
        if crc.sum() != stored {
            return Err("a message has a wrong CRC");
        }
        let [magic, attributes] = body.try_get_u16().map_err(|_| CUT_SHORT)?.to_be_bytes();
        let timestamp = match magic {
            0 => -1,
            1 => body.try_get_i64().map_err(|_| CUT_SHORT)?,
            _ => return Err("a message has an unknown format"),
        };
        Ok(Self {
            offset,
            magic,
            attributes,
            timestamp,
            key: field(&mut body)?,
            value: field(&mut body)?,
        })
    }

    /// The messages inside a compressed one, with their offsets in the log.
    fn unwrap_set(&self) -> Result<Vec<Self>, String> {
        let mut payload = self.value.clone().unwrap_or_default();
        if (self.magic, self.codec()) == (0, LZ4) {
            payload = with_right_checksum(&payload);
        }
        let max = inflate::bytes_max(payload.len());
        let mut set =
            inflate::inflate(self.codec(), &payload, max).map_err(|why| why.to_string())?;
        let mut inner = Vec::new();
        while !set.is_empty() {
            inner.push(Self::read(&mut set)?);
        }
        let last = inner.last().ok_or("a compressed message is empty")?.offset;
        for message in &mut inner {
            if message.codec() != 0 {
                return Err("a message is compressed twice".into());
            }
            if self.magic == 1 {
                let behind = last.saturating_sub(message.offset);
                message.offset = self.offset.saturating_sub(behind);
            }
        }
        Ok(inner)
    }
}

/// Bytes behind their length. A negative length is null.
fn field(bytes: &mut Bytes) -> Result<Option<Bytes>, &'static str> {
    let length = bytes.try_get_i32().map_err(|_| CUT_SHORT)?;
    match usize::try_from(length) {
        Err(_) => Ok(None),
        Ok(length) if length <= bytes.len() => Ok(Some(bytes.split_to(length))),
        Ok(_) => Err(CUT_SHORT),
    }
}

/// Format 0 computed the checksum of an LZ4 frame's descriptor over the wrong bytes (KIP-57).
fn with_right_checksum(frame: &[u8]) -> Bytes {
    const CONTENT_SIZE: u8 = 0x08;
    let has_size = frame.get(4).is_some_and(|flags| flags & CONTENT_SIZE != 0);
    let at = if has_size { 14 } else { 6 };
    let [_, sum, ..] = XxHash32::oneshot(0, frame.get(4..at).unwrap_or_default()).to_le_bytes();
    let mut frame = frame.to_vec();
    if let Some(stored) = frame.get_mut(at) {
        *stored = sum;
    }
    frame.into()
}

#[cfg(test)]
#[allow(clippy::unwrap_used, clippy::indexing_slicing)]
mod tests {
    use bytes::BufMut;

    use super::*;

    fn message(offset: i64, magic: u8, attributes: u8, value: &[u8]) -> Vec<u8> {
        let mut body = vec![magic, attributes];
        if magic == 1 {
            body.put_i64(1000 + offset);
        }
        body.put_i32(-1);
        body.put_u32(u32::try_from(value.len()).unwrap());
        body.put_slice(value);
        let mut crc = flate2::Crc::new();
        crc.update(&body);
        let mut out = offset.to_be_bytes().to_vec();
        out.put_u32(u32::try_from(body.len() + 4).unwrap());
        out.put_u32(crc.sum());
        out.put_slice(&body);
        out
    }

    /// The offsets and timestamps of the records, by batch.
    fn converted(message: Vec<u8>) -> Vec<Vec<(i64, i64)>> {
        let batches = convert(message.into()).unwrap();
        let of = |batch: &Batch| {
            batch.verify_crc().unwrap();
            let records = crate::records(batch).unwrap().map(Result::unwrap);
            records.map(|of| (of.offset.0, of.timestamp)).collect()
        };
        batches.iter().map(of).collect()
    }

    fn compressed(codec: u8, magic: u8, offsets: &[i64]) -> Vec<u8> {
        let set = offsets.iter().flat_map(|n| message(*n, magic, 0, b"v"));
        let set: Vec<u8> = set.collect();
        deflate(codec, Levels::default(), &set).unwrap().to_vec()
    }

    #[test]
    fn a_plain_message_keeps_its_offset_and_time() {
        assert_eq!(converted(message(7, 0, 0, b"v")), [[(7, -1)]]);
        assert_eq!(converted(message(7, 1, 0, b"v")), [[(7, 1007)]]);
    }

    #[test]
    fn relative_offsets_end_at_the_outer_one_and_a_gap_begins_a_batch() {
        for codec in 1..=3 {
            let outer = message(53, 1, codec, &compressed(codec, 1, &[0, 1, 3]));
            let expected = [vec![(50, 1000), (51, 1001)], vec![(53, 1003)]];
            assert_eq!(converted(outer), expected, "codec {codec}");
        }
        let stamped = message(9, 1, 1 | LOG_APPEND_TIME, &compressed(1, 1, &[0, 1]));
        assert_eq!(converted(stamped), [[(8, 1009), (9, 1009)]]);
    }

    #[test]
    fn format_0_has_absolute_offsets_and_its_own_lz4_checksum() {
        let mut frame = compressed(LZ4, 0, &[4, 5]);
        let has_size = frame[4] & 0x08 != 0;
        frame[if has_size { 14 } else { 6 }] ^= 0xff;
        assert_eq!(converted(message(5, 0, LZ4, &frame)), [[(4, -1), (5, -1)]]);
    }

    #[test]
    fn damage_is_refused() {
        let whole = message(7, 1, 0, b"value");
        for cut in 0..whole.len() {
            assert!(convert(Bytes::copy_from_slice(&whole[..cut])).is_err());
        }
        let mut changed = whole;
        *changed.last_mut().unwrap() ^= 1;
        assert!(convert(changed.into()).is_err());
        let descending = message(5, 0, 1, &compressed(1, 0, &[5, 4]));
        assert!(convert(descending.into()).is_err());
    }
}
