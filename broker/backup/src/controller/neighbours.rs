//! Notices the other timelines of the store: that of a cluster which still writes, and that of one whose place this cluster has taken.

use std::collections::BTreeMap;

use archive::Summary;
use tokio::time::sleep;
use uuid::Uuid;

use super::{Controller, Halt};
use crate::clock;
use crate::restore::starting_point;
use crate::settings::{Schedule, millis};

/// The store is listed once in so many intervals, which keeps the requests few beside those of the points.
const INTERVALS_PER_LOOK: u32 = 40;
/// A timeline that was just found is looked at again after so many.
const INTERVALS_PER_SECOND_LOOK: u32 = 3;

impl Controller {
    /// Runs until it is dropped.
    pub(super) async fn watch_neighbours(&self, own: Uuid, schedule: &Schedule) -> Halt {
        let (mut newest, mut blanks) = (BTreeMap::new(), BTreeMap::new());
        loop {
            let count = newest.len();
            // The writer reports a store that fails.
            if let Ok(neighbour) = self.growing_timeline(own, &mut newest).await {
                self.backups.observed.0.lock().neighbour = neighbour.map(|of| format!(
                    "another cluster, '{}', writes timeline {} to this store, so a restore or a standby must name its timeline; give each cluster its own URL",
                    of.cluster_id, of.timeline
                ));
                let unrestored = self.unrestored(&newest, &mut blanks, schedule).await;
                self.backups.verification.lock().unrestored = unrestored;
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

    /// Names the backup of a cluster that has ended within the window, and in whose place this one has started empty.
    async fn unrestored(
        &self,
        newest: &BTreeMap<Uuid, Summary>,
        blanks: &mut BTreeMap<Uuid, bool>,
        schedule: &Schedule,
    ) -> Option<String> {
        let image = self.backups.metadata.image();
        let was_restored = image.restore.cluster.is_some();
        let since_ms = clock::now_ms(&self.backups.metadata) - millis(schedule.window);
        let ended = since_ms..image.origin.filter(|_| !was_restored)?.at_ms;
        let mut earlier = Vec::from_iter(newest.values());
        earlier.retain(|summary| ended.contains(&summary.point.time_ms));
        earlier.sort_by_key(|summary| summary.point.time_ms);
        for Summary {
            timeline,
            cluster_id,
            ..
        } in earlier.into_iter().rev()
        {
            if !blanks.contains_key(timeline) {
                let is_blank = Box::pin(starting_point::is_blank(&self.store, *timeline));
                blanks.insert(*timeline, is_blank.await);
            }
            if blanks.get(timeline) == Some(&false) {
                return Some(format!(
                    "this cluster started empty, and its store has the backup of cluster '{cluster_id}' in timeline {timeline}; to get those data, create this cluster again with empty disks and restore that timeline; to go on without them, give this cluster another URL, or remove that timeline"
                ));
            }
        }
        None
    }
}
