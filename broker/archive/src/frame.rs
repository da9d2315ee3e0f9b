//! The envelope of everything but chunks. The chunks' format belongs to the version of the frame that points to them.
//!
//! ```text
//! at 0  CRC32C of all that follows  4      at  8  version   2      at 14  the value, in postcard
//! at 4  kind                        4      at 10  length    4
//! ```

use std::fmt::Display;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::{Body, Error, Footer, Manifest, Summary};

/// The limit of a point and of a manifest.
pub(crate) const OBJECT_BYTES_MAX: u64 = 256 << 20;
const HEADER_BYTES: usize = 14;
const VERSION: u16 = 1;

pub(crate) trait Framed: Serialize + DeserializeOwned {
    const KIND: [u8; 4];
}

impl Framed for Summary {
    const KIND: [u8; 4] = *b"MRSU";
}

impl Framed for Body {
    const KIND: [u8; 4] = *b"MRPT";
}

impl Framed for Manifest {
    const KIND: [u8; 4] = *b"MRMF";
}

impl Framed for Footer {
    const KIND: [u8; 4] = *b"MRFT";
}

pub fn crc(bytes: &[u8]) -> u32 {
    crc_fast::checksum(crc_fast::CrcAlgorithm::Crc32Iscsi, bytes) as u32
}

/// Appends a frame to `object`.
pub(crate) fn encode<T: Framed>(value: &T, mut object: Vec<u8>) -> Result<Vec<u8>, Error> {
    let start = object.len();
    object.resize(start + HEADER_BYTES, 0);
    if postcard::to_extend(value, &mut object).is_err() || object.len() as u64 > OBJECT_BYTES_MAX {
        return Err(Error::new(format!(
            "an index of the backup exceeds {} MiB: exclude topics from the backup, or shorten their retention",
            OBJECT_BYTES_MAX >> 20
        )));
    }
    let frame = &mut object[start..];
    let len = (frame.len() - HEADER_BYTES) as u32;
    frame[4..8].copy_from_slice(&T::KIND);
    frame[8..10].copy_from_slice(&VERSION.to_be_bytes());
    frame[10..14].copy_from_slice(&len.to_be_bytes());
    let sum = crc(&frame[4..]);
    frame[..4].copy_from_slice(&sum.to_be_bytes());
    Ok(object)
}

/// Takes one frame from the front of `bytes`.
pub(crate) fn take<T: Framed>(bytes: &mut &[u8], object: &dyn Display) -> Result<T, Error> {
    let damaged = |how| Error::damaged(object, how);
    let header = bytes.first_chunk::<HEADER_BYTES>();
    let header = header.ok_or_else(|| damaged("it is too short"))?;
    let word = |at: usize| [header[at], header[at + 1], header[at + 2], header[at + 3]];
    let len = (u32::from_be_bytes(word(10)) as usize).saturating_add(HEADER_BYTES);
    let split = bytes.split_at_checked(len);
    let (frame, rest) = split.ok_or_else(|| damaged("it is too short"))?;
    if crc(&frame[4..]) != u32::from_be_bytes(word(0)) {
        return Err(damaged("its checksum does not match"));
    }
    if word(4) != T::KIND {
        return Err(damaged("it is another kind of object"));
    }
    let version = u16::from_be_bytes([header[8], header[9]]);
    if version != VERSION {
        return Err(Error::new(format!(
            "the object {object} has format {version}, which this build does not know: use the release that wrote it, or a later one"
        )));
    }
    // Postcard checks each length against the bytes that are left, and serde limits what it reserves.
    let Ok((value, [])) = postcard::take_from_bytes(&frame[HEADER_BYTES..]) else {
        return Err(damaged("its content cannot be decoded"));
    };
    *bytes = rest;
    Ok(value)
}

/// Decodes `bytes`, which end with the frame.
pub(crate) fn decode<T: Framed>(mut bytes: &[u8], object: &dyn Display) -> Result<T, Error> {
    let value = take(&mut bytes, object)?;
    if !bytes.is_empty() {
        return Err(Error::damaged(object, "it is too long"));
    }
    Ok(value)
}

/// The frame with which `bytes` end, and its position.
pub(crate) fn last<T: Framed>(bytes: &[u8]) -> Option<(usize, T)> {
    let starts = (0..=bytes.len().checked_sub(HEADER_BYTES)?).rev();
    let fits = |&at: &usize| {
        let len = (bytes.len() - at - HEADER_BYTES) as u32;
        bytes[at + 4..at + 8] == T::KIND && bytes[at + 10..at + 14] == len.to_be_bytes()
    };
    let decoded = |at: usize| Some((at, decode(&bytes[at..], &"").ok()?));
    starts.filter(fits).find_map(decoded)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Block, Extent};

    fn footer() -> Footer {
        let (at, len, crc) = (0, 300, 7);
        let block = Block {
            from: 1,
            to: 2,
            max_time_ms: 3,
            extent: Extent { at, len, crc },
        };
        Footer {
            blocks: vec![block],
            extra: "ab".into(),
        }
    }

    fn sealed(mut frame: Vec<u8>) -> Vec<u8> {
        let len = (frame.len() - HEADER_BYTES) as u32;
        frame[10..14].copy_from_slice(&len.to_be_bytes());
        let sum = crc(&frame[4..]);
        frame[..4].copy_from_slice(&sum.to_be_bytes());
        frame
    }

    #[test]
    fn the_format_stays() {
        let bytes = encode(&footer(), Vec::new()).unwrap();
        let expected = b"MRFT\0\x01\0\0\0\x0b\x01\x02\x04\x06\0\xac\x02\x07\x02ab";
        assert_eq!(&bytes[4..], expected);
        assert_eq!(decode(&bytes, &"x"), Ok(footer()));
    }

    #[test]
    fn every_flipped_bit_and_every_other_length_is_damage() {
        let bytes = encode(&footer(), Vec::new()).unwrap();
        let is_damage = |bytes: &[u8]| decode::<Footer>(bytes, &"x").unwrap_err().is_damage();
        for bit in 0..bytes.len() * 8 {
            let mut flipped = bytes.clone();
            flipped[bit / 8] ^= 1 << (bit % 8);
            assert!(is_damage(&flipped), "bit {bit}");
            assert!(is_damage(&bytes[..bit / 8]));
        }
        assert!(is_damage(&[&bytes[..], &[0]].concat()));
        assert!(decode::<Manifest>(&bytes, &"x").unwrap_err().is_damage());
    }

    #[test]
    fn a_huge_count_under_a_valid_checksum_is_damage() {
        let mut bytes = encode(&footer(), Vec::new()).unwrap();
        bytes.truncate(HEADER_BYTES);
        bytes.extend([0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f]);
        let error = decode::<Footer>(&sealed(bytes), &"x").unwrap_err();
        assert!(error.is_damage());
    }

    #[test]
    fn a_later_format_is_refused_and_is_no_damage() {
        let mut bytes = encode(&footer(), Vec::new()).unwrap();
        bytes[9] = 2;
        let error = decode::<Footer>(&sealed(bytes), &"x").unwrap_err();
        assert!(!error.is_damage() && error.to_string().contains("format 2"));
    }
}
