//! The subscriptions and assignments that classic consumers exchange, for classic members of a consumer group.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::{Buf, BufMut, Bytes};
use model::TopicPartition;

use super::{Cluster, Partitions};

/// The newest version of both messages. Newer ones only add fields at the end.
const VERSION_MAX: i16 = 3;

pub(super) struct Subscription {
    pub(super) topics: BTreeSet<Arc<str>>,
    /// Without the partitions of unknown topics.
    pub(super) owned: Partitions,
    pub(super) rack: Option<Arc<str>>,
}

#[derive(Default)]
pub(super) struct Assignment {
    /// Without the partitions of unknown topics.
    pub(super) partitions: Partitions,
    /// A custom assignor has added data that the coordinator's assignors cannot produce.
    pub(super) has_user_data: bool,
}

/// `None` if the bytes are malformed.
pub(super) fn subscription(mut bytes: &[u8], cluster: &dyn Cluster) -> Option<Subscription> {
    let bytes = &mut bytes;
    let version = version(bytes)?;
    let mut topics = BTreeSet::new();
    for _ in 0..count(bytes)? {
        topics.insert(Arc::from(text(bytes)??));
    }
    user_data(bytes)?;
    let owned = match version {
        0 => Partitions::new(),
        _ => partitions(bytes, cluster)?,
    };
    if version >= 2 {
        let _generation = bytes.try_get_i32().ok()?;
    }
    let rack = if version >= 3 { text(bytes)? } else { None };
    Some(Subscription {
        topics,
        owned,
        rack: rack.filter(|rack| !rack.is_empty()).map(Arc::from),
    })
}

/// `None` if the bytes are malformed. A member that has no assignment yet has no bytes.
pub(super) fn assignment(mut bytes: &[u8], cluster: &dyn Cluster) -> Option<Assignment> {
    if bytes.is_empty() {
        return Some(Assignment::default());
    }
    version(&mut bytes)?;
    Some(Assignment {
        partitions: partitions(&mut bytes, cluster)?,
        has_user_data: !user_data(&mut bytes)?.is_empty(),
    })
}

/// Encodes an assignment in the version of the member's `subscription`.
pub(super) fn encode_assignment(
    assigned: impl Iterator<Item = TopicPartition>,
    mut subscription: &[u8],
    cluster: &dyn Cluster,
) -> Bytes {
    let mut by_name: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for TopicPartition { topic, partition } in assigned {
        if let Some(name) = cluster.topic_name(topic) {
            by_name.entry(name).or_default().push(partition);
        }
    }
    let length = |len: usize| i32::try_from(len).unwrap_or(i32::MAX);
    let mut bytes = Vec::new();
    bytes.put_i16(version(&mut subscription).unwrap_or(0).min(VERSION_MAX));
    bytes.put_i32(length(by_name.len()));
    for (name, partitions) in by_name {
        bytes.put_i16(i16::try_from(name.len()).unwrap_or(i16::MAX));
        bytes.put_slice(name.as_bytes());
        bytes.put_i32(length(partitions.len()));
        partitions.into_iter().for_each(|p| bytes.put_i32(p));
    }
    // No user data.
    bytes.put_i32(-1);
    bytes.into()
}

fn version(bytes: &mut &[u8]) -> Option<i16> {
    bytes.try_get_i16().ok().filter(|version| *version >= 0)
}

fn count(bytes: &mut &[u8]) -> Option<usize> {
    usize::try_from(bytes.try_get_i32().ok()?).ok()
}

/// The inner `None` is a null string.
fn text<'a>(bytes: &mut &'a [u8]) -> Option<Option<&'a str>> {
    match usize::try_from(bytes.try_get_i16().ok()?) {
        Ok(len) => std::str::from_utf8(bytes.split_off(..len)?).ok().map(Some),
        Err(_) => Some(None),
    }
}

fn user_data<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let len = usize::try_from(bytes.try_get_i32().ok()?).unwrap_or(0);
    bytes.split_off(..len)
}

fn partitions(bytes: &mut &[u8], cluster: &dyn Cluster) -> Option<Partitions> {
    let mut partitions = Partitions::new();
    for _ in 0..count(bytes)? {
        let shape = cluster.topic(text(bytes)??);
        for _ in 0..count(bytes)? {
            let partition = bytes.try_get_i32().ok()?;
            if let Some(shape) = shape.filter(|s| (0..s.partitions).contains(&partition)) {
                let topic = shape.id;
                partitions.insert(TopicPartition { topic, partition });
            }
        }
    }
    Some(partitions)
}
