//! Finds the topics and streams of a directory. Both are logs in `partitions/`.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;

use broker_queue::stream;
use machine::metadata::image::{ConfigResource, QueueKind, Topic};
use model::{TopicId, TopicPartition};
use uuid::Uuid;

use super::{Directory, Dumped, Kind, Object, Output, Selection, partition};

/// The folders of a topic, by partition.
type Logs = BTreeMap<i32, PathBuf>;

pub(super) fn read(
    directory: &Directory,
    selection: &Selection,
    output: &mut dyn Output,
) -> io::Result<()> {
    let mut found = logs(directory, output);
    let (mut streams, mut of_streams) = (Vec::new(), BTreeSet::new());
    for queue in directory.queues() {
        // A stream that shows another topic would repeat that topic's records.
        if let QueueKind::Stream { topic, owned } = queue.kind
            && (owned || !matches!(selection, Selection::All))
        {
            streams.push((
                Object::named(Kind::Stream, Some(&queue.vhost), &queue.name),
                topic,
            ));
            of_streams.insert(topic);
        }
    }
    let image = &directory.image;
    let topics = image
        .topic_names
        .values()
        .filter_map(|id| image.topics.get(id));
    let topics = topics
        .filter(|topic| !(matches!(selection, Selection::All) && of_streams.contains(&topic.id)));
    let topics = topics.map(|topic| {
        let kind = if topic.internal {
            Kind::Internal
        } else {
            Kind::Topic
        };
        (Object::named(kind, None, &topic.name), topic.id)
    });
    for (mut object, id) in topics
        .chain(streams)
        .filter(|(object, _)| selection.has(object))
    {
        let Some(topic) = image.topics.get(&id) else {
            continue;
        };
        let mut logs = found.get(&id.to_string()).cloned().unwrap_or_default();
        for (partition, agreed) in (0..).zip(&topic.partitions) {
            if agreed
                .replicas
                .iter()
                .any(|broker| directory.is_broker(*broker))
            {
                // A partition without any record has no folder.
                let name = TopicPartition {
                    topic: id,
                    partition,
                }
                .to_string();
                logs.insert(partition, directory.path.join("partitions").join(name));
            } else if !logs.contains_key(&partition) {
                object.partitions_elsewhere.push(partition);
            }
        }
        read_logs(object, &logs, may_have_gaps(directory, topic), output)?;
    }
    found.retain(|name, _| {
        !Uuid::parse_str(name).is_ok_and(|id| image.topics.contains_key(&TopicId(id)))
    });
    for (name, logs) in found {
        let object = Object::unnamed(Kind::Topic, &name);
        if selection.has(&object) {
            read_logs(object, &logs, true, output)?;
        }
    }
    Ok(())
}

/// By topic id. A folder that the broker has set aside, `ID-PARTITION.ENDING`, comes under `ID.ENDING`.
fn logs(directory: &Directory, output: &mut dyn Output) -> BTreeMap<String, Logs> {
    let mut found: BTreeMap<String, Logs> = BTreeMap::new();
    for name in directory.list("partitions", output) {
        let (log, ending) = name.split_at(name.find('.').unwrap_or(name.len()));
        if let Some((id, partition)) = log.rsplit_once('-')
            && let (Ok(id), Ok(partition)) = (Uuid::parse_str(id), partition.parse())
        {
            let logs = found.entry(format!("{id}{ending}")).or_default();
            logs.insert(partition, directory.path.join("partitions").join(&name));
        }
    }
    found
}

/// A follower of a compacted topic has the leader's gaps before it has compacted anything itself.
fn may_have_gaps(directory: &Directory, topic: &Topic) -> bool {
    let configs = directory
        .image
        .configs
        .get(&ConfigResource::Topic(topic.name.clone()));
    let policy = configs.and_then(|configs| configs.get("cleanup.policy"));
    topic.internal || policy.is_some_and(|policy| policy.contains("compact"))
}

fn read_logs(
    object: Object,
    logs: &Logs,
    may_have_gaps: bool,
    output: &mut dyn Output,
) -> io::Result<()> {
    if logs.is_empty() {
        return Ok(());
    }
    let is_stream = object.kind == Kind::Stream;
    output.begin(object);
    for (&number, dir) in logs {
        let offsets = partition::read(dir, may_have_gaps, output, &mut |output, record, state| {
            if !is_stream {
                return output.record(number, record, state);
            }
            // AMQP consumers never get uncommitted records.
            if state.is_some() {
                return Ok(());
            }
            output.message(Dumped {
                position: record.offset.0.unsigned_abs(),
                time_ms: Some(record.timestamp).filter(|time_ms| *time_ms >= 0),
                dead_letter: None,
                message: stream::published(record),
            })
        })?;
        output.end_partition(number, offsets);
    }
    output.end()
}
