//! Feeds queues from their topics, on the leader of their shard: reads on where each queue has come to, and
//! proposes what it has room for. Records that a queue's filter keeps out only move its cursor.
//!
//! A queue is fed only while its declarer may read the topic. Its cursors stay meanwhile.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use broker_contract::Stamper;
use broker_metadata::MandateGuard;
use broker_partition::leaders::{Gone, Leaders};
use broker_raft::{Group, ProposeError, WORTH_BYTES};
use broker_runtime::clock::{sleep, timeout};
use broker_runtime::task::{JoinHandle, spawn};
use futures::FutureExt;
use futures::future::{join3, try_join_all};
use machine::ledger::Terms;
use machine::metadata::image::{Image, Queue};
use machine::metadata::topology::sources::is_barred;
use machine::metadata::topology::{feed, retention};
use machine::routing::filter::Filter;
use model::{Offset, TopicId, TopicPartition};
use tokio::sync::watch;

use super::command::Command;
use super::keeper::Outlook;
use super::room::Room;
use super::skips::Skips;
use super::source::{Fed, Feed, Fill, Part, topic_of};
use super::{source_cut, source_lag};
use crate::ledger::stamping;
use crate::links::Links;
use crate::message::Message;
use crate::metrics::Metrics;
use crate::protocol::QueueId;
use crate::stream::{Reader, Start, first, message};

/// The argument that says where in the topic a queue begins, as consumers of streams say it.
pub(crate) const SOURCE_OFFSET: &str = "x-source-offset";

/// Before it is tried again, where something was in the way.
const AGAIN: Duration = Duration::from_millis(100);

/// Between two checks of a lost right. The revision of rights covers neither the users file nor the queue's owner.
const RECHECK: Duration = Duration::from_secs(10);

/// Where a queue begins whose topic is not there. The real one then counts as made anew: all of it is new, also what is written
/// before a feeder sees it.
const NO_TOPIC: TopicId = TopicId(uuid::Uuid::nil());

/// A feeder, for as long as it is held.
struct Feeding(JoinHandle<()>);

impl Drop for Feeding {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// Feeds the queues of a shard while this broker leads it, until the broker goes down.
pub(crate) async fn run(outlook: Arc<Outlook>, group: Group, links: Arc<Links>, metrics: Metrics) {
    let mut fills = outlook.fed.subscribe();
    let mut feeding: BTreeMap<QueueId, Feeding> = BTreeMap::new();
    loop {
        {
            let now = fills.borrow_and_update();
            feeding.retain(|queue, _| now.leading && now.queues.contains_key(queue));
            for (queue, fill) in now.queues.iter().filter(|_| now.leading) {
                feeding.entry(*queue).or_insert_with(|| {
                    let skips = Arc::new(Skips::new(
                        fill.queue.clone(),
                        outlook.fed.subscribe(),
                        group.clone(),
                        links.clone(),
                        metrics.clone(),
                    ));
                    let feeder = Feeder {
                        id: *queue,
                        fills: outlook.fed.subscribe(),
                        group: group.clone(),
                        links: links.clone(),
                        skips: skips.clone(),
                        is_denied: false,
                    };
                    let fills = outlook.fed.subscribe();
                    let lag =
                        source_lag::watch(*queue, fills, links.clone(), metrics.clone(), skips);
                    let cut = source_cut::watch(
                        *queue,
                        outlook.fed.subscribe(),
                        group.clone(),
                        links.clone(),
                    );
                    Feeding(spawn(join3(feeder.run(), lag, cut).map(drop)))
                });
            }
        }
        if fills.changed().await.is_err() {
            return;
        }
    }
}

struct Feeder {
    id: QueueId,
    fills: watch::Receiver<Fed>,
    group: Group,
    links: Arc<Links>,
    skips: Arc<Skips>,
    /// The log has said that the declarer has lost its right.
    is_denied: bool,
}

/// A record that was read, as a message.
struct Read {
    partition: i32,
    offset: i64,
    message: Message,
}

/// What is fed now is not what was, or the shard has another leader.
struct Changed;

impl From<Gone> for Changed {
    fn from(_: Gone) -> Self {
        Self
    }
}

impl Feeder {
    async fn run(mut self) {
        loop {
            let Err(Changed) = self.feed().await;
            sleep(AGAIN).await;
        }
    }

    /// Feeds from where the queue has come to.
    async fn feed(&mut self) -> Result<Infallible, Changed> {
        let fill = self.fill()?;
        let streams = self.links.streams().ok_or(Changed)?;
        let leaders = streams.leaders().for_feed();
        let (topic, partitions) = self.topic(&fill).await?;
        let begins = self.begin(&leaders, &fill, topic, partitions).await?;
        let mut guard = MandateGuard::default();
        self.await_right(&mut guard, &fill.queue).await?;
        let offsets: Vec<Offset> = begins.iter().map(|begin| Offset(*begin)).collect();
        let mut cursors = begins;
        let budget = self.links.budget();
        let mut reader = Reader::new(leaders, budget, topic, &offsets);
        let mut images = self.links.images().ok_or(Changed)?;
        // It was checked when the queue was declared.
        let filter = Filter::of(&fill.queue.arguments).unwrap_or_default();
        // What found no room, and comes first when there is some.
        let mut next: Option<Read> = None;
        loop {
            let room = self.room().await?;
            let stamper = self.stamper(&fill.queue, topic);
            let parts = gather(
                &mut reader,
                &filter,
                stamper.as_ref(),
                &mut next,
                &mut cursors,
                room,
            );
            if !parts.is_empty() {
                // Asked after the read, so no record that was written after a revocation passes.
                if self.denial(&mut guard, &fill.queue).await?.is_some() {
                    return Err(Changed);
                }
                let is_small = bytes_of(&parts) < WORTH_BYTES;
                let is_busy = self.links.add_shard_load(records_of(&parts));
                self.propose(topic, parts).await?;
                if is_small && is_busy {
                    // Records that come one by one would each have an entry of their own.
                    sleep(self.links.config().linger).await;
                }
                continue;
            }
            let (id, queue) = (self.id, &fill.queue);
            let is_elsewhere = |fed: &Fed| {
                let now = fed.queues.get(&id).map(|fill| &fill.source);
                now.is_none_or(|now| now.topic != topic || !now.cursors.values().eq(&cursors))
            };
            let fits = |fed: &Fed| {
                fed.queues
                    .get(&id)?
                    .room?
                    .after(next.as_ref()?.message.size())
            };
            tokio::select! {
                biased;
                more = reader.more(), if next.is_none() => more?,
                fed = self.fills.wait_for(|fed| is_elsewhere(fed) || fits(fed).is_some()) => {
                    // It is rewound.
                    if is_elsewhere(&*fed.map_err(|_| Changed)?) {
                        return Err(Changed);
                    }
                }
                _ = images.wait_for(|image| source(image, queue) != Some((topic, partitions))) => {
                    return Err(Changed);
                }
            }
            // A rewind of retained messages delivers those that are left.
            if next.is_none() && is_fed(queue) {
                self.skip_deleted(reader.overtaken(), topic, &mut cursors)
                    .await?;
            }
        }
    }

    /// Passes if the declarer may read the topic. Otherwise it fails after the next change of rights.
    async fn await_right(
        &mut self,
        guard: &mut MandateGuard,
        queue: &Queue,
    ) -> Result<(), Changed> {
        let mut rights = self.links.metadata().ok_or(Changed)?.watch_rights();
        let denial = self.denial(guard, queue).await?;
        let was_denied = std::mem::replace(&mut self.is_denied, denial.is_some());
        let Some(cause) = denial else {
            if was_denied {
                tracing::info!(vhost = ?queue.vhost, queue = ?queue.name, "the queue is fed again");
            }
            return Ok(());
        };
        if !was_denied {
            tracing::warn!(vhost = ?queue.vhost, queue = ?queue.name, ?cause, "the queue is not fed; give the right back, or declare the queue again as another user");
        }
        let _has_changed = timeout(RECHECK, rights.changed()).await;
        Err(Changed)
    }

    /// The right that the declarer lacks.
    async fn denial(
        &self,
        guard: &mut MandateGuard,
        queue: &Queue,
    ) -> Result<Option<String>, Changed> {
        let metadata = self.links.metadata().ok_or(Changed)?;
        let mandate = {
            let image = metadata.image();
            // The mandate is deleted with the queue, which its shard drops a moment later.
            if is_fed(queue) && image.indexes().queues.get(self.id).is_none() {
                return Err(Changed);
            }
            feed::mandate(&image, queue).cloned()
        };
        let Some(mandate) = mandate else {
            return Ok(None);
        };
        // A broker that is cut off would miss a revocation.
        if metadata.needs_lease(&mandate) && !self.links.await_freshness().await {
            return Err(Changed);
        }
        Ok(guard.check(metadata, &mandate).await.err())
    }

    /// Moves a cursor to the start of its log, if the newest read began there instead.
    async fn skip_deleted(
        &self,
        overtaken: Option<(i32, Offset)>,
        topic: TopicId,
        cursors: &mut [i64],
    ) -> Result<(), Changed> {
        let Some((partition, start)) = overtaken else {
            return Ok(());
        };
        let cursor = usize::try_from(partition)
            .ok()
            .and_then(|at| cursors.get_mut(at));
        if let Some(cursor) = cursor.filter(|cursor| **cursor < start.0) {
            let place = TopicPartition { topic, partition };
            if !self.skips.deleted(place, *cursor, start).await {
                return Err(Changed);
            }
            *cursor = start.0;
        }
        Ok(())
    }

    /// For a queue with a ledger, or for an inbox. With the name of the topic.
    fn stamper(&self, queue: &Queue, topic: TopicId) -> Option<(Stamper, Arc<str>)> {
        let (checks, image) = (&self.links.ledgers().checks, self.links.image());
        let stamper = match Terms::of(queue) {
            Some(terms) => Stamper::of_consumer(checks, &image, &terms.consumer),
            None => Stamper::of_queue(checks, &image, queue),
        };
        Some((stamper?, image.topics.get(&topic)?.name.clone()))
    }

    fn fill(&self) -> Result<Fill, Changed> {
        let fills = self.fills.borrow();
        fills.queues.get(&self.id).cloned().ok_or(Changed)
    }

    /// The topic, once it is there.
    async fn topic(&self, fill: &Fill) -> Result<(TopicId, i32), Changed> {
        let (mut images, queue) = (self.links.images().ok_or(Changed)?, &fill.queue);
        let declared = images.wait_for(|image| image.has_declared(self.id)).await;
        let is_missing = source(&declared.map_err(|_| Changed)?.clone(), queue).is_none();
        if is_missing && fill.source.cursors.is_empty() && begins_at_the_end(queue) {
            self.propose(NO_TOPIC, vec![Part::default()]).await?;
            // `fill` is not as it was.
            return Err(Changed);
        }
        let mut has_warned = false;
        let there = images.wait_for(|image| {
            let topic = topic_of(queue).and_then(|name| image.topic_names.get(name));
            if !has_warned && topic.is_some_and(|topic| is_barred(image, queue, *topic)) {
                has_warned = true;
                tracing::warn!(vhost = ?queue.vhost, queue = ?queue.name, "the queue is not fed, because its topic belongs to a younger virtual host; delete the queue and declare it again");
            }
            source(image, queue).is_some()
        });
        let image = there.await.map_err(|_| Changed)?.clone();
        source(&image, queue).ok_or(Changed)
    }

    /// Where to go on in each partition. What the queue has not begun with begins now, which is written down
    /// before anything is read: another leader begins at the same place.
    async fn begin(
        &self,
        leaders: &Leaders,
        fill: &Fill,
        topic: TopicId,
        partitions: i32,
    ) -> Result<Vec<i64>, Changed> {
        let source = &fill.source;
        let is_first = source.cursors.is_empty();
        let now_ms = broker_runtime::clock::wall_ms();
        let start = Start::of(&fill.queue.arguments, SOURCE_OFFSET, now_ms).unwrap_or_default();
        let known = |partition: i32| {
            let cursor = source.cursors.get(&partition).copied();
            cursor.filter(|_| source.topic == topic)
        };
        let begins = (0..partitions).map(|partition| async move {
            match known(partition) {
                Some(cursor) => Ok(cursor),
                // A partition that was added, or a topic that was made anew: all of it is new, also records that are deleted by now.
                None if !is_first => Ok(0),
                None => {
                    let place = TopicPartition { topic, partition };
                    Ok::<i64, Gone>(first(leaders, place, start).await?.0)
                }
            }
        });
        let begins = try_join_all(begins).await?;
        let new = (0..).zip(&begins).filter(|(n, _)| known(*n).is_none());
        let parts: Vec<Part> = new
            .map(|(partition, begin)| Part {
                partition,
                to: *begin,
                ..Part::default()
            })
            .collect();
        if !parts.is_empty() {
            self.propose(topic, parts).await?;
        }
        Ok(begins)
    }

    /// Waits until the queue has become short of messages.
    async fn room(&mut self) -> Result<Room, Changed> {
        let id = self.id;
        let low = |fed: &Fed| fed.queues.get(&id).is_none_or(|fill| fill.room.is_some());
        let fed = self.fills.wait_for(low).await.map_err(|_| Changed)?;
        let fill = fed.queues.get(&id).ok_or(Changed)?;
        fill.room.ok_or(Changed)
    }

    async fn propose(&self, topic: TopicId, mut parts: Vec<Part>) -> Result<(), Changed> {
        // Any producer of the topic can write them into a record.
        if !self.links.is_at_links_level() {
            for (_, message) in parts.iter_mut().flat_map(|part| &mut part.messages) {
                message.drop_protocol_metadata();
            }
        }
        // The last one is proposed next.
        let mut feeds = vec![Feed {
            queue: self.id,
            topic,
            parts,
        }];
        while let Some(mut feed) = feeds.pop() {
            let command = Command::Feed(feed.clone()).encode();
            match self.group.propose(command).await {
                Ok(reply) if *reply == [1] => {}
                Err(ProposeError::TooLarge { .. }) => {
                    if let Some(later) = feed.split_off() {
                        feeds.extend([later, feed]);
                    } else if !self
                        .skips
                        .too_large(topic, feed.parts.pop().ok_or(Changed)?)
                        .await
                    {
                        return Err(Changed);
                    }
                }
                // Somebody else leads, or has fed meanwhile.
                _ => return Err(Changed),
            }
        }
        Ok(())
    }
}

pub(crate) fn is_fed(queue: &Queue) -> bool {
    topic_of(queue).is_some()
}

/// Whether it is fed from where its topic ends when the queue is made.
fn begins_at_the_end(queue: &Queue) -> bool {
    let start = || Start::of(&queue.arguments, SOURCE_OFFSET, 0);
    is_fed(queue) && matches!(start(), Ok(Start::Next | Start::Last))
}

/// Whether the queue's start offsets depend on when its feeder looks them up.
pub(crate) fn start_depends_on_time(image: &Image, queue: &Queue) -> bool {
    match Start::of(&queue.arguments, SOURCE_OFFSET, 0) {
        // An age counts back from the look-up, and an offset beyond the end means the end.
        Ok(Start::Time(_) | Start::Offset(1..)) => is_fed(queue) && source(image, queue).is_some(),
        _ => begins_at_the_end(queue),
    }
}

/// What a queue is fed from: the topic and how many partitions it has.
pub(crate) fn source(image: &Image, queue: &Queue) -> Option<(TopicId, i32)> {
    if let Some(retained) = retention::topic_of(image, queue) {
        return Some((retained, 1));
    }
    let topic = image.topic_names.get(topic_of(queue)?)?;
    let topic = image.topics.get(topic).filter(|topic| !topic.internal)?;
    if is_barred(image, queue, topic.id) {
        return None;
    }
    let partitions = i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX);
    Some((topic.id, partitions))
}

fn read(reader: &mut Reader, stamper: Option<&(Stamper, Arc<str>)>) -> Option<Read> {
    let (partition, record) = reader.next()?;
    let place = reader.place(partition, &record);
    let offset = record.offset.0;
    let message = match stamper {
        None => message(record, place),
        Some((stamper, topic)) => {
            let mut message = message(record.clone(), place);
            stamping::stamp_record(stamper, &mut message, topic, partition, &record);
            message
        }
    };
    Some(Read {
        partition,
        offset,
        message,
    })
}

/// What is read and has room, by partition. Begins with `next`, and leaves there the first that has none.
/// A part may be without messages: then all that was read is kept out or a marker, and no later leader has to read it again.
fn gather(
    reader: &mut Reader,
    filter: &Filter,
    stamper: Option<&(Stamper, Arc<str>)>,
    next: &mut Option<Read>,
    cursors: &mut [i64],
    mut room: Room,
) -> Vec<Part> {
    let mut parts: BTreeMap<i32, Part> = BTreeMap::new();
    while let Some(read) = next.take().or_else(|| read(reader, stamper)) {
        let is_admitted = filter.admits(&read.message.routing_key, || read.message.headers());
        if is_admitted {
            let Some(left) = room.after(read.message.size()) else {
                *next = Some(read);
                break;
            };
            room = left;
        }
        let part = advance(&mut parts, cursors, read.partition, read.offset + 1);
        if let Some(part) = part.filter(|_| is_admitted) {
            part.messages.push((read.offset, read.message));
        }
    }
    for (partition, to) in reader.take_passed() {
        let cursor = usize::try_from(partition)
            .ok()
            .and_then(|at| cursors.get(at));
        if cursor.is_some_and(|cursor| *cursor < to.0) {
            advance(&mut parts, cursors, partition, to.0);
        }
    }
    parts.into_values().collect()
}

fn bytes_of(parts: &[Part]) -> usize {
    let messages = parts.iter().flat_map(|part| &part.messages);
    messages.map(|(_, message)| message.size()).sum()
}

/// The records that were read, including the filtered ones.
fn records_of(parts: &[Part]) -> usize {
    let records = |part: &Part| usize::try_from(part.to - part.from?).ok();
    parts.iter().filter_map(records).sum()
}

/// Moves the cursor of a partition, and its part with it.
fn advance<'a>(
    parts: &'a mut BTreeMap<i32, Part>,
    cursors: &mut [i64],
    partition: i32,
    to: i64,
) -> Option<&'a mut Part> {
    let cursor = cursors.get_mut(usize::try_from(partition).ok()?)?;
    let part = parts.entry(partition).or_insert_with(|| Part {
        partition,
        from: Some(*cursor),
        ..Part::default()
    });
    (part.to, *cursor) = (to, to);
    Some(part)
}
