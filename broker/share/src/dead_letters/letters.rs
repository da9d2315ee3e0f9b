//! Builds a batch of dead letters with the headers of KIP-1191.

use broker_coordinator_machine::letter::{Facts, Origin};

use broker_coordinator_machine::share::{Cause, DeadLetters};
use bytes::Bytes;
use model::batch::{Builder, HEADER_BYTES, Record};

use crate::originals::{Originals, size_bytes};

/// Dead letters in one batch.
const LETTERS_MAX: usize = 1_000;
/// Bytes of one batch of several dead letters, and of one read of the source.
pub(super) const BATCH_BYTES_MAX: usize = 1 << 20;
/// A record's length, attributes, deltas and the lengths of its parts take less than this.
const FRAMING_BYTES: usize = 64;

/// One record whose dead letter is due.
#[derive(Clone, Copy)]
pub(super) struct Letter {
    pub(super) offset: i64,
    deliveries: i16,
    pub(super) cause: Cause,
}

/// The source of the letters, as their headers name it.
pub(super) struct Source<'a> {
    pub(super) topic: &'a str,
    pub(super) partition: i32,
    pub(super) group: &'a str,
    /// The id, the epoch and the sequence of the batch.
    pub(super) producer: (i64, i16, i32),
}

impl Source<'_> {
    fn builder(&self) -> Builder {
        let (id, epoch, sequence) = self.producer;
        Builder::default().producer(id, epoch, sequence)
    }
}

pub(super) fn first_letters(due: impl Iterator<Item = DeadLetters>) -> Vec<Letter> {
    let each = |DeadLetters {
                    offsets,
                    deliveries,
                    cause,
                }| {
        offsets.map(move |offset| Letter {
            offset,
            deliveries,
            cause,
        })
    };
    due.flat_map(each).take(LETTERS_MAX).collect()
}

/// A batch of as many letters as fit. A letter whose copy alone is too large for the topic has its headers only.
pub(super) fn build(
    source: &Source<'_>,
    letters: &[Letter],
    originals: &Originals,
    bytes_max: usize,
    now_ms: i64,
) -> Option<(Bytes, usize)> {
    let mut builder = source.builder();
    let partition = source.partition.to_string();
    for letter in letters {
        let (offset, deliveries) = (letter.offset.to_string(), letter.deliveries.to_string());
        let message = letter.cause.message();
        let headers = [
            ("__dlq.errors.topic", source.topic),
            ("__dlq.errors.partition", &partition),
            ("__dlq.errors.offset", &offset),
            ("__dlq.errors.group", source.group),
            ("__dlq.errors.delivery.count", &deliveries),
            ("__dlq.errors.message", message),
        ];
        let bare_bytes = FRAMING_BYTES
            + headers
                .iter()
                .map(|(key, value)| key.len() + value.len())
                .sum::<usize>();
        let copy_bytes = |record: &Record| {
            [&record.key, &record.value]
                .into_iter()
                .flatten()
                .map(Bytes::len)
                .sum::<usize>()
        };
        let original = originals
            .get(&letter.offset)
            .filter(|record| HEADER_BYTES + bare_bytes + copy_bytes(record) <= bytes_max);
        let bytes = bare_bytes + original.map_or(0, copy_bytes);
        if !builder.is_empty() && builder.size_bytes() + bytes > bytes_max.min(BATCH_BYTES_MAX) {
            break;
        }
        let (key, value) = original.map_or((None, None), |record| {
            (record.key.as_deref(), record.value.as_deref())
        });
        builder.push_with_headers(
            now_ms,
            key,
            value,
            &headers.map(|(key, value)| (key.as_bytes(), Some(value.as_bytes()))),
        );
    }
    let count = builder.len();
    Some((builder.build()?, count))
}

/// As [`build`] for a group with a failure policy. A letter keeps its record's headers, and is never shortened.
pub(super) fn build_whole(
    source: &Source<'_>,
    letters: &[Letter],
    mut originals: Originals,
    error_of: impl Fn(i64) -> Option<String>,
    bytes_max: usize,
    now_ms: i64,
) -> Option<(Bytes, usize)> {
    let mut builder = source.builder();
    for letter in letters {
        let facts = Facts {
            origin: Some(Origin {
                topic: source.topic.to_owned(),
                partition: source.partition,
                offset: letter.offset,
            }),
            group: Some(source.group.to_owned()),
            attempts: Some(letter.deliveries),
            error: error_of(letter.offset),
            cause: Some(letter.cause),
            ordered_in: None,
        };
        let record = facts.stamp(Record {
            timestamp: now_ms,
            ..originals.remove(&letter.offset).unwrap_or_default()
        });
        if !builder.is_empty()
            && builder.size_bytes() + size_bytes(&record) > bytes_max.min(BATCH_BYTES_MAX)
        {
            break;
        }
        builder.push_record(&record);
    }
    let count = builder.len();
    Some((builder.build()?, count))
}

#[cfg(test)]
mod tests {
    use model::Offset;
    use model::batch::Batch;

    use super::*;

    const SOURCE: Source<'static> = Source {
        topic: "orders",
        partition: 2,
        group: "billing",
        producer: (1, 0, 0),
    };

    fn letters(offsets: std::ops::Range<i64>) -> Vec<Letter> {
        first_letters(
            [DeadLetters {
                offsets,
                deliveries: 3,
                cause: Cause::Rejected,
            }]
            .into_iter(),
        )
    }

    fn original(offset: i64, bytes: usize) -> (i64, Record) {
        (
            offset,
            Record {
                offset: Offset(offset),
                value: Some(vec![7; bytes].into()),
                ..Record::default()
            },
        )
    }

    fn values(batch: &Bytes) -> Vec<Option<usize>> {
        let records = Batch::parse(batch).unwrap().records();
        records
            .map(|record| record.unwrap().value.map(|value| value.len()))
            .collect()
    }

    #[test]
    fn a_batch_stays_within_the_limit_of_the_topic() {
        let originals = (0..10).map(|offset| original(offset, 300)).collect();
        let (batch, count) = build(&SOURCE, &letters(0..10), &originals, 2_000, 1).unwrap();
        assert_eq!((count, values(&batch)), (3, vec![Some(300); 3]));
        assert!(batch.len() <= 2_000);
    }

    #[test]
    fn a_record_that_is_too_large_or_deleted_gives_headers_only() {
        let originals = [original(0, 5_000), original(2, 10)].into();
        let (batch, _) = build(&SOURCE, &letters(0..3), &originals, 2_000, 1).unwrap();
        assert_eq!(values(&batch), [None, None, Some(10)]);
    }
}
