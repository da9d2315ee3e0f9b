//! The answers that need the object store or its manifest.

use std::collections::HashMap;
use std::time::Duration;

use broker_partition::tier::Precision;
use broker_partition::{Handle, Pool, TimedOffset};
use futures::stream::{FuturesUnordered, StreamExt};
use kafka_wire::ErrorCode;
use kafka_wire::messages::list_offsets::Request;
use machine::metadata::tier::Tier;
use model::{Epoch, Offset, TopicPartition};
use tokio::time::{Instant, timeout_at};
use uuid::Uuid;

use super::{Found, is_by_time};
use crate::{Front, error_code, replicas};

/// A request waits this long for the store, unless it names a shorter time. Clients give up after 30 seconds by default.
const TIMEOUT_MAX: Duration = Duration::from_secs(25);
/// Partitions of one request that are searched at a time.
const SEARCHES_MAX: usize = 16;

/// The results of a request's searches by time in tiered partitions, each with its timestamp.
#[derive(Default)]
pub(super) struct Searched(HashMap<TopicPartition, (i64, Found)>);

impl Searched {
    pub(super) async fn of(request: &Request, front: &Front) -> Self {
        let asked = u64::try_from(request.timeout_ms).ok().filter(|ms| *ms > 0);
        let patience = asked.map_or(TIMEOUT_MAX, Duration::from_millis);
        let deadline = Instant::now() + patience.min(TIMEOUT_MAX);
        let (mut searched, mut searches) = (HashMap::new(), FuturesUnordered::new());
        for (replica, timestamp) in wanted(request, front).into_values() {
            if searches.len() >= SEARCHES_MAX {
                searched.extend(searches.next().await);
            }
            searches.push(search(replica, timestamp, front.roster.readers(), deadline));
        }
        while let Some((partition, found)) = searches.next().await {
            searched.insert(partition, found);
        }
        Self(searched)
    }

    pub(super) fn get(&self, replica: &Handle, timestamp: i64) -> Option<Found> {
        let (searched, found) = self.0.get(&replica.partition())?;
        (*searched == timestamp).then_some(*found)
    }
}

/// The last offset that the store has.
pub(super) fn last(tier: Tier) -> Option<TimedOffset> {
    let manifest = tier.manifest?;
    Some(TimedOffset {
        offset: Offset(manifest.end - 1),
        timestamp: -1,
        epoch: i32::try_from(manifest.epoch).map_or(Epoch::UNKNOWN, Epoch),
    })
}

/// One search for each tiered partition that is led here.
fn wanted(request: &Request, front: &Front) -> HashMap<TopicPartition, (Handle, i64)> {
    let (image, mut wanted) = (front.metadata.image(), HashMap::new());
    if image.archive.tiers.is_empty() {
        return wanted;
    }
    for topic in &request.topics {
        for asked in topic.partitions.iter().filter(|asked| is_by_time(asked)) {
            let index = asked.partition_index;
            if let Ok(replica) = replicas::find(front, &image, &topic.name, Uuid::nil(), index)
                && replica.tier().is_some()
                && replicas::leading(&replica, asked.current_leader_epoch).is_ok()
            {
                wanted.insert(replica.partition(), (replica, asked.timestamp));
            }
        }
    }
    wanted
}

async fn search(
    replica: Handle,
    timestamp: i64,
    readers: &Pool,
    deadline: Instant,
) -> (TopicPartition, (i64, Found)) {
    let searching = async {
        match timestamp >= 0 {
            true => {
                replica
                    .search_time(timestamp, Precision::Record, readers)
                    .await
            }
            false => replica.search_newest(readers).await,
        }
    };
    let found = match timeout_at(deadline, searching).await {
        Ok(found) => found.map_err(|error| error_code::read(&error)),
        Err(_) => Err(ErrorCode::RequestTimedOut),
    };
    (replica.partition(), (timestamp, found))
}
