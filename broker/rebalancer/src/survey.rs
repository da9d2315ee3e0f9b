//! Questions between brokers: the sizes of their replicas, and the controller's progress.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use broker_partition::{Handle, Role, Roster};
use broker_peer::{Encode as _, Json, Mesh, Service};
use bytes::Bytes;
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

impl broker_peer::Question for Question {
    const SERVICE: Service = Service::Rebalancer;
    type Codec = Json;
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
    let question = Question::Usage(partitions);
    let mut usage = Usage::default();
    for (broker, rows) in mesh.ask_all::<_, Vec<Row>>(&question, ANSWER_TIMEOUT).await {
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
    let asked = mesh.ask_within(controller, &Question::Progress, ANSWER_TIMEOUT);
    asked.await.ok()
}

pub(super) fn serve(mesh: &Mesh, roster: Roster, progress: Arc<Mutex<Progress>>) {
    mesh.serve_questions(move |question| {
        let (roster, progress) = (roster.clone(), Arc::clone(&progress));
        async move { Some(answer(question, &roster, &progress)) }
    });
}

fn answer(question: Question, roster: &Roster, progress: &Mutex<Progress>) -> Bytes {
    let replicas: Vec<Handle> = match question {
        Question::Usage(Some(asked)) => asked.into_iter().filter_map(|id| roster.get(id)).collect(),
        Question::Usage(None) => roster
            .all()
            .into_iter()
            .map(|(_, replica)| replica)
            .collect(),
        Question::Progress => return Json::encode(&*progress.lock()),
    };
    Json::encode(&replicas.iter().map(row).collect::<Vec<Row>>())
}

fn row(replica: &Handle) -> Row {
    let (id, status) = (replica.partition(), replica.status());
    let records = (status.role == Role::Leader).then(|| status.log_end.0 - status.log_start.0);
    (id.topic, id.partition, status.size_bytes, records)
}
