//! Writes dead letters (KIP-1191). A record stays `Archiving` until all in-sync replicas have its dead letter.
//!
//! A change of leader between that write and the next write of the state repeats the dead letter.

mod letters;
mod topic;

use std::time::Duration;

use broker_config::effective::topic_settings;
use broker_partition::{Handle, Limit, Read, ReadError};
use model::{Offset, TopicPartition, batch};
use tokio::time::{sleep, timeout};

use self::letters::{BATCH_BYTES_MAX, Letter, Originals, Source, build, first_letters};
use self::topic::target;
use crate::hosted::Hosted;
use crate::{Settings, Shares};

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

/// Runs as long as the share partition is loaded.
pub(crate) async fn forward(shares: &Shares, hosted: &Hosted) {
    let mut status = hosted.status.subscribe();
    let (mut pause, mut logged) = (PAUSE_MIN, None);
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
                (pause, logged) = (PAUSE_MIN, None);
                shares.0.metrics.dead_letters.inc_by(count as u64);
                hosted.change(|partition| {
                    for letter in letters.iter().take(count) {
                        partition.dead_letters_written(letter.offset..letter.offset + 1);
                    }
                });
            }
            Err(error) => {
                shares.0.metrics.dead_letter_failures.inc();
                let cause = Some(error.to_string());
                if cause != logged {
                    logged = cause;
                    tracing::warn!(group = ?hosted.group, ?topic, %error, "dead letters of a share group cannot be written; retrying");
                }
                sleep(pause).await;
                pause = (pause * 8).min(PAUSE_MAX);
            }
        }
    }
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
