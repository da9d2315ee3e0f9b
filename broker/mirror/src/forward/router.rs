//! Finds the source's leader for each batch of one link, and hands the batch to a pipe.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use kafka_wire::messages::metadata;
use model::TopicPartition;
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

use super::job::Job;
use super::verdict::Target;
use super::{Forwarder, answer, pipe};
use crate::client::{Source, code_name};

/// The router and its connections end after this time without a batch.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);
/// The pause after the source's metadata could not be read, so that retries cause no storm of logins.
const BACKOFF: Duration = Duration::from_millis(250);
const ROUND_JOBS_MAX: usize = 4_096;

/// The source's leader of each partition. Only a pipe's failure removes an entry, so that a producer's batches do not
/// change pipes while earlier ones may still succeed.
pub(super) type Leaders = Arc<Mutex<HashMap<TopicPartition, i32>>>;

pub(super) fn start(forwarder: Forwarder, link: Arc<str>) -> mpsc::UnboundedSender<Job> {
    let (sender, jobs) = mpsc::unbounded_channel();
    tokio::spawn(run(forwarder, link, jobs));
    sender
}

async fn run(forwarder: Forwarder, link: Arc<str>, mut jobs: mpsc::UnboundedReceiver<Job>) {
    let mut routes = None;
    loop {
        let mut round = Vec::new();
        if !matches!(
            timeout(IDLE_TIMEOUT, jobs.recv_many(&mut round, ROUND_JOBS_MAX)).await,
            Ok(1..)
        ) {
            // Jobs are queued under this lock.
            let mut state = forwarder.0.state.lock();
            if jobs.is_empty() {
                state.routers.remove(&link);
                return;
            }
            continue;
        }
        let round = screened(round).await;
        let is_reached = match forwarder.0.sources.of(&link).await {
            Ok(source) => {
                routes.take_if(|routes: &mut Routes| !routes.source.is_same(&source));
                routes
                    .get_or_insert_with(|| Routes::new(source))
                    .send(round)
                    .await
            }
            Err(error) => {
                round
                    .into_iter()
                    .for_each(|job| fail(job, &error.to_string()));
                false
            }
        };
        if !is_reached {
            sleep(BACKOFF).await;
        }
    }
}

/// Keeps the order of the jobs that pass.
async fn screened(jobs: Vec<Job>) -> Vec<Job> {
    let mut passed = Vec::with_capacity(jobs.len());
    for job in jobs {
        let job = job.screened().await;
        passed.extend(job);
    }
    passed
}

pub(super) fn fail(job: Job, cause: &str) {
    job.finish(answer::again(format!(
        "the link cannot forward the batch to its source: {cause}"
    )));
}

struct Routes {
    source: Source,
    leaders: Leaders,
    /// By the source's broker and the lane.
    pipes: HashMap<(i32, u64), mpsc::UnboundedSender<Job>>,
}

impl Routes {
    fn new(source: Source) -> Self {
        Self {
            source,
            leaders: Leaders::default(),
            pipes: HashMap::new(),
        }
    }

    /// False if the source's metadata was needed and could not be read.
    async fn send(&mut self, jobs: Vec<Job>) -> bool {
        let (mut routed, mut unrouted) = (Vec::new(), Vec::new());
        {
            let leaders = self.leaders.lock();
            for job in jobs {
                match leaders.get(&job.partition) {
                    Some(node) => routed.push((*node, job)),
                    None => unrouted.push(job),
                }
            }
        }
        routed
            .into_iter()
            .for_each(|(node, job)| self.hand_over(node, job));
        if unrouted.is_empty() {
            return true;
        }
        let names: BTreeSet<_> = unrouted
            .iter()
            .map(|job| job.target.topic.to_string())
            .collect();
        let found = self.source.metadata(Some(&Vec::from_iter(names))).await;
        for job in unrouted {
            let leader = found.as_ref().map_err(ToString::to_string);
            match leader.and_then(|found| leader_of(found, &job.target, job.partition.partition)) {
                Ok(node) => {
                    self.leaders.lock().insert(job.partition, node);
                    self.hand_over(node, job);
                }
                Err(cause) => fail(job, &cause),
            }
        }
        found.is_ok()
    }

    fn hand_over(&mut self, node: i32, job: Job) {
        let key = (node, job.lane);
        let pipe = self.pipes.entry(key);
        let pipe =
            pipe.or_insert_with(|| pipe::start(self.source.clone(), node, self.leaders.clone()));
        if let Err(unsent) = pipe.send(job) {
            self.pipes.remove(&key);
            fail(unsent.0, "the connection has ended");
        }
    }
}

/// A batch must not reach another cluster or another topic of the same name, because it would never come back.
fn leader_of(found: &metadata::Response, target: &Target, index: i32) -> Result<i32, String> {
    let (name, mirror) = (&*target.topic, &target.mirror);
    if mirror.source_id.is_some() && mirror.source_id.as_deref() != found.cluster_id.as_deref() {
        return Err("the link's address leads to another cluster".to_owned());
    }
    let topic = found
        .topics
        .iter()
        .find(|topic| topic.name.as_deref() == Some(name));
    let topic = topic.ok_or("the source does not list the topic")?;
    if topic.error_code != 0 {
        return Err(format!(
            "the source lists the topic with {}",
            code_name(topic.error_code)
        ));
    }
    if mirror
        .source_topic
        .is_some_and(|id| !topic.topic_id.is_nil() && id != topic.topic_id)
    {
        return Err("the source's topic was created again".to_owned());
    }
    let partition = topic
        .partitions
        .iter()
        .find(|partition| partition.partition_index == index);
    let leader = partition
        .map(|partition| partition.leader_id)
        .filter(|leader| *leader >= 0);
    leader.ok_or_else(|| "the partition has no leader at the source".to_owned())
}
