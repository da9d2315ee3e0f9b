//! Jobs that restore one topic or one queue under a new name.
//!
//! A topic or a stream is created when all its replicas are laid out. A queue exists while it is filled, and no client can
//! read it until then. An interrupted filling begins again with a new queue, so each message arrives once.

use std::sync::Arc;

use model::{BrokerId, Epoch, TopicId};
use serde::{Deserialize, Serialize};

use super::super::command::{Assignment, Command, Refusal};
use super::super::image::{Image, Queue, QueueKind};
use super::super::owner::{Kind, Owned, Owner};
use super::super::{partition, queues, topic, topology};
use super::Source;
use super::cluster::is_among;
use super::original::{Guard, Original};
use super::tiers::{self, Stored};
use crate::value::Table;

pub const ID_BYTES_MAX: usize = 253;
pub const RUNNING_MAX: usize = 16;
/// Older jobs that have ended are forgotten.
pub const ENDED_MAX: usize = 200;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Job {
    pub order: Order,
    pub source: Source,
    /// The object's owner at the point.
    pub owner: Option<Owner>,
    /// The size of one copy in the store.
    pub bytes: u64,
    /// Settings that the new object lacks.
    pub left_out: Vec<String>,
    pub state: State,
    pub started_ms: i64,
    pub ended_ms: Option<i64>,
    /// Set for the old name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub original: Option<Original>,
    /// It outlasts the job.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guard: Option<Guard>,
}

/// A user's request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Order {
    /// A topic or a queue.
    pub object: Owned,
    pub new_name: String,
    pub time_ms: Option<i64>,
    pub backup: Option<String>,
    pub timeline: Option<uuid::Uuid>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum State {
    LayingOut(NewTopic),
    Publishing {
        queue: NewQueue,
        filling: Option<Filling>,
    },
    Done {
        /// Of a queue that is no stream.
        messages: Option<u64>,
    },
    Failed(String),
    Cancelled,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NewTopic {
    /// The topic at the point.
    pub from: TopicId,
    pub id: TopicId,
    pub name: String,
    pub replicas: Vec<Vec<BrokerId>>,
    /// Above every epoch in the logs.
    pub leader_epoch: Epoch,
    pub configs: Vec<(String, String)>,
    pub due_up_to_ms: Option<i64>,
    /// The first replica of each partition copies its slabs, and the replicas lay out only the rest.
    pub is_tiered: bool,
    /// The arguments of the stream that owns the topic.
    pub stream: Option<Table>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NewQueue {
    /// The queue's id at the point.
    pub from: u64,
    pub is_quorum: bool,
    pub arguments: Table,
}

/// One attempt to fill a queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Filling {
    pub queue_id: u64,
    pub by: BrokerId,
    pub broker_epoch: i64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Step {
    /// Changes nothing if the id has a job with the same order.
    Start(Box<Job>),
    /// These lives of brokers have laid out their replicas.
    Create {
        lives: Vec<(BrokerId, i64)>,
        /// The copied slabs of a tiered topic.
        stored: Vec<Stored>,
    },
    /// Declares an empty queue in the place of `before`.
    Fill {
        before: Option<Filling>,
        by: BrokerId,
        broker_epoch: i64,
    },
    Filled {
        filling: Filling,
        messages: u64,
    },
    /// Changes nothing in a job that has ended. Neither does `Cancel`.
    Fail {
        reason: String,
    },
    Cancel,
    /// As `Filled`, for a job with an [`Original`]. The queue gets its settings, and the overrides of a [`Guard`].
    Reinstate {
        filling: Filling,
        messages: u64,
        protection: Table,
    },
    /// Ends the [`Guard`].
    Release,
}

impl Step {
    pub fn of(self, id: &str) -> Command {
        Command::Restore(super::Request::Job {
            id: id.into(),
            step: self,
        })
    }
}

impl Job {
    pub fn is_running(&self) -> bool {
        matches!(self.state, State::LayingOut(_) | State::Publishing { .. })
    }

    pub fn filling(&self) -> Option<Filling> {
        match self.state {
            State::Publishing { filling, .. } => filling,
            _ => None,
        }
    }

    pub(super) fn new_topic(&self) -> Option<&NewTopic> {
        match &self.state {
            State::LayingOut(topic) => Some(topic),
            _ => None,
        }
    }

    fn new_queue(&self) -> Option<(&str, &str)> {
        let Order {
            object, new_name, ..
        } = &self.order;
        (object.kind == Kind::Queue).then_some((&object.vhost, new_name))
    }
}

impl NewTopic {
    /// The numbers of the partitions that have a replica on `broker`.
    pub fn partitions_on(&self, broker: BrokerId) -> impl Iterator<Item = i32> {
        let numbered = (0..).zip(&self.replicas);
        numbered.filter_map(move |(number, of)| of.contains(&broker).then_some(number))
    }
}

/// Makes the checks of [`Step::Start`] for a new id.
pub fn check(image: &Image, id: &str, job: &Job) -> Result<(), Refusal> {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    if id.is_empty() || id.len() > ID_BYTES_MAX || !id.chars().all(is_allowed) {
        return Err(Refusal::InvalidArgument(format!(
            "the id of a restore has 1 to {ID_BYTES_MAX} letters, digits, '.', '_' and '-'"
        )));
    }
    let running = || image.restore.jobs.iter().filter(|(_, of)| of.is_running());
    if running().count() >= RUNNING_MAX {
        return Err(Refusal::InUse(format!(
            "{RUNNING_MAX} restores are running, which is the limit; wait for one, or cancel one"
        )));
    }
    let topic_name = |job: &Job| job.new_topic().map(|topic| topic.name.clone());
    let is_rival = |other: &Job| {
        (job.new_queue().is_some() && job.new_queue() == other.new_queue())
            || (job.new_topic().is_some() && topic_name(job) == topic_name(other))
    };
    if let Some((other, _)) = running().find(|(_, other)| is_rival(other)) {
        return Err(Refusal::Inequivalent(format!(
            "the restore '{other}' is making '{}'; choose another name",
            job.order.new_name
        )));
    }
    check_names(image, job)
}

fn check_names(image: &Image, job: &Job) -> Result<(), Refusal> {
    let taken = |what: String| {
        Refusal::Inequivalent(format!(
            "{what} exists, and a restore overwrites nothing; choose another name"
        ))
    };
    if let Some((vhost, name)) = job.new_queue() {
        let Some(found) = image.vhosts.get(vhost) else {
            return Err(Refusal::InvalidArgument(format!(
                "the virtual host '{vhost}' does not exist now; create it first"
            )));
        };
        if found.queues.contains_key(name) {
            return Err(taken(format!("queue '{name}' in vhost '{vhost}'")));
        }
        if let Some((_, consumer)) = found.contracts.consumers.get(name) {
            return Err(Refusal::Inequivalent(format!(
                "{consumer} reads queue '{name}' with a ledger; choose another name"
            )));
        }
    }
    if let Some(NewTopic { name, .. }) = job.new_topic() {
        topic::check_name(name)?;
        if image.topic_names.contains_key(name.as_str()) || topic::is_internal(name) {
            return Err(taken(format!("topic '{name}'")));
        }
        if let Some(other) = topic::colliding(image, name) {
            return Err(taken(format!("topic '{other}', which collides with it,")));
        }
    }
    Ok(())
}

pub(super) fn carry_out(
    image: &mut Image,
    id: Arc<str>,
    step: Step,
    now_ms: i64,
) -> Result<(), Refusal> {
    let known = image.restore.jobs.get(&id).cloned();
    let (job, step) = match (known, step) {
        (Some(known), Step::Start(job)) if known.order == job.order => return Ok(()),
        (Some(_), Step::Start(_)) => return Err(id_is_taken(&id)),
        (None, Step::Start(mut job)) => {
            check(image, &id, &job)?;
            job.started_ms = now_ms;
            image.restore.jobs.insert(id, job.into());
            return Ok(());
        }
        (None, _) => return Err(Refusal::InvalidArgument(format!("no restore '{id}'"))),
        (Some(job), step) => (job, step),
    };
    if step == Step::Release {
        release(image, id, &job);
        return Ok(());
    }
    if !job.is_running() {
        return Ok(());
    }
    let guard = match &step {
        Step::Reinstate {
            filling,
            protection,
            ..
        } => Some(Guard {
            queue_id: filling.queue_id,
            overrides: protection.clone(),
        }),
        _ => None,
    };
    let state = advance(image, &job, step, now_ms)?;
    let is_done = matches!(state, State::Done { .. });
    if let Some(filling) = job.filling() {
        image.restore.filling.remove(&filling.queue_id);
        if !is_done {
            delete_queue(image, filling);
        }
    }
    let guard = guard.filter(|_| is_done);
    if let Some((original, guard)) = job.original.as_ref().zip(guard.as_ref()) {
        original.reinstate(image, guard);
    }
    let mut job = Job {
        state,
        guard: guard.filter(|guard| !guard.overrides.is_empty()),
        ..Job::clone(&job)
    };
    job.ended_ms = (!job.is_running()).then_some(now_ms);
    image.restore.jobs.insert(id, Arc::new(job));
    forget_oldest(image);
    Ok(())
}

fn release(image: &mut Image, id: Arc<str>, job: &Job) {
    if let Some((original, guard)) = job.original.as_ref().zip(job.guard.as_ref()) {
        original.release(image, guard);
        let job = Job {
            guard: None,
            ..job.clone()
        };
        image.restore.jobs.insert(id, Arc::new(job));
    }
}

pub fn id_is_taken(id: &str) -> Refusal {
    Refusal::Inequivalent(format!(
        "the restore '{id}' has another object, name or point; choose another id"
    ))
}

/// An object that cannot be made fails the job. A step that is out of date is refused.
fn advance(image: &mut Image, job: &Job, step: Step, now_ms: i64) -> Result<State, Refusal> {
    let failed = |refusal: Refusal| State::Failed(refusal.to_string());
    match (&job.state, step) {
        (_, Step::Cancel) => Ok(State::Cancelled),
        (_, Step::Fail { reason }) => Ok(State::Failed(reason)),
        (State::LayingOut(topic), Step::Create { lives, stored }) => {
            let mut replicas = topic.replicas.iter().flatten();
            if !replicas.all(|id| image.is_active(*id) && is_among(image, *id, &lives)) {
                return Err(Refusal::StaleBrokerEpoch);
            }
            for of in &stored {
                tiers::check(image, &of.manifest, now_ms)
                    .map_err(|obstacle| Refusal::InUse(obstacle.to_string()))?;
            }
            let created = create_topic(image, job, topic).map(|()| tiers::adopt(image, stored));
            Ok(created.map_or_else(failed, |()| State::Done { messages: None }))
        }
        (
            State::Publishing { queue, filling },
            Step::Fill {
                before,
                by,
                broker_epoch,
            },
        ) if *filling == before => {
            let replaced = replace_queue(image, job, queue, by);
            Ok(replaced.map_or_else(failed, |queue_id| State::Publishing {
                queue: queue.clone(),
                filling: Some(Filling {
                    queue_id,
                    by,
                    broker_epoch,
                }),
            }))
        }
        (
            _,
            Step::Filled { filling, messages }
            | Step::Reinstate {
                filling, messages, ..
            },
        ) if job.filling() == Some(filling) => {
            let messages = Some(messages);
            Ok(check_queue(image, filling).map_or_else(failed, |()| State::Done { messages }))
        }
        _ => Err(Refusal::InUse("the restore is at another step".to_owned())),
    }
}

fn create_topic(image: &mut Image, job: &Job, new: &NewTopic) -> Result<(), Refusal> {
    check_names(image, job)?;
    let assignment = Assignment::Manual(new.replicas.clone());
    topic::create(image, &new.name, new.id, assignment, new.configs.clone())?;
    for (number, _) in (0..).zip(&new.replicas) {
        partition::change(image, new.id, number, |changed| {
            changed.leader_epoch = new.leader_epoch;
        });
    }
    if let Some(topic) = image.topics.get_mut(&new.id) {
        Arc::make_mut(topic).due_up_to_ms = new.due_up_to_ms;
    }
    if let Some((arguments, (vhost, name))) = new.stream.clone().zip(job.new_queue()) {
        let stream = Queue {
            vhost: vhost.into(),
            name: name.into(),
            id: image.next_queue_id,
            kind: QueueKind::Stream {
                topic: new.id,
                owned: true,
            },
            durable: true,
            auto_delete: false,
            exclusive: None,
            arguments: arguments.into(),
            overrides: None,
            moving_to: None,
            converting_to: None,
            move_attempt: 0,
        };
        let stream = match &job.original {
            Some(original) => original.applied_to(&stream),
            None => stream,
        };
        image.next_queue_id += 1;
        if let Some(vhost) = image.vhosts.get_mut(vhost) {
            queues::insert(&mut Arc::make_mut(vhost).queues, stream);
        }
    }
    Ok(())
}

/// Returns the id of the new queue.
fn replace_queue(
    image: &mut Image,
    job: &Job,
    new: &NewQueue,
    home: BrokerId,
) -> Result<u64, Refusal> {
    if let Some(before) = job.filling() {
        check_queue(image, before)?;
        delete_queue(image, before);
    }
    check_names(image, job)?;
    let queue_id = image.next_queue_id;
    let declare = Command::DeclareQueue {
        vhost: job.order.object.vhost.clone(),
        name: job.order.new_name.clone(),
        quorum: new.is_quorum,
        home,
        durable: true,
        auto_delete: job.original.as_ref().is_some_and(|of| of.auto_delete),
        exclusive: None,
        arguments: new.arguments.clone(),
    };
    topology::carry_out(image, declare)?;
    image.restore.filling.insert(queue_id);
    Ok(queue_id)
}

fn check_queue(image: &Image, filling: Filling) -> Result<(), Refusal> {
    match image.indexes().queues.get(filling.queue_id) {
        Some(_) => Ok(()),
        None => Err(Refusal::InUse(
            "the new queue was deleted before it was full; start another restore".to_owned(),
        )),
    }
}

fn delete_queue(image: &mut Image, filling: Filling) {
    let indexes = image.indexes();
    if let Some(queue) = indexes.queues.get(filling.queue_id) {
        let delete = topology::deletion::command(image, queue);
        // Only the queue of a ledger is protected.
        drop(topology::carry_out(image, delete));
    }
}

fn forget_oldest(image: &mut Image) {
    let jobs = &mut image.restore.jobs;
    let unguarded = || jobs.iter().filter(|(_, job)| job.guard.is_none());
    let ended = || unguarded().filter_map(|(id, job)| Some((job.ended_ms?, Arc::clone(id))));
    if let Some((_, id)) = ended().min().filter(|_| ended().count() > ENDED_MAX) {
        jobs.remove(&id);
    }
}
