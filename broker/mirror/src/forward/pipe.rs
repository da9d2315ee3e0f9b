//! One connection that carries batches to one broker of the source, in order and pipelined.

use std::collections::{HashMap, HashSet, VecDeque};
use std::time::Duration;

use kafka_wire::messages::produce::{PartitionProduceData, Request, Response, TopicProduceData};
use kafka_wire::{ApiKey, Str};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, sleep_until};

use super::answer;
use super::job::Job;
use super::router::{self, Leaders};
use crate::client::{Connection, Error, REQUEST_TIMEOUT, Sent, Source, versions_by_name};

/// Requests that may be unanswered.
const WINDOW: usize = 5;
/// Batches are joined into requests of at most this size. A larger batch goes alone.
const REQUEST_BYTES_MAX: usize = 1 << 20;
/// The source's time for replication. It is shorter than [`REQUEST_TIMEOUT`].
const SOURCE_TIMEOUT_MS: i32 = 25_000;
/// The pause after a connection could not be opened.
const BACKOFF: Duration = Duration::from_millis(250);

/// The pipe ends when the sender is dropped and every job is answered.
pub(super) fn start(source: Source, node: i32, leaders: Leaders) -> mpsc::UnboundedSender<Job> {
    let (sender, jobs) = mpsc::unbounded_channel();
    let pipe = Pipe {
        node,
        leaders,
        jobs,
        next: None,
        flights: VecDeque::new(),
    };
    tokio::spawn(pipe.run(source));
    sender
}

struct Pipe {
    node: i32,
    leaders: Leaders,
    jobs: mpsc::UnboundedReceiver<Job>,
    /// The oldest job that is not sent. Those in `jobs` come after it.
    next: Option<Job>,
    flights: VecDeque<Flight>,
}

/// A request that the source has not answered.
struct Flight {
    sent: Sent,
    at: Instant,
    jobs: Vec<Job>,
}

impl Pipe {
    async fn run(mut self, source: Source) {
        while let Some(job) = self.jobs.recv().await {
            self.next = Some(job);
            match source.dedicated(self.node).await {
                Ok(mut connection) => {
                    if let Err(error) = self.carry(&mut connection).await {
                        self.fail_all(&error);
                    }
                }
                Err(error) => {
                    self.fail_all(&error);
                    sleep(BACKOFF).await;
                }
            }
        }
    }

    async fn carry(&mut self, connection: &mut Connection) -> Result<(), Error> {
        let version = connection.version(ApiKey::Produce, versions_by_name(ApiKey::Produce))?;
        let mut is_open = true;
        while is_open || self.next.is_some() || !self.flights.is_empty() {
            if self.next.is_some() && self.flights.is_empty() {
                connection.prepare().await?;
                self.send(connection, version).await?;
                continue;
            }
            if self.next.is_some() && self.flights.len() < WINDOW && !connection.needs_preparing() {
                self.send(connection, version).await?;
                continue;
            }
            let due = self
                .flights
                .front()
                .map(|flight| flight.at + REQUEST_TIMEOUT);
            tokio::select! {
                biased;
                readable = connection.readable() => {
                    readable?;
                    self.receive(connection).await?;
                }
                job = self.jobs.recv(), if is_open && self.next.is_none() => {
                    is_open = job.is_some();
                    self.next = job;
                }
                () = sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {
                    return Err(lost(connection, "the source does not answer"));
                }
            }
        }
        Ok(())
    }

    /// The oldest jobs that fit one request, which may have only one batch for each partition.
    fn gather(&mut self) -> Vec<Job> {
        let (mut gathered, mut partitions, mut bytes) = (Vec::new(), HashSet::new(), 0);
        while let Some(job) = self.next.take().or_else(|| self.jobs.try_recv().ok()) {
            let is_full = bytes > 0 && bytes + job.batch.len() > REQUEST_BYTES_MAX;
            if is_full || partitions.contains(&job.partition) {
                self.next = Some(job);
                break;
            }
            if let Some(job) = job.admit() {
                bytes += job.batch.len();
                partitions.insert(job.partition);
                gathered.push(job);
            }
        }
        gathered
    }

    async fn send(&mut self, connection: &mut Connection, version: i16) -> Result<(), Error> {
        let jobs = self.gather();
        if jobs.is_empty() {
            return Ok(());
        }
        match connection.send(version, &request_of(&jobs)).await {
            Ok(sent) => {
                let at = Instant::now();
                self.flights.push_back(Flight { sent, at, jobs });
                Ok(())
            }
            Err(error) => {
                give_up(jobs, &error);
                Err(error)
            }
        }
    }

    async fn receive(&mut self, connection: &mut Connection) -> Result<(), Error> {
        let Some(flight) = self.flights.pop_front() else {
            return Err(lost(
                connection,
                "the source has sent bytes that answer no request",
            ));
        };
        match connection.receive::<Request>(flight.sent).await {
            Ok(response) => {
                connection.throttle(response.throttle_time_ms);
                self.answer(flight.jobs, &response);
                Ok(())
            }
            Err(error) => {
                give_up(flight.jobs, &error);
                Err(error)
            }
        }
    }

    fn answer(&self, jobs: Vec<Job>, response: &Response) {
        let mut lines = HashMap::new();
        for topic in &response.responses {
            let named = topic.partition_responses.iter();
            lines.extend(named.map(|line| ((topic.name.as_str(), line.index), line)));
        }
        for job in jobs {
            let answer = match lines.get(&(&*job.target.topic, job.partition.partition)) {
                Some(line) => answer::of_source(line),
                None => {
                    answer::unknown("the link's source has left the partition out of its answer")
                }
            };
            let (partition, may_have_moved) = (job.partition, answer::is_retriable(&answer));
            // The gap is noted before later batches can take another pipe.
            job.finish(answer);
            if may_have_moved {
                self.leaders.lock().remove(&partition);
            }
        }
    }

    fn fail_all(&mut self, error: &Error) {
        tracing::debug!(%error, "a connection that forwards batches has ended");
        for flight in self.flights.drain(..) {
            give_up(flight.jobs, error);
        }
        let cause = error.to_string();
        while let Some(job) = self.next.take().or_else(|| self.jobs.try_recv().ok()) {
            router::fail(job, &cause);
        }
        self.leaders.lock().retain(|_, leader| *leader != self.node);
    }
}

/// Answers jobs that the source may have received.
fn give_up(jobs: Vec<Job>, error: &Error) {
    let answer = answer::unknown(format!(
        "the link's source has not confirmed the batch: {error}"
    ));
    jobs.into_iter().for_each(|job| job.finish(answer.clone()));
}

fn lost(connection: &Connection, cause: &str) -> Error {
    Error::Lost {
        address: connection.address().to_string(),
        cause: cause.to_owned(),
    }
}

/// The request always asks for all in-sync replicas. Only then does the source show an acknowledged batch to the
/// link's fetches, and to the checks of a promotion.
fn request_of(jobs: &[Job]) -> Request {
    let mut by_topic: HashMap<&str, Vec<PartitionProduceData>> = HashMap::new();
    for job in jobs {
        by_topic
            .entry(&job.target.topic)
            .or_default()
            .push(PartitionProduceData {
                index: job.partition.partition,
                records: Some(job.batch.clone().into()),
            });
    }
    let topics = by_topic
        .into_iter()
        .map(|(name, partition_data)| TopicProduceData {
            name: Str::from(name),
            partition_data,
            ..Default::default()
        });
    Request {
        transactional_id: None,
        acks: -1,
        timeout_ms: SOURCE_TIMEOUT_MS,
        topic_data: topics.collect(),
    }
}
