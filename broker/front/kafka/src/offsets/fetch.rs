//! `OffsetFetch`. A partition without a commit answers offset -1 and no error, so that the client
//! applies its `auto.offset.reset`. A group with `millrace.group.start.from` gets its first commit here instead.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use api::admin::ResetTarget;
use broker_coordinator::Unavailable;
use broker_coordinator_machine::{Committed, GroupId, State};
use futures::future::join_all;
use kafka_wire::messages::offset_fetch::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopics, OffsetFetchResponseGroup,
    OffsetFetchResponsePartition, OffsetFetchResponsePartitions, OffsetFetchResponseTopic,
    OffsetFetchResponseTopics, Request, Response,
};
use kafka_wire::{ErrorCode, Str, Versions};
use machine::access::acl::{Operation, ResourceType};
use machine::metadata::contract;
use machine::metadata::image::{Image, Topic};
use machine::metadata::link::Reread;
use model::TopicId;
use uuid::Uuid;

use super::{TOPIC_IDS_FROM, topic};
use crate::dispatch::{Answer, Call, Serve};
use crate::groups::shared;
use crate::{directory, error_code};

/// From here on one request asks for several groups.
pub(crate) const GROUPS_FROM: i16 = 8;
/// From here on a response has a code for the whole group.
const GROUP_CODE_FROM: i16 = 2;

impl Serve for Request {
    const OFFERED: Versions = Versions::new(0, 10);

    async fn serve(self, call: Call) -> Answer<Response> {
        if call.version >= GROUPS_FROM {
            let mut groups = self.groups;
            once_each(&mut groups);
            let fetched = groups
                .into_iter()
                .map(|group| fetch(&call, group, self.require_stable));
            return Response {
                groups: join_all(fetched).await,
                ..Response::default()
            }
            .into();
        }
        let topics = self.topics.map(|topics| {
            let asked = topics.into_iter().map(|topic| OffsetFetchRequestTopics {
                name: topic.name,
                partition_indexes: topic.partition_indexes,
                ..OffsetFetchRequestTopics::default()
            });
            let mut topics: Vec<_> = asked.collect();
            drop_repeated(&mut topics, &mut Asked::new());
            topics
        });
        let asked = topics.clone().unwrap_or_default();
        let group = OffsetFetchRequestGroup {
            group_id: self.group_id,
            topics,
            ..OffsetFetchRequestGroup::default()
        };
        let group = fetch(&call, group, self.require_stable).await;
        single(group, &asked, call.version).into()
    }
}

/// Partitions that a request has named, by topic.
type Asked = HashMap<(Str, Uuid), HashSet<i32>>;

/// Drops what is named again: clients keep positions by group and partition, and each may come with kilobytes
/// of metadata.
fn once_each(groups: &mut Vec<OffsetFetchRequestGroup>) {
    let mut whole: HashSet<Str> = HashSet::new();
    let mut partly: HashMap<Str, Asked> = HashMap::new();
    groups.retain_mut(|group| match &mut group.topics {
        None => whole.insert(group.group_id.clone()),
        Some(topics) => {
            drop_repeated(topics, partly.entry(group.group_id.clone()).or_default());
            true
        }
    });
}

fn drop_repeated(topics: &mut [OffsetFetchRequestTopics], asked: &mut Asked) {
    for topic in topics {
        let asked = asked
            .entry((topic.name.clone(), topic.topic_id))
            .or_default();
        topic.partition_indexes.retain(|index| asked.insert(*index));
    }
}

async fn fetch(
    call: &Call,
    request: OffsetFetchRequestGroup,
    require_stable: bool,
) -> OffsetFetchResponseGroup {
    let (image, version) = (call.front.metadata.image(), call.version);
    let group_id = request.group_id.clone();
    let started = match awaits_reread(&image, version, &request) {
        true => Err(Unavailable::Loading),
        false => commit_start(call, &image, &request).await,
    };
    let metadata = call.front.metadata.clone();
    let look = move |state: &State| {
        // The query may have waited. An older image would hide the offsets of a topic that was replaced meanwhile.
        let image = metadata.image();
        if awaits_reread(&image, version, &request) {
            return Err(error_code::coordinator(&Unavailable::Loading));
        }
        let group = &shared(&request.group_id);
        let checked =
            state.validate_fetch(group, request.member_id.as_deref(), request.member_epoch);
        checked.map_err(|error| error_code::group(&error))?;
        let lookup = Lookup {
            state,
            group,
            image: &image,
            version,
            require_stable,
        };
        Ok(match &request.topics {
            Some(topics) => lookup.asked(topics),
            None => lookup.all(),
        })
    };
    let found = match started {
        Ok(()) => call.front.groups.query(&group_id, look).await,
        Err(why) => Err(why),
    };
    let (topics, code) = match found.unwrap_or_else(|why| Err(error_code::coordinator(&why))) {
        Ok(topics) => (topics, ErrorCode::None),
        // Never an empty success: the client would start from its reset policy.
        Err(code) => (Vec::new(), code),
    };
    OffsetFetchResponseGroup {
        group_id,
        topics,
        error_code: code.code(),
    }
}

/// Whether a resync still owes the group its offsets in an asked topic. Without them the client could skip records.
fn awaits_reread(image: &Image, version: i16, request: &OffsetFetchRequestGroup) -> bool {
    let links = &image.links;
    if links.rereads.is_empty() {
        return false;
    }
    request.topics.iter().flatten().any(|asked| {
        let found = topic(image, version, &asked.name, asked.topic_id).ok();
        let name: &str = match &found {
            Some(found) => &found.name,
            None => &asked.name,
        };
        links.rereads.get(name).is_some_and(|reread| {
            let is_paused = links.by_name.get(&*reread.link).map(|of| of.is_paused);
            let id = image.topic_names.get(name).copied();
            holds(reread, &request.group_id, id, is_paused)
        })
    })
}

/// `id` is absent between the two mirrors, and `is_paused` after the deletion of the link.
fn holds(reread: &Reread, group: &str, id: Option<TopicId>, is_paused: Option<bool>) -> bool {
    is_paused == Some(false)
        && id != Some(reread.discarded)
        && reread.groups.iter().any(|marked| marked == group)
}

/// A commit gives receipts to all earlier records of an inbox, so every group starts at its first record.
/// Only a client that may commit sets a start.
async fn commit_start(
    call: &Call,
    image: &Image,
    request: &OffsetFetchRequestGroup,
) -> Result<(), Unavailable> {
    let (groups, group) = (&call.front.groups, &request.group_id);
    if request.topics.is_some() {
        groups.refresh_copied_offsets(image, group).await;
    }
    let declared = groups.start_of(group);
    for asked in request.topics.iter().flatten() {
        let Ok(found) = topic(image, call.version, &asked.name, asked.topic_id) else {
            continue;
        };
        let target = (contract::is_inbox(found.id)
            || machine::metadata::failure::is_inbox(image, group, &found.name))
        .then_some(ResetTarget::Earliest)
        .or(declared);
        let may_commit = |_: &ResetTarget| {
            let rights = call.rights();
            rights.has(Operation::Read, ResourceType::Group, group)
                && rights.has(Operation::Read, ResourceType::Topic, &found.name)
        };
        if let Some(target) = target.filter(may_commit) {
            let exists = |index: &&i32| {
                usize::try_from(**index).is_ok_and(|index| index < found.partitions.len())
            };
            let partitions = asked
                .partition_indexes
                .iter()
                .filter(exists)
                .map(|index| (found.clone(), *index));
            groups
                .commit_start(&shared(group), partitions.collect(), target)
                .await?;
        }
    }
    Ok(())
}

/// Reads the offsets of one group.
struct Lookup<'a> {
    state: &'a State,
    group: &'a GroupId,
    image: &'a Image,
    version: i16,
    /// The client waits for open transactions that have committed an offset (KIP-447).
    require_stable: bool,
}

impl Lookup<'_> {
    fn asked(&self, topics: &[OffsetFetchRequestTopics]) -> Vec<OffsetFetchResponseTopics> {
        let answer = |asked: &OffsetFetchRequestTopics| {
            let found = topic(self.image, self.version, &asked.name, asked.topic_id);
            let partitions = asked.partition_indexes.iter().map(|partition| match found {
                Ok(topic) => self.position(topic, *partition),
                // A topic that is named but gone has no offsets; an id that is unknown is an error.
                Err(code) if self.version >= TOPIC_IDS_FROM => position(*partition, None, code),
                Err(_) => position(*partition, None, ErrorCode::None),
            });
            OffsetFetchResponseTopics {
                name: asked.name.clone(),
                topic_id: asked.topic_id,
                partitions: partitions.collect(),
            }
        };
        topics.iter().map(answer).collect()
    }

    fn all(&self) -> Vec<OffsetFetchResponseTopics> {
        let mut topics: Vec<OffsetFetchResponseTopics> = Vec::new();
        for (name, partition, _) in self.state.offsets(self.group) {
            let topic = directory::topic_named(self.image, name);
            let Some(topic) =
                topic.filter(|t| current(self.state, self.group, t, partition).is_some())
            else {
                continue;
            };
            let position = self.position(topic, partition);
            match topics.last_mut().filter(|last| *last.name == **name) {
                Some(last) => last.partitions.push(position),
                None => topics.push(OffsetFetchResponseTopics {
                    name: Str::from(&**name),
                    topic_id: topic.id.0,
                    partitions: vec![position],
                }),
            }
        }
        if self.version >= TOPIC_IDS_FROM {
            for topic in &mut topics {
                topic.name = Str::default();
            }
        }
        topics
    }

    fn position(&self, topic: &Arc<Topic>, partition: i32) -> OffsetFetchResponsePartitions {
        if self.require_stable && self.state.is_pending(self.group, &topic.name, partition) {
            return position(partition, None, ErrorCode::UnstableOffsetCommit);
        }
        let committed = current(self.state, self.group, topic, partition);
        position(partition, committed, ErrorCode::None)
    }
}

/// The offset, unless it is one of an earlier topic of the same name.
fn current<'a>(
    state: &'a State,
    group: &str,
    topic: &Arc<Topic>,
    partition: i32,
) -> Option<&'a Committed> {
    let committed = state.committed(group, &topic.name, partition)?;
    let same = committed.topic_id == topic.id || committed.topic_id == TopicId::default();
    same.then_some(committed)
}

fn position(
    partition: i32,
    committed: Option<&Committed>,
    code: ErrorCode,
) -> OffsetFetchResponsePartitions {
    OffsetFetchResponsePartitions {
        partition_index: partition,
        committed_offset: committed.map_or(-1, |c| c.offset),
        committed_leader_epoch: committed.map_or(-1, Committed::shown_leader_epoch),
        metadata: Some(committed.map_or_else(Str::default, |c| Str::from(&*c.metadata))),
        error_code: code.code(),
    }
}

/// The shape of the versions that ask for one group.
fn single(
    group: OffsetFetchResponseGroup,
    asked: &[OffsetFetchRequestTopics],
    version: i16,
) -> Response {
    let mut topics: Vec<_> = group.topics.into_iter().map(single_topic).collect();
    if version < GROUP_CODE_FROM && group.error_code != 0 {
        topics = asked.iter().map(|t| failed(t, group.error_code)).collect();
    }
    Response {
        topics,
        error_code: group.error_code,
        ..Response::default()
    }
}

fn single_topic(topic: OffsetFetchResponseTopics) -> OffsetFetchResponseTopic {
    let partitions = topic.partitions.into_iter();
    OffsetFetchResponseTopic {
        name: topic.name,
        partitions: partitions
            .map(|p| OffsetFetchResponsePartition {
                partition_index: p.partition_index,
                committed_offset: p.committed_offset,
                committed_leader_epoch: p.committed_leader_epoch,
                metadata: p.metadata,
                error_code: p.error_code,
            })
            .collect(),
    }
}

fn failed(topic: &OffsetFetchRequestTopics, error_code: i16) -> OffsetFetchResponseTopic {
    let partition = |index: &i32| OffsetFetchResponsePartition {
        partition_index: *index,
        committed_offset: -1,
        committed_leader_epoch: -1,
        metadata: Some(Str::default()),
        error_code,
    };
    OffsetFetchResponseTopic {
        name: topic.name.clone(),
        partitions: topic.partition_indexes.iter().map(partition).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_marked_group_waits_from_the_deletion_on_while_its_link_runs() {
        let (old, new) = (TopicId(Uuid::from_u128(1)), TopicId(Uuid::from_u128(2)));
        let reread = Reread {
            link: "l".into(),
            discarded: old,
            starts: vec![3],
            groups: vec!["g".to_owned()],
        };
        assert!(holds(&reread, "g", Some(new), Some(false)));
        assert!(holds(&reread, "g", None, Some(false)));
        assert!(!holds(&reread, "g", Some(old), Some(false)));
        assert!(!holds(&reread, "other", Some(new), Some(false)));
        assert!(!holds(&reread, "g", Some(new), Some(true)));
        assert!(!holds(&reread, "g", Some(new), None));
    }
}
