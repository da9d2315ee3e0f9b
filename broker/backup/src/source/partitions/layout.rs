//! Lays partitions out in a data directory: all that a restored broker gets, or those of one topic under a new id.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;
use std::sync::Arc;

use archive::{Catalog, Chunk, Head, Timeline};
use broker_partition::backup::Restoration;
use broker_txn::Commits;
use futures::TryStreamExt;
use machine::metadata::image::{Image, Topic};
use machine::replica::producers::Producers;
use model::archive::LogKey;
use model::{Offset, TopicId, TopicPartition, batch};

use crate::source::Layout;

/// The producers at the start of each log whose older records stay in the store.
pub(crate) type Inherited = BTreeMap<LogKey, Producers>;

struct Logs {
    restoration: Restoration,
    logs: BTreeMap<LogKey, Log>,
    /// Set for a topic under a new id.
    detached: Option<Detached>,
}

struct Log {
    partition: TopicPartition,
    /// The end of the chunks so far.
    covered: i64,
    end: i64,
}

/// Ends the open transactions of a topic.
struct Detached {
    /// The topic's name at the point.
    name: Arc<str>,
    commits: Commits,
    time_ms: i64,
}

/// Replaces all logs of partitions in `directory` by those of `heads`.
pub(crate) fn layout(
    directory: &Path,
    config: &broker_config::Config,
    image: &Image,
    (heads, inherited): (BTreeMap<LogKey, Head>, Inherited),
) -> io::Result<Box<dyn Layout>> {
    let mut logs = Logs::new(Restoration::of_broker(directory, config)?, None);
    for topic in image.topics.values() {
        logs.begin((config, image), topic, topic.id, &heads)?;
    }
    logs.inherit(inherited);
    Ok(Box::new(logs))
}

/// Lays partitions of the topic `from` out as those of the topic `to`, beside the logs of a running broker. `stored` is the
/// image at the point. The layout takes the chunks under the keys of `heads`, which name the old topic.
///
/// A transaction that is open at the point gets a commit marker if its coordinator had decided so, and otherwise an abort
/// marker. The result depends on the point alone, so it is the same on every replica.
pub(crate) async fn layout_as(
    (directory, config): (&Path, &broker_config::Config),
    (timeline, catalog, stored): (&Timeline, Arc<Catalog>, &Image),
    (from, to): (TopicId, TopicId),
    (heads, inherited): (BTreeMap<LogKey, Head>, Inherited),
) -> io::Result<Box<dyn Layout>> {
    let topic = stored.topics.get(&from).cloned();
    let topic = topic.ok_or_else(|| invalid(format!("the point has no topic {from}")))?;
    let detached = Detached {
        name: Arc::clone(&topic.name),
        time_ms: catalog.summary.point.time_ms,
        commits: commits(timeline, catalog, stored).await?,
    };
    let (directory, config, stored) = (directory.to_owned(), config.clone(), stored.clone());
    let begin = move || -> io::Result<Box<dyn Layout>> {
        let restoration = Restoration::beside_others(&directory, &config)?;
        let mut logs = Logs::new(restoration, Some(detached));
        logs.begin((&config, &stored), &topic, to, &heads)?;
        logs.inherit(inherited);
        Ok(Box::new(logs))
    };
    tokio::task::spawn_blocking(begin).await?
}

pub(crate) async fn commits(
    timeline: &Timeline,
    catalog: Arc<Catalog>,
    stored: &Image,
) -> io::Result<Commits> {
    let mut commits = Commits::default();
    let Some(topic) = stored.topic_names.get(broker_txn::TOPIC) else {
        return Ok(commits);
    };
    let logs = heads_of(&catalog.heads, *topic).map(|(partition, _)| LogKey::Partition(partition));
    let logs: BTreeSet<LogKey> = logs.collect();
    let mut chunks = timeline.replay(catalog, logs);
    // Pieces may repeat the end of the slabs. They reach the end of the log, so each id's newest record comes last.
    while let Some((log, chunk, _)) = chunks.try_next().await? {
        let unreadable = |why: String| invalid(format!("{log} cannot be read: {why}"));
        for batch in batch::split(chunk.bytes).map_err(|why| unreadable(why.to_string()))? {
            let loaded = commits.load(&batch);
            loaded.map_err(|why| unreadable(why.to_string()))?;
        }
    }
    Ok(commits)
}

fn heads_of(
    heads: &BTreeMap<LogKey, Head>,
    topic: TopicId,
) -> impl Iterator<Item = (TopicPartition, &Head)> {
    let key = move |partition| LogKey::Partition(TopicPartition { topic, partition });
    let heads = heads.range(key(0)..=key(i32::MAX));
    heads.filter_map(|(log, head)| Some((super::partition(*log).ok()?, head)))
}

impl Logs {
    fn new(restoration: Restoration, detached: Option<Detached>) -> Self {
        Self {
            restoration,
            logs: BTreeMap::new(),
            detached,
        }
    }

    fn begin(
        &mut self,
        settings: (&broker_config::Config, &Image),
        topic: &Topic,
        new_id: TopicId,
        heads: &BTreeMap<LogKey, Head>,
    ) -> io::Result<()> {
        let mut starts = Vec::new();
        for (stored, head) in heads_of(heads, topic.id) {
            let partition = TopicPartition {
                topic: new_id,
                ..stored
            };
            let log = Log {
                partition,
                covered: head.start,
                end: head.end,
            };
            self.logs.insert(LogKey::Partition(stored), log);
            starts.push((partition, Offset(head.start)));
        }
        self.restoration.begin(settings, &topic.name, starts)
    }

    fn inherit(&mut self, inherited: Inherited) {
        for (key, producers) in inherited {
            if let Some(log) = self.logs.get(&key)
                && let Some(restoring) = self.restoration.log(log.partition)
            {
                restoring.inherit(producers);
            }
        }
    }
}

impl Layout for Logs {
    fn take(&mut self, key: LogKey, chunk: Chunk, _: bool) -> io::Result<()> {
        let unknown = || invalid(format!("{key} is not restored on this broker"));
        let log = self.logs.get_mut(&key).ok_or_else(unknown)?;
        let batches = batch::split(chunk.bytes);
        let mut batches = batches.map_err(|why| invalid(format!("{key} cannot be read: {why}")))?;
        batches.retain(|batch| batch.header.next_offset().0 > log.covered);
        log.covered = log.covered.max(chunk.to);
        let restoring = self.restoration.log(log.partition).ok_or_else(unknown)?;
        let batches = batches.into_iter().map(|batch| batch.bytes).collect();
        restoring.append(batches).map_err(Restoration::failure)
    }

    fn finish(mut self: Box<Self>) -> io::Result<()> {
        for (key, Log { partition, end, .. }) in &self.logs {
            let restoring = self.restoration.log(*partition);
            let Some(restoring) = restoring.filter(|log| log.end_offset().0 == *end) else {
                return Err(invalid(format!(
                    "the store's records of {key} do not end at offset {end}; run `millrace backup verify`"
                )));
            };
            if let Some(of) = &self.detached {
                let place = (Arc::clone(&of.name), partition.partition);
                let is_committed = |producer| of.commits.has(producer, &place);
                let detached = restoring.detach(is_committed, of.time_ms);
                detached.map_err(Restoration::failure)?;
            }
        }
        self.restoration.finish()
    }
}

fn invalid(why: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why)
}
