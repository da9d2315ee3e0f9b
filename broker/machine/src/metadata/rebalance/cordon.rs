//! Cordons: brokers that get no new replicas and that the controller empties.

use std::collections::BTreeSet;

use model::BrokerId;

use super::{moves, schedule};
use crate::metadata::command::Refusal;
use crate::metadata::image::{Image, QueueKind};
use crate::metadata::{broker, partition, topology};
use crate::placement::holdings::{Holdings, movable_queues, move_queue};
use crate::placement::zones::Rules;
use crate::placement::{SHARD_MEMBERS_MIN, factor_of};

/// Obstacles that a refusal names.
const NAMES_MAX: usize = 10;

struct Obstacle {
    subject: String,
    why: String,
}

/// Cordons all of `brokers` or none.
pub(super) fn cordon(image: &mut Image, brokers: &[BrokerId]) -> Result<(), Refusal> {
    let mut after = image.clone();
    after.cordoned.extend(brokers.iter().copied());
    let found = obstacles(&after);
    // An obstacle that exists already, such as a topic on an unregistered broker, is not caused by this cordon.
    let known = obstacles(image).into_iter();
    let known: BTreeSet<String> = known.map(|obstacle| obstacle.subject).collect();
    let mut new = found.iter().filter(|o| !known.contains(&o.subject));
    let named: Vec<String> = (new.by_ref().take(NAMES_MAX))
        .map(|Obstacle { subject, why }| format!("{subject} {why}"))
        .collect();
    if named.is_empty() {
        *image = after;
        return Ok(());
    }
    let more = match new.count() {
        0 => String::new(),
        more => format!("; and {more} more"),
    };
    Err(Refusal::Inequivalent(format!(
        "{} brokers would remain: {}{more}",
        after.accepting().count(),
        named.join("; ")
    )))
}

pub(super) fn uncordon(image: &mut Image, id: BrokerId, now_ms: i64) -> Result<(), Refusal> {
    if image.cordoned.remove(&id).is_none() || !image.brokers.contains_key(&id) {
        return Ok(());
    }
    let leaving = partition::all(image, |p| p.removing.contains(&id));
    moves::cancel(image, leaving);
    let leaving = movable_queues(image).filter(|(q, home)| *home == id && q.moving_to.is_some());
    let cancels: Vec<_> = leaving.map(|(queue, _)| move_queue(queue, None)).collect();
    for cancel in cancels {
        topology::carry_out(image, cancel)?;
    }
    schedule::broker_added(image, now_ms);
    Ok(())
}

pub(super) fn remove(image: &mut Image, id: BrokerId) -> Result<(), Refusal> {
    let held = Holdings::of(image, id);
    if !held.is_empty() {
        return Err(Refusal::InUse(format!(
            "broker {id} still holds {} partitions, {} shards and {} durable classic queues; cordon it and wait until they have moved",
            held.partitions, held.shards, held.queues
        )));
    }
    match image.brokers.get(&id) {
        Some(registered) if !registered.fenced => {
            return Err(Refusal::InUse(format!(
                "broker {id} still runs; stop it first"
            )));
        }
        Some(_) => drop(broker::unregister(image, id)?),
        None => {}
    }
    image.cordoned.remove(&id);
    image.departed.remove(&id);
    Ok(())
}

/// The topics and queues that do not fit on the uncordoned brokers, each with the reason.
fn obstacles(image: &Image) -> Vec<Obstacle> {
    let left = image.accepting().count();
    if left == 0 {
        let why = "needs at least one broker".to_owned();
        let subject = "the cluster".to_owned();
        return vec![Obstacle { subject, why }];
    }
    let mut found = Vec::new();
    let topics = image.topic_names.values();
    for topic in topics.filter_map(|id| image.topics.get(id)) {
        let factors = topic.partitions.iter().map(|p| factor_of(image, topic, p));
        let rules = Rules::of(image, &topic.name);
        if let Err(why) = rules.check(image, factors.max().unwrap_or(1)) {
            let subject = format!("topic {}", topic.name);
            found.push(Obstacle { subject, why });
        }
    }
    for queue in image.vhosts.values().flat_map(|v| v.queues.values()) {
        let QueueKind::Quorum { shard } = queue.kind else {
            continue;
        };
        let members = image.shards.get(&shard).map_or(0, |s| s.target().len());
        let needed = members.min(SHARD_MEMBERS_MIN);
        if left < needed {
            let subject = format!("quorum queue {} in vhost {}", queue.name, queue.vhost);
            let why = format!("needs {needed} brokers");
            found.push(Obstacle { subject, why });
        }
    }
    found
}
