//! Aborts the transactions that a forced recovery has left open in a partition, and unknown to their coordinator.
//!
//! No marker would ever end them, so they would hold back every reader of committed records. A cluster that has had no
//! forced recovery, and no restore with logs behind, does none of this work.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use broker_coordinator_machine::txn::{Partition, State};
use broker_metadata as metadata;
use broker_partition::{Role, Roster};
use broker_peer::{Decode as _, Encode as _, Json};
use bytes::Bytes;
use machine::metadata::image::Image;
use model::Offset;
use model::batch::txn::{Marker, Producer};
use tokio::time::{Instant, sleep, timeout};

use crate::frame::Request;
use crate::{TOPIC, Transactions};

/// Between two looks. A transaction is aborted only if two looks in a row find it orphaned.
const INTERVAL: Duration = Duration::from_secs(5);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

/// A producer id at its coordinator, with its epoch and the partitions of its transaction.
type Known = (i64, i16, Vec<(String, i32)>);
/// By the partitions of the coordinators' topic that a broker has loaded.
type Answer = BTreeMap<i32, Vec<Known>>;
/// The partition, the producer id and the first offset of an open transaction.
type Key = (Partition, i64, Offset);

/// Runs until the metadata end. `timeout_max` is `transaction.max.timeout.ms`.
pub(crate) async fn abort(
    transactions: Transactions,
    metadata: metadata::Handle,
    roster: Roster,
    timeout_max: Duration,
) {
    let mut images = metadata.watch();
    let may_have_orphans =
        |image: &Arc<Image>| image.recoveries > 0 || image.is_restored_with_logs_behind();
    if images.wait_for(may_have_orphans).await.is_err() {
        return;
    }
    let mut orphaned_since = BTreeMap::<Key, Instant>::new();
    while images.has_changed().is_ok() {
        sleep(INTERVAL).await;
        let before = std::mem::take(&mut orphaned_since);
        let open = open_here(&metadata.image(), &roster).await;
        let ids = open.iter().map(|(_, marker)| marker.producer.id).collect();
        let Some(known) = transactions.ask_coordinators(&metadata, ids).await else {
            continue;
        };
        for (key, marker) in open {
            let Some(wait) = wait_before_abort(marker.producer, &key.0, &known, timeout_max) else {
                continue;
            };
            let since = before.get(&key).copied();
            if since.is_some_and(|since| since.elapsed() >= wait) {
                let ((topic, partition), producer_id, _) = &key;
                let written = transactions.markers.write(marker, &key.0).await;
                tracing::warn!(%topic, partition, producer_id, ?written, "aborting a transaction that its coordinator has lost");
            }
            orphaned_since.insert(key, since.unwrap_or_else(Instant::now));
        }
    }
}

/// `None` while the coordinator will end the transaction itself.
fn wait_before_abort(
    open: Producer,
    (topic, number): &Partition,
    known: &[Known],
    timeout_max: Duration,
) -> Option<Duration> {
    match known.iter().find(|(id, ..)| *id == open.id) {
        Some((_, _, partitions))
            if partitions
                .iter()
                .any(|(name, n)| (&**name, n) == (&**topic, number)) =>
        {
            None
        }
        // The producer is not fenced, so its next transaction could join this one.
        Some((_, epoch, _)) if *epoch <= open.epoch => Some(timeout_max),
        _ => Some(Duration::ZERO),
    }
}

/// The open transactions of the partitions that this broker leads, each with the marker that aborts it.
async fn open_here(image: &Image, roster: &Roster) -> Vec<(Key, Marker)> {
    let mut open = Vec::new();
    for (place, replica) in roster.all() {
        let status = replica.status();
        let is_held = status.role == Role::Leader && status.undecided.is_some();
        let Some(topic) = image.topics.get(&place.topic).filter(|_| is_held) else {
            continue;
        };
        for producer in replica.producers().await.unwrap_or_default() {
            let marker = Marker {
                producer: Producer {
                    id: producer.id,
                    epoch: producer.epoch,
                },
                is_commit: false,
                coordinator_epoch: producer.coordinator_epoch.unwrap_or(-1),
                raises_epoch: false,
            };
            let partition = (Arc::clone(&topic.name), place.partition);
            open.extend(
                producer
                    .transaction_start
                    .map(|start| ((partition, producer.id, start), marker)),
            );
        }
    }
    open
}

impl Transactions {
    /// `None` without ids, and unless the leader of every partition of the coordinators' topic has answered for it.
    async fn ask_coordinators(
        &self,
        metadata: &metadata::Handle,
        ids: BTreeSet<i64>,
    ) -> Option<Vec<Known>> {
        ids.first()?;
        metadata.catch_up_together().await.ok()?;
        let image = metadata.image();
        let topic = image
            .topic_names
            .get(TOPIC)
            .and_then(|id| image.topics.get(id));
        let request = Request::Know(ids.into_iter().collect());
        let (mut answers, mut known) = (BTreeMap::<_, Answer>::new(), Vec::new());
        for (number, partition) in (0..).zip(topic.into_iter().flat_map(|topic| &topic.partitions))
        {
            let leader = partition.leader?;
            if !answers.contains_key(&leader) {
                let answer = timeout(ANSWER_TIMEOUT, self.mesh.ask(leader, &request));
                let answer: Bytes = answer.await.ok()?.ok()?;
                answers.extend([(leader, Json::decode(answer)?)]);
            }
            known.extend(answers.get_mut(&leader)?.remove(&number)?);
        }
        Some(known)
    }

    /// The reply to [`Request::Know`].
    pub(crate) async fn know(&self, ids: Vec<i64>) -> Bytes {
        let ids = Arc::new(BTreeSet::from_iter(ids));
        let look = move |coordinator: &crate::Coordinator| known_in(&coordinator.state, &ids);
        let (answer, _not_loaded): (Answer, _) = self.runtime.each_by_partition(look).await;
        Json::encode(&answer)
    }
}

fn known_in(state: &State, ids: &BTreeSet<i64>) -> Vec<Known> {
    let found = state
        .all()
        .filter(|(_, known)| ids.contains(&known.producer.id));
    let found = found.map(|(_, known)| {
        let partitions = known.partitions.iter().filter(|_| !known.status.is_idle());
        let partitions = partitions.map(|(topic, number)| (topic.to_string(), *number));
        (
            known.producer.id,
            known.producer.epoch,
            partitions.collect(),
        )
    });
    found.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_transaction_that_its_coordinator_will_not_end_is_aborted() {
        let (open, long) = (Producer { id: 7, epoch: 2 }, Duration::from_secs(900));
        let wait = |id, epoch, number| {
            let known = [(id, epoch, vec![("t".to_owned(), number)])];
            wait_before_abort(open, &("t".into(), 0), &known, long)
        };
        assert_eq!([wait(7, 2, 0), wait(7, 3, 0)], [None, None]);
        assert_eq!([wait(8, 2, 0), wait(7, 3, 1)], [Some(Duration::ZERO); 2]);
        assert_eq!([wait(7, 2, 1), wait(7, 1, 1)], [Some(long); 2]);
    }
}
