//! Writes dead letters (KIP-1191). A record stays `Archiving` until all in-sync replicas have its dead letter.
//!
//! A change of leader between that write and the next write of the state repeats the dead letter.

use std::collections::BTreeMap;
use std::time::Duration;

use broker_config::effective::{broker_value, topic_settings};
use broker_coordinator_machine::share::{Cause, DeadLetters};
use broker_partition::{Handle, Limit, Read, ReadError};
use bytes::Bytes;
use machine::metadata::command::{Assignment, Command, Refusal, Reply};
use machine::metadata::image::Image;
use model::batch::{self, Builder, HEADER_BYTES, Record};
use model::{Offset, TopicId, TopicPartition};
use tokio::time::{sleep, timeout};
use uuid::Uuid;

use crate::hosted::Hosted;
use crate::settings::takes_dead_letters;
use crate::{Settings, Shares};

/// Dead letters in one batch.
const LETTERS_MAX: usize = 1_000;
/// Bytes of one batch of several dead letters, and of one read of the source.
const BATCH_BYTES_MAX: usize = 1 << 20;
/// A record's length, attributes, deltas and the lengths of its parts take less than this.
const FRAMING_BYTES: usize = 64;
/// The configs are read again after an attempt has taken this long.
const ATTEMPT_MAX: Duration = Duration::from_secs(30);
const PAUSE_MIN: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(5);

#[derive(Debug, thiserror::Error)]
enum Undeliverable {
    #[error("the name of a dead-letter topic must not begin with __")]
    Internal,
    #[error(
        "the name does not begin with errors.deadletterqueue.topic.name.prefix, which is {0:?}"
    )]
    Prefix(String),
    #[error(
        "the topic does not exist, and errors.deadletterqueue.auto.create.topics.enable is false"
    )]
    Missing,
    #[error("the topic does not have errors.deadletterqueue.group.enable=true")]
    NotEnabled,
    #[error("the topic was not created: {0}")]
    NotCreated(String),
    #[error("the topic refused the batch: {0}")]
    Refused(#[from] broker_partition::leaders::Refused),
    #[error("the topic has no leader or too few in-sync replicas")]
    TimedOut,
    #[error("the source partition is closed")]
    SourceClosed,
    #[error("the source partition cannot be read: {0}")]
    Source(#[from] ReadError),
    #[error("a batch of the source partition is invalid: {0}")]
    SourceBatch(#[from] batch::Invalid),
}

/// Records of the source partition, by offset.
type Originals = BTreeMap<i64, Record>;

/// One record whose dead letter is due.
#[derive(Clone, Copy)]
struct Letter {
    offset: i64,
    deliveries: i16,
    cause: Cause,
}

/// The source of the letters, as their headers name it.
struct Source<'a> {
    topic: &'a str,
    partition: i32,
    group: &'a str,
}

/// Runs as long as the share partition is loaded.
pub(crate) async fn forward(shares: &Shares, hosted: &Hosted) {
    let mut status = hosted.status.subscribe();
    let mut pause = PAUSE_MIN;
    loop {
        status.mark_unchanged();
        let due =
            hosted.look(|partition| (first_letters(partition.dead_letters()), partition.version()));
        let Some((letters, version)) = due.filter(|(letters, _)| !letters.is_empty()) else {
            // The share partition holds the sender.
            let _open = status.changed().await;
            continue;
        };
        // A leader that is fenced must not write dead letters.
        if hosted.written(version).await.is_err() {
            return;
        }
        let settings = shares.settings(&hosted.group);
        let Some(topic) = &settings.dead_letter_topic else {
            // The group no longer wants dead letters.
            hosted.change(|partition| partition.dead_letters_written(0..i64::MAX));
            continue;
        };
        let attempt = timeout(
            ATTEMPT_MAX,
            write(shares, hosted, &settings, topic, &letters),
        )
        .await;
        match attempt.unwrap_or(Err(Undeliverable::TimedOut)) {
            Ok(count) => {
                pause = PAUSE_MIN;
                shares.0.metrics.dead_letters.inc_by(count as u64);
                hosted.change(|partition| {
                    for letter in letters.iter().take(count) {
                        partition.dead_letters_written(letter.offset..letter.offset + 1);
                    }
                });
            }
            Err(error) => {
                shares.0.metrics.dead_letter_failures.inc();
                if pause < PAUSE_MAX {
                    tracing::warn!(group = ?hosted.group, ?topic, %error, "dead letters of a share group wait");
                }
                sleep(pause).await;
                pause = (pause * 8).min(PAUSE_MAX);
            }
        }
    }
}

fn first_letters(due: impl Iterator<Item = DeadLetters>) -> Vec<Letter> {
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

/// Writes one batch, and returns how many of `letters` it holds.
async fn write(
    shares: &Shares,
    hosted: &Hosted,
    settings: &Settings,
    topic: &str,
    letters: &[Letter],
) -> Result<usize, Undeliverable> {
    let target = target(shares, topic, hosted.partition.partition).await?;
    let image = shares.0.metadata.image();
    let name = image
        .topics
        .get(&hosted.partition.topic)
        .map(|topic| topic.name.clone());
    let name = name.unwrap_or_else(|| hosted.partition.topic.to_string().into());
    let source = Source {
        topic: &name,
        partition: hosted.partition.partition,
        group: &hosted.group,
    };
    let (covered, originals) = match settings.copies_records {
        true => originals(shares, hosted.partition, letters).await?,
        false => (letters.len(), Originals::new()),
    };
    let letters = letters.get(..covered).unwrap_or(letters);
    let bytes_max = topic_settings(&shares.0.config, &image, topic).max_message_bytes;
    let now_ms = broker_runtime::clock::wall_ms();
    let Some((batch, count)) = build(&source, letters, &originals, bytes_max, now_ms) else {
        return Ok(0);
    };
    shares.0.leaders.append(target, batch).await?;
    Ok(count)
}

/// Checks the topic as Kafka does, creates it if that is allowed, and chooses its partition.
async fn target(
    shares: &Shares,
    name: &str,
    source_partition: i32,
) -> Result<TopicPartition, Undeliverable> {
    let (config, metadata) = (&shares.0.config, &shares.0.metadata);
    let mut image = metadata.image();
    if name.starts_with("__") {
        return Err(Undeliverable::Internal);
    }
    let prefix: String = broker_value(config, &image, "errors.deadletterqueue.topic.name.prefix")
        .unwrap_or_default();
    if !name.starts_with(&prefix) {
        return Err(Undeliverable::Prefix(prefix));
    }
    let may_create = broker_value(
        config,
        &image,
        "errors.deadletterqueue.auto.create.topics.enable",
    ) == Some(true);
    if may_create && !image.topic_names.contains_key(name) {
        create(shares, &image, name).await?;
        image = metadata.image();
    }
    let topic = image
        .topic_names
        .get(name)
        .and_then(|id| image.topics.get(id));
    let topic = topic.ok_or(Undeliverable::Missing)?;
    if !takes_dead_letters(config, &image, name) {
        return Err(Undeliverable::NotEnabled);
    }
    let partitions = i32::try_from(topic.partitions.len())
        .unwrap_or(i32::MAX)
        .max(1);
    Ok(TopicPartition {
        topic: topic.id,
        partition: source_partition % partitions,
    })
}

async fn create(shares: &Shares, image: &Image, name: &str) -> Result<(), Undeliverable> {
    let config = &shares.0.config;
    let create = Command::CreateTopic {
        name: name.to_owned(),
        id: TopicId(Uuid::new_v4()),
        assignment: Assignment::Spread {
            partitions: broker_value(config, image, "num.partitions").unwrap_or(1),
            replication_factor: broker_value(config, image, "default.replication.factor")
                .unwrap_or(1),
        },
        configs: vec![(
            "errors.deadletterqueue.group.enable".to_owned(),
            "true".to_owned(),
        )],
    };
    match shares.0.metadata.submit(create).await {
        Ok(Reply::Refused(Refusal::TopicExists(_))) => Ok(()),
        Ok(Reply::Refused(refusal)) => Err(Undeliverable::NotCreated(refusal.to_string())),
        Ok(_) => Ok(()),
        Err(error) => Err(Undeliverable::NotCreated(error.to_string())),
    }
}

/// Reads the source once. Returns how many letters the read covers, at least one, and their records that still exist.
async fn originals(
    shares: &Shares,
    source: TopicPartition,
    letters: &[Letter],
) -> Result<(usize, Originals), Undeliverable> {
    let roster = &shares.0.roster;
    let replica = roster.get(source).ok_or(Undeliverable::SourceClosed)?;
    let due: Vec<i64> = letters.iter().map(|letter| letter.offset).collect();
    let read = roster
        .readers()
        .run(move || read_originals(&replica, &due))
        .await;
    read.ok_or(Undeliverable::SourceClosed)?
}

fn read_originals(replica: &Handle, due: &[i64]) -> Result<(usize, Originals), Undeliverable> {
    let offset = Offset(due.first().copied().unwrap_or_default()).max(replica.status().log_start);
    let read = Read {
        offset,
        max_bytes: BATCH_BYTES_MAX,
        limit: Limit::HighWatermark,
        leader_epoch: None,
        last_fetched_epoch: None,
    };
    let (mut found, mut next, mut bytes) = (Originals::new(), offset, 0);
    'read: for run in replica.read(read)?.batches {
        for batch in batch::split(run)? {
            next = batch.header.next_offset();
            let first_due = due.get(due.partition_point(|due| *due < batch.header.base_offset.0));
            if first_due.is_none_or(|due| *due >= next.0) {
                continue;
            }
            let records = broker_partition::records(&batch)?;
            bytes += records.payload_len();
            for record in records {
                let record = record?;
                if due.binary_search(&record.offset.0).is_ok() {
                    found.insert(record.offset.0, record);
                }
            }
            // Compressed batches can inflate to much more than was read.
            if bytes >= BATCH_BYTES_MAX {
                break 'read;
            }
        }
    }
    Ok((due.partition_point(|due| *due < next.0).max(1), found))
}

/// A batch of as many letters as fit. A letter whose copy alone is too large for the topic has its headers only.
fn build(
    source: &Source<'_>,
    letters: &[Letter],
    originals: &Originals,
    bytes_max: usize,
    now_ms: i64,
) -> Option<(Bytes, usize)> {
    let mut builder = Builder::default();
    let partition = source.partition.to_string();
    for letter in letters {
        let (offset, deliveries) = (letter.offset.to_string(), letter.deliveries.to_string());
        let message = match letter.cause {
            Cause::Rejected => "Offset rejected by client.",
            Cause::DeliveryLimit => "Offset delivery count exceeded the threshold.",
        };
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

#[cfg(test)]
mod tests {
    use model::batch::Batch;

    use super::*;

    const SOURCE: Source<'static> = Source {
        topic: "orders",
        partition: 2,
        group: "billing",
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
