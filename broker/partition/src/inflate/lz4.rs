//! LZ4 frames (`lz4_Frame_format.md` of the lz4 project), block by block into memory that grows with what comes out.
//! A frame names a bound on its blocks, 4 MiB with most clients: a decoder that makes room for that takes
//! longer for the room than for the records.
//!
//! What Kafka's clients cannot read is refused: blocks that refer to those before them, empty ones, and those that
//! liblz4 takes for damaged.

use lz4_flex::block::{DecompressError, decompress_into};
use twox_hash::XxHash32;

use super::{Unreadable, damaged};

const MAGIC: [u8; 4] = 0x184D_2204_u32.to_le_bytes();

const VERSION_MASK: u8 = 0xc0;
const VERSION: u8 = 0x40;
const INDEPENDENT_BLOCKS: u8 = 0x20;
const BLOCK_CHECKSUMS: u8 = 0x10;
const CONTENT_SIZE: u8 = 0x08;
const CONTENT_CHECKSUM: u8 = 0x04;
const RESERVED: u8 = 0x02;
const DICTIONARY: u8 = 0x01;

/// In a block's length: it is not compressed.
const PLAIN: u32 = 1 << 31;
/// A block is expected to inflate to so many times its bytes; when it does not, to so many times more.
const TIMES: usize = 4;

struct Frame {
    flags: u8,
    block_bytes_max: usize,
    content_bytes: Option<u64>,
}

/// What the frame at the start of `payload` holds, at most `max` bytes. What comes after it is left alone, as by
/// Kafka.
pub(super) fn inflate(payload: &[u8], max: usize) -> Result<Vec<u8>, Unreadable> {
    let mut rest = payload;
    let frame = Frame::read(&mut rest)?;
    let mut out = Vec::new();
    loop {
        let length = u32::from_le_bytes(take(&mut rest)?);
        if length == 0 {
            break;
        }
        let block = frame.block(length & !PLAIN, &mut rest)?;
        let before = out.len();
        if length & PLAIN == 0 {
            frame.inflate(block, max, &mut out)?;
        } else if before + block.len() > max {
            return Err(Unreadable::TooLarge(max));
        } else {
            out.extend_from_slice(block);
        }
        if out.len() == before {
            return Err(damaged("lz4 frame with an empty block"));
        }
    }
    if frame.content_bytes.is_some_and(|n| n != out.len() as u64) {
        return Err(damaged("lz4 frame has another length than it says"));
    }
    if frame.has(CONTENT_CHECKSUM) {
        check(&out, take(&mut rest)?)?;
    }
    Ok(out)
}

// === impl Frame ===

impl Frame {
    fn read(rest: &mut &[u8]) -> Result<Self, Unreadable> {
        if take(rest)? != MAGIC {
            return Err(damaged("no lz4 frame"));
        }
        let descriptor = *rest;
        let [flags, sizes] = take(rest)?;
        if flags & VERSION_MASK != VERSION || flags & (RESERVED | DICTIONARY) != 0 {
            return Err(damaged("lz4 frame of another kind"));
        }
        if flags & INDEPENDENT_BLOCKS == 0 {
            return Err(damaged("lz4 frame whose blocks depend on each other"));
        }
        let block_bytes_max = match sizes {
            0x40 => 64 << 10,
            0x50 => 256 << 10,
            0x60 => 1 << 20,
            0x70 => 4 << 20,
            _ => return Err(damaged("lz4 frame with unknown block size")),
        };
        let content_bytes = match flags & CONTENT_SIZE {
            0 => None,
            _ => Some(u64::from_le_bytes(take(rest)?)),
        };
        let length = descriptor.len() - rest.len();
        let [_, sum, ..] = sum(descriptor.get(..length).unwrap_or_default());
        if take(rest)? != [sum] {
            return Err(damaged("lz4 frame with a wrong checksum"));
        }
        Ok(Self {
            flags,
            block_bytes_max,
            content_bytes,
        })
    }

    fn has(&self, flag: u8) -> bool {
        self.flags & flag != 0
    }

    fn block<'a>(&self, length: u32, rest: &mut &'a [u8]) -> Result<&'a [u8], Unreadable> {
        let length = length as usize;
        if length > self.block_bytes_max {
            return Err(damaged("lz4 frame with a larger block than it says"));
        }
        let (block, after) = rest.split_at_checked(length).ok_or_else(cut_short)?;
        *rest = after;
        if self.has(BLOCK_CHECKSUMS) {
            check(block, take(rest)?)?;
        }
        Ok(block)
    }

    /// Adds what `block` holds to `out`, which then has at most `max` bytes.
    fn inflate(&self, block: &[u8], max: usize, out: &mut Vec<u8>) -> Result<(), Unreadable> {
        let start = out.len();
        let most = self.block_bytes_max.min(max - start);
        let mut room = (TIMES * block.len()).min(most);
        loop {
            out.resize(start + room, 0);
            let into = out.get_mut(start..).unwrap_or_default();
            match decompress_into(block, into) {
                Ok(length) => {
                    out.truncate(start + length);
                    return if ends_as_liblz4_expects(block, self.block_bytes_max) {
                        Ok(())
                    } else {
                        Err(damaged("lz4 block whose last match comes too late"))
                    };
                }
                Err(DecompressError::OutputTooSmall { .. }) if room < most => {
                    room = (TIMES * room).min(most);
                }
                Err(DecompressError::OutputTooSmall { .. }) if most < self.block_bytes_max => {
                    return Err(Unreadable::TooLarge(max));
                }
                Err(error) => return Err(damaged(error)),
            }
        }
    }
}

/// liblz4 takes literals for the last ones of the block when they end within its last 8 bytes, or 12 bytes before
/// there is no more room (`LZ4_decompress_safe`; "End of block conditions" of `lz4_Block_format.md`). The block has been
/// inflated before.
fn ends_as_liblz4_expects(block: &[u8], room: usize) -> bool {
    let (mut at, mut inflated) = (0, 0);
    while let Some(&token) = block.get(at) {
        at += 1;
        let literals = length(block, &mut at, token >> 4);
        at += literals;
        inflated += literals;
        if at + 8 > block.len() || inflated + 12 > room {
            return at == block.len();
        }
        at += 2;
        inflated += 4 + length(block, &mut at, token & 15);
    }
    false
}

/// Of literals or a match: half a token, and more bytes as long as they are full.
fn length(block: &[u8], at: &mut usize, half: u8) -> usize {
    let mut length = usize::from(half);
    let mut is_full = half == 15;
    while is_full && let Some(&more) = block.get(*at) {
        *at += 1;
        length += usize::from(more);
        is_full = more == u8::MAX;
    }
    length
}

fn take<const N: usize>(rest: &mut &[u8]) -> Result<[u8; N], Unreadable> {
    let (taken, after) = rest.split_first_chunk().ok_or_else(cut_short)?;
    *rest = after;
    Ok(*taken)
}

fn sum(bytes: &[u8]) -> [u8; 4] {
    XxHash32::oneshot(0, bytes).to_le_bytes()
}

fn check(bytes: &[u8], given: [u8; 4]) -> Result<(), Unreadable> {
    if sum(bytes) == given {
        Ok(())
    } else {
        Err(damaged("lz4 frame with a wrong checksum"))
    }
}

fn cut_short() -> Unreadable {
    damaged("lz4 frame is cut short")
}

#[cfg(test)]
#[allow(clippy::unwrap_used, clippy::indexing_slicing)]
mod tests {
    use std::io::Write;

    use lz4_flex::frame::{BlockMode, BlockSize, FrameEncoder, FrameInfo};

    use super::*;

    /// Compresses well and not at all by turns, so that blocks of both kinds come.
    fn records() -> Vec<u8> {
        let mut seed = 7_u32;
        let mut noise = || {
            seed = seed.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            seed.to_be_bytes()[0]
        };
        let mut records = b"the same again, ".repeat(20_000);
        records.extend((0..100_000).map(|_| noise()));
        records.extend_from_within(..50_000);
        records
    }

    fn framed(records: &[u8], info: FrameInfo) -> Vec<u8> {
        let mut encoder = FrameEncoder::with_frame_info(info, Vec::new());
        encoder.write_all(records).unwrap();
        encoder.finish().unwrap()
    }

    #[test]
    fn frames_with_blocks_of_any_size_are_opened() {
        let records = records();
        for size in [BlockSize::Max64KB, BlockSize::Max4MB] {
            let frame = framed(&records, FrameInfo::new().block_size(size));
            assert_eq!(inflate(&frame, records.len()).unwrap(), records);
            let less = records.len() - 1;
            assert_eq!(inflate(&frame, less), Err(Unreadable::TooLarge(less)));
        }
    }

    #[test]
    fn what_kafkas_clients_cannot_read_is_refused() {
        let linked = FrameInfo::new().block_mode(BlockMode::Linked);
        let whole = framed(b"records", FrameInfo::new());
        let (blocks, end) = whole.split_at(whole.len() - 4);
        let empty_plain = [blocks, &PLAIN.to_le_bytes(), end].concat();
        // One token that stands for nothing.
        let empty = [blocks, &1_u32.to_le_bytes(), &[0], end].concat();
        // A match, and one literal behind it.
        let late = [0x10, b'a', 1, 0, 0x10, b'b'];
        let late = [&whole[..7], &6_u32.to_le_bytes(), &late, end].concat();
        for frame in [framed(b"records", linked), empty_plain, empty, late] {
            assert!(matches!(inflate(&frame, 100), Err(Unreadable::Damaged(_))));
        }
    }

    #[test]
    fn changed_byte_is_seen_by_the_checksums() {
        let records = b"the same again, ".repeat(20);
        let info = FrameInfo::new()
            .block_checksums(true)
            .content_checksum(true)
            .content_size(Some(records.len() as u64));
        let frame = framed(&records, info);
        assert_eq!(inflate(&frame, 1 << 20).unwrap(), records);
        for at in 0..frame.len() {
            let mut changed = frame.clone();
            changed[at] ^= 0x11;
            assert!(inflate(&changed, 1 << 20).is_err(), "byte {at}");
            assert!(inflate(&frame[..at], 1 << 20).is_err(), "cut at {at}");
        }
    }
}
