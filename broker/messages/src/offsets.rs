//! The start and the end of a topic's partitions, and the deletion of records from the start.

use std::collections::BTreeMap;
use std::time::Duration;

use api::admin::{ErrorBody, PartitionOffsets, Trim, TrimBefore, Trimmed};
use broker_config::effective::topic_settings;
use futures::future::{join_all, try_join_all};
use model::{Offset, TopicPartition};
use tokio::time::Instant;

use crate::{Browser, error, topic};

const ENDS_TIMEOUT: Duration = Duration::from_secs(2);
const PLAN_TIMEOUT: Duration = Duration::from_secs(5);
const DELETE_TIMEOUT: Duration = Duration::from_secs(20);

impl Browser {
    /// The end is the last stable offset.
    pub async fn offsets(&self, name: &str) -> Result<Vec<PartitionOffsets>, ErrorBody> {
        let topic = topic::find(&self.metadata.image(), name)?;
        let deadline = Instant::now() + ENDS_TIMEOUT;
        let asking = (0..).take(topic.partitions.len()).map(|partition| {
            let place = topic::place(&topic, partition);
            async move {
                let ends = self
                    .ask_leader(place, deadline, self.leaders.ends(place))
                    .await
                    .ok();
                PartitionOffsets {
                    partition,
                    start: ends.map(|ends| ends.start.0),
                    end: ends.map(|ends| ends.end.0),
                }
            }
        });
        Ok(join_all(asking).await)
    }

    /// Deletes nothing unless every partition has answered and has the offset. Needs level 9.
    pub async fn trim(&self, name: &str, trim: Trim) -> Result<Vec<Trimmed>, ErrorBody> {
        let image = self.metadata.image();
        let topic = topic::find_writable(&image, name)?;
        if !topic_settings(&self.config, &image, name).delete {
            return Err(error::invalid(
                "name",
                format!(
                    "the cleanup.policy of '{name}' lacks 'delete'; add it, or delete keys with tombstones"
                ),
            ));
        }
        let mut partitions = topic::select(topic.partitions.len(), trim.partition)?;
        let mut listed = BTreeMap::new();
        if let TrimBefore::Offsets(positions) = &trim.before {
            for position in positions {
                let partition = topic::check_partition(topic.partitions.len(), position.partition)?;
                listed.insert(partition, TrimBefore::Offset(position.offset));
            }
            partitions.retain(|partition| listed.contains_key(partition));
        }
        let planning = partitions.into_iter().map(|partition| {
            self.plan_trim(
                topic::place(&topic, partition),
                listed.get(&partition).unwrap_or(&trim.before),
            )
        });
        let plan = try_join_all(planning).await?;
        if trim.dry_run {
            return Ok(plan);
        }
        let deadline = Instant::now() + DELETE_TIMEOUT;
        let deleting = plan.into_iter().map(|planned| {
            let place = topic::place(&topic, planned.partition);
            async move {
                let deletion = self
                    .leaders
                    .delete_records(place, Offset(planned.new_start));
                match self.ask_leader(place, deadline, deletion).await {
                    Ok(Offset(new_start)) => Ok(Trimmed {
                        new_start,
                        ..planned
                    }),
                    Err(why) => Err(error::unavailable(format!(
                        "{why}; some records may be deleted already, so trim again"
                    ))),
                }
            }
        });
        join_all(deleting).await.into_iter().collect()
    }

    async fn plan_trim(
        &self,
        place: TopicPartition,
        before: &TrimBefore,
    ) -> Result<Trimmed, ErrorBody> {
        let deadline = Instant::now() + PLAN_TIMEOUT;
        let ends = self
            .ask_leader(place, deadline, self.leaders.ends(place))
            .await
            .map_err(error::unavailable)?;
        let (partition, old_start, end) = (place.partition, ends.start.0, ends.end.0);
        let before = match *before {
            TrimBefore::End => end,
            TrimBefore::Offsets(_) => old_start,
            TrimBefore::Offset(offset) if (0..=end).contains(&offset) => offset,
            TrimBefore::Offset(offset) => {
                return Err(error::invalid(
                    "before",
                    format!("partition {partition} has no offset {offset}: it ends at {end}"),
                ));
            }
            TrimBefore::TimeMs(time_ms) => {
                let found = self.leaders.offset_for_time(place, time_ms.max(0));
                self.ask_leader(place, deadline, found)
                    .await
                    .map_err(error::unavailable)?
                    .0
                    .min(end)
            }
        };
        Ok(Trimmed {
            partition,
            old_start,
            new_start: before.max(old_start),
            end,
        })
    }
}
