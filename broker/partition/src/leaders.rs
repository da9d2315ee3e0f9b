//! The leaders of partitions, from any broker: whoever is no client of Kafka's appends and reads here.
//!
//! A Kafka client goes to the leader by itself. Queues are asked on whatever broker their client is connected
//! to, so this asks the leader for them, over the mesh where that is another broker, until one answers.
//! Clients notice no election or restart. Reads return committed records only.
//!
//! ```text
//! queues -> Leaders::append, read -> here: partition::Handle
//!                                 => mesh => there: the same
//! Leaders::moved: waits on the partition's progress, there too; a message tells of it
//! ```

mod frame;
mod run;
mod sealed;
mod serving;
#[cfg(feature = "testing")]
pub mod simulated;
mod store_failures;
#[cfg(test)]
mod tests;
mod waits;

use std::sync::Arc;
use std::time::Duration;

use broker_metadata::{self as metadata, ProducerIds};
use broker_peer::{Mesh, Service};
use broker_runtime::clock::{sleep, timeout};
use broker_runtime::task::spawn;
use bytes::Bytes;
use machine::metadata::image::Image;
use model::{BrokerId, Offset, TopicPartition};

use self::frame::{Answer, Notice, Question};
use self::serving::Server;
use self::store_failures::StoreFailures;
use self::waits::Waits;
use crate::Roster;

pub use commitlog::Purged;
pub use run::Run;

/// Between two tries while nobody leads, doubled up to the longest.
const AGAIN: Duration = Duration::from_millis(20);
const AGAIN_MAX: Duration = Duration::from_millis(500);

/// After so long the leader is told again that somebody waits here: a message may have been lost. It forgets
/// who waits a little later.
const RENEW: Duration = Duration::from_secs(20);

/// The topic is deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the topic does not exist any more")]
pub struct Gone;

/// Why a batch was not taken, and never will be.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refused {
    #[error(transparent)]
    Gone(#[from] Gone),
    /// The log goes on with another sequence, or has a later epoch: the producer has to begin anew.
    #[error("the sequence of the producer is broken")]
    Sequence,
    #[error("{0}")]
    Batch(String),
}

/// Where the records of a partition begin that can be read, and where the next one will be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ends {
    pub start: Offset,
    pub end: Offset,
}

/// Cheap to clone.
#[derive(Clone)]
pub struct Leaders(Arc<Inner>, Reading);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Reading {
    Plain,
    Feed,
}

struct Inner {
    metadata: metadata::Handle,
    mesh: Mesh,
    server: Server,
    waits: Arc<Waits>,
    producer_ids: ProducerIds,
    store_failures: StoreFailures,
}

impl Leaders {
    /// Serves other brokers from now on. Must be called inside a runtime.
    pub fn start(metadata: metadata::Handle, roster: Roster, mesh: Mesh) -> Self {
        let waits = Arc::new(Waits::default());
        let server = Server::new(roster, metadata.clone(), mesh.clone(), waits.clone());
        mesh.serve(Service::Leader, Arc::new(server.clone()));
        spawn(waits::follow(
            Arc::downgrade(&waits),
            metadata.watch(),
            mesh.alive(),
        ));
        Self(
            Arc::new(Inner {
                metadata,
                mesh,
                server,
                waits,
                producer_ids: ProducerIds::default(),
                store_failures: StoreFailures::default(),
            }),
            Reading::Plain,
        )
    }

    /// For a topic-fed queue. Retention waits for its reads, unless the disk is tight.
    #[must_use]
    pub fn for_feed(&self) -> Self {
        Self(self.0.clone(), Reading::Feed)
    }

    /// Appends a batch of an idempotent producer and waits until every in-sync replica has it. Goes on trying
    /// through elections, and while too few replicas are in sync: the producer's sequence has it taken once.
    ///
    /// # Errors
    /// [`Refused`]; nothing was written then.
    pub async fn append(&self, partition: TopicPartition, batch: Bytes) -> Result<(), Refused> {
        match self.ask(partition, Question::Append(batch)).await? {
            Answer::Broken => Err(Refused::Sequence),
            Answer::Refused(why) => Err(Refused::Batch(why)),
            _ => Ok(()),
        }
    }

    /// As [`Self::append`], and returns the offset of the batch's first record. Needs level 9.
    ///
    /// # Errors
    /// [`Refused`]; nothing was written then.
    pub async fn append_located(
        &self,
        partition: TopicPartition,
        batch: Bytes,
    ) -> Result<Offset, Refused> {
        match self.ask(partition, Question::Place(batch)).await? {
            Answer::Found(offset) => Ok(offset),
            Answer::Refused(why) => Err(Refused::Batch(why)),
            _ => Err(Refused::Sequence),
        }
    }

    /// The end of the log. It includes delayed and uncommitted records, which readers do not see yet. Needs level 9.
    ///
    /// # Errors
    /// [`Gone`].
    pub async fn log_end(&self, partition: TopicPartition) -> Result<Offset, Gone> {
        loop {
            if let Answer::Found(end) = self.ask(partition, Question::Written).await? {
                return Ok(end);
            }
        }
    }

    /// An id for the producer of such batches, which no log knows.
    pub async fn producer_id(&self) -> i64 {
        loop {
            if let Some(id) = self.0.producer_ids.next(&self.0.metadata).await {
                return id;
            }
            sleep(AGAIN_MAX).await;
        }
    }

    /// Reads on from `from`, at most `bytes_max` but for a first batch that is larger; nothing at the end. Where
    /// the log begins behind `from`, or ends before it as after an unclean election, it reads on from there.
    ///
    /// # Errors
    /// [`Gone`].
    pub async fn read(
        &self,
        partition: TopicPartition,
        from: Offset,
        bytes_max: usize,
    ) -> Result<Run, Gone> {
        let (from, batches) = self.read_batches(partition, from, bytes_max).await?;
        Ok(Run::open(from, batches, self.0.server.roster.readers()).await)
    }

    /// As [`Self::read`], for a caller that inflates the batches itself. Also returns the offset that was read from.
    ///
    /// # Errors
    /// [`Gone`].
    pub async fn read_batches(
        &self,
        partition: TopicPartition,
        mut from: Offset,
        bytes_max: usize,
    ) -> Result<(Offset, Vec<Bytes>), Gone> {
        loop {
            let question = Question::Read {
                from,
                bytes_max,
                is_feed: self.1 == Reading::Feed,
            };
            match self.ask(partition, question).await? {
                Answer::Read(batches) => return Ok((from, batches)),
                Answer::Ends(ends) => from = from.min(ends.end).max(ends.start),
                _ => return Ok((from, Vec::new())),
            }
        }
    }

    /// Where the partition begins and ends for readers.
    ///
    /// # Errors
    /// [`Gone`].
    pub async fn ends(&self, partition: TopicPartition) -> Result<Ends, Gone> {
        loop {
            if let Answer::Ends(ends) = self.ask(partition, Question::Ends).await? {
                return Ok(ends);
            }
        }
    }

    /// The tombstones and markers that the leader's log has lost, for a reader that keeps a copy of a compacted topic.
    /// The default below level 11, where nothing is purged while a replica is outside the ISR.
    ///
    /// # Errors
    /// [`Gone`].
    pub async fn purged(&self, partition: TopicPartition) -> Result<Purged, Gone> {
        if self.0.metadata.image().level < crate::COPY_AGAIN_LEVEL {
            return Ok(Purged::default());
        }
        loop {
            if let Answer::Purged(purged) = self.ask(partition, Question::Purged).await? {
                return Ok(purged);
            }
        }
    }

    /// Deletes the records before `before`. A deletion that the leader fails to make is not repeated.
    ///
    /// # Errors
    /// [`Gone`].
    pub async fn trim(&self, partition: TopicPartition, before: Offset) -> Result<(), Gone> {
        self.ask(partition, Question::Trim(before)).await.map(drop)
    }

    /// Deletes the records before `before` on all in-sync replicas, and returns the new start. Needs level 9.
    ///
    /// # Errors
    /// The leader's reason.
    pub async fn delete_records(
        &self,
        partition: TopicPartition,
        before: Offset,
    ) -> Result<Offset, String> {
        loop {
            match self.ask(partition, Question::Delete(before)).await {
                Ok(Answer::Found(start)) => return Ok(start),
                Ok(Answer::Refused(why)) => return Err(why),
                Ok(_) => {}
                Err(gone) => return Err(gone.to_string()),
            }
        }
    }

    /// The first record of that time (milliseconds since 1970) or later, or the end.
    ///
    /// # Errors
    /// [`Gone`].
    pub async fn offset_for_time(
        &self,
        partition: TopicPartition,
        timestamp: i64,
    ) -> Result<Offset, Gone> {
        self.search(partition, Question::Time(timestamp)).await
    }

    /// As [`Self::offset_for_time`], but downloads no tiered records. For those it answers the start of their block.
    ///
    /// # Errors
    /// [`Gone`].
    pub async fn offset_near_time(
        &self,
        partition: TopicPartition,
        timestamp: i64,
    ) -> Result<Offset, Gone> {
        let question = match self.0.metadata.image().archive.tier(partition) {
            Some(_) => Question::Near(timestamp),
            None => Question::Time(timestamp),
        };
        self.search(partition, question).await
    }

    async fn search(&self, partition: TopicPartition, question: Question) -> Result<Offset, Gone> {
        match self.ask(partition, question).await? {
            Answer::Found(offset) => Ok(offset),
            _ => Ok(self.ends(partition).await?.end),
        }
    }

    /// Waits until there may be something to read at `offset`, which is where the partition ended. Ends also when
    /// it has another leader: reading tells.
    pub async fn moved(&self, partition: TopicPartition, offset: Offset) {
        let this = self.0.metadata.this_broker();
        loop {
            let leader = leader(&self.0.metadata.image(), partition);
            let Some(leader) = leader.ok().flatten() else {
                return;
            };
            if leader == this {
                let Some(replica) = self.0.server.roster.get(partition) else {
                    return;
                };
                let mut progress = replica.progress();
                drop(
                    progress
                        .wait_for(|now| !now.leading || now.last_stable_offset > offset)
                        .await,
                );
                return;
            }
            let waiting = self.0.waits.join(partition, leader, offset);
            if let Some(beyond) = waiting.to_tell {
                let notice = Notice::Waiting { partition, beyond }.encode();
                if self.0.mesh.send(leader, Service::Leader, notice).is_err() {
                    sleep(AGAIN_MAX).await;
                    return;
                }
            }
            if timeout(RENEW, waiting.moved).await.is_ok() {
                return;
            }
        }
    }

    /// Asks until a leader answers.
    async fn ask(&self, partition: TopicPartition, question: Question) -> Result<Answer, Gone> {
        let mut pause = AGAIN;
        let mut images = self.0.metadata.watch();
        loop {
            let known = leader(&images.borrow_and_update(), partition)?;
            if let Some(known) = known {
                match self.ask_one(known, partition, question.clone()).await {
                    Answer::Again => {}
                    Answer::StoreFailed(why) => self.0.store_failures.note(partition, why),
                    answer => return Ok(answer),
                }
            }
            let elsewhere = images.wait_for(|image| leader(image, partition) != Ok(known));
            // One that leads now is asked at once.
            let _elected = timeout(pause, elsewhere).await.is_ok();
            pause = (pause * 2).min(AGAIN_MAX);
        }
    }

    async fn ask_one(
        &self,
        leader: BrokerId,
        partition: TopicPartition,
        question: Question,
    ) -> Answer {
        if leader == self.0.metadata.this_broker() {
            return self.0.server.answer(partition, question).await;
        }
        let request = question.encode(partition);
        let answer = self.0.mesh.call(leader, Service::Leader, request).await;
        let answer = answer.ok().and_then(|answer| Answer::decode(answer).ok());
        answer.unwrap_or(Answer::Again)
    }

    /// The reason for which the leader could not read tiered records in the last seconds.
    pub fn store_failure(&self, partition: TopicPartition) -> Option<String> {
        self.0.store_failures.recent(partition)
    }

    /// Who leads, as far as this broker knows.
    pub fn leader(&self, partition: TopicPartition) -> Option<BrokerId> {
        leader(&self.0.metadata.image(), partition).ok().flatten()
    }
}

fn leader(image: &Image, partition: TopicPartition) -> Result<Option<BrokerId>, Gone> {
    let topic = image.topics.get(&partition.topic).ok_or(Gone)?;
    let number = usize::try_from(partition.partition).map_err(|_| Gone)?;
    Ok(topic.partitions.get(number).ok_or(Gone)?.leader)
}
