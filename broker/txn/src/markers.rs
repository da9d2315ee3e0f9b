//! Writes the markers of a decided transaction to all its partitions, through elections and outages.

use std::collections::BTreeMap;
use std::time::Duration;

use broker_coordinator::{Coordinators, OFFSETS_TOPIC, Unavailable};
use broker_coordinator_machine::txn::Partition;
use broker_coordinator_machine::{self as group, Reply};
use broker_metadata as metadata;
use broker_partition::{Acks, Append, AppendError, Origin, Roster};
use broker_peer::Mesh;
use broker_runtime::clock;
use bytes::Bytes;
use futures::future::join_all;
use machine::metadata::image::Image;
use model::batch::txn::Marker;
use model::{BrokerId, TopicPartition};

use crate::config::APPEND_TIMEOUT;
use crate::frame::Request;

/// The pause before markers are sent again. It doubles up to the maximum.
const RETRY: Duration = Duration::from_millis(10);
const RETRY_MAX: Duration = Duration::from_millis(500);

/// The reason why a partition did not acknowledge a marker.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MarkerError {
    #[error("the partition does not exist")]
    UnknownPartition,
    #[error("this broker has no replica of the partition")]
    NoReplica,
    #[error(transparent)]
    Append(#[from] AppendError),
    #[error(transparent)]
    GroupUnavailable(#[from] Unavailable),
    #[error(transparent)]
    Group(#[from] group::Error),
}

/// Cheap to clone.
#[derive(Clone)]
pub struct Markers {
    metadata: metadata::Handle,
    roster: Roster,
    groups: Coordinators,
    mesh: Mesh,
}

impl Markers {
    pub(crate) fn new(
        metadata: metadata::Handle,
        roster: Roster,
        groups: Coordinators,
        mesh: Mesh,
    ) -> Self {
        Self {
            metadata,
            roster,
            groups,
            mesh,
        }
    }

    /// Appends the marker to a partition that this broker leads, and waits for the ISR.
    ///
    /// # Errors
    /// See [`MarkerError`]. After a timeout the marker may still be committed.
    pub async fn write(
        &self,
        marker: Marker,
        (topic, partition): &Partition,
    ) -> Result<(), MarkerError> {
        let (place, _) =
            find(&self.metadata.image(), topic, *partition).ok_or(MarkerError::UnknownPartition)?;
        if **topic == *OFFSETS_TOPIC {
            return match self.groups.write_marker(*partition, marker).await? {
                Reply::Marker(result) => Ok(result?),
                _ => Err(Unavailable::NotAvailable.into()),
            };
        }
        let replica = self.roster.get(place).ok_or(MarkerError::NoReplica)?;
        let append = Append {
            batches: marker.batch(clock::wall_ms()),
            acks: Acks::All,
            timeout: APPEND_TIMEOUT,
            origin: Origin::Marker(marker),
        };
        replica.append(append).await?;
        Ok(())
    }

    /// The reply to [`Request::Mark`].
    pub(crate) async fn write_here(&self, marker: Marker, partitions: &[Partition]) -> Bytes {
        let results = join_all(
            partitions
                .iter()
                .map(|partition| self.write(marker, partition)),
        )
        .await;
        let is_done = |result| match result {
            // The producer's next epoch has reached the partition, so this transaction has ended there.
            Ok(())
            | Err(
                MarkerError::Append(AppendError::InvalidProducerEpoch { .. })
                | MarkerError::Group(group::Error::InvalidProducerEpoch),
            ) => true,
            Err(error) => {
                tracing::debug!(?marker, %error, "a transaction marker was not written, and is sent again");
                false
            }
        };
        results
            .into_iter()
            .map(|result| u8::from(is_done(result)))
            .collect()
    }

    /// Returns when every partition has committed the marker, or is deleted.
    pub(crate) async fn write_everywhere(&self, marker: Marker, mut partitions: Vec<Partition>) {
        let mut pause = RETRY;
        loop {
            let mut by_leader: BTreeMap<Option<BrokerId>, Vec<Partition>> = BTreeMap::new();
            let mut image = self.metadata.image();
            if partitions
                .iter()
                .any(|(topic, partition)| find(&image, topic, *partition).is_none())
            {
                // A partition's leader can know a new topic before the coordinator does.
                while self.metadata.catch_up_together().await.is_err() {
                    tokio::time::sleep(RETRY_MAX).await;
                }
                image = self.metadata.image();
            }
            for partition in partitions {
                if let Some((_, leader)) = find(&image, &partition.0, partition.1) {
                    by_leader.entry(leader).or_default().push(partition);
                }
            }
            drop(image);
            let rounds = by_leader
                .into_iter()
                .map(|(leader, partitions)| self.send(leader, marker, partitions));
            partitions = join_all(rounds).await.concat();
            if partitions.is_empty() {
                return;
            }
            tokio::time::sleep(pause).await;
            if pause < RETRY_MAX && pause * 2 >= RETRY_MAX {
                tracing::warn!(
                    producer_id = marker.producer.id,
                    ?partitions,
                    "transaction markers are not written yet; retrying"
                );
            }
            pause = (pause * 2).min(RETRY_MAX);
        }
    }

    /// Returns the partitions that still need the marker.
    async fn send(
        &self,
        leader: Option<BrokerId>,
        marker: Marker,
        mut partitions: Vec<Partition>,
    ) -> Vec<Partition> {
        let done = match leader {
            None => Bytes::new(),
            Some(leader) if leader == self.metadata.this_broker() => {
                self.write_here(marker, &partitions).await
            }
            Some(leader) => {
                let request = Request::Mark {
                    marker,
                    partitions: partitions.clone(),
                };
                self.mesh.ask(leader, &request).await.unwrap_or_default()
            }
        };
        let mut done = done.iter();
        partitions.retain(|_| done.next() != Some(&1));
        partitions
    }
}

/// The partition and its leader.
fn find(image: &Image, topic: &str, partition: i32) -> Option<(TopicPartition, Option<BrokerId>)> {
    let topic = image.topics.get(image.topic_names.get(topic)?)?;
    let leader = topic
        .partitions
        .get(usize::try_from(partition).ok()?)?
        .leader;
    Some((
        TopicPartition {
            topic: topic.id,
            partition,
        },
        leader,
    ))
}
