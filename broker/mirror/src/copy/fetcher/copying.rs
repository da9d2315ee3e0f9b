//! Passes the batches of one fetch response to the partitions' drivers.

use std::time::Duration;

use kafka_wire::messages::fetch::{PartitionData, Response};
use kafka_wire::{ApiKey, Records};
use machine::metadata::image::Image;
use machine::replica::mirror::Copies;
use model::Offset;

use super::{Commit, Fetcher, Track};
use crate::copy::Parts;
use crate::copy::comparison::agree;
use crate::copy::cursor::{Run, SourceEnds, is_placeholder};
use crate::copy::entries::Entries;
use crate::copy::halt::{Halt, Trouble};
use crate::copy::joining::{self, known_epochs, local_batch};
use crate::copy::peer::{Key, Product, key};

/// A copy that the in-sync replicas do not have after this time sends its partition back to the router.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(60);

impl Fetcher {
    /// Returns whether a partition has got a new batch, and is still behind the source.
    pub(super) async fn copy(&mut self, response: Response, product: Product) -> bool {
        let shared = self.shared.clone();
        let (parts, image) = (&shared.parts, shared.parts.metadata.image());
        let (mut notes, mut unnoted, mut is_behind) = (Vec::new(), Vec::new(), false);
        for topic in response.responses {
            let Some(name) = self.session.name_of(&topic) else {
                continue;
            };
            for line in topic.partitions {
                let key = key(&name, line.partition_index);
                let Some(track) = self
                    .tracks
                    .get_mut(&key)
                    .filter(|_| self.session.wants(&key))
                else {
                    continue;
                };
                match track.read(parts, &image, line, product).await {
                    Err(trouble) => self.give_up(&key, trouble),
                    Ok(run) if run.epochs.is_empty() => is_behind |= self.append(&key, run).await,
                    Ok(run) => {
                        let epochs = run.epochs.iter();
                        notes.extend(epochs.map(|of| joining::note(parts, &track.assignment, *of)));
                        unnoted.push((key, run));
                    }
                }
            }
        }
        let noted = joining::submit(parts, notes).await;
        for (key, run) in unnoted {
            match &noted {
                Ok(()) => is_behind |= self.append(&key, run).await,
                Err(trouble) => self.give_up(&key, trouble.clone()),
            }
        }
        is_behind
    }

    /// Returns whether the run has a batch, and the source has more.
    async fn append(&mut self, key: &Key, run: Run) -> bool {
        let Some(track) = self.tracks.get_mut(key) else {
            return false;
        };
        let bytes: usize = run.batches.iter().map(|batch| batch.bytes.len()).sum();
        self.yielding.copied(bytes);
        if bytes > 0 {
            let copies = Copies {
                leader_epoch: track.assignment.leader_epoch,
                from: run.from,
                batches: run.batches,
            };
            let copying = track.replica.copy(copies, COMMIT_TIMEOUT).await;
            track.uncommitted_bytes += bytes;
            track.uncommitted_runs += 1;
            // The response's key would keep the whole response in memory until the commit.
            let (key, number) = (track.place.key.clone(), track.number);
            self.commits.push(Box::pin(async move {
                let outcome = copying.committed().await;
                Commit {
                    key,
                    number,
                    bytes,
                    outcome,
                }
            }));
        } else if track.cursor.is_caught_up() {
            track.assignment.succeed();
        }
        track.enter(&mut self.session);
        bytes > 0 && !track.cursor.is_caught_up()
    }
}

impl Track {
    async fn read(
        &mut self,
        parts: &Parts,
        image: &Image,
        line: PartitionData,
        product: Product,
    ) -> Result<Run, Trouble> {
        let stopping = || Trouble::passing("the copy has ended");
        if self.assignment.is_cancelled() {
            return Err(stopping());
        }
        Trouble::check(ApiKey::Fetch, line.error_code)?;
        self.cursor.source = SourceEnds {
            start: Offset(line.log_start_offset),
            stable: Offset(line.last_stable_offset),
            end: Offset(line.high_watermark),
        };
        let (records, pool) = (
            line.records.map(Records::into_bytes),
            parts.roster.readers(),
        );
        let entries = Entries::read(records.unwrap_or_default(), product, pool).await;
        let entries = entries.ok_or_else(stopping)?;
        let has_hidden = product == Product::OlderMillrace
            && entries.batches.iter().any(|of| is_placeholder(&of.header));
        let end = self.cursor.source.end;
        self.assignment
            .observe(end, entries.has_converted, has_hidden);
        let last = self.cursor.fetch_offset();
        if let Some(theirs) = self.cursor.doubted(&entries.batches).cloned()
            && let Some(ours) = local_batch(parts, &self.replica, last).await?
            && !pool
                .run(move || agree(&ours, &theirs))
                .await
                .ok_or_else(stopping)?
        {
            return Err(Halt::Differs(last).into());
        }
        let known = known_epochs(image, self.assignment.partition);
        self.cursor.advance(entries, known)
    }
}
