//! Equal large messages are one pack, however they came into memory.
//!
//! Each queue reads its messages from its own log, and the mesh brings a copy for each consumer. So a large message is
//! looked up by its content before it is copied.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use bytes::{BufMut, BytesMut};
use crc_fast::CrcAlgorithm;
use parking_lot::Mutex;

use super::{Contents, Pack, Place};
use crate::codec;

/// A message with a shorter body is packed without a lookup.
pub const BODY_BYTES_MIN: usize = 64 << 10;

/// The longest encoding of a body's length.
const LENGTH_BYTES: usize = 10;
/// Entries of freed packs that are not worth a sweep.
const SLACK: usize = 64;

static KNOWN: Mutex<Known> = Mutex::new(Known {
    packs: BTreeMap::new(),
    swept_len: 0,
});

struct Known {
    /// By the checksums of envelope and body.
    packs: BTreeMap<[u64; 2], Weak<Contents>>,
    /// The entries that the last sweep has left.
    swept_len: usize,
}

/// Tells a pack from all others, and does not keep its messages in memory.
#[derive(Clone, Debug)]
pub struct Identity(pub(super) Weak<Contents>);

impl Identity {
    /// No other pack has this number while the identity exists.
    pub fn number(&self) -> usize {
        self.0.as_ptr().addr()
    }
}

/// The pack of this message alone.
pub(super) fn pack(envelope: &[u8], body: &[u8]) -> Pack {
    let key = [envelope, body].map(|part| crc_fast::checksum(CrcAlgorithm::Crc32Iscsi, part));
    let is_equal = |known: &Pack| known.get(0).split() == (envelope, body);
    let known = KNOWN.lock().get(key);
    if let Some(known) = known.filter(is_equal) {
        return known;
    }
    let copy = copy(envelope, body);
    // Another thread may have copied the same message meanwhile.
    let earlier = KNOWN.lock().add(key, &copy);
    earlier.filter(is_equal).unwrap_or(copy)
}

fn copy(envelope: &[u8], body: &[u8]) -> Pack {
    let mut bytes = BytesMut::with_capacity(envelope.len() + LENGTH_BYTES + body.len());
    bytes.put_slice(envelope);
    codec::put_bytes(&mut bytes, body);
    let place = Place {
        start: 0,
        envelope_end: u32::try_from(envelope.len()).unwrap_or(u32::MAX),
    };
    Pack(Arc::new(Contents {
        bytes: bytes.freeze(),
        places: Box::new([place]),
    }))
}

impl Known {
    fn get(&self, key: [u64; 2]) -> Option<Pack> {
        self.packs.get(&key)?.upgrade().map(Pack)
    }

    /// A pack that has this key already stays, and is returned.
    fn add(&mut self, key: [u64; 2], pack: &Pack) -> Option<Pack> {
        if let Some(earlier) = self.get(key) {
            return Some(earlier);
        }
        if self.packs.len() > 2 * self.swept_len + SLACK {
            self.packs.retain(|_, pack| pack.strong_count() > 0);
            self.swept_len = self.packs.len();
        }
        self.packs.insert(key, Arc::downgrade(&pack.0));
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::Message;
    use crate::pack::{Packed, Packs};

    fn message(routing_key: &str, body: Vec<u8>) -> Message {
        Message {
            routing_key: routing_key.into(),
            body: body.into(),
            ..Message::default()
        }
    }

    #[test]
    fn a_large_message_that_is_read_again_is_the_pack_in_memory() {
        let large = message("read again", vec![1; BODY_BYTES_MIN]);
        let all = [message("before", vec![1]), large, message("behind", vec![])];
        let all = all.each_ref().map(Packed::from);
        let (mut packs, mut read) = (Packs::default(), Vec::new());
        for message in &all {
            packs.push((), message.split().0, message.split().1);
        }
        packs.finish(|(), message| read.push(message));
        assert!(read == all);
        assert!(read[1].place().0.is(all[1].place().0));
    }

    #[test]
    fn messages_with_equal_checksums_stay_apart() {
        let zeros = message("collision", vec![0; BODY_BYTES_MIN]);
        let mut body = vec![0; BODY_BYTES_MIN];
        // The polynomial of CRC-32C, which changes no checksum.
        body[..5].copy_from_slice(&[0xf1, 0x76, 0xec, 0x05, 0x01]);
        let checksum = |body: &[u8]| crc_fast::checksum(CrcAlgorithm::Crc32Iscsi, body);
        assert_eq!(checksum(&body), checksum(&zeros.body));
        let other = message("collision", body);
        let packed = [&zeros, &other].map(Packed::from);
        assert!(packed.map(|packed| packed.unpack()) == [zeros, other]);
    }

    #[test]
    fn freed_packs_are_forgotten() {
        let mut known = Known {
            packs: BTreeMap::new(),
            swept_len: 0,
        };
        for number in 0..1_000 {
            known.add([number, 0], &copy(b"", b""));
        }
        assert!(known.packs.len() <= SLACK + 1);
    }
}
