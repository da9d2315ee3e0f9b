//! The series of each kind of object: their names, keys and present values.

use api::admin::{BrokerFigures, Group, GroupPartition, HistoryOf};
use machine::metadata::image::{Image, QueueKind};

use crate::groups::lag_records;
use crate::key::Key;
use crate::report::{QueueRow, Reading, TopicRow};

/// The share of a topic's partitions that a broker leads. It shows whether the brokers' parts make the whole topic.
pub(crate) const LED_SHARE: &str = "led_share";

pub(crate) type Value = (Key, Option<f64>);

/// In the order of the values below.
pub(crate) fn names(of: &HistoryOf) -> &'static [&'static str] {
    match of {
        HistoryOf::Cluster => &["produce_rate", "publish_rate", "deliver_rate"],
        HistoryOf::Topic(_) => &["rate_in", "bytes", LED_SHARE],
        HistoryOf::Queue { .. } => &["ready", "unacked", "rate_in", "rate_out"],
        HistoryOf::Exchange { .. } => &["rate_in"],
        HistoryOf::Group(_) => &["lag_seconds", "lag_records"],
    }
}

pub(crate) fn topic_of_stream(of: &HistoryOf, image: &Image) -> Option<HistoryOf> {
    let HistoryOf::Queue { vhost, name } = of else {
        return None;
    };
    let queue = image
        .vhosts
        .get(vhost.as_str())?
        .queues
        .get(name.as_str())?;
    let QueueKind::Stream { topic, .. } = queue.kind else {
        return None;
    };
    Some(HistoryOf::Topic(image.topics.get(&topic)?.name.to_string()))
}

/// Of all objects. The partitions of groups come last, because a full store drops the last series.
pub(crate) fn of_all<'a>(
    image: &'a Image,
    reading: &'a Reading,
    groups: &'a [Group],
) -> impl Iterator<Item = Value> + 'a {
    let exchanges = image.vhosts.iter().flat_map(move |(vhost, within)| {
        within
            .exchanges
            .keys()
            .map(move |name| exchange(reading, vhost, name))
    });
    let partitions = groups.iter().filter(|of| of.partitions.len() > 1);
    let partitions =
        partitions.flat_map(|of| of.partitions.iter().map(move |one| partition(of, one)));
    (reading.queues.iter().flat_map(queue))
        .chain(groups.iter().flat_map(group))
        .chain(reading.topics.iter().flat_map(topic))
        .chain(exchanges)
        .chain(partitions)
}

/// `None` if this broker has no part of the object.
pub(crate) fn of_one(
    of: &HistoryOf,
    image: &Image,
    reading: &Reading,
    groups: &[Group],
) -> Option<Vec<Value>> {
    Some(match of {
        HistoryOf::Cluster => broker(&reading.broker).collect(),
        HistoryOf::Topic(name) => {
            let id = image.topic_names.get(name.as_str())?;
            topic(reading.topics.iter().find(|row| row.id == *id)?).collect()
        }
        HistoryOf::Queue { vhost, name } => queue(
            reading
                .queues
                .iter()
                .find(|row| *row.name == **name && *row.vhost == **vhost)?,
        )
        .collect(),
        HistoryOf::Exchange { vhost, name } => {
            image
                .vhosts
                .get(vhost.as_str())?
                .exchanges
                .get(name.as_str())?;
            vec![exchange(reading, vhost, name)]
        }
        HistoryOf::Group(id) => {
            group(groups.iter().find(|group| group.summary.id == *id)?).collect()
        }
    })
}

pub(crate) fn broker(of: &BrokerFigures) -> impl Iterator<Item = Value> {
    numbered(
        Key::of("broker"),
        [of.produce_rate, of.publish_rate, of.deliver_rate],
    )
}

/// The only partition of a group shares the group's series.
pub(crate) fn partition(group: &Group, of: &GroupPartition) -> Value {
    let key = match group.partitions.len() {
        1 => group_key(group),
        _ => Key::of((group_key(group), &of.topic, of.partition)),
    };
    (key, of.lag_seconds)
}

fn group_key(group: &Group) -> Key {
    Key::of(("group", &group.summary.id))
}

fn group(of: &Group) -> impl Iterator<Item = Value> {
    let records = lag_records(of).map(|records| records as f64);
    numbered(
        group_key(of),
        [records.and(of.summary.lag_seconds), records],
    )
}

fn topic(row: &TopicRow) -> impl Iterator<Item = Value> {
    let share = row.led as f64 / row.partitions as f64;
    numbered(
        Key::of(row.id),
        [row.rate_in, Some(row.bytes as f64), Some(share)],
    )
}

fn queue(row: &QueueRow) -> impl Iterator<Item = Value> {
    let of = &row.figures;
    let values = [
        Some(of.ready as f64),
        Some(of.unacked as f64),
        of.rate_in,
        of.rate_out,
    ];
    numbered(Key::of(("queue", &row.vhost, &row.name)), values)
}

fn exchange(reading: &Reading, vhost: &str, name: &str) -> Value {
    let rows = &reading.exchanges;
    let rate = match rows.binary_search_by(|row| (&*row.vhost, &*row.name).cmp(&(vhost, name))) {
        Ok(index) => rows[index].rate_in,
        Err(_) => reading.has_every_exchange.then_some(0.0),
    };
    (Key::of(("exchange", vhost, name)), rate)
}

fn numbered<const N: usize>(key: Key, values: [Option<f64>; N]) -> impl Iterator<Item = Value> {
    (0..).zip(values).map(move |(n, value)| (key.nth(n), value))
}
