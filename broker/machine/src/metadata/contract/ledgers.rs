//! The queue that holds a consumer's ledger, and the topics that come and go with that queue.

use std::sync::Arc;

use model::{BrokerId, TopicId};
use uuid::Uuid;

use super::super::command::{Assignment, Refusal};
use super::super::image::{ConfigResource, Image, Queue, QueueKind};
use super::super::topology::{self, SHARD_REPLICAS_MAX, locator};
use super::super::{config, topic};
use super::Consumer;
use crate::ledger::{Delivery, Terms};
use crate::placement::zones;
use crate::value::{Table, Value};

/// First halves of the ids of these topics. No random id has them: their version is 8.
const JOURNAL_IDS: u64 = 0x6c65_6467_6572_8001;
const INBOX_IDS: u64 = 0x6c65_6467_6572_8002;

pub fn journal_id(queue_id: u64) -> TopicId {
    TopicId(Uuid::from_u64_pair(JOURNAL_IDS, queue_id))
}

pub fn inbox_id(queue_id: u64) -> TopicId {
    TopicId(Uuid::from_u64_pair(INBOX_IDS, queue_id))
}

/// Whether the topic is a journal or an inbox.
pub fn is_topic(id: TopicId) -> bool {
    matches!(id.0.as_u64_pair().0, JOURNAL_IDS | INBOX_IDS)
}

pub fn is_inbox(id: TopicId) -> bool {
    id.0.as_u64_pair().0 == INBOX_IDS
}

/// The configs of a journal or an inbox are the ledger's, except those that place and throttle replicas.
pub(in crate::metadata) fn protect_configs(
    image: &Image,
    resource: &ConfigResource,
    changes: &[(String, Option<String>)],
) -> Result<(), Refusal> {
    let ConfigResource::Topic(name) = resource else {
        return Ok(());
    };
    if !image.topic_names.get(name).is_some_and(|id| is_topic(*id)) {
        return Ok(());
    }
    let present = |key: &str| {
        image
            .configs
            .get(resource)
            .and_then(|configs| configs.get(key))
            .map(|value| &**value)
    };
    let is_free = |key: &str| key.ends_with(".replicas") || key.starts_with(zones::PREFIX);
    match changes
        .iter()
        .find(|(key, value)| !is_free(key) && present(key) != value.as_deref())
    {
        None => Ok(()),
        Some((key, _)) => Err(Refusal::InvalidTopicName(format!(
            "Topic '{name}' belongs to a ledger, which sets its {key}."
        ))),
    }
}

pub(in crate::metadata) fn topics_of(image: &Image, queue: &Queue) -> Vec<TopicId> {
    [journal_id(queue.id), inbox_id(queue.id)]
        .into_iter()
        .filter(|id| image.topics.contains_key(id))
        .collect()
}

/// Refuses to delete or to repartition a journal or an inbox.
pub(in crate::metadata) fn protect(image: &Image, id: TopicId) -> Result<(), Refusal> {
    match image.topics.get(&id).filter(|_| is_topic(id)) {
        None => Ok(()),
        Some(topic) => Err(Refusal::InvalidTopicName(format!(
            "Topic '{}' belongs to a ledger: its partitions are fixed, and it is deleted with the consumer's .refused queue.",
            topic.name
        ))),
    }
}

pub(in crate::metadata) fn check_deletion(queue: &Queue) -> Result<(), Refusal> {
    match Terms::of(queue).filter(|terms| terms.is_in_force) {
        None => Ok(()),
        Some(terms) => Err(Refusal::InUse(format!(
            "queue '{}' holds the ledger of {}; remove that consumer from its contract first",
            queue.name, terms.consumer
        ))),
    }
}

/// The place of a new queue that a consumer reads: an acknowledgement and its receipt are one entry of one shard.
pub(in crate::metadata) fn shard_for(
    image: &Image,
    queue: &Queue,
    is_quorum: bool,
) -> Result<Option<QueueKind>, Refusal> {
    if image.level.0 >= 9 && queue.arguments.contains_key(Terms::ARGUMENT) {
        return Err(Refusal::InvalidArgument(format!(
            "only a contract sets the argument '{}'",
            Terms::ARGUMENT
        )));
    }
    let vhost = image.vhosts.get(&queue.vhost);
    let Some((_, id)) = vhost.and_then(|vhost| vhost.contracts.consumers.get(&*queue.name)) else {
        return Ok(None);
    };
    if !is_quorum {
        return Err(not_quorum(id, &queue.name));
    }
    Ok(find(image, &queue.vhost, &Consumer::refused_queue(id)).map(|holder| holder.kind))
}

/// Creates the consumer's ledger, or gives an existing one its new terms.
pub(super) fn open(image: &mut Image, vhost: &str, consumer: &Consumer) -> Result<(), Refusal> {
    let id = consumer.id();
    let read = consumer
        .queue
        .as_ref()
        .and_then(|name| find(image, vhost, name));
    if let Some(read) = read
        .as_ref()
        .filter(|read| !matches!(read.kind, QueueKind::Quorum { .. }))
    {
        return Err(not_quorum(&id, &read.name));
    }
    let present = find(image, vhost, &Consumer::refused_queue(&id));
    let holder = match &present {
        Some(present) => Queue::clone(present),
        None => new_queue(image, vhost, &id, read.as_deref())?,
    };
    let before = Terms::of(&holder);
    let terms = Terms {
        queue_id: holder.id,
        revision: before.as_ref().map_or(0, |before| before.revision),
        is_in_force: true,
        consumer: id.clone(),
        result_version: consumer.result_version,
        delivery: delivery(image, consumer, before.as_ref())?,
        is_external: consumer.external,
        refuses_renamed: consumer.refuse_renamed,
        accepts: consumer.accepts.clone(),
        keep_ms: consumer.keep_ms,
        receipts_max: consumer.receipts_max,
    };
    let fixed = |terms: &Terms| {
        (
            terms.delivery.clone(),
            terms.is_external,
            terms.refuses_renamed,
        )
    };
    let is_apart = read.is_some_and(|read| read.kind != holder.kind);
    if present.is_none() {
        create_topics(image, consumer, &terms)?;
    } else if is_apart
        || before
            .as_ref()
            .is_none_or(|before| fixed(before) != fixed(&terms))
    {
        return Err(Refusal::Inequivalent(format!(
            "queue '{}' exists and does not fit {id}: only accepts, reads, keep and maxReceipts can change; raise resultVersion",
            holder.name
        )));
    }
    if before.as_ref() != Some(&terms) {
        set_retention(image, &holder, consumer.keep_ms)?;
        store(image, holder, terms);
    }
    Ok(())
}

pub(super) fn suspend(image: &mut Image, vhost: &str, consumer: &Consumer) {
    if let Some(holder) = find(image, vhost, &Consumer::refused_queue(&consumer.id()))
        && let Some(terms) = Terms::of(&holder)
    {
        store(
            image,
            Queue::clone(&holder),
            Terms {
                is_in_force: false,
                ..terms
            },
        );
    }
}

fn store(image: &mut Image, holder: Queue, terms: Terms) {
    let arguments = Table::from([
        (
            "x-queue-type".to_owned(),
            Value::String("quorum".to_owned()),
        ),
        // Without any limit a returned message would go to the back.
        ("x-delivery-limit".to_owned(), Value::Int(i32::MAX.into())),
        Terms {
            revision: image.revision(),
            ..terms
        }
        .argument(),
    ]);
    topology::replace_queue(
        image,
        Queue {
            arguments: arguments.into(),
            ..holder
        },
    );
}

fn new_queue(
    image: &mut Image,
    vhost: &str,
    id: &str,
    beside: Option<&Queue>,
) -> Result<Queue, Refusal> {
    let mut queue = Queue {
        vhost: vhost.into(),
        name: Consumer::refused_queue(id).into(),
        id: image.next_queue_id,
        kind: QueueKind::Classic { home: BrokerId(0) },
        durable: true,
        auto_delete: false,
        exclusive: None,
        arguments: Arc::default(),
        overrides: None,
        moving_to: None,
        converting_to: None,
        move_attempt: 0,
    };
    queue.kind = match beside {
        Some(beside) => beside.kind,
        None => locator::locate(image, &queue, true)?,
    };
    image.next_queue_id += 1;
    Ok(queue)
}

fn delivery(
    image: &Image,
    consumer: &Consumer,
    before: Option<&Terms>,
) -> Result<Delivery, Refusal> {
    let Some(group) = &consumer.group else {
        return Ok(consumer
            .queue
            .clone()
            .map_or(Delivery::Http, Delivery::Queue));
    };
    let partitions = match before.map(|before| &before.delivery) {
        Some(Delivery::Inbox { partitions, .. }) => *partitions,
        _ => {
            let source = image
                .topic_names
                .get(group.from.as_str())
                .and_then(|id| image.topics.get(id));
            let source = source
                .filter(|source| !source.internal)
                .ok_or(Refusal::UnknownTopic)?;
            source.partitions.len() as u32
        }
    };
    Ok(Delivery::Inbox {
        group: group.id.clone(),
        from: group.from.clone(),
        inbox: group.inbox.clone(),
        partitions,
    })
}

fn create_topics(image: &mut Image, consumer: &Consumer, terms: &Terms) -> Result<(), Refusal> {
    let mut topics = vec![(consumer.journal_topic(), journal_id(terms.queue_id), 1)];
    if let Delivery::Inbox {
        inbox, partitions, ..
    } = &terms.delivery
    {
        topics.push((inbox.clone(), inbox_id(terms.queue_id), *partitions));
    }
    // The shard forgets a record when the topic has confirmed it, so the topic syncs as the shard does.
    let configs = [
        ("cleanup.policy", "delete"),
        ("flush.messages", "1"),
        ("max.message.bytes", "2147483647"),
        ("message.timestamp.type", "CreateTime"),
        ("message.timestamp.before.max.ms", "9223372036854775807"),
        ("message.timestamp.after.max.ms", "9223372036854775807"),
        ("retention.bytes", "-1"),
        ("retention.ms", "-1"),
        ("segment.bytes", "268435456"),
        ("unclean.leader.election.enable", "false"),
    ];
    for (name, id, partitions) in topics {
        let assignment = Assignment::Spread {
            partitions: partitions.cast_signed(),
            replication_factor: image.brokers.len().clamp(1, SHARD_REPLICAS_MAX) as i16,
        };
        let configs = configs.map(|(key, value)| (key.to_owned(), value.to_owned()));
        topic::create(image, &name, id, assignment, configs.into())?;
        if let Some(topic) = image.topics.get_mut(&id) {
            Arc::make_mut(topic).internal = true;
        }
    }
    Ok(())
}

/// The journal is kept as long as the receipts. The ledger itself trims the inbox, because retention could take unread events.
fn set_retention(image: &mut Image, holder: &Queue, keep_ms: i64) -> Result<(), Refusal> {
    let journal = image
        .topics
        .get(&journal_id(holder.id))
        .ok_or(Refusal::UnknownTopic)?;
    let change = ("retention.ms".to_owned(), Some(keep_ms.to_string()));
    config::set(
        image,
        ConfigResource::Topic(journal.name.clone()),
        vec![change],
    )
    .map(drop)
}

fn find(image: &Image, vhost: &str, name: &str) -> Option<Arc<Queue>> {
    image.vhosts.get(vhost)?.queues.get(name).cloned()
}

fn not_quorum(id: &str, queue: &str) -> Refusal {
    Refusal::InvalidArgument(format!(
        "{id} reads queue '{queue}' with a ledger, which needs a quorum queue; declare it with x-queue-type=quorum"
    ))
}
