//! Notices the other timelines of the store: that of a cluster which still writes, and that of one whose place this cluster has taken.

use std::collections::BTreeMap;

use archive::Summary;
use machine::metadata::image::Image;
use tokio::time::sleep;
use uuid::Uuid;

use super::{Controller, Halt};
use crate::clock;
use crate::settings::{Schedule, millis};

/// The store is listed once in so many intervals, which keeps the requests few beside those of the points.
const INTERVALS_PER_LOOK: u32 = 40;
/// A timeline that was just found is looked at again after so many.
const INTERVALS_PER_SECOND_LOOK: u32 = 3;

impl Controller {
    /// Runs until it is dropped.
    pub(super) async fn watch_neighbours(&self, own: Uuid, schedule: &Schedule) -> Halt {
        let mut newest = BTreeMap::new();
        loop {
            let count = newest.len();
            // The writer reports a store that fails.
            if let Ok(neighbour) = self.growing_timeline(own, &mut newest).await {
                self.backups.observed.0.lock().neighbour = neighbour.map(|of| format!(
                    "another cluster, '{}', writes timeline {} to this store, so a restore or a standby must name its timeline; give each cluster its own URL",
                    of.cluster_id, of.timeline
                ));
                let metadata = &self.backups.metadata;
                let since_ms = clock::now_ms(metadata) - millis(schedule.window);
                let earlier = unrestored(&metadata.image(), newest.values(), since_ms);
                self.backups.verification.lock().unrestored = earlier;
            }
            let intervals = match newest.len() > count {
                true => INTERVALS_PER_SECOND_LOOK,
                false => INTERVALS_PER_LOOK,
            };
            sleep(schedule.interval * intervals).await;
        }
    }

    /// `known` has the newest point of each other timeline at the last look.
    async fn growing_timeline(
        &self,
        own: Uuid,
        known: &mut BTreeMap<Uuid, Summary>,
    ) -> Result<Option<Summary>, archive::Error> {
        let (ids, mut growing) = (self.store.timelines().await?, None);
        known.retain(|id, _| ids.contains(id));
        for id in ids.into_iter().filter(|id| *id != own) {
            let before = known.get(&id).map(|of| of.point.number);
            // The damage of another timeline is not this cluster's concern.
            let Ok(Some(newest)) = self.store.timeline(id).newest(before.unwrap_or(0)).await else {
                continue;
            };
            if before.is_some_and(|before| before < newest.point.number) {
                growing = Some(newest.clone());
            }
            known.insert(id, newest);
        }
        Ok(growing)
    }
}

/// Names the backup of a cluster that ended after `since_ms`, and in whose place this one has started empty.
fn unrestored<'a>(
    image: &Image,
    others: impl Iterator<Item = &'a Summary>,
    since_ms: i64,
) -> Option<String> {
    let restore = &image.restore;
    let has_keys = restore.cluster.is_some() || restore.has_started_empty;
    let born_ms = image.origin.filter(|_| !has_keys)?.at_ms;
    let earlier = others.filter(|of| (since_ms..born_ms).contains(&of.point.time_ms));
    let last = earlier.max_by_key(|of| of.point.time_ms)?;
    Some(format!(
        "this cluster started empty, and its store has the backup of cluster '{}' in timeline {}; to get those data, create this cluster again with empty disks and restore that timeline; to go on without them, give this cluster another URL, or remove that timeline",
        last.cluster_id, last.timeline
    ))
}
