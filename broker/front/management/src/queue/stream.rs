//! What is in streams. No broker hosts one: the leaders of its partitions know how long it is, and each broker who
//! consumes from it there.

use std::collections::HashMap;
use std::sync::Arc;

use broker_queue::Stats;
use futures::StreamExt as _;
use futures::stream::iter;
use machine::metadata::image::{Queue, QueueKind};

use super::super::{Api, consumer};

/// Streams whose leaders are asked at once.
const ASKED_MAX: usize = 64;

pub(super) fn is_one(queue: &Queue) -> bool {
    matches!(queue.kind, QueueKind::Stream { .. })
}

/// By the id of the queue; without those whose leaders do not answer in time.
pub(super) async fn stats(api: &Api, streams: Vec<Arc<Queue>>) -> HashMap<u64, Stats> {
    if streams.is_empty() {
        return HashMap::new();
    }
    let asked = streams.into_iter().map(|queue| async move {
        let stats = super::stats(api, &queue).await;
        (queue, stats)
    });
    let asked = iter(asked).buffer_unordered(ASKED_MAX).collect::<Vec<_>>();
    let (answers, connections) = tokio::join!(asked, api.front.tracking.list());
    let mut consumers: HashMap<(&str, &str), u32> = HashMap::new();
    for (connection, _, consumer) in consumer::attached(&connections) {
        let queue = (&*connection.vhost, &*consumer.queue);
        *consumers.entry(queue).or_default() += 1;
    }
    let stats = answers.iter().filter_map(|(queue, stats)| {
        let consumers = consumers.get(&(&*queue.vhost, &*queue.name));
        let consumers = consumers.copied().unwrap_or(0);
        let stats = stats.map(|stats| Stats { consumers, ..stats });
        Some((queue.id, stats?))
    });
    stats.collect()
}
