//! The machine of `__dead_letter_state`: how far each relay is, the jobs, and the settled dead letters.
//!
//! Keys and values are JSON. Tasks change the state through a [`Session`], which a change of leader fences.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use api::admin::{LetterJob, LetterJobState, LetterStore};
use broker_coordinator::Unavailable;
use broker_coordinator::runtime::{Machine, Options, Runtime, Step, Ticket, Unreadable};
use machine::metadata::failure::STATE_TOPIC;
use machine::metadata::security::Mandate;
use model::batch::Record;
use model::batch::txn::Producer;
use model::{Epoch, TopicId, TopicPartition};
use serde::{Deserialize, Serialize};

use crate::Error;
use crate::settled::{Bits, Settled, page_of};
use crate::transfer::Transfer;

/// Of one topic or queue.
const OPEN_JOBS_MAX: usize = 10;
const JOBS_MAX: usize = 100;
const JOB_KEPT_MS: i64 = 30 * 86_400_000;

/// A group, or a dead-letter topic or queue. It selects the partition of the state.
pub(crate) type Key = Arc<str>;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Job {
    pub(crate) store: LetterStore,
    pub(crate) shown: LetterJob,
    /// Of a topic.
    pub(crate) topic: Option<TopicId>,
    /// The partitions that are left, the next one last, each with the offsets to examine.
    pub(crate) left: Vec<(i32, Range<i64>)>,
    pub(crate) transfer: Transfer,
    /// Of a queue: the job has taken at most this many letters. An older broker ignores the field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) reserved: Option<u64>,
    /// Of a queue: the letters that the job may have taken beyond its count. Of level 11.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) positions: Vec<u64>,
    /// The job fails when this no longer holds. Of level 11.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) mandate: Option<Arc<Mandate>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Slot {
    Relay(TopicId, i32),
    /// With the number of the page.
    Settled(TopicId, i32, i64),
    /// Jobs run in the order of their numbers.
    Job(u64),
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum Value {
    Relay(Transfer),
    Settled(Bits),
    Job(Box<Job>),
}

/// The state of one [`Key`].
#[derive(Debug, Default)]
pub(crate) struct Scope {
    pub(crate) relays: BTreeMap<TopicPartition, Transfer>,
    pub(crate) settled: BTreeMap<TopicPartition, Settled>,
    pub(crate) jobs: BTreeMap<u64, Job>,
}

#[derive(Debug, Default)]
pub(crate) struct State(BTreeMap<Key, Scope>);

pub(crate) enum Change {
    Relay(TopicPartition, Transfer),
    /// A job that was cancelled stays so.
    Job(Box<Job>),
    Settle(TopicPartition, Vec<i64>),
    /// Forgets the settled offsets below the start of the log.
    Prune(TopicPartition, i64),
}

pub(crate) enum Command {
    Open,
    Change(Epoch, Vec<Change>),
    Start(Box<Job>),
    Cancel(String),
}

pub(crate) enum Reply {
    Opened(Epoch),
    Changed,
    Fenced,
    Job(Result<Box<LetterJob>, Error>),
}

/// The records of one step. `None` removes a slot.
type Writes = Vec<(Slot, Option<Value>)>;

pub(crate) fn group_key(group: &str) -> Key {
    format!("group {group}").into()
}

pub(crate) fn store_key(store: &LetterStore) -> Key {
    match &store.vhost {
        Some(vhost) => format!("queue {} {vhost} {}", vhost.len(), store.name).into(),
        None => format!("topic {}", store.name).into(),
    }
}

pub(crate) fn options(replication_factor: i16) -> Options {
    let configs = [
        ("cleanup.policy", "compact"),
        ("min.insync.replicas", "2"),
        ("segment.bytes", "16777216"),
    ];
    Options {
        partitions: 12,
        replication_factor,
        topic_configs: configs
            .map(|(key, value)| (key.to_owned(), value.to_owned()))
            .into(),
        append_timeout: Duration::from_secs(5),
        sweep_every: Duration::from_secs(600),
    }
}

impl Scope {
    pub(crate) fn job(&self, id: &str) -> Option<(u64, &Job)> {
        self.jobs
            .iter()
            .find(|(_, job)| job.shown.id == id)
            .map(|(number, job)| (*number, job))
    }

    pub(crate) fn next_job(&self) -> Option<&Job> {
        self.jobs.values().find(|job| !job.shown.state.has_ended())
    }

    fn start(&self, job: Box<Job>) -> Result<(LetterJob, Writes), Error> {
        let id = &job.shown.id;
        match self.job(id) {
            Some((_, known)) if known.shown.spec == job.shown.spec => {
                return Ok((known.shown.clone(), Vec::new()));
            }
            Some(_) => {
                return Err(Error::Conflict(format!(
                    "the job '{id}' exists with other options; choose another id"
                )));
            }
            None => {}
        }
        let ended: Vec<u64> = self
            .jobs
            .iter()
            .filter(|(_, job)| job.shown.state.has_ended())
            .map(|(number, _)| *number)
            .collect();
        if self.jobs.len() - ended.len() >= OPEN_JOBS_MAX {
            return Err(Error::Conflict(format!(
                "the {} has {OPEN_JOBS_MAX} jobs that have not ended; wait, or cancel one",
                job.store
            )));
        }
        let forgotten = ended
            .into_iter()
            .take((self.jobs.len() + 1).saturating_sub(JOBS_MAX));
        let mut writes: Writes = forgotten.map(|number| (Slot::Job(number), None)).collect();
        let (shown, number) = (
            job.shown.clone(),
            self.jobs.keys().next_back().map_or(0, |last| last + 1),
        );
        writes.push((Slot::Job(number), Some(Value::Job(job))));
        Ok((shown, writes))
    }

    fn cancel(&self, id: &str) -> Result<(LetterJob, Writes), Error> {
        let (number, job) = self
            .job(id)
            .ok_or_else(|| Error::Missing(format!("job '{id}'")))?;
        let mut job = Box::new(job.clone());
        if !job.shown.state.has_ended() {
            job.shown.state = LetterJobState::Cancelled;
        }
        Ok((
            job.shown.clone(),
            vec![(Slot::Job(number), Some(Value::Job(job)))],
        ))
    }

    fn change(&self, change: Change) -> Writes {
        match change {
            Change::Relay(of, transfer) => vec![(
                Slot::Relay(of.topic, of.partition),
                Some(Value::Relay(transfer)),
            )],
            Change::Job(mut job) => {
                Vec::from_iter(self.job(&job.shown.id).map(|(number, before)| {
                    if before.shown.state.has_ended() {
                        job.shown.state = before.shown.state;
                    }
                    (Slot::Job(number), Some(Value::Job(job)))
                }))
            }
            Change::Settle(of, offsets) => {
                let pages: BTreeSet<i64> = offsets.iter().copied().map(page_of).collect();
                let before = pages
                    .into_iter()
                    .filter_map(|page| Some((page, self.settled.get(&of)?.0.get(&page)?.clone())));
                let mut settled = Settled(before.collect());
                offsets
                    .into_iter()
                    .for_each(|offset| settled.insert(offset));
                settled
                    .0
                    .into_iter()
                    .map(|(page, bits)| {
                        (
                            Slot::Settled(of.topic, of.partition, page),
                            Some(Value::Settled(bits)),
                        )
                    })
                    .collect()
            }
            Change::Prune(of, start) => {
                let pages = self
                    .settled
                    .get(&of)
                    .into_iter()
                    .flat_map(|settled| settled.0.range(..page_of(start)));
                pages
                    .map(|(page, _)| (Slot::Settled(of.topic, of.partition, *page), None))
                    .collect()
            }
        }
    }

    /// The slots of deleted topics and of old jobs.
    fn garbage(&self, exists: impl Fn(TopicId) -> bool, now_ms: i64) -> Writes {
        let relays = self
            .relays
            .keys()
            .filter(|of| !exists(of.topic))
            .map(|of| Slot::Relay(of.topic, of.partition));
        let settled = self.settled.iter().filter(|(of, _)| !exists(of.topic));
        let settled = settled.flat_map(|(of, settled)| {
            settled
                .0
                .keys()
                .map(|page| Slot::Settled(of.topic, of.partition, *page))
        });
        let jobs = self.jobs.iter().filter(|(_, job)| {
            job.shown.state.has_ended() && now_ms - job.shown.created_ms > JOB_KEPT_MS
        });
        relays
            .chain(settled)
            .chain(jobs.map(|(number, _)| Slot::Job(*number)))
            .map(|slot| (slot, None))
            .collect()
    }

    fn apply(&mut self, slot: Slot, value: Option<Value>) {
        match (slot, value) {
            (Slot::Relay(topic, partition), Some(Value::Relay(transfer))) => {
                self.relays
                    .insert(TopicPartition { topic, partition }, transfer);
            }
            (Slot::Relay(topic, partition), _) => {
                self.relays.remove(&TopicPartition { topic, partition });
            }
            (Slot::Job(number), Some(Value::Job(job))) => drop(self.jobs.insert(number, *job)),
            (Slot::Job(number), _) => drop(self.jobs.remove(&number)),
            (Slot::Settled(topic, partition, page), value) => {
                let of = TopicPartition { topic, partition };
                let pages = &mut self.settled.entry(of).or_default().0;
                match value {
                    Some(Value::Settled(bits)) => pages.insert(page, bits),
                    _ => pages.remove(&page),
                };
                if pages.is_empty() {
                    self.settled.remove(&of);
                }
            }
        }
    }
}

impl State {
    pub(crate) fn look<T>(&self, key: &str, look: impl FnOnce(&Scope) -> T) -> T {
        match self.0.get(key) {
            Some(scope) => look(scope),
            None => look(&Scope::default()),
        }
    }

    pub(crate) fn stores_with_jobs(&self) -> Vec<LetterStore> {
        self.0
            .values()
            .filter_map(Scope::next_job)
            .map(|job| job.store.clone())
            .collect()
    }

    fn apply(&mut self, key: &Key, slot: Slot, value: Option<Value>) {
        let scope = self.0.entry(key.clone()).or_default();
        scope.apply(slot, value);
        if scope.relays.is_empty() && scope.settled.is_empty() && scope.jobs.is_empty() {
            self.0.remove(key);
        }
    }

    fn write(&mut self, key: &Key, writes: Writes, step: &mut Step<Self>) {
        for (slot, value) in writes {
            step.write(&json(&(&**key, slot)), value.as_ref().map(json).as_deref());
            self.apply(key, slot, value);
        }
    }
}

fn json(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("the state has only text as keys of maps")
}

impl Machine for State {
    const TOPIC: &'static str = STATE_TOPIC;

    type Settings = ();
    type Command = Command;
    type Reply = Reply;

    fn new((): &()) -> Self {
        Self::default()
    }

    fn load(&mut self, record: &Record, _: Option<Producer>) -> Result<(), Unreadable> {
        let (key, slot): (String, Slot) =
            serde_json::from_slice(record.key.as_deref().ok_or("the record has no key")?)?;
        self.apply(
            &key.into(),
            slot,
            record
                .value
                .as_deref()
                .map(serde_json::from_slice)
                .transpose()?,
        );
        Ok(())
    }

    fn lead(&mut self, step: &mut Step<Self>) {
        self.sweep(step);
    }

    fn run(&mut self, key: &Key, ticket: Ticket, command: Command, step: &mut Step<Self>) {
        let decided = match command {
            Command::Open => return step.reply(ticket, Reply::Opened(step.epoch())),
            Command::Change(epoch, _) if epoch != step.epoch() => {
                return step.reply(ticket, Reply::Fenced);
            }
            Command::Change(_, changes) => {
                for change in changes {
                    self.write(key, self.look(key, |scope| scope.change(change)), step);
                }
                return step.reply(ticket, Reply::Changed);
            }
            Command::Start(job) => self.look(key, |scope| scope.start(job)),
            Command::Cancel(id) => self.look(key, |scope| scope.cancel(&id)),
        };
        let job = decided.map(|(job, writes)| {
            self.write(key, writes, step);
            Box::new(job)
        });
        step.reply(ticket, Reply::Job(job));
    }

    fn sweep(&mut self, step: &mut Step<Self>) {
        let (image, now_ms) = (step.image(), step.now_ms());
        let garbage = self.0.iter().map(|(key, scope)| {
            (
                key.clone(),
                scope.garbage(|topic| image.topics.contains_key(&topic), now_ms),
            )
        });
        for (key, writes) in garbage.collect::<Vec<_>>() {
            self.write(&key, writes, step);
        }
    }
}

/// One task's access to its key, within one leader epoch.
pub(crate) struct Session {
    runtime: Runtime<State>,
    key: Key,
    epoch: Epoch,
}

impl Session {
    pub(crate) async fn open(runtime: &Runtime<State>, key: Key) -> Result<Self, Unavailable> {
        match runtime.submit(&key, Command::Open).await? {
            Reply::Opened(epoch) => Ok(Self {
                runtime: runtime.clone(),
                key,
                epoch,
            }),
            _ => Err(Unavailable::NotCoordinator),
        }
    }

    pub(crate) async fn look<T: Send + 'static>(
        &self,
        look: impl FnOnce(&Scope) -> T + Send + 'static,
    ) -> Result<T, Unavailable> {
        let key = self.key.clone();
        self.runtime
            .query(&self.key, move |state| state.look(&key, look))
            .await
    }

    pub(crate) async fn settled(&self, partition: TopicPartition) -> Result<Settled, Unavailable> {
        self.look(move |scope| scope.settled.get(&partition).cloned().unwrap_or_default())
            .await
    }

    /// The changes are written in one batch.
    pub(crate) async fn change(&self, changes: Vec<Change>) -> Result<(), Unavailable> {
        match self
            .runtime
            .submit(&self.key, Command::Change(self.epoch, changes))
            .await?
        {
            Reply::Changed => Ok(()),
            _ => Err(Unavailable::NotCoordinator),
        }
    }
}
