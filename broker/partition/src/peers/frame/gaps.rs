//! The [`Gaps`] of a response. They follow all its answers, where an older release does not read.
//!
//! ```text
//! u32 count, and for each answer whose gaps are not the default:
//!   u32 index of the answer
//!   i64 compacted to, i64 purged below, u64 digest
//!   u32 count, and for each epoch: i32 epoch, i64 first offset
//! ```

use bytes::{Buf, BufMut, Bytes};
use commitlog::Purged;
use model::{Epoch, Offset, TopicPartition};
use replica::{Answer, Gaps};

use super::{Malformed, get_count, put_count};

const GAPS_BYTES_MIN: usize = 4 + 8 + 8 + 8 + 4;
const EPOCH_BYTES: usize = 4 + 8;

/// Empty if no answer has gaps.
pub(super) fn encode<'a>(answers: impl Iterator<Item = &'a Answer> + Clone) -> Vec<u8> {
    let with_gaps = answers
        .enumerate()
        .filter_map(|(index, answer)| match answer {
            Answer::Records { gaps, .. } if *gaps != Gaps::default() => Some((index, gaps)),
            _ => None,
        });
    let mut out = Vec::new();
    if let count @ 1.. = with_gaps.clone().count() {
        put_count(&mut out, count);
    }
    for (index, gaps) in with_gaps {
        put_count(&mut out, index);
        out.put_i64(gaps.compacted_to.0);
        out.put_i64(gaps.purged.below.0);
        out.put_u64(gaps.purged.digest);
        put_count(&mut out, gaps.epochs.len());
        for (epoch, start) in &gaps.epochs {
            out.put_i32(epoch.0);
            out.put_i64(start.0);
        }
    }
    out
}

pub(super) fn decode(
    mut b: Bytes,
    answers: &mut [(TopicPartition, Epoch, Answer)],
) -> Result<(), Malformed> {
    if !b.has_remaining() {
        return Ok(());
    }
    for _ in 0..get_count(&mut b, GAPS_BYTES_MIN)? {
        let Some((_, _, Answer::Records { gaps, .. })) = answers.get_mut(b.try_get_u32()? as usize)
        else {
            return Err(Malformed);
        };
        gaps.compacted_to = Offset(b.try_get_i64()?);
        gaps.purged = Purged {
            below: Offset(b.try_get_i64()?),
            digest: b.try_get_u64()?,
        };
        for _ in 0..get_count(&mut b, EPOCH_BYTES)? {
            (gaps.epochs).push((Epoch(b.try_get_i32()?), Offset(b.try_get_i64()?)));
        }
    }
    Ok(())
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use model::TopicId;
    use uuid::Uuid;

    use super::*;
    use crate::peers::frame::Response;

    fn response(gaps: &Gaps) -> Response {
        let partition = TopicPartition {
            topic: TopicId(Uuid::from_u128(7)),
            partition: 0,
        };
        let records = |gaps| Answer::Records {
            from: Offset(9),
            high_watermark: Offset(8),
            log_start: Offset(0),
            batches: vec![Bytes::from_static(b"batches")],
            gaps,
        };
        let answers =
            [Gaps::default(), gaps.clone()].map(|gaps| (partition, Epoch(2), records(gaps)));
        Response::Partitions(answers.into())
    }

    #[test]
    fn gaps_follow_the_bytes_that_an_older_release_reads() {
        let gaps = Gaps {
            compacted_to: Offset(30),
            purged: Purged {
                below: Offset(20),
                digest: u64::MAX,
            },
            epochs: vec![(Epoch(1), Offset(12)), (Epoch(2), Offset(15))],
        };
        let (bytes, older) = (
            response(&gaps).encode(),
            response(&Gaps::default()).encode(),
        );
        assert!(bytes.starts_with(&older));
        assert_eq!(Response::decode(bytes.clone()), Ok(response(&gaps)));
        for cut in older.len() + 1..bytes.len() {
            assert_eq!(Response::decode(bytes.slice(..cut)), Err(Malformed));
        }
    }
}
