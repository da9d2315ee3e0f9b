//! Questions between brokers: the sizes of their replicas, and the controller's progress.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use broker_partition::{Handle, Role, Roster};
use broker_peer::{Handler, Mesh, Service};
use bytes::Bytes;
use futures::future::BoxFuture;
use machine::placement::plan::Sizes;
use model::{BrokerId, TopicId, TopicPartition};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::report::Progress;

const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Serialize, Deserialize)]
enum Question {
    /// Of these partitions, or of all.
    Usage(Option<Vec<TopicPartition>>),
    Progress,
}

/// One replica: topic, partition, bytes, and its number of records if it leads. A tuple keeps the answer short.
type Row = (TopicId, i32, u64, Option<i64>);

/// The replicas that brokers have reported.
#[derive(Debug, Default)]
pub struct Usage {
    bytes: HashMap<(TopicPartition, BrokerId), u64>,
    records: HashMap<(TopicPartition, BrokerId), i64>,
}

impl Usage {
    /// The offsets between the start and the end of a partition. `None` unless `leader` has answered as its leader.
    /// The answer of a deposed leader may lack records.
    pub fn records(&self, partition: TopicPartition, leader: BrokerId) -> Option<i64> {
        self.records.get(&(partition, leader)).copied()
    }

    pub(super) fn bytes(&self, partition: TopicPartition, broker: BrokerId) -> u64 {
        self.bytes.get(&(partition, broker)).copied().unwrap_or(0)
    }

    /// The size of a partition is that of its largest replica.
    pub(super) fn sizes(&self) -> Sizes {
        let mut sizes = Sizes::new();
        for ((partition, _), bytes) in &self.bytes {
            let size = sizes.entry(*partition).or_default();
            *size = (*size).max(*bytes);
        }
        sizes
    }
}

pub(super) async fn usage(mesh: &Mesh, partitions: Option<Vec<TopicPartition>>) -> Usage {
    let question = encode(&Question::Usage(partitions));
    let mut usage = Usage::default();
    for (broker, answer) in mesh
        .ask_all(Service::Rebalancer, question, ANSWER_TIMEOUT)
        .await
    {
        let rows: Vec<Row> = serde_json::from_slice(&answer).unwrap_or_default();
        for (topic, partition, bytes, records) in rows {
            let partition = TopicPartition { topic, partition };
            usage.bytes.insert((partition, broker), bytes);
            if let Some(records) = records {
                usage.records.insert((partition, broker), records);
            }
        }
    }
    usage
}

pub(super) async fn progress(mesh: &Mesh, controller: BrokerId) -> Option<Progress> {
    let call = mesh.call(controller, Service::Rebalancer, encode(&Question::Progress));
    let answer = tokio::time::timeout(ANSWER_TIMEOUT, call).await;
    serde_json::from_slice(&answer.ok()?.ok()?).ok()
}

pub(super) struct Answers {
    pub(super) roster: Roster,
    pub(super) progress: Arc<Mutex<Progress>>,
}

impl Handler for Answers {
    fn call(&self, _from: BrokerId, question: Bytes) -> BoxFuture<'static, Bytes> {
        let (roster, progress) = (self.roster.clone(), Arc::clone(&self.progress));
        Box::pin(async move {
            let replicas: Vec<Handle> = match serde_json::from_slice(&question) {
                Ok(Question::Usage(Some(asked))) => {
                    asked.into_iter().filter_map(|id| roster.get(id)).collect()
                }
                Ok(Question::Usage(None)) => roster
                    .all()
                    .into_iter()
                    .map(|(_, replica)| replica)
                    .collect(),
                Ok(Question::Progress) => return encode(&*progress.lock()),
                Err(_) => return Bytes::new(),
            };
            encode(&replicas.iter().map(row).collect::<Vec<Row>>())
        })
    }
}

fn row(replica: &Handle) -> Row {
    let (id, status) = (replica.partition(), replica.status());
    let records = (status.role == Role::Leader).then(|| status.log_end.0 - status.log_start.0);
    (id.topic, id.partition, status.size_bytes, records)
}

fn encode(value: &impl Serialize) -> Bytes {
    // Lists and plain values only: this cannot fail.
    serde_json::to_vec(value).unwrap_or_default().into()
}
