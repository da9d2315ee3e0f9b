//! The leader's side: answers from its replicas, to this broker and to others.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use broker_metadata as metadata;
use broker_peer::{Handler, Mesh, Service};
use bytes::Bytes;
use futures::future::BoxFuture;
use machine::metadata::{failure, image::Image};
use model::{BrokerId, Offset, TopicPartition};
use tokio::time::timeout;

use super::frame::{Answer, Notice, Question};
use super::waits::Waits;
use super::{Ends, RENEW};
use crate::tier::Precision;
use crate::{
    Acks, Append, AppendError, DeleteError, Handle, Limit, Origin, Pool, Read, ReadError, Role,
    Roster,
};

/// How long an append waits for the in-sync replicas before it is tried again. Shorter than calls wait.
const APPEND_TIMEOUT: Duration = Duration::from_secs(10);

/// Who waits is told for so long; it renews that before.
const TOLD_FOR: Duration = RENEW.saturating_add(Duration::from_secs(5));

/// How long a read or a search waits for the object store before it is tried again. A peer call waits longer.
const STORE_TIMEOUT: Duration = Duration::from_secs(20);

/// Largest answer to one read, but for a first batch that is larger.
const READ_BYTES_MAX: usize = 4 << 20;

/// Cheap to clone.
#[derive(Clone)]
pub(super) struct Server {
    pub(super) roster: Roster,
    metadata: metadata::Handle,
    mesh: Mesh,
    waits: Arc<Waits>,
}

impl Server {
    pub(super) fn new(
        roster: Roster,
        metadata: metadata::Handle,
        mesh: Mesh,
        waits: Arc<Waits>,
    ) -> Self {
        Self {
            roster,
            metadata,
            mesh,
            waits,
        }
    }

    /// A failed record grows by its headers, and loses its compression. If a topic of its group refused it for its
    /// size, it would block all later records of that group.
    async fn append(&self, replica: &Handle, batch: Bytes) -> Answer {
        let is_awaited = replica.is_disk_short()
            && batch.len() <= self.mesh.frame_bytes_max() / 2
            && is_awaited_by_retention(&self.metadata.image(), replica.partition());
        if is_awaited {
            return append(replica, batch, Origin::DeadLetters).await;
        }
        let answer = append(replica, batch.clone(), Origin::Client).await;
        let may_exceed = matches!(answer, Answer::Refused(_))
            // Followers must be able to fetch it.
            && batch.len() <= self.mesh.frame_bytes_max() / 2
            && takes_failed_records(&self.metadata.image(), replica.partition());
        if may_exceed {
            return append(replica, batch, Origin::Relay).await;
        }
        answer
    }

    pub(super) async fn answer(&self, partition: TopicPartition, question: Question) -> Answer {
        let Some(replica) = self.roster.get(partition) else {
            return Answer::Again;
        };
        let readers = self.roster.readers();
        match question {
            Question::Append(batch) => match self.append(&replica, batch).await {
                Answer::Found(_) => Answer::Appended,
                answer => answer,
            },
            Question::Place(batch) => self.append(&replica, batch).await,
            Question::Written => match ends(&replica) {
                Some(_) => Answer::Found(replica.status().log_end),
                None => Answer::Again,
            },
            Question::Read {
                from,
                bytes_max,
                is_feed,
            } => {
                if is_feed {
                    replica.0.feeds.lock().note(from, crate::clock::wall_ms());
                }
                self.read(replica, from, bytes_max).await
            }
            Question::Ends => match ends(&replica) {
                Some(ends) => Answer::Ends(ends),
                None => Answer::Again,
            },
            // The next trim makes up for one that fails.
            Question::Trim(before) => {
                Answer::Found(replica.delete_records(before).await.unwrap_or_default())
            }
            Question::Sealed(seal) => match replica.sealed_offsets(seal).await {
                Some(std::ops::Range { start, end }) => Answer::Ends(Ends { start, end }),
                None => Answer::Again,
            },
            Question::Purged => match ends(&replica) {
                Some(_) => Answer::Purged(replica.0.reader.purged()),
                None => Answer::Again,
            },
            Question::Delete(before) => delete(&replica, before).await,
            Question::Time(timestamp) => {
                time(&replica, timestamp, Precision::Record, readers).await
            }
            Question::Near(timestamp) => time(&replica, timestamp, Precision::Block, readers).await,
        }
    }

    async fn read(&self, replica: Handle, from: Offset, bytes_max: usize) -> Answer {
        let partition = replica.partition();
        if replica.check_serves(false, None).is_err() {
            return Answer::Again;
        }
        let read = Read {
            offset: from,
            max_bytes: bytes_max.min(READ_BYTES_MAX),
            limit: Limit::LastStable,
            leader_epoch: None,
            last_fetched_epoch: None,
        };
        // Callers take an empty read for the end. A new leader's high watermark may be behind its predecessor's.
        let knows_end = ends(&replica).is_some();
        let reading = pin!(replica.read_anywhere(read, self.roster.readers()));
        match in_time(&replica, reading).await {
            Ok(data) if !knows_end && data.batches.iter().all(Bytes::is_empty) => Answer::Again,
            Ok(data) => data.without_aborted().map_or(Answer::Again, Answer::Read),
            Err(ReadError::OffsetOutOfRange { start, end }) => Answer::Ends(Ends { start, end }),
            Err(ReadError::Beyond { epoch, start, end }) => {
                match self.metadata.leadership().await.covers(partition, epoch) {
                    true => Answer::Ends(Ends { start, end }),
                    false => Answer::Again,
                }
            }
            Err(ReadError::Store(why)) => Answer::StoreFailed(why),
            Err(error) => {
                tracing::debug!(%error, "a partition cannot be read now; it is tried again");
                Answer::Again
            }
        }
    }

    /// Tells who waits, unless it takes longer than that one waits.
    async fn tell(self, to: BrokerId, partition: TopicPartition, beyond: Offset) {
        if let Some(replica) = self.roster.get(partition) {
            let mut progress = replica.progress();
            let moved = progress.wait_for(|now| !now.leading || now.last_stable_offset > beyond);
            if timeout(TOLD_FOR, moved).await.is_err() {
                return;
            }
        }
        let notice = Notice::Moved { partition }.encode();
        if let Err(error) = self.mesh.send(to, Service::Leader, notice) {
            tracing::debug!(%to, %error, "a reader on another broker was not told; it asks again");
        }
    }
}

impl Handler for Server {
    fn call(&self, _: BrokerId, request: Bytes) -> BoxFuture<'static, Bytes> {
        let server = self.clone();
        Box::pin(async move {
            let answer = match Question::decode(request) {
                Ok((partition, question)) => server.answer(partition, question).await,
                Err(error) => {
                    tracing::error!(%error, "a question was not understood");
                    Answer::Again
                }
            };
            answer.encode()
        })
    }

    fn message(&self, from: BrokerId, message: Bytes) {
        match Notice::decode(message) {
            Ok(Notice::Waiting { partition, beyond }) => {
                tokio::spawn(self.clone().tell(from, partition, beyond));
            }
            Ok(Notice::Moved { partition }) => self.waits.moved(partition),
            Err(error) => tracing::error!(%from, %error, "a message was not understood"),
        }
    }
}

fn takes_failed_records(image: &Image, partition: TopicPartition) -> bool {
    image.topics.get(&partition.topic).is_some_and(|topic| {
        failure::owner(image, &topic.name).is_some()
            || failure::group_of_dead_letters(image, &topic.name).is_some()
    })
}

fn is_awaited_by_retention(image: &Image, partition: TopicPartition) -> bool {
    let topic = image.topics.get(&partition.topic);
    let group = topic.and_then(|topic| failure::group_of_dead_letters(image, &topic.name));
    let policy = group.and_then(|group| image.failure_policies.get(group));
    policy.is_some_and(|policy| policy.holds_in_place())
}

async fn append(replica: &Handle, batch: Bytes, origin: Origin) -> Answer {
    let append = Append {
        batches: batch,
        acks: Acks::All,
        timeout: APPEND_TIMEOUT,
        origin,
    };
    match replica.append(append).await {
        Ok(appended) => Answer::Found(appended.base_offset),
        Err(
            AppendError::NotLeader { .. }
            | AppendError::NotEnoughReplicas { .. }
            | AppendError::Timeout
            | AppendError::Memory(_)
            | AppendError::CutOff
            | AppendError::Mirror { is_ending: true }
            | AppendError::Storage(_)
            | AppendError::Stopping,
        ) => Answer::Again,
        Err(AppendError::OutOfOrderSequence { .. } | AppendError::InvalidProducerEpoch { .. }) => {
            Answer::Broken
        }
        Err(error) => Answer::Refused(error.to_string()),
    }
}

async fn delete(replica: &Handle, before: Offset) -> Answer {
    let Some(ends) = ends(replica) else {
        return Answer::Again;
    };
    let deleting = async {
        let start = match before > ends.start {
            true => replica.delete_records(before).await?,
            false => ends.start,
        };
        replica.deleted_in_sync(start).await.map(|()| start)
    };
    match timeout(APPEND_TIMEOUT, deleting).await {
        Ok(Ok(start)) => Answer::Found(start),
        Err(_) | Ok(Err(DeleteError::NotLeader { .. } | DeleteError::Stopping)) => Answer::Again,
        Ok(Err(error)) => Answer::Refused(error.to_string()),
    }
}

/// `None` while this replica cannot say where the partition ends.
fn ends(replica: &Handle) -> Option<Ends> {
    let status = replica.status();
    let knows = status.role == Role::Leader && status.watermark_settled && !replica.may_lack_end();
    knows.then_some(Ends {
        start: status.log_start,
        end: status.last_stable_offset,
    })
}

/// Bounds the wait for the object store.
async fn in_time<T>(
    replica: &Handle,
    reading: impl Future<Output = Result<T, ReadError>>,
) -> Result<T, ReadError> {
    if replica.tier().is_none() {
        return reading.await;
    }
    let outcome = timeout(STORE_TIMEOUT, reading).await;
    outcome.unwrap_or(Err(ReadError::Loading))
}

async fn time(replica: &Handle, timestamp: i64, precision: Precision, readers: &Pool) -> Answer {
    let Some(ends) = ends(replica) else {
        return Answer::Again;
    };
    let searching = Box::pin(replica.search_time(timestamp, precision, readers));
    match in_time(replica, searching).await {
        Ok(Some(found)) => Answer::Found(found.offset.min(ends.end)),
        Ok(None) => Answer::Found(ends.end),
        Err(ReadError::Store(why)) => Answer::StoreFailed(why),
        Err(error) => {
            tracing::debug!(%error, "a partition cannot be searched now; it is tried again");
            Answer::Again
        }
    }
}
