//! Exclusive and transient queues go with their home, as in RabbitMQ, once that has been fenced for
//! [`Config::stranded_grace`](super::Config::stranded_grace). Fencing alone proves little: it takes less than a second
//! of silence. A home that starts again deletes them itself.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use broker_metadata as metadata;
use futures::StreamExt as _;
use machine::metadata::command::Reply;
use machine::metadata::image::{Image, Queue, QueueKind};
use machine::metadata::topology::deletion;
use model::BrokerId;
use tokio::time::{Instant, sleep};

#[cfg(test)]
mod tests;

/// Between two looks for queues whose grace is over, while some broker is away.
const LOOK_AGAIN: Duration = Duration::from_millis(250);
/// Deletions under way at once: they share entries of the log.
const DELETIONS_MAX: usize = 64;

/// Since when brokers are fenced or unregistered, as far as this one has seen.
#[derive(Default)]
struct Absences(BTreeMap<BrokerId, Absence>);

struct Absence {
    /// Of the life that is away; `None` where it is unregistered.
    epoch: Option<i64>,
    since: Instant,
    /// Its queues are gone.
    is_swept: bool,
}

impl Absences {
    /// `known` are all brokers that may be the home of a queue.
    fn follow(&mut self, known: impl Iterator<Item = BrokerId>, image: &Image, now: Instant) {
        let mut before = std::mem::take(&mut self.0);
        for id in known {
            let broker = image.brokers.get(&id);
            if broker.is_some_and(|broker| !broker.fenced) {
                continue;
            }
            let epoch = broker.map(|broker| broker.epoch);
            let same = before.remove(&id).filter(|same| same.epoch == epoch);
            let absence = same.unwrap_or(Absence {
                epoch,
                since: now,
                is_swept: false,
            });
            self.0.insert(id, absence);
        }
    }

    /// The queues of those that have been away for `grace`. Who has none is not asked for again.
    fn overdue(&mut self, image: &Image, grace: Duration, now: Instant) -> Vec<Arc<Queue>> {
        let mut overdue = Vec::new();
        for (home, absence) in &mut self.0 {
            if absence.is_swept || now < absence.since + grace {
                continue;
            }
            let kind = QueueKind::Classic { home: *home };
            let before = overdue.len();
            let stranded =
                queues(image).filter(|q| q.kind == kind && deletion::is_stranded(image, q));
            overdue.extend(stranded.cloned());
            absence.is_swept = overdue.len() == before;
        }
        overdue
    }

    fn are_swept(&self) -> bool {
        self.0.values().all(|absence| absence.is_swept)
    }
}

/// Runs on every broker, so that a new leader of the metadata knows for how long a home has been away. Only the
/// leader deletes.
pub(super) async fn sweep(metadata: metadata::Handle, grace: Duration) {
    let mut images = metadata.watch();
    let mut absences = Absences::default();
    // An unregistered broker is named by its queues only.
    let mut known: BTreeSet<BrokerId> = queues(&metadata.image()).filter_map(|q| home(q)).collect();
    loop {
        let image = images.borrow_and_update().clone();
        let now = Instant::now();
        known.extend(image.brokers.keys());
        absences.follow(known.iter().copied(), &image, now);
        if image.level >= deletion::STRANDED_LEVEL {
            let overdue = absences.overdue(&image, grace, now);
            if metadata.controller() == Some(metadata.this_broker()) {
                let overdue = futures::stream::iter(overdue);
                let deletions =
                    overdue.for_each_concurrent(DELETIONS_MAX, |queue| delete(&metadata, queue));
                deletions.await;
            }
        }
        if !absences.are_swept() {
            sleep(LOOK_AGAIN).await;
        } else if images.changed().await.is_err() {
            return;
        }
    }
}

async fn delete(metadata: &metadata::Handle, queue: Arc<Queue>) {
    let (vhost, name) = (&queue.vhost, &queue.name);
    match metadata
        .submit_as_leader(deletion::stranded_command(&queue))
        .await
    {
        Ok(Reply::Done) => tracing::info!(%vhost, %name, "queue is deleted: its home is gone"),
        // Its home is back, or the next look finds it again.
        other => tracing::debug!(%vhost, %name, ?other, "stranded queue is not deleted"),
    }
}

fn queues(image: &Image) -> impl Iterator<Item = &Arc<Queue>> {
    image
        .vhosts
        .values()
        .flat_map(|vhost| vhost.queues.values())
}

fn home(queue: &Queue) -> Option<BrokerId> {
    match queue.kind {
        QueueKind::Classic { home } => Some(home),
        QueueKind::Quorum { .. } | QueueKind::Stream { .. } => None,
    }
}
