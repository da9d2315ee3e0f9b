//! Reads the usual stamp without an allocation. Every member reads it twice for each event.

use machine::ledger::{Event, Key, Stamp, Texts, Verdict};

use crate::codec;

/// [`Verdict::Valid`], and no source record.
const PLAIN_END: [u8; 2] = [0, 0];

/// The stamp with empty texts, and the texts. `None` unless the event is valid and has no source record.
pub(super) fn plain(mut input: &[u8]) -> Option<(Stamp, Texts<'_>)> {
    let ledger = codec::uint(&mut input).ok()?;
    let key = take_key(&mut input)?;
    let content = match codec::byte(&mut input).ok()? {
        0 => None,
        1 => Some(take_key(&mut input)?),
        _ => return None,
    };
    let identity = u32::try_from(codec::uint(&mut input).ok()?).ok()?;
    let source = codec::slice(&mut input).ok()?;
    let id = codec::slice(&mut input).ok()?;
    let zigzag = u32::try_from(codec::uint(&mut input).ok()?).ok()?;
    let place = codec::slice(&mut input).ok()?;
    let stamp = Stamp {
        ledger,
        event: Event {
            key,
            content,
            identity,
            version: (zigzag >> 1).cast_signed() ^ -((zigzag & 1).cast_signed()),
            ..Event::default()
        },
        verdict: Verdict::Valid,
        record: None,
    };
    (*input == PLAIN_END).then_some((stamp, [source, id, place]))
}

/// The event's key in any stamp.
pub(super) fn key(mut input: &[u8]) -> Option<Key> {
    codec::uint(&mut input).ok()?;
    take_key(&mut input)
}

fn take_key(input: &mut &[u8]) -> Option<Key> {
    let (key, rest) = input.split_first_chunk::<16>()?;
    *input = rest;
    Some(*key)
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use machine::ledger::SourceRecord;

    use super::*;
    use crate::ledger::call;

    fn stamp(version: i32) -> Stamp {
        Stamp {
            ledger: u64::MAX,
            event: Event {
                key: [0x81; 16],
                content: (version > 0).then_some([0xf2; 16]),
                identity: u32::MAX,
                source: "é".repeat(100),
                id: "id".to_owned(),
                version,
                place: "exchange/key".to_owned(),
            },
            verdict: Verdict::Valid,
            record: None,
        }
    }

    #[test]
    fn a_plain_stamp_is_read_as_the_general_decoder_reads_it() {
        for version in [i32::MIN, -1, 0, 1, 64, i32::MAX] {
            let mut whole = stamp(version);
            let bytes = call::encode(&whole);
            let (read, texts) = plain(&bytes).unwrap();
            assert_eq!(texts, whole.event.texts());
            assert_eq!(key(&bytes), Some(whole.event.key));
            whole.event.source.clear();
            whole.event.id.clear();
            whole.event.place.clear();
            assert_eq!(read, whole);
            assert!((0..bytes.len()).all(|len| plain(bytes.split_at(len).0).is_none()));
        }
    }

    #[test]
    fn other_stamps_are_left_to_the_general_decoder() {
        let mut other = stamp(1);
        other.verdict = Verdict::UnknownVersion;
        assert!(plain(&call::encode(&other)).is_none());
        other.verdict = Verdict::Valid;
        other.record = Some(SourceRecord {
            partition: 0,
            timestamp: 0,
            key: None,
            headers: Vec::new(),
            is_null: false,
        });
        assert!(plain(&call::encode(&other)).is_none());
    }
}
