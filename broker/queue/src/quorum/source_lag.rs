//! How much of its topic has not come into a queue yet. The queue holds a window only, so its depth says nothing of
//! that. Measured by the leader of the shard, soon after anything has happened that may change it.
//!
//! A full queue does not read its topic, so this measurement is also what notices that the topic has overtaken it.

use std::sync::Arc;
use std::time::Duration;

use broker_partition::leaders::{Ends, Leaders};
use broker_runtime::clock::{sleep, timeout};
use futures::future::{select_all, try_join_all};
use futures::{FutureExt, TryFutureExt};
use model::TopicPartition;
use tokio::sync::watch;

use super::feeder;
use super::skips::Skips;
use super::source::{Fed, Fill};
use crate::links::Links;
use crate::metrics::{Labels, Metrics};
use crate::protocol::QueueId;

/// Between two measurements, at least.
const REST: Duration = Duration::from_secs(1);
/// And at most: nobody says when retention has moved the start of a partition.
const REST_MAX: Duration = Duration::from_secs(10);
/// While a partition has no leader for longer, the lag is not known.
const PATIENCE: Duration = Duration::from_secs(5);

/// The series of a queue, which goes with who measures it.
struct Series {
    metrics: Metrics,
    labels: Labels,
}

impl Drop for Series {
    fn drop(&mut self) {
        self.metrics.set_source_lag(&self.labels, None);
    }
}

/// Keeps the gauge of a queue up to date for as long as it is polled. Ends at once for a queue that is fed from
/// nothing but what it has retained.
pub(super) async fn watch(
    id: QueueId,
    mut fills: watch::Receiver<Fed>,
    links: Arc<Links>,
    metrics: Metrics,
    skips: Arc<Skips>,
) -> Option<()> {
    let mut images = links.images()?;
    let queue = fills.borrow().queues.get(&id)?.queue.clone();
    if !feeder::is_fed(&queue) {
        return None;
    }
    links.streams_started().await;
    let leaders = links.streams()?.leaders();
    let labels = Labels::of(&queue);
    let series = Series { metrics, labels };
    loop {
        skips.export();
        let fill = fills.borrow_and_update().queues.get(&id)?.clone();
        let source = feeder::source(&images.borrow_and_update(), &queue);
        let places = source.into_iter().flat_map(|(topic, partitions)| {
            (0..partitions).map(move |partition| TopicPartition { topic, partition })
        });
        let ends = places.map(|place| leaders.ends(place).map_ok(move |ends| (place, ends)));
        // A topic that is gone has nothing more to give.
        let ends = timeout(PATIENCE, try_join_all(ends).map(Result::unwrap_or_default));
        let ends = ends.await.ok();
        let records = ends.as_ref().and_then(|ends| lag(&fill, ends));
        series.metrics.set_source_lag(&series.labels, records);
        for (place, ends) in ends.iter().flatten() {
            let cursor = fill.source.cursors.get(&place.partition);
            if let Some(cursor) = cursor.filter(|_| fill.source.topic == place.topic)
                && *cursor < ends.start.0
            {
                skips.deleted(*place, *cursor, ends.start).await;
            }
        }
        sleep(REST).await;
        tokio::select! {
            biased;
            changed = fills.changed() => changed.ok()?,
            changed = images.changed() => changed.ok()?,
            () = moved(leaders, ends.as_deref().unwrap_or_default()) => {}
            () = sleep(REST_MAX) => {}
        }
    }
}

/// In offsets. `None` before the queue knows where it begins.
fn lag(fill: &Fill, ends: &[(TopicPartition, Ends)]) -> Option<i64> {
    let source = &fill.source;
    let of_partition = |(place, ends): &(TopicPartition, Ends)| {
        let cursor = source.cursors.get(&place.partition).copied();
        // All of a partition that was added is new, and so is a topic that was made anew.
        let cursor = cursor.filter(|_| source.topic == place.topic).unwrap_or(0);
        (ends.end.0 - cursor.max(ends.start.0)).max(0)
    };
    (!source.cursors.is_empty()).then(|| ends.iter().map(of_partition).sum())
}

async fn moved(leaders: &Leaders, ends: &[(TopicPartition, Ends)]) {
    if ends.is_empty() {
        return std::future::pending().await;
    }
    let each = ends.iter();
    select_all(each.map(|(place, ends)| leaders.moved(*place, ends.end).boxed())).await;
}
