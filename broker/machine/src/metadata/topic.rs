//! Creating, growing and deleting topics, by the rules of Kafka's controller; the texts are its own.

use std::{ops::Bound, sync::Arc};

use imbl::Vector;
use model::{BrokerId, TopicId};

use super::command::{Assignment, Refusal, Reply};
use super::image::{ConfigResource, Image, Topic};
use super::{config, partition, rebalance, topology};
use crate::placement::{self, zones::Rules};

/// Kafka's own limit; file names are made of topic names.
const NAME_LEN_MAX: usize = 249;

/// Partitions that one command may create, as Kafka's controller has it: every broker holds them all in
/// memory, and a number is quickly written. Kafka has it of all commands of one request together: whoever
/// takes requests has to add up.
pub const NEW_PARTITIONS_MAX: usize = 10_000;

pub(super) fn create(
    image: &mut Image,
    name: &str,
    id: TopicId,
    assignment: Assignment,
    configs: Vec<(String, String)>,
) -> Result<Reply, Refusal> {
    check_name(name)?;
    if let Some(present) = image.topic_names.get(name) {
        // The same command again, sent by one that did not hear the answer.
        if *present == id {
            return Ok(Reply::TopicCreated { id });
        }
        return Err(Refusal::TopicExists(name.to_owned()));
    }
    if let Some(other) = colliding(image, name) {
        return Err(Refusal::InvalidTopicName(format!(
            "Topic '{name}' collides with existing topic: {other}"
        )));
    }
    let rules = Rules::parse(configs.iter().map(|(key, value)| (&**key, &**value)));
    let assignment = match assignment {
        Assignment::Spread {
            partitions,
            replication_factor,
        } => {
            if partitions < 1 {
                return Err(Refusal::InvalidPartitions(
                    "Number of partitions was set to an invalid non-positive value.".to_owned(),
                ));
            }
            check_rules(
                image,
                name,
                &rules,
                replication_factor.unsigned_abs().into(),
            )?;
            place(image, partitions, replication_factor, &rules)?
        }
        Assignment::Manual(assignment) => {
            check_count(assignment.len())?;
            check_manual(image, &assignment)?;
            check_rules(image, name, &rules, assignment.first().map_or(0, Vec::len))?;
            assignment
        }
    };
    let name: Arc<str> = name.into();
    let partitions: Vector<_> = assignment
        .into_iter()
        .map(|replicas| Arc::new(partition::fresh(image, replicas)))
        .collect();
    let internal = is_internal_at(image, &name);
    image.topics.insert(
        id,
        Arc::new(Topic {
            due_up_to_ms: None,
            id,
            name: Arc::clone(&name),
            internal,
            partitions,
        }),
    );
    image.topic_names.insert(Arc::clone(&name), id);
    rebalance::placed(image);
    if !configs.is_empty() {
        let changes = configs
            .into_iter()
            .map(|(key, value)| (key, Some(value)))
            .collect();
        config::set(image, ConfigResource::Topic(name), changes)?;
    }
    Ok(Reply::TopicCreated { id })
}

/// The sessions of MQTT clients. Of level 10.
pub const MQTT_SESSIONS_TOPIC: &str = "__millrace_mqtt_sessions";
/// The retained messages of MQTT. Of level 10.
pub const MQTT_RETAINED_TOPIC: &str = "__millrace_mqtt_retained";

/// Whether a topic of that name is the cluster's own, there or not.
pub fn is_internal(name: &str) -> bool {
    matches!(
        name,
        "__consumer_offsets"
            | "__transaction_state"
            | "__share_group_state"
            | super::failure::STATE_TOPIC
            | MQTT_SESSIONS_TOPIC
            | MQTT_RETAINED_TOPIC
    )
}

/// As [`is_internal`], for a command. Brokers below level 10 do not know the topics of MQTT.
pub(super) fn is_internal_at(image: &Image, name: &str) -> bool {
    let is_of_mqtt = [MQTT_SESSIONS_TOPIC, MQTT_RETAINED_TOPIC].contains(&name);
    is_internal(name) && (!is_of_mqtt || image.level >= super::feature::Level(10))
}

/// Refuses to delete a topic that goes only with its queue.
pub(super) fn check_deletion(image: &Image, id: TopicId) -> Result<(), Refusal> {
    topology::retention::protect(image, id)?;
    super::contract::protect(image, id)
}

pub(super) fn delete(image: &mut Image, id: TopicId) -> Result<Reply, Refusal> {
    let topic = image.topics.remove(&id).ok_or(Refusal::UnknownTopic)?;
    image.topic_names.remove(&topic.name);
    image.rebalance.factors.remove(&id);
    image.links.mirrors.remove(&id);
    image
        .configs
        .remove(&ConfigResource::Topic(Arc::clone(&topic.name)));
    super::tier::topic_gone(&mut image.archive, &topic);
    topology::stream::topic_gone(image, id);
    Ok(Reply::Done)
}

pub(super) fn create_partitions(
    image: &mut Image,
    id: TopicId,
    count: i32,
    assignments: Vec<Vec<BrokerId>>,
) -> Result<Reply, Refusal> {
    let topic = image.topics.get(&id).ok_or(Refusal::UnknownTopic)?;
    let present = i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX);
    let first = topic.partitions.front();
    let factor = first.map_or(1, |p| placement::factor_of(image, topic, p));
    if count == present {
        return Err(Refusal::InvalidPartitions(format!(
            "Topic already has {present} partition(s)."
        )));
    }
    if count < present {
        return Err(Refusal::InvalidPartitions(format!(
            "The topic {} currently has {present} partition(s); {count} would not be an increase.",
            topic.name
        )));
    }
    let added = count - present;
    let assignments = if assignments.is_empty() {
        let rules = Rules::of(image, &topic.name);
        place(
            image,
            added,
            i16::try_from(factor).unwrap_or(i16::MAX),
            &rules,
        )?
    } else {
        if assignments.len() != usize::try_from(added).unwrap_or(0) {
            return Err(Refusal::InvalidReplicaAssignment(format!(
                "Attempted to add {added} additional partition(s), but only {} assignment(s) were specified.",
                assignments.len()
            )));
        }
        check_count(assignments.len())?;
        check_manual(image, &assignments)?;
        if assignments.iter().any(|replicas| replicas.len() != factor) {
            return Err(Refusal::InvalidReplicaAssignment(format!(
                "The manual partition assignment must have {factor} replica(s) as the other partitions have."
            )));
        }
        assignments
    };
    let fresh: Vec<_> = assignments
        .into_iter()
        .map(|replicas| Arc::new(partition::fresh(image, replicas)))
        .collect();
    if let Some(topic) = image.topics.get_mut(&id) {
        Arc::make_mut(topic).partitions.extend(fresh);
    }
    rebalance::placed(image);
    Ok(Reply::Done)
}

/// Refuses zone rules that cannot be kept.
pub(super) fn check_rules(
    image: &Image,
    name: &str,
    rules: &Rules,
    factor: usize,
) -> Result<(), Refusal> {
    if rules.is_empty() {
        return Ok(());
    }
    let refusal = |why| Refusal::InvalidConfig(format!("topic {name} {why}"));
    rules.check(image, factor).map_err(refusal)
}

fn place(
    image: &Image,
    partitions: i32,
    replication_factor: i16,
    rules: &Rules,
) -> Result<Vec<Vec<BrokerId>>, Refusal> {
    let Some(factor) = usize::try_from(replication_factor).ok().filter(|f| *f > 0) else {
        return Err(Refusal::InvalidReplicationFactor(
            "Replication factor must be larger than 0, or -1 to use the default value.".to_owned(),
        ));
    };
    let partitions = usize::try_from(partitions).unwrap_or(0);
    check_count(partitions)?;
    placement::spread_within(image, partitions, factor, rules).map_err(
        |placement::TooFewBrokers { active, registered }| {
            let reason = if active == 0 {
                "no broker is available to lead".to_owned()
            } else if !image.cordoned.is_empty() {
                format!("only {registered} broker(s) are registered and not cordoned")
            } else {
                format!("only {registered} broker(s) are registered")
            };
            Refusal::InvalidReplicationFactor(format!(
                "Unable to replicate the partition {factor} time(s): The target replication factor of {factor} cannot be reached because {reason}."
            ))
        },
    )
}

fn check_count(partitions: usize) -> Result<(), Refusal> {
    if partitions > NEW_PARTITIONS_MAX {
        return Err(Refusal::TooManyPartitions);
    }
    Ok(())
}

fn check_manual(image: &Image, assignment: &[Vec<BrokerId>]) -> Result<(), Refusal> {
    let refuse = |text: String| Err(Refusal::InvalidReplicaAssignment(text));
    let Some(first) = assignment.first() else {
        return refuse("The manual partition assignment is empty.".to_owned());
    };
    for replicas in assignment {
        check_replicas(image, replicas)?;
        check_not_cordoned(image, replicas)?;
        if replicas.len() != first.len() {
            return refuse(format!(
                "The manual partition assignment includes a partition with {} replica(s), but this is not consistent with previous partitions, which have {} replica(s).",
                replicas.len(),
                first.len()
            ));
        }
    }
    if !assignment
        .iter()
        .all(|replicas| replicas.iter().any(|id| image.is_active(*id)))
    {
        return refuse(
            "All brokers specified in the manual partition assignment for a partition are fenced or in controlled shutdown.".to_owned(),
        );
    }
    Ok(())
}

/// Whether a partition may have just these replicas.
pub(super) fn check_replicas(image: &Image, replicas: &[BrokerId]) -> Result<(), Refusal> {
    let refuse = |text: String| Err(Refusal::InvalidReplicaAssignment(text));
    if replicas.is_empty() {
        return refuse(
            "The manual partition assignment includes an empty replica list.".to_owned(),
        );
    }
    for (place, id) in replicas.iter().enumerate() {
        if !image.brokers.contains_key(id) {
            return refuse(format!(
                "The manual partition assignment includes broker {id}, but no such broker is registered."
            ));
        }
        if replicas.iter().take(place).any(|earlier| earlier == id) {
            return refuse(format!(
                "The manual partition assignment includes the broker {id} more than once."
            ));
        }
    }
    Ok(())
}

pub(super) fn check_not_cordoned(image: &Image, added: &[BrokerId]) -> Result<(), Refusal> {
    match added.iter().find(|id| image.cordoned.contains(*id)) {
        Some(id) => Err(Refusal::InvalidReplicaAssignment(format!(
            "The manual partition assignment includes broker {id}, which is cordoned."
        ))),
        None => Ok(()),
    }
}

/// Kafka's rules for topic names, and its texts.
pub fn check_name(name: &str) -> Result<(), Refusal> {
    let refuse = |text: String| Err(Refusal::InvalidTopicName(text));
    if name.is_empty() {
        return refuse("Topic name is invalid: the empty string is not allowed".to_owned());
    }
    if name == "." || name == ".." {
        return refuse(format!("Topic name is invalid: '{name}' is not allowed"));
    }
    if name.len() > NAME_LEN_MAX {
        return refuse(format!(
            "Topic name is invalid: the length of '{name}' is longer than the max allowed length {NAME_LEN_MAX}"
        ));
    }
    let legal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
    if !name.chars().all(legal) {
        return refuse(format!(
            "Topic name is invalid: '{name}' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'"
        ));
    }
    Ok(())
}

/// Metric names replace `.` by `_`, so two topics may not differ in these only.
pub(super) fn colliding<'a>(image: &'a Image, name: &str) -> Option<&'a Arc<str>> {
    let (before, last) = name.rsplit_once(['.', '_'])?;
    let names = &image.topic_names;
    let is_beginning = |text: &String| {
        let from = (Bound::Included(text.as_str()), Bound::Unbounded);
        let next = names.range::<_, str>(from).next();
        next.is_some_and(|(name, _)| name.starts_with(text.as_str()))
    };
    // Ways to write what comes before, as long as some topic begins so.
    let mut beginnings = vec![String::new()];
    for part in before.split(['.', '_']) {
        let written = beginnings
            .iter()
            .flat_map(|beginning| ['.', '_'].map(|sign| format!("{beginning}{part}{sign}")));
        beginnings = written.filter(is_beginning).collect();
    }
    beginnings.iter().find_map(|beginning| {
        let (other, _) = names.get_key_value(format!("{beginning}{last}").as_str())?;
        Some(other)
    })
}
