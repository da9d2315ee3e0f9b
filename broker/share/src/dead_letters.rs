//! Writes dead letters (KIP-1191). A record stays `Archiving` until all in-sync replicas have its dead letter.

mod letters;
mod once;
mod topic;

use std::time::Duration;

use broker_config::effective::topic_settings;

use tokio::time::{sleep, timeout};

use self::letters::{BATCH_BYTES_MAX, Letter, Source, build, build_whole, first_letters};
use self::once::{Outgoing, Sender};
use self::topic::{declared, target};
use crate::hosted::Hosted;
use crate::originals::Originals;
use crate::{Error, Settings, Shares, outcomes};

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
    #[error("the topic was deleted; apply the group's resource again")]
    Deleted,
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
    Source(#[from] Error),
}

/// Runs as long as the share partition is loaded.
pub(crate) async fn forward(shares: &Shares, hosted: &Hosted, producer: (i64, i16)) {
    once::take_over(shares, hosted).await;
    let mut sender = Sender::new(producer);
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
            sender.give_up();
            once::finish(hosted, &[]);
            continue;
        };
        let attempt = timeout(
            ATTEMPT_MAX,
            write(shares, hosted, &settings, topic, &letters, &mut sender),
        )
        .await;
        match attempt.unwrap_or(Err(Undeliverable::TimedOut)) {
            Ok(offsets) => {
                (pause, logged) = (PAUSE_MIN, None);
                shares.0.metrics.dead_letters.inc_by(offsets.len() as u64);
                once::finish(hosted, &offsets);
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

/// Writes one batch, and returns the source offsets of its letters.
async fn write(
    shares: &Shares,
    hosted: &Hosted,
    settings: &Settings,
    topic: &str,
    letters: &[Letter],
    sender: &mut Sender,
) -> Result<Vec<i64>, Undeliverable> {
    let target = match settings.policy {
        Some(_) => declared(
            &shares.0.metadata.image(),
            topic,
            hosted.partition.partition,
        )?,
        None => target(shares, topic, hosted.partition.partition).await?,
    };
    if sender.awaits(target) {
        return Ok(sender.send(shares).await?);
    }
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
        producer: sender.next(),
    };
    let (covered, originals) = match settings.copies_records {
        true => {
            let replica = shares
                .0
                .roster
                .get(hosted.partition)
                .ok_or(Undeliverable::SourceClosed)?;
            let ascending = letters
                .chunk_by(|a, b| a.offset < b.offset)
                .next()
                .unwrap_or_default();
            shares
                .originals(
                    &replica,
                    ascending.iter().map(|letter| letter.offset).collect(),
                    BATCH_BYTES_MAX,
                )
                .await?
        }
        false => (letters.len(), Originals::new()),
    };
    let letters = letters.get(..covered).unwrap_or(letters);
    let bytes_max = topic_settings(&shares.0.config, &image, topic).max_message_bytes;
    let now_ms = broker_runtime::clock::wall_ms();
    let built = match settings.policy {
        Some(_) => {
            let error_of = |offset| {
                hosted
                    .look(|partition| partition.error_of(offset).map(str::to_owned))
                    .flatten()
            };
            build_whole(&source, letters, originals, error_of, bytes_max, now_ms)
        }
        None => build(&source, letters, &originals, bytes_max, now_ms),
    };
    let Some((batch, count)) = built else {
        return Ok(Vec::new());
    };
    let letters = letters.get(..count).unwrap_or(letters);
    let rejected = letters
        .iter()
        .map(|letter| (letter.offset, Some(letter.cause)));
    outcomes::tell_ledger(shares, hosted, rejected.collect()).await?;
    let offsets = letters.iter().map(|letter| letter.offset);
    let outgoing = Outgoing {
        target,
        batch,
        offsets: offsets.collect(),
    };
    sender.prepare(shares, hosted, outgoing).await?;
    Ok(sender.send(shares).await?)
}
