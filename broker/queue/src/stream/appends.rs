//! What sessions of this broker publish to topics: of each partition one batch is under way, and the next
//! takes all that has gathered meanwhile.
//!
//! Each partition gets the batches of an idempotent producer, so that one whose answer was lost on the way is
//! sent again and stored once. A publish that finds no leader waits, as one to a quorum queue without majority:
//! it is neither confirmed nor refused.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use broker_partition::leaders::{Gone, Leaders, Refused};
use bytes::Bytes;
use machine::metadata::image::Image;
use machine::metadata::seal::Emptied;
use machine::metadata::topology::retention;
use model::batch::Builder;
use model::{Offset, TopicId, TopicPartition};
use parking_lot::Mutex;

use super::{partitioner, partitions, record};
use crate::inflight::Permit;
use crate::links::Links;
use crate::message::Message;
use crate::outbox::Outbox;
use crate::protocol::SessionKey;

/// Messages that one batch takes, and bytes of them; one that is larger goes alone. With what records add, and
/// headers that are in them twice, that is what a topic takes that was not told otherwise.
const BATCH_MESSAGES_MAX: usize = 10_000;
const BATCH_BYTES_MAX: usize = 384 << 10;

/// A message on its way to one partition.
pub(super) struct Parcel {
    pub(super) session: SessionKey,
    pub(super) publish: u64,
    pub(super) message: Message,
    /// Given back when all that came with it is stored: that bounds what a session has under way.
    pub(super) _permit: Arc<Permit>,
}

pub(super) struct Appends {
    links: Arc<Links>,
    leaders: Leaders,
    /// Those that were ever published to from here.
    partitions: Mutex<HashMap<TopicPartition, Partition>>,
}

#[derive(Default)]
struct Partition {
    waiting: VecDeque<Parcel>,
    /// Taken out while a task appends.
    producer: Option<Producer>,
    appending: bool,
}

/// An idempotent producer of one partition.
#[derive(Clone, Copy)]
struct Producer {
    id: i64,
    /// Sequence of its next record.
    next: i32,
}

impl Appends {
    pub(super) fn new(links: Arc<Links>, leaders: Leaders) -> Arc<Self> {
        Arc::new(Self {
            links,
            leaders,
            partitions: Mutex::default(),
        })
    }

    /// Takes what one session published to a topic. Never blocks.
    pub(super) fn take(self: &Arc<Self>, topic: TopicId, parcels: Vec<Parcel>) {
        let count = partitions(&self.links.image(), topic);
        let count = usize::try_from(count).unwrap_or(0);
        let mut all = self.partitions.lock();
        for parcel in parcels {
            let key = parcel.message.routing_key.as_bytes();
            let partition = partitioner::partition(key, parcel.session.number, count);
            let place = TopicPartition { topic, partition };
            let partition = all.entry(place).or_default();
            partition.waiting.push_back(parcel);
            if !partition.appending {
                partition.appending = true;
                self.links.spawn(self.clone().run(place));
            }
        }
    }

    /// Forgets the partitions of topics that are deleted.
    pub(super) fn follow(&self, image: &Image) {
        let mut all = self.partitions.lock();
        all.retain(|place, partition| {
            partition.appending || image.topics.contains_key(&place.topic)
        });
    }

    /// Appends until nothing waits.
    async fn run(self: Arc<Self>, place: TopicPartition) {
        let mut producer = None;
        while let Some(parcels) = self.gather(place, &mut producer) {
            let mut parts = vec![parcels];
            while let Some(mut part) = parts.pop() {
                match self.append(place, &part, &mut producer).await {
                    Err(Refused::Gone(Gone)) if self.was_deleted_as_empty(place.topic) => {
                        self.answer(&part, Outbox::refuse);
                    }
                    Ok(()) | Err(Refused::Gone(Gone)) => self.answer(&part, Outbox::confirm),
                    Err(_) if part.len() > 1 => {
                        // Some of them may do.
                        let second = part.split_off(part.len() / 2);
                        parts.extend([second, part]);
                    }
                    Err(error) => {
                        tracing::info!(%place, %error, "a message to a stream was refused");
                        self.answer(&part, Outbox::refuse);
                    }
                }
            }
        }
    }

    /// What one batch takes of what waits. The producer is with the task until there is nothing.
    fn gather(
        &self,
        place: TopicPartition,
        producer: &mut Option<Producer>,
    ) -> Option<Vec<Parcel>> {
        let mut all = self.partitions.lock();
        let partition = all.get_mut(&place)?;
        if partition.waiting.is_empty() {
            partition.appending = false;
            partition.producer = producer.take();
            return None;
        }
        if producer.is_none() {
            *producer = partition.producer.take();
        }
        let (mut parcels, mut bytes) = (Vec::new(), 0);
        while let Some(next) = partition.waiting.front() {
            bytes += next.message.size();
            let fits = bytes <= BATCH_BYTES_MAX && parcels.len() < BATCH_MESSAGES_MAX;
            if !parcels.is_empty() && !fits {
                break;
            }
            parcels.extend(partition.waiting.pop_front());
        }
        Some(parcels)
    }

    async fn append(
        &self,
        place: TopicPartition,
        parcels: &[Parcel],
        producer: &mut Option<Producer>,
    ) -> Result<(), Refused> {
        loop {
            let with = match *producer {
                Some(producer) => producer,
                None => *producer.insert(Producer {
                    id: self.leaders.producer_id().await,
                    next: 0,
                }),
            };
            match self
                .leaders
                .append(place, batch(place.topic, parcels, with))
                .await
            {
                Ok(()) => {
                    let count = i32::try_from(parcels.len()).unwrap_or(i32::MAX);
                    // Sequences go from 0 to 2147483647 and around.
                    let next = with.next.wrapping_add(count) & i32::MAX;
                    *producer = Some(Producer { next, ..with });
                    return Ok(());
                }
                // An unclean election took the end of the log.
                Err(Refused::Sequence) => *producer = None,
                Err(refused) => return Err(refused),
            }
        }
    }

    fn was_deleted_as_empty(&self, topic: TopicId) -> bool {
        self.links
            .image()
            .seals
            .was_deleted_as_empty(Emptied::Topic(topic))
    }

    fn answer(&self, parcels: &[Parcel], say: fn(&mut Outbox, SessionKey, u64)) {
        let mut outbox = Outbox::default();
        for parcel in parcels {
            say(&mut outbox, parcel.session, parcel.publish);
        }
        self.links.answer(&mut outbox);
    }
}

fn batch(topic: TopicId, parcels: &[Parcel], producer: Producer) -> Bytes {
    let now_ms = broker_runtime::clock::wall_ms();
    let mut builder = Builder::new(Offset(0)).producer(producer.id, 0, producer.next);
    let push = if retention::is_topic(topic) {
        record::push_retained
    } else {
        record::push
    };
    for parcel in parcels {
        push(&mut builder, now_ms, &parcel.message);
    }
    // There is one parcel at least.
    builder.build().unwrap_or_default()
}
