//! Which partition a message goes to: the one to which Kafka's clients send a record of that key.

/// Messages without a key keep to the partition of their `session`, and so to their order.
pub(super) fn partition(key: &[u8], session: u64, partitions: usize) -> i32 {
    let Ok(count) = u32::try_from(partitions) else {
        return 0;
    };
    let hash = if key.is_empty() {
        (session >> 33) as u32
    } else {
        murmur2(key) & 0x7fff_ffff
    };
    let partition = hash.checked_rem(count).unwrap_or(0);
    i32::try_from(partition).unwrap_or(0)
}

const SEED: u32 = 0x9747_b28c;
const MULTIPLIER: u32 = 0x5bd1_e995;

/// MurmurHash2 with the seed of Kafka's default partitioner.
pub fn murmur2(data: &[u8]) -> u32 {
    let (words, rest) = data.as_chunks::<4>();
    let mut hash = SEED ^ u32::try_from(data.len()).unwrap_or(u32::MAX);
    for word in words {
        let mut word = u32::from_le_bytes(*word).wrapping_mul(MULTIPLIER);
        word ^= word >> 24;
        hash = hash.wrapping_mul(MULTIPLIER) ^ word.wrapping_mul(MULTIPLIER);
    }
    if !rest.is_empty() {
        let mut last = [0; 4];
        last[..rest.len()].copy_from_slice(rest);
        hash = (hash ^ u32::from_le_bytes(last)).wrapping_mul(MULTIPLIER);
    }
    hash = (hash ^ (hash >> 13)).wrapping_mul(MULTIPLIER);
    hash ^ (hash >> 15)
}

#[cfg(test)]
mod tests {
    use super::{murmur2, partition};

    /// Values of Kafka's own tests (`UtilsTest.testMurmur2`).
    #[test]
    fn hashes_are_those_of_kafkas_clients() {
        let cases = [
            ("21", -973_932_308),
            ("foobar", -790_332_482),
            ("a-little-bit-long-string", -985_981_536),
            ("a-little-bit-longer-string", -1_486_304_829),
            (
                "lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8",
                -58_897_971,
            ),
            ("abc", 479_470_107),
        ];
        for (key, hash) in cases {
            assert_eq!(murmur2(key.as_bytes()).cast_signed(), hash, "{key}");
        }
    }

    #[test]
    fn a_session_keeps_messages_without_a_key_together() {
        let session = 0x1234_5678_9abc_def0;
        let first = partition(b"", session, 7);
        assert!((0..7).contains(&first));
        assert_eq!(partition(b"", session, 7), first);
        assert_eq!(partition(b"", session, 0), 0);
    }
}
