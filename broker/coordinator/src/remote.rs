//! What coordinators of different brokers ask each other: positions in logs, and standings of groups.

use std::sync::Arc;

use api::admin::{Group, GroupReset, ResetPlan};
use broker_coordinator_machine::{Command, Error, Goal, Reply, State, Target};
use broker_metadata as metadata;
use broker_peer::{self as peer, Handler, Mesh, Service};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use futures::future::BoxFuture;
use model::{BrokerId, TopicId, TopicPartition};

use super::lag::{Ask, Position, Positions, get_asks, get_positions, put_asks, put_positions};
use super::listing::{AsOf, Listing};
use super::{Coordinators, DeleteError, Existing, ResetError, Unavailable};

/// First byte of a request.
const POSITIONS: u8 = 1;
/// The groups of a broker, as JSON.
const GROUPS: u8 = 2;
/// Delete a group: its name follows.
const DELETE: u8 = 3;
/// The committed offsets of a group in a topic. The request and the answer are JSON.
const COMMITTED: u8 = 4;
/// A reset of offsets, in JSON.
const RESET: u8 = 5;
/// A commit in the group's name, in JSON.
const COMMIT: u8 = 6;
/// As [`GROUPS`], with the partitions of the offsets topic that they cover. Release 0.2.0 gives an empty answer.
/// A second byte of 1 asks for [`AsOf::Now`].
const LISTING: u8 = 7;

/// Answers to [`DELETE`]; any other byte means that the coordinator cannot answer now.
const DELETED: u8 = 0;
const NOT_FOUND: u8 = 1;
const HAS_MEMBERS: u8 = 2;

pub(super) struct Server {
    coordinators: Coordinators,
    positions: Arc<Positions>,
}

impl Server {
    pub(super) fn new(coordinators: Coordinators) -> Self {
        let roster = coordinators.0.roster.clone();
        Self {
            coordinators,
            positions: Arc::new(Positions::new(roster)),
        }
    }
}

impl Handler for Server {
    fn call(&self, from: BrokerId, mut request: Bytes) -> BoxFuture<'static, Bytes> {
        match request.try_get_u8() {
            Ok(POSITIONS) => {
                let positions = Arc::clone(&self.positions);
                let answer = move || {
                    let mut out = BytesMut::new();
                    put_positions(&mut out, &positions.answer(from, &get_asks(request)));
                    out.freeze()
                };
                Box::pin(async move {
                    let answered = tokio::task::spawn_blocking(answer).await;
                    answered.unwrap_or_default()
                })
            }
            Ok(GROUPS) => {
                let report = self.coordinators.report();
                let json = serde_json::to_vec(&report.groups).unwrap_or_default();
                Box::pin(std::future::ready(Bytes::from(json)))
            }
            Ok(LISTING) => {
                let coordinators = self.coordinators.clone();
                Box::pin(async move {
                    let report = match request.first() {
                        Some(1) => Arc::new(crate::lag::unmeasured(&coordinators.0).await),
                        _ => coordinators.report(),
                    };
                    let json = serde_json::to_vec(&(&report.groups, &report.partitions));
                    json.unwrap_or_default().into()
                })
            }
            Ok(DELETE) => {
                let coordinators = self.coordinators.clone();
                Box::pin(async move {
                    let answer = delete_here(&coordinators, &request).await;
                    Bytes::copy_from_slice(&answer)
                })
            }
            Ok(RESET) => {
                let coordinators = self.coordinators.clone();
                Box::pin(async move {
                    reset_here(&coordinators, &request)
                        .await
                        .unwrap_or_default()
                })
            }
            Ok(COMMIT) => {
                let coordinators = self.coordinators.clone();
                Box::pin(async move {
                    commit_here(&coordinators, &request)
                        .await
                        .unwrap_or_default()
                })
            }
            Ok(COMMITTED) => {
                let coordinators = self.coordinators.clone();
                Box::pin(async move {
                    committed_here(&coordinators, &request)
                        .await
                        .unwrap_or_default()
                })
            }
            _ => Box::pin(std::future::ready(Bytes::new())),
        }
    }
}

/// One answer per question; fewer when the other side speaks of something else.
pub(super) async fn positions(
    mesh: &Mesh,
    leader: BrokerId,
    asks: &[Ask],
) -> Result<Vec<Option<Position>>, peer::Error> {
    let mut request = BytesMut::new();
    request.put_u8(POSITIONS);
    put_asks(&mut request, asks);
    let answer = mesh
        .call(leader, Service::Coordinator, request.freeze())
        .await?;
    Ok(get_positions(answer, asks.len()))
}

/// Groups of every broker that answers, by name.
pub(super) async fn groups_of_all(mesh: &Mesh, metadata: &metadata::Handle) -> Vec<Group> {
    let image = metadata.image();
    let questions = image.brokers.keys().map(|broker| groups_of(mesh, *broker));
    let mut groups: Vec<Group> = futures::future::join_all(questions)
        .await
        .into_iter()
        .flatten()
        .flatten()
        .collect();
    groups.sort_by(|a, b| a.summary.id.cmp(&b.summary.id));
    groups
}

/// `None` if the broker does not answer.
pub(super) async fn listing(mesh: &Mesh, broker: BrokerId, as_of: AsOf) -> Option<Listing> {
    let request = Bytes::copy_from_slice(&[LISTING, u8::from(as_of == AsOf::Now)]);
    let json = mesh
        .call(broker, Service::Coordinator, request)
        .await
        .ok()?;
    let (groups, partitions) = if json.is_empty() {
        (groups_of(mesh, broker).await?, None)
    } else {
        serde_json::from_slice(&json).ok()?
    };
    Some(Listing { groups, partitions })
}

async fn groups_of(mesh: &Mesh, broker: BrokerId) -> Option<Vec<Group>> {
    let request = Bytes::from_static(&[GROUPS]);
    let json = mesh.call(broker, Service::Coordinator, request).await;
    let json = json.inspect_err(
        |error| tracing::debug!(%broker, %error, "groups of another broker are unknown"),
    );
    serde_json::from_slice(&json.ok()?)
        .inspect_err(
            |error| tracing::warn!(%broker, %error, "groups of another broker are unreadable"),
        )
        .ok()
}

async fn delete_here(coordinators: &Coordinators, name: &[u8]) -> Vec<u8> {
    let Ok(name) = std::str::from_utf8(name) else {
        return vec![NOT_FOUND];
    };
    match coordinators.submit(&name.into(), Command::Delete).await {
        Ok(Reply::Delete(Ok(()))) => vec![DELETED],
        Ok(Reply::Delete(Err(Error::NonEmptyGroup))) => vec![HAS_MEMBERS],
        Ok(Reply::Delete(Err(_))) => vec![NOT_FOUND],
        Ok(_) | Err(_) => Vec::new(),
    }
}

pub(super) async fn delete(
    mesh: &Mesh,
    coordinator: BrokerId,
    group: &str,
) -> Result<(), DeleteError> {
    let mut request = BytesMut::with_capacity(1 + group.len());
    request.put_u8(DELETE);
    request.put_slice(group.as_bytes());
    let answer = mesh
        .call(coordinator, Service::Coordinator, request.freeze())
        .await;
    match answer.as_deref() {
        Ok([DELETED]) => Ok(()),
        Ok([NOT_FOUND]) => Err(DeleteError::NotFound),
        Ok([HAS_MEMBERS]) => Err(DeleteError::HasMembers),
        _ => Err(Unavailable::NotAvailable.into()),
    }
}

async fn committed_here(coordinators: &Coordinators, request: &[u8]) -> Option<Bytes> {
    let (group, topic): (String, String) = serde_json::from_slice(request).ok()?;
    let id = group.clone();
    let look = move |state: &State| {
        let offsets = state.offsets(&id).filter(|(name, ..)| ***name == *topic);
        offsets
            .map(|(_, partition, committed)| (partition, committed.offset))
            .collect::<Vec<_>>()
    };
    serde_json::to_vec(&coordinators.query(&group, look).await.ok()?)
        .ok()
        .map(Bytes::from)
}

pub(super) async fn committed(
    mesh: &Mesh,
    coordinator: BrokerId,
    group: &str,
    topic: &str,
) -> Option<Vec<(i32, i64)>> {
    let mut request = vec![COMMITTED];
    serde_json::to_writer(&mut request, &(group, topic)).ok()?;
    let answer = mesh
        .call(coordinator, Service::Coordinator, request.into())
        .await;
    serde_json::from_slice(&answer.ok()?).ok()
}

async fn commit_here(coordinators: &Coordinators, request: &[u8]) -> Option<Bytes> {
    let (group, topic_id, partition, offset, replaces): (String, TopicId, i32, i64, bool) =
        serde_json::from_slice(request).ok()?;
    let topic = {
        let image = coordinators.0.metadata.image();
        let awaited = || Some(image.awaited_topics().find(|of| of.1 == topic_id)?.0.into());
        let topic = image.topics.get(&topic_id);
        topic.map(|topic| topic.name.clone()).or_else(awaited)?
    };
    let goal = Goal {
        topic,
        topic_id,
        partition,
        bounds: (0, i64::MAX),
        target: Target::Offset(offset),
    };
    coordinators
        .submit(
            &group.into(),
            if replaces {
                Command::CommitSource(vec![goal])
            } else {
                Command::Start(vec![goal])
            },
        )
        .await
        .ok()?;
    Some(Bytes::from_static(&[COMMIT]))
}

/// `None` if the commit is not confirmed.
pub(super) async fn commit(
    mesh: &Mesh,
    coordinator: BrokerId,
    group: &str,
    source: TopicPartition,
    offset: i64,
    existing: Existing,
) -> Option<()> {
    let mut request = vec![COMMIT];
    serde_json::to_writer(
        &mut request,
        &(
            group,
            source.topic,
            source.partition,
            offset,
            existing == Existing::Replace,
        ),
    )
    .ok()?;
    let answer = mesh
        .call(coordinator, Service::Coordinator, request.into())
        .await;
    (!answer.ok()?.is_empty()).then_some(())
}

async fn reset_here(coordinators: &Coordinators, request: &[u8]) -> Option<Bytes> {
    let (group, reset): (String, GroupReset) = serde_json::from_slice(request).ok()?;
    serde_json::to_vec(&coordinators.reset_here(group.into(), reset).await)
        .ok()
        .map(Bytes::from)
}

/// `None` without an answer.
pub(super) async fn reset(
    mesh: &Mesh,
    coordinator: BrokerId,
    group: &str,
    reset: &GroupReset,
) -> Option<Result<ResetPlan, ResetError>> {
    let mut request = vec![RESET];
    serde_json::to_writer(&mut request, &(group, reset)).ok()?;
    let answer = mesh
        .call(coordinator, Service::Coordinator, request.into())
        .await;
    serde_json::from_slice(&answer.ok()?).ok()
}
