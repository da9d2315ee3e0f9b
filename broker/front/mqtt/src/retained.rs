//! Retained messages: a compacted internal topic, and this broker's index of it.
//!
//! A publisher's message is committed to the topic before it is routed. A subscriber is bound before its broker reads the topic
//! to its end. So a subscriber gets each retained message from the index or live, whichever brokers the two use.
//!
//! Only the topic's leader writes to it. That makes the limits exact, and the tombstone of an expired message cannot hit a newer one.

mod coordinator;
mod fencing;
mod index;
mod record;
mod writing;

use std::sync::Arc;
use std::time::Duration;

use broker_coordinator::runtime::Runtime;
use broker_partition::Roster;
use broker_partition::leaders::{Gone, Leaders, Purged};
use broker_peer::Mesh;
use broker_runtime::clock::wall_ms;
use broker_vhost::Front;
use bytes::Bytes;
use machine::metadata::MQTT_RETAINED_TOPIC;
use model::{Offset, TopicPartition};
use parking_lot::RwLock;
use prometheus_client::metrics::gauge::Gauge;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::time::Instant;

pub(crate) use self::coordinator::{Command, Write};
use self::coordinator::{Coordinator, Limits, Reply};
use self::index::Index;
pub(crate) use self::index::{Found, Next, Search};
pub(crate) use self::writing::LastWrite;
use self::writing::Writes;
use crate::Config;
use crate::message::Message;

/// How often a broker without subscribers reads the topic, so that it sees each tombstone before compaction removes it.
/// A broker that has missed one reads the whole topic again.
const FOLLOW_INTERVAL: Duration = Duration::from_secs(5);

const READ_BYTES_MAX: usize = 1 << 20;

/// Payloads in the index may take the queues' memory divided by this. The others are read from the topic.
const MEMORY_DIVISOR: usize = 16;

/// Bytes of large payloads that were read from the topic and are not on a socket yet.
const LOADED_BYTES_MAX: u32 = 64 << 20;
const LARGE_BYTES: u32 = 64 << 10;

pub(crate) struct Retained {
    metadata: broker_metadata::Handle,
    leaders: Leaders,
    runtime: Runtime<Coordinator>,
    mesh: Mesh,
    index: RwLock<Index>,
    reading: tokio::sync::Mutex<Reading>,
    writes: watch::Sender<Writes>,
    loaded_bytes: Arc<Semaphore>,
    count: Gauge,
}

#[derive(Default)]
struct Reading {
    partition: Option<TopicPartition>,
    next: Offset,
    /// Of the log when the index was begun.
    begun_from: Purged,
    /// The reads from this offset on may have passed a purged tombstone.
    unchecked_from: Option<Offset>,
    /// The index has every message that was committed before this time.
    complete_at: Option<Instant>,
}

/// A value that counts among the loaded bytes.
struct Loaded {
    value: Bytes,
    _permit: OwnedSemaphorePermit,
}

impl AsRef<[u8]> for Loaded {
    fn as_ref(&self) -> &[u8] {
        &self.value
    }
}

impl Retained {
    pub(crate) fn start(
        config: &Config,
        front: &Front,
        (mesh, roster, leaders): (Mesh, Roster, Leaders),
        count: Gauge,
    ) -> Arc<Self> {
        let limits = Limits {
            messages_max: config.retained_max as u64,
            bytes_max: config.retained_bytes_max,
        };
        Arc::new(Self {
            metadata: front.metadata.clone(),
            leaders,
            runtime: Runtime::start(
                (limits, front.metadata.clone()),
                config.retained_topic(),
                front.metadata.clone(),
                roster,
            ),
            mesh,
            index: RwLock::new(Index::new(front.queues.memory_bytes_max() / MEMORY_DIVISOR)),
            reading: tokio::sync::Mutex::default(),
            writes: watch::Sender::default(),
            loaded_bytes: Arc::new(Semaphore::new(LOADED_BYTES_MAX as usize)),
            count,
        })
    }

    /// Answers another broker. `None` if this one is not the coordinator.
    pub(crate) async fn answer(&self, scope: &Arc<str>, command: Command) -> Option<Reply> {
        self.runtime.submit(scope, command).await.ok()
    }

    /// Makes the index show every message that was acknowledged before the call. The caller sets the deadline.
    pub(crate) async fn await_complete(&self) {
        self.await_writes().await;
        self.catch_up().await;
    }

    /// Whether a subscriber waits for memory to load a large message.
    pub(crate) fn is_short_of_memory(&self) -> bool {
        self.loaded_bytes.available_permits() == 0
    }

    /// The next message of `search`.
    pub(crate) fn next(&self, scope: &str, search: &mut Search) -> Next {
        self.index.read().next(scope, search, wall_ms())
    }

    /// `None` if the topic has a later message by now, which the subscriber gets live.
    pub(crate) async fn load(&self, found: Found) -> Option<Message> {
        let value = match found.value {
            Some(value) => value,
            None => self.read(found.offset, found.bytes).await?,
        };
        record::message(found.topic, value)
    }

    /// The retained message of one topic.
    pub(crate) async fn get(&self, scope: &str, topic: &str) -> Option<Message> {
        let mut search = Search {
            filter: topic.into(),
            after: None,
        };
        match self.next(scope, &mut search) {
            Next::Found(found) => self.load(found).await,
            Next::Later | Next::End => None,
        }
    }

    /// Keeps the index current from the time that the topic exists.
    pub(crate) async fn follow(&self) {
        let mut images = self.metadata.watch();
        while images
            .wait_for(|image| image.topic_names.contains_key(MQTT_RETAINED_TOPIC))
            .await
            .is_ok()
        {
            self.catch_up().await;
            tokio::time::sleep(FOLLOW_INTERVAL).await;
        }
    }

    /// Reads the topic to its end. Callers that wait together share one read.
    async fn catch_up(&self) {
        let asked_at = Instant::now();
        let mut reading = self.reading.lock().await;
        let partition = self.partition();
        if reading.partition != partition {
            *reading = Reading {
                partition,
                ..Reading::default()
            };
            self.index.write().clear();
        }
        let Some(partition) =
            partition.filter(|_| reading.complete_at.is_none_or(|at| at <= asked_at))
        else {
            return;
        };
        let began = Instant::now();
        if self.read_to_end(partition, &mut reading).await.is_ok() {
            reading.complete_at = Some(began);
        }
    }

    async fn read_to_end(
        &self,
        partition: TopicPartition,
        reading: &mut Reading,
    ) -> Result<(), Gone> {
        let ends = self.leaders.ends(partition).await?;
        // An unclean election or a restore has cut the log.
        let mut begins = ends.end < reading.next || reading.next == Offset(0);
        loop {
            if begins {
                reading.begun_from = self.leaders.purged(partition).await?;
                (reading.next, reading.unchecked_from) = (ends.start, None);
                self.index.write().clear();
            }
            // A caller may give up between two reads.
            reading.unchecked_from.get_or_insert(reading.next);
            self.read_until(partition, ends.end, &mut reading.next)
                .await?;
            let from = reading.unchecked_from.filter(|from| *from < reading.next);
            begins = match from {
                Some(from) => {
                    (self.leaders.purged(partition).await?).may_be_missed(from, reading.begun_from)
                }
                None => false,
            };
            if !begins {
                reading.unchecked_from = None;
                return Ok(());
            }
        }
    }

    async fn read_until(
        &self,
        partition: TopicPartition,
        end: Offset,
        next: &mut Offset,
    ) -> Result<(), Gone> {
        while *next < end {
            let run = self.leaders.read(partition, *next, READ_BYTES_MAX).await?;
            if run.is_at_end() {
                break;
            }
            *next = run.next_offset();
            let mut index = self.index.write();
            for record in run {
                index.apply(&record);
            }
            self.count
                .set(i64::try_from(index.len()).unwrap_or(i64::MAX));
        }
        Ok(())
    }

    async fn read(&self, offset: Offset, bytes: u32) -> Option<Bytes> {
        let weight = if bytes > LARGE_BYTES {
            bytes.min(LOADED_BYTES_MAX)
        } else {
            0
        };
        let permit = self
            .loaded_bytes
            .clone()
            .acquire_many_owned(weight)
            .await
            .ok()?;
        let mut run = self.leaders.read(self.partition()?, offset, 1).await.ok()?;
        let value = run.next().filter(|record| record.offset == offset)?.value?;
        Some(Bytes::from_owner(Loaded {
            value,
            _permit: permit,
        }))
    }

    fn partition(&self) -> Option<TopicPartition> {
        let topic = *self.metadata.image().topic_names.get(MQTT_RETAINED_TOPIC)?;
        Some(TopicPartition {
            topic,
            partition: 0,
        })
    }
}
