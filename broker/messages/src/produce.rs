//! Writes records as an idempotent producer with `acks=all`, so an election during a request repeats none.

mod admission;
mod encoding;
mod producers;

use std::convert::Infallible;
use std::time::Duration;

use api::admin::{ErrorBody, Produce, ProduceFailure, Produced, RecordPosition};
use broker_config::effective::topic_settings;
use broker_metadata::Freshness;
use broker_partition::leaders::Refused;
use broker_runtime::clock;
use futures::FutureExt as _;
use futures::future::join_all;
use machine::metadata::image::Topic;
use model::batch::{Builder, DELIVER_AT};
use model::{Offset, TopicPartition};
use tokio::time::Instant;

use self::admission::{Admission, Admitted};
use self::encoding::Encoding;
use self::producers::Producer;
pub(crate) use self::producers::Producers;
use crate::{Browser, error, topic};

const WRITE_TIMEOUT: Duration = Duration::from_secs(20);

/// The confirmed records of one partition, each with its index in the request.
type Written = (Vec<(usize, RecordPosition)>, Option<ProduceFailure>);

impl Browser {
    /// With `is_partial`, the records before an invalid one are written, and a failure is part of the answer. Needs level 9.
    pub async fn produce(
        &self,
        name: &str,
        Produce {
            records,
            key_schema,
            body_schema,
        }: Produce,
        is_partial: bool,
    ) -> Result<Produced, ErrorBody> {
        // A registration is answered when every broker with a lease has it, so the lease is looked at before the image.
        let is_stale = self.metadata.freshness(Instant::now()) != Freshness::Current;
        let image = self.metadata.image();
        let topic = topic::find_writable(&image, name)?;
        let mut encoding = Encoding::default();
        if key_schema.is_some() || body_schema.is_some() {
            let (checks, image, topic) =
                (self.queues.checks().clone(), image.clone(), topic.clone());
            encoding = self
                .compute(move || {
                    Encoding::new(&checks, &image, &topic.name, key_schema, body_schema)
                })
                .await??;
        }
        if records.is_empty() {
            return Ok(Produced::default());
        }
        let admission = Admission {
            settings: topic_settings(&self.config, &image, name),
            image,
            is_stale,
            topic: topic.clone(),
            checks: self.queues.checks().clone(),
            now_ms: clock::wall_ms(),
            turn: self.producers.next_turn(),
        };
        let (count, bytes_max) = (records.len(), admission.batch_bytes_max());
        let (mut admitted, invalid) = self
            .compute(move || admission.admit(records, encoding))
            .await?;
        if invalid.is_some() && !is_partial {
            admitted.clear();
        }
        let writing = admitted
            .into_iter()
            .map(|(partition, records)| self.write(&topic, partition, records, bytes_max));
        let (written, failures): (Vec<_>, Vec<_>) = join_all(writing).await.into_iter().unzip();
        let mut written = written.concat();
        written.sort_unstable_by_key(|(index, _)| *index);
        match failures
            .into_iter()
            .flatten()
            .chain(invalid)
            .min_by_key(|failure| failure.index)
        {
            Some(ProduceFailure { index, mut error }) if !is_partial => {
                if count > 1 {
                    error.message = format!(
                        "record {index}: {}; {} of {count} records were written",
                        error.message,
                        written.len()
                    );
                }
                Err(error)
            }
            failure => Ok(Produced {
                records: written.into_iter().map(|(_, position)| position).collect(),
                failure,
            }),
        }
    }

    /// Stops at the first record that fails.
    async fn write(
        &self,
        topic: &Topic,
        partition: i32,
        records: Vec<Admitted>,
        mut bytes_max: usize,
    ) -> Written {
        let (place, deadline) = (
            topic::place(topic, partition),
            Instant::now() + WRITE_TIMEOUT,
        );
        let (mut written, mut left) = (Vec::new(), &records[..]);
        while let Some(first) = left.first() {
            let (batch, rest) = left.split_at(fitting(left, bytes_max));
            let appending = self.append(place, batch).map(Ok::<_, Infallible>);
            let error = match self.ask_leader(place, deadline, appending).await {
                Ok(Ok(Offset(base))) => {
                    written.extend((base..).zip(batch).map(|(offset, admitted)| {
                        (admitted.index, RecordPosition { partition, offset })
                    }));
                    left = rest;
                    continue;
                }
                // The leader refuses a batch as a whole. Smaller batches find the record.
                Ok(Err(Refused::Batch(_))) if batch.len() > 1 => {
                    bytes_max = batch.iter().map(|admitted| admitted.bytes).sum::<usize>() / 2;
                    continue;
                }
                Ok(Err(Refused::Batch(why))) => self.refusal(topic, &why),
                Ok(Err(Refused::Gone(_))) => error::not_found("topic", &topic.name),
                Ok(Err(broken @ Refused::Sequence)) => error::unavailable(broken.to_string()),
                Err(why) => error::unavailable(format!(
                    "{}; unconfirmed records may have been written",
                    self.isr_shortage(topic, partition).unwrap_or(why)
                )),
            };
            return (
                written,
                Some(ProduceFailure {
                    index: first.index,
                    error,
                }),
            );
        }
        (written, None)
    }

    async fn append(&self, place: TopicPartition, records: &[Admitted]) -> Result<Offset, Refused> {
        loop {
            let mut producer = match self.producers.take(place) {
                Some(idle) => idle,
                None => Producer {
                    id: self.leaders.producer_id().await,
                    sequence: 0,
                },
            };
            let mut batch = Builder::default().producer(producer.id, 0, producer.sequence);
            for admitted in records {
                batch.push_record(&admitted.record);
            }
            let appended = self
                .leaders
                .append_located(place, batch.build().unwrap_or_default())
                .await;
            match appended {
                Ok(_) => producer.sequence += records.len() as i32,
                // The log has lost this producer's earlier batches, as after an unclean election.
                Err(Refused::Sequence) if producer.sequence > 0 => continue,
                Err(Refused::Batch(_)) => {}
                Err(_) => return appended,
            }
            self.producers.put_back(place, producer);
            return appended;
        }
    }

    /// Only the leader judges a key's version and a time of delivery. Both are headers.
    fn refusal(&self, topic: &Topic, why: &str) -> ErrorBody {
        const STALE: &str = "stale-version";
        let why = why.trim_start_matches("record 0: ");
        if why.starts_with(STALE) {
            self.queues
                .checks()
                .count("topic", &topic.name, STALE, false);
        }
        let is_header = [STALE, DELIVER_AT, "millrace.delivery."]
            .iter()
            .any(|term| why.contains(term));
        error::invalid(if is_header { "headers" } else { "body" }, why)
    }

    fn isr_shortage(&self, topic: &Topic, number: i32) -> Option<String> {
        let image = self.metadata.image();
        let partition = image
            .topics
            .get(&topic.id)?
            .partitions
            .get(usize::try_from(number).ok()?)?;
        let required = topic_settings(&self.config, &image, &topic.name)
            .min_insync_replicas
            .min(partition.replicas.len());
        let behind = partition
            .replicas
            .iter()
            .find(|id| !partition.isr.contains(id))?;
        (partition.leader.is_some() && partition.isr.len() < required).then(|| {
            format!("partition {number} has {} of {required} required replicas in sync, and waits for broker {behind}", partition.isr.len())
        })
    }
}

/// The number of records for the next batch: at least one.
fn fitting(records: &[Admitted], bytes_max: usize) -> usize {
    let left = records.iter().scan(bytes_max, |left, admitted| {
        *left = left.checked_sub(admitted.bytes)?;
        Some(())
    });
    left.count().max(1)
}
