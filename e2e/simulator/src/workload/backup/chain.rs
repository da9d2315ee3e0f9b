//! Writes over several partitions and queues, each after the acknowledgement of the one before. Any instant has a prefix of them.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use bytes::Bytes;
use serde_json::Value;
use simulated_os::{time, trace};

use super::messages;
use crate::check::{self, ensure};
use crate::client::kafka::fetch::Isolation::Uncommitted;
use crate::client::kafka::{Client, Partition};
use crate::client::{admin, amqp};
use crate::cluster::Cluster;

#[derive(Default)]
pub(super) struct Chain {
    /// The acknowledged steps, each with the time of its answer.
    steps: RefCell<Vec<(Step, i64)>>,
}

#[derive(Debug)]
pub(super) enum Step {
    Topic(Vec<Partition>),
    /// Its value is its index in the chain.
    Record(Partition, i64),
    Queue(String),
    Message(String, Bytes),
}

/// The end of each partition that a cluster has.
pub(super) type Ends = BTreeMap<Partition, i64>;

/// The part of the chain that a cluster has.
pub(super) struct Held {
    ends: Ends,
    queues: BTreeMap<String, BTreeSet<Bytes>>,
}

impl Chain {
    pub(super) fn acknowledged(&self) -> usize {
        self.steps.borrow().len()
    }

    pub(super) fn acknowledged_before(&self, time_ms: i64) -> usize {
        // A broker's clock counts whole milliseconds from its own start.
        (self.steps.borrow()).partition_point(|(_, at_ms)| at_ms + 2 < time_ms)
    }

    /// The kind and the name of each topic and queue.
    pub(super) fn objects(&self) -> Vec<(&'static str, String)> {
        let object = |(step, _): &(Step, i64)| match step {
            Step::Topic(partitions) => Some(("topic", partitions[0].topic.to_string())),
            Step::Queue(name) => Some(("queue", name.clone())),
            Step::Record(..) | Step::Message(..) => None,
        };
        self.steps.borrow().iter().filter_map(object).collect()
    }

    /// Checks each record and message that a cluster has restored under names with this suffix.
    pub(super) async fn read(&self, cluster: &Rc<Cluster>, suffix: &str) -> Held {
        Held {
            ends: self.read_topics(cluster, suffix).await,
            queues: self.read_queues(cluster, suffix).await,
        }
    }

    async fn read_queues(
        &self,
        cluster: &Cluster,
        suffix: &str,
    ) -> BTreeMap<String, BTreeSet<Bytes>> {
        let mut queues = BTreeMap::new();
        for (kind, name) in self.objects() {
            let copy = format!("{name}{suffix}");
            if kind == "queue" && exists(cluster, &amqp::queue::path(&copy)).await {
                let bodies = messages::read(cluster, &copy).await;
                let stray = bodies.iter().find(|body| !self.has_message(&name, body));
                let rule = "a restored queue has only its own messages";
                ensure!(stray.is_none(), rule, "{copy} has {stray:?}");
                check::count("backup: read a restored queue");
                queues.insert(name, bodies);
            }
        }
        queues
    }

    fn has_message(&self, queue: &str, body: &Bytes) -> bool {
        let steps = self.steps.borrow();
        (steps.iter())
            .any(|(step, _)| matches!(step, Step::Message(at, sent) if at == queue && sent == body))
    }

    async fn read_topics(&self, cluster: &Rc<Cluster>, suffix: &str) -> Ends {
        let (mut client, mut ends) = (Client::new(cluster, "reader"), Ends::new());
        for (partition, written) in self.values() {
            let copy = Partition {
                topic: format!("{}{suffix}", partition.topic).into(),
                index: partition.index,
            };
            if !exists(cluster, &format!("/v1/topics/{}", copy.topic)).await {
                continue;
            }
            let (offsets, records) = client.read_all(&copy, Uncommitted).await;
            let read = records
                .iter()
                .map(|record| (record.offset.0, record.value.clone()));
            let expected = (0..offsets.end).zip(written.into_iter().map(Some));
            ensure!(
                read.eq(expected) && records.len() as i64 == offsets.end,
                "a restored topic keeps its bytes and offsets",
                "{copy} has {offsets:?} with {records:?}"
            );
            ends.insert(partition, offsets.end);
        }
        ends
    }

    /// `len_min` steps were acknowledged before the point. The logs that the point calls behind are left out.
    pub(super) fn check_instant(&self, held: &Held, len_min: usize, point: &Value) {
        let Held { ends, queues } = held;
        let steps = self.steps.borrow();
        let is_held = |(step, _): &&(Step, i64)| match step {
            Step::Topic(partitions) => ends.contains_key(&partitions[0]),
            Step::Record(partition, offset) => ends.get(partition) > Some(offset),
            Step::Queue(name) => queues.contains_key(name),
            Step::Message(name, body) => {
                queues.get(name).is_some_and(|bodies| bodies.contains(body))
            }
        };
        let is_no_gap = |step: &&(Step, i64)| is_held(step) || step.0.is_in(&point["behind"]);
        let len = steps.iter().take_while(is_no_gap).count();
        let of_all = steps.len();
        trace::note("backup", format_args!("it has {len} of {of_all} steps"));
        let Some(lacking) = steps.get(len) else {
            return;
        };
        if let Some(later) = steps[len..].iter().find(is_held) {
            let detail = format_args!("{point} has {later:?}, and lacks {lacking:?}");
            check::fail("a restored point is one instant", detail);
        }
        ensure!(
            len >= len_min,
            "a point has all that was acknowledged before it",
            "{point} lacks {lacking:?}"
        );
        check::count("backup: restored a point inside the chain");
    }

    fn values(&self) -> BTreeMap<Partition, Vec<Bytes>> {
        let mut values = BTreeMap::<_, Vec<_>>::new();
        for (index, (step, _)) in self.steps.borrow().iter().enumerate() {
            match step {
                Step::Topic(all) => {
                    values.extend(all.iter().map(|partition| (partition.clone(), Vec::new())))
                }
                Step::Record(at, _) => values.entry(at.clone()).or_default().push(value(index)),
                Step::Queue(_) | Step::Message(..) => {}
            }
        }
        values
    }

    pub(super) fn push(&self, step: Step) {
        let index = self.acknowledged();
        let text = match &step {
            Step::Topic(partitions) => format!("the topic {}", partitions[0].topic),
            Step::Record(partition, offset) => format!("offset {offset} of {partition}"),
            Step::Queue(name) => format!("the queue {name}"),
            Step::Message(name, _) => format!("a message of {name}"),
        };
        trace::note("chain", format_args!("step {index} is {text}"));
        self.steps.borrow_mut().push((step, time::wall_ms()));
    }
}

impl Step {
    /// Whether its log may be in this list of the admin API.
    fn is_in(&self, logs: &Value) -> bool {
        let names = Vec::from_iter(logs["first"].as_array().into_iter().flatten());
        let is_own = |name: &str| match self {
            Self::Record(partition, _) => name == format!("partition {partition}"),
            Self::Message(queue, _) => {
                name == format!("queue {queue} in /") || name.contains("quorum queues of shard")
            }
            Self::Topic(_) | Self::Queue(_) => false,
        };
        logs["count"].as_u64() > Some(names.len() as u64)
            || (names.iter().filter_map(|name| name.as_str()))
                .any(|name| is_own(name.split_once(" (").map_or(name, |(log, _remark)| log)))
    }
}

async fn exists(cluster: &Cluster, path: &str) -> bool {
    admin::ask(cluster, "GET", path, &Value::Null).await.is_ok()
}

pub(super) fn value(index: usize) -> Bytes {
    format!("step {index}").into()
}
