//! The resets of a group. Kafka has no such record, and its tools pass over the unknown kind.
//!
//! The key is the kind and the group id. The value is a version and JSON:
//! `[[request id, ...], [[topic, topic id, partition, from, to], ...]]`.

use broker_coordinator_machine::{OffsetMove, Record, Resets};
use bytes::Bytes;
use model::TopicId;

use super::{Unreadable, split};

/// Far from the numbers that Kafka gives its own records.
pub(super) const KIND: i16 = 10_000;
const VERSION: i16 = 0;

type Stored = (
    Vec<String>,
    Vec<(String, TopicId, i32, Option<i64>, Option<i64>)>,
);

pub(super) fn encode(group: &str, resets: Option<&Resets>) -> (Bytes, Option<Bytes>) {
    let value = resets.map(|resets| {
        let moves = resets.moves.iter().map(|one| {
            (
                one.topic.to_string(),
                one.topic_id,
                one.partition,
                one.from,
                one.to,
            )
        });
        let stored: Stored = (
            resets.request_ids.iter().map(ToString::to_string).collect(),
            moves.collect(),
        );
        numbered(VERSION, &serde_json::to_vec(&stored).unwrap_or_default())
    });
    (numbered(KIND, group.as_bytes()), value)
}

pub(super) fn decode(key: &[u8], value: Option<&Bytes>) -> Result<Record, Unreadable> {
    Ok(Record::Resets {
        group: String::from_utf8_lossy(key).into(),
        value: value.map(decode_value).transpose()?,
    })
}

fn decode_value(value: &Bytes) -> Result<Resets, Unreadable> {
    let (version, json) = split(value)?;
    if version != VERSION {
        return Err(Unreadable::Version(version));
    }
    let (request_ids, moves): Stored = serde_json::from_slice(&json)?;
    let moves = moves
        .into_iter()
        .map(|(topic, topic_id, partition, from, to)| OffsetMove {
            topic: topic.into(),
            topic_id,
            partition,
            from,
            to,
        });
    Ok(Resets {
        request_ids: request_ids.into_iter().map(Into::into).collect(),
        moves: moves.collect(),
    })
}

fn numbered(number: i16, rest: &[u8]) -> Bytes {
    [&number.to_be_bytes(), rest].concat().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_form_is_fixed() {
        let moves = vec![OffsetMove {
            topic: "t".into(),
            topic_id: TopicId::default(),
            partition: 1,
            from: None,
            to: Some(7),
        }];
        let record = Record::Resets {
            group: "g".into(),
            value: Some(Resets {
                request_ids: vec!["a".into()],
                moves,
            }),
        };
        let (key, value) = crate::record::encode(&record).unwrap();
        assert_eq!(&key[..], b"\x27\x10g");
        assert_eq!(
            &value.clone().unwrap()[2..],
            br#"[["a"],[["t","00000000-0000-0000-0000-000000000000",1,null,7]]]"#
        );
        assert_eq!(
            crate::record::decode(Some(&key), value.as_ref()).unwrap(),
            Some(record)
        );
    }
}
