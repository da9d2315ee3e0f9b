//! Joins the brokers' reports into the figures of the cluster. Pure.

use std::collections::{BTreeMap, HashMap};

use api::admin::{
    ByVhost, DeadLetterCount, ExchangeFigures, Figures, GroupFigures, QueueFigures, TopicFigures,
};
use machine::metadata::image::{Image, QueueKind};
use model::{BrokerId, TopicId};

use crate::report::{Reading, Report};

pub(crate) fn figures(
    image: &Image,
    reports: BTreeMap<BrokerId, Report>,
    unanswered: Vec<i32>,
    taken_ms: i64,
) -> Figures {
    let readings: Vec<_> = reports.values().map(|report| &*report.reading).collect();
    Figures {
        taken_ms,
        unanswered,
        brokers: reports
            .iter()
            .map(|(id, report)| (id.0, report.reading.broker.clone()))
            .collect(),
        topics: topics(image, &readings),
        queues: queues(image, &readings),
        exchanges: exchanges(image, &readings),
        groups: groups(reports),
    }
}

/// Gives each empty dead-letter topic a count of 0. Returns the others, whose coordinators have to count them.
pub(crate) fn dead_letter_topics(image: &Image, figures: &mut Figures) -> Vec<String> {
    let mut uncounted = Vec::new();
    for name in image
        .topic_names
        .keys()
        .filter(|name| broker_dead_letters::has_dead_letters(image, name))
    {
        match figures.topics.get_mut(&**name) {
            Some(topic) if topic.records == 0 => {
                topic.dead_letters = Some(DeadLetterCount::default())
            }
            Some(_) => uncounted.push(name.to_string()),
            None => {}
        }
    }
    uncounted
}

/// Leaves out a topic unless each of its partitions is reported.
fn topics(image: &Image, readings: &[&Reading]) -> BTreeMap<String, TopicFigures> {
    let mut sums: HashMap<TopicId, (usize, TopicFigures)> =
        HashMap::with_capacity(image.topics.len());
    for row in readings.iter().flat_map(|reading| &reading.topics) {
        let zero = || {
            (
                0,
                TopicFigures {
                    rate_in: Some(0.0),
                    ..TopicFigures::default()
                },
            )
        };
        let (led, sum) = sums.entry(row.id).or_insert_with(zero);
        *led += row.led;
        sum.records += row.records;
        sum.bytes += row.bytes;
        sum.rate_in = add(sum.rate_in, row.rate_in);
    }
    let whole = image.topics.values().filter_map(|topic| {
        let (led, sum) = sums.remove(&topic.id)?;
        (led == topic.partitions.len()).then(|| (topic.name.to_string(), sum))
    });
    whole.collect()
}

fn queues(image: &Image, readings: &[&Reading]) -> ByVhost<QueueFigures> {
    let mut vhosts: BTreeMap<&str, Vec<(String, QueueFigures)>> = BTreeMap::new();
    for row in readings.iter().flat_map(|reading| &reading.queues) {
        let queue = image
            .vhosts
            .get(&row.vhost)
            .and_then(|vhost| vhost.queues.get(&row.name));
        let is_host = queue.is_some_and(|queue| match queue.kind {
            QueueKind::Classic { home } => home.0 == row.figures.broker,
            QueueKind::Quorum { .. } => true,
            QueueKind::Stream { .. } => false,
        });
        if is_host {
            vhosts
                .entry(&row.vhost)
                .or_default()
                .push((row.name.to_string(), row.figures.clone()));
        }
    }
    vhosts
        .into_iter()
        .map(|(vhost, queues)| (vhost.to_owned(), queues.into_iter().collect()))
        .collect()
}

fn exchanges(image: &Image, readings: &[&Reading]) -> ByVhost<ExchangeFigures> {
    let queues = image
        .vhosts
        .values()
        .flat_map(|vhost| vhost.queues.values());
    let names: HashMap<u64, &str> = queues.map(|queue| (queue.id, &*queue.name)).collect();
    let mut vhosts = ByVhost::new();
    for row in readings.iter().flat_map(|reading| &reading.exchanges) {
        if !image
            .vhosts
            .get(&row.vhost)
            .is_some_and(|vhost| vhost.exchanges.contains_key(&row.name))
        {
            continue;
        }
        let zero = || ExchangeFigures {
            rate_in: Some(0.0),
            unroutable_rate: Some(0.0),
            queues: BTreeMap::new(),
        };
        let sum = vhosts
            .entry(row.vhost.to_string())
            .or_default()
            .entry(row.name.to_string())
            .or_insert_with(zero);
        sum.rate_in = add(sum.rate_in, row.rate_in);
        sum.unroutable_rate = add(sum.unroutable_rate, row.unroutable_rate);
        for (id, rate) in &row.queues {
            if let Some(name) = names.get(id) {
                *sum.queues.entry((*name).to_owned()).or_default() += rate;
            }
        }
    }
    vhosts
}

fn groups(reports: BTreeMap<BrokerId, Report>) -> BTreeMap<String, GroupFigures> {
    let parked: HashMap<_, _> = reports
        .values()
        .flat_map(|report| report.parked_keys.iter().cloned())
        .collect();
    let mut groups = BTreeMap::new();
    for (coordinator, report) in reports {
        for row in report.groups {
            let figures = GroupFigures {
                parked_keys: parked.get(row.summary.id.as_str()).copied().unwrap_or(0),
                summary: row.summary,
                coordinator: coordinator.0,
                is_lag_known: row.is_lag_known,
                topics: row.topics.into_iter().collect(),
                lag_trend: row.lag_trend,
            };
            groups.insert(figures.summary.id.clone(), figures);
        }
    }
    groups
}

fn add(sum: Option<f64>, rate: Option<f64>) -> Option<f64> {
    Some(sum? + rate?)
}
