//! Decides what a job makes of an object of a point. Only the result is logged, so these rules may change between builds.
//!
//! The new object lacks every setting that would drop its old data. Only a queue under its old name gets them back, see [`super::original`].

use std::sync::Arc;

use model::archive::LogKey;
use model::{Epoch, TopicId, TopicPartition};

use super::super::command::Refusal;
use super::super::image::{ConfigResource, Destination, Image, Queue, QueueKind, Topic, Vhost};
use super::super::owner::Kind;
use super::super::topology::stream_bounds::TIERING;
use super::super::topology::{SHOWN_TOPIC, retention};
use super::super::{failure, tier};
use super::job::{NewQueue, NewTopic, Order, State};
use super::original::{self, Original};
use super::tiers;
use super::transplant::{is_local, replicas};
use crate::ledger::Terms;
use crate::placement::zones::{self, Rules};
use crate::policy::{Matcher, PARKED_FROM, RESTORED_FROM};
use crate::value::{Table, Value};

const QUEUE_NAME_BYTES_MAX: usize = 255;
/// Further bindings are only counted.
const BINDINGS_NAMED_MAX: usize = 20;
const RETENTION_KEYS: [&str; 2] = ["retention.ms", "retention.bytes"];
const DROPPING_ARGUMENTS: [&str; 6] = [
    "x-expires",
    "x-max-age",
    "x-max-length",
    "x-max-length-bytes",
    "x-message-ttl",
    "x-overflow",
];

#[derive(Clone, Debug, PartialEq)]
pub struct Plan {
    /// The first state of the job.
    pub state: State,
    /// The logs of the point that the job reads.
    pub logs: Vec<LogKey>,
    pub left_out: Vec<String>,
    /// Its groups are not counted yet.
    pub original: Option<Original>,
}

/// `parent` is the image of the point, and `live` the present one. `id` is for a new topic, and `stream_topic` is its name
/// if the object is a stream.
///
/// # Errors
/// [`Refusal::NotFound`] if the point lacks the object.
pub fn plan(
    parent: &Image,
    live: &Image,
    order: &Order,
    (id, stream_topic): (TopicId, &str),
) -> Result<Plan, Refusal> {
    let (object, new_name) = (&order.object, order.new_name.as_str());
    let missing = || Refusal::NotFound(object.name.as_str().into());
    let is_original = new_name == object.name && live.level >= original::LEVEL;
    if object.kind != Kind::Queue {
        let found = parent.topic_names.get(object.name.as_str());
        let topic = found.and_then(|id| parent.topics.get(id));
        let plan = of_topic(parent, live, topic.ok_or_else(missing)?, (id, new_name))?;
        let original = is_original.then(Original::default);
        return Ok(Plan { original, ..plan });
    }
    if new_name.is_empty() || new_name.len() > QUEUE_NAME_BYTES_MAX || new_name.starts_with("amq.")
    {
        return Err(Refusal::InvalidArgument(format!(
            "a queue's name has 1 to {QUEUE_NAME_BYTES_MAX} bytes, and does not begin with 'amq.'"
        )));
    }
    let vhost = parent.vhosts.get(object.vhost.as_str());
    let vhost = vhost.ok_or_else(missing)?;
    let queue = vhost.queues.get(object.name.as_str());
    let queue = queue.ok_or_else(missing)?;
    if parent.restore.is_filling(queue.id) {
        return Err(Refusal::InvalidArgument(format!(
            "a restore was still filling queue '{}' at that point; give a later time",
            queue.name
        )));
    }
    // The queue of a ledger comes back as a plain one.
    let mut original = (is_original && Terms::of(queue).is_none()).then(|| original_of(queue));
    let effective = Matcher::new(vhost).queue_arguments(queue);
    let (mut arguments, mut left_out) = kept_arguments(queue, effective, original.is_some());
    left_out.extend(bindings(vhost, queue));
    let log = match queue.kind {
        _ if !queue.durable || queue.exclusive.is_some() => {
            return Err(Refusal::InvalidArgument(format!(
                "queue '{}' was not durable, so no backup has its messages",
                queue.name
            )));
        }
        QueueKind::Stream { topic, .. } => {
            let topic = parent.topics.get(&topic).ok_or_else(missing)?;
            let mut plan = of_topic(parent, live, topic, (id, stream_topic))?;
            if let State::LayingOut(topic) = &mut plan.state {
                let is_kept = |name: &str| topic.is_tiered || !name.starts_with(TIERING);
                arguments.retain(|name, _| is_kept(name));
                if let Some(original) = &mut original {
                    original.arguments.retain(|name, _| is_kept(name));
                    original
                        .overrides
                        .retain(|name, _| is_kept(name) && !is_dropping(name));
                    // Clients may declare an overridden argument with any value.
                    let bounds = original.arguments.keys().filter(|name| is_dropping(name));
                    original
                        .overrides
                        .extend(bounds.map(|name| (name.clone(), Value::Void)));
                }
                topic.stream = Some(arguments);
            }
            left_out.append(&mut plan.left_out);
            return Ok(Plan {
                left_out,
                original,
                ..plan
            });
        }
        QueueKind::Classic { .. } => LogKey::Classic(queue.id),
        QueueKind::Quorum { shard } => LogKey::Shard(shard),
    };
    let new = Queue {
        name: new_name.into(),
        arguments: Arc::new(arguments.clone()),
        overrides: None,
        ..Queue::clone(queue)
    };
    match original {
        Some(_) => left_out.retain(|name| !is_dropping(name)),
        None => check_policies(live, &new)?,
    }
    let queue = NewQueue {
        from: queue.id,
        is_quorum: matches!(log, LogKey::Shard(_)),
        arguments,
    };
    Ok(Plan {
        state: State::Publishing {
            queue,
            filling: None,
        },
        logs: vec![log],
        left_out,
        original,
    })
}

fn of_topic(
    parent: &Image,
    live: &Image,
    topic: &Topic,
    (id, name): (TopicId, &str),
) -> Result<Plan, Refusal> {
    let rules = Rules::of(parent, &topic.name);
    let replicas = replicas(live, parent, topic, &rules);
    let Some(factor) = replicas.first().map(Vec::len) else {
        return Err(Refusal::InvalidReplicationFactor(
            "no broker is available to lead".to_owned(),
        ));
    };
    let keeps_rules = rules.check(live, factor).is_ok();
    let is_tiered = tiers::is_tiered(parent, topic.id) && tiers::destination(live).is_ok();
    let (mut configs, mut left_out) = (Vec::new(), Vec::new());
    for (key, value) in parent.configs_of(&ConfigResource::Topic(Arc::clone(&topic.name))) {
        let is_retention = RETENTION_KEYS.contains(&key.as_str());
        let is_set_anyway =
            (is_retention && value.trim() == "-1") || (is_tiered && key == tier::ENABLE);
        if is_local(&key) || is_set_anyway {
            continue;
        }
        if is_retention
            || key == failure::OWNER
            || (tiers::is_config(&key) && !(is_tiered && tiers::is_local_retention(&key)))
            || (key.starts_with(zones::PREFIX) && !keeps_rules)
        {
            left_out.push(key);
        } else {
            configs.push((key, value));
        }
    }
    configs.extend(RETENTION_KEYS.map(|key| (key.to_owned(), "-1".to_owned())));
    configs.extend(is_tiered.then(|| (tier::ENABLE.to_owned(), "true".to_owned())));
    let epochs = topic.partitions.iter().map(|of| of.leader_epoch.0);
    let new = NewTopic {
        from: topic.id,
        id,
        name: name.to_owned(),
        leader_epoch: Epoch(epochs.max().unwrap_or(0).saturating_add(1)),
        replicas,
        configs,
        due_up_to_ms: topic.due_up_to_ms,
        is_tiered,
        stream: None,
    };
    let log = |(partition, _)| {
        let topic = topic.id;
        LogKey::Partition(TopicPartition { topic, partition })
    };
    Ok(Plan {
        state: State::LayingOut(new),
        logs: (0..).zip(&topic.partitions).map(log).collect(),
        left_out,
        original: None,
    })
}

pub(super) fn is_dropping(argument: &str) -> bool {
    DROPPING_ARGUMENTS.contains(&argument)
}

/// Whether the argument ties a queue to a topic or to a ledger, which the restore does not bring back.
fn is_foreign(argument: &str) -> bool {
    [SHOWN_TOPIC, Terms::ARGUMENT].contains(&argument) || argument.starts_with("x-source-")
}

fn original_of(queue: &Queue) -> Original {
    let mut arguments = Table::clone(&queue.arguments);
    // Below level 11 a restore under the old name leaves this mark.
    let own_mark = Value::String(queue.name.to_string());
    arguments
        .retain(|name, value| !(is_foreign(name) || (name == RESTORED_FROM && *value == own_mark)));
    Original {
        arguments,
        overrides: queue.overrides.as_deref().cloned().unwrap_or_default(),
        auto_delete: queue.auto_delete,
        groups: 0,
    }
}

fn bindings(vhost: &Vhost, queue: &Queue) -> Vec<String> {
    let destination = Destination::Queue(Arc::clone(&queue.name));
    let lists = vhost.bindings.values();
    let mut bindings = lists
        .filter_map(|of| of.by_destination().get(&destination))
        .flat_map(|list| list.iter());
    let named = bindings.by_ref().take(BINDINGS_NAMED_MAX);
    let mut named: Vec<String> = named
        .map(|of| {
            format!(
                "the binding to exchange '{}' with key '{}'",
                of.source, of.routing_key
            )
        })
        .collect();
    let more = bindings.count();
    named.extend((more > 0).then(|| format!("{more} more of its bindings")));
    named
}

/// The arguments with which the new queue is declared, and the names of those that it lacks.
fn kept_arguments(queue: &Queue, mut arguments: Table, is_original: bool) -> (Table, Vec<String>) {
    let of_original = [PARKED_FROM, retention::AGE, retention::BYTES];
    let is_left_out = |name: &&String| {
        is_dropping(name)
            || is_foreign(name)
            || (!is_original && of_original.contains(&name.as_str()))
    };
    let left_out: Vec<String> = arguments.keys().filter(is_left_out).cloned().collect();
    arguments.retain(|name, _| !left_out.contains(name));
    let from = Value::String(queue.name.to_string());
    arguments.insert(RESTORED_FROM.to_owned(), from);
    (arguments, left_out)
}

/// Users' policies do not hold for a restored queue. Operators' policies do.
fn check_policies(live: &Image, new: &Queue) -> Result<(), Refusal> {
    let Some(policies) = live.vhosts.get(&new.vhost).map(|vhost| Matcher::new(vhost)) else {
        return Ok(());
    };
    let arguments = policies.queue_arguments(new);
    let mut dropping = DROPPING_ARGUMENTS.into_iter();
    let dropping = dropping.find(|name| arguments.contains_key(*name));
    match dropping.zip(policies.held_by_queue(new).operator) {
        None => Ok(()),
        Some((argument, policy)) => Err(Refusal::InvalidArgument(format!(
            "the operator policy '{}' would give queue '{}' {argument}, which drops messages; choose a name that it does not match",
            policy.name, new.name
        ))),
    }
}
