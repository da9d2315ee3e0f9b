//! One job on one log: it reads the published manifest, writes the next one, and publishes that.

use std::collections::BTreeSet;
use std::sync::Arc;

use archive::{Manifest, Slab, Slabs, Timeline};
use broker_metadata as metadata;
use machine::metadata::archive::{Publication, Request};
use machine::metadata::command::Command;
use machine::metadata::tier::Tier;
use model::archive::{LogKey, ManifestRef};
use model::{Offset, TopicPartition};
use parking_lot::Mutex;
use tokio::sync::{Semaphore, mpsc, oneshot};
use tokio::time::Instant;

use crate::proof::Proof;
use crate::protocol::Want;
use crate::settings::millis;
use crate::source::partitions::Tiers;
use crate::source::{Consolidated, Error, Sources};
use crate::yielding;

/// Each writer has a few parts of an object in memory.
const WRITERS_MAX: usize = 2;
/// Tiered partitions have writers of their own, so that a large base does not let a disk fill up.
const TIER_WRITERS_MAX: usize = 4;
/// Logs that are being written, or wait for a writer or for their publication. One command publishes all that wait.
pub(super) const JOBS_MAX: usize = 64;

type Waiting = (Publication, oneshot::Sender<()>);

pub(super) struct Jobs {
    pub(super) metadata: metadata::Handle,
    pub(super) tiers: Tiers,
    pub(super) proof: Arc<Proof>,
    reserved: Mutex<BTreeSet<LogKey>>,
    writers: Semaphore,
    tier_writers: Semaphore,
    publishing: mpsc::Sender<Waiting>,
}

pub(super) struct Publisher {
    metadata: metadata::Handle,
    waiting: mpsc::Receiver<Waiting>,
}

/// The timeline to which a job writes.
pub(super) struct Target {
    /// Tiered partitions need none.
    pub(super) sources: Option<Arc<Sources>>,
    pub(super) timeline: Timeline,
    /// The cluster's clock, and when it showed that.
    pub(super) clock: (i64, Instant),
}

/// The right to work on one log.
pub(super) struct Reservation<'a> {
    jobs: &'a Jobs,
    log: LogKey,
}

/// A log in one image of the metadata.
#[derive(Clone, Copy)]
struct Published {
    manifest: Option<ManifestRef>,
    tier: Option<(TopicPartition, Tier)>,
}

impl Jobs {
    pub(super) fn new(
        metadata: metadata::Handle,
        tiers: Tiers,
        proof: Arc<Proof>,
    ) -> (Self, Publisher) {
        let (publishing, waiting) = mpsc::channel(JOBS_MAX);
        let jobs = Self {
            metadata: metadata.clone(),
            tiers,
            proof,
            reserved: Mutex::default(),
            writers: Semaphore::new(WRITERS_MAX),
            tier_writers: Semaphore::new(TIER_WRITERS_MAX),
            publishing,
        };
        (jobs, Publisher { metadata, waiting })
    }

    /// A job keeps records on the disk, so it does not pause while that is tight.
    pub(super) fn pauses(&self) -> archive::Pauses {
        let roster = self.tiers.roster().clone();
        yielding::pauses(self.metadata.background(), move || roster.is_disk_tight())
    }

    /// `None` while another job works on the log.
    pub(super) fn reserve(&self, log: LogKey) -> Option<Reservation<'_>> {
        let is_free = self.reserved.lock().insert(log);
        is_free.then(|| Reservation { jobs: self, log })
    }
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        self.jobs.reserved.lock().remove(&self.log);
    }
}

impl Target {
    fn slabs(&self) -> Slabs {
        let (then_ms, then) = self.clock;
        self.timeline.slabs(then_ms + millis(then.elapsed()))
    }
}

impl Reservation<'_> {
    async fn slabs(&self, target: &Target) -> Result<Slabs, Error> {
        self.jobs.proof.ensure().await?;
        Ok(target
            .slabs()
            .of_log(self.log)
            .with_pauses(self.jobs.pauses()))
    }

    /// Writes and publishes slabs until they reach the wanted end, or until nothing can be done.
    pub(super) async fn advance(&self, target: &Target, want: Want) -> Result<(), Error> {
        loop {
            let writer = match self.published().tier {
                Some(_) => self.jobs.tier_writers.acquire().await,
                None => self.jobs.writers.acquire().await,
            };
            let published = self.published();
            let before = published.manifest;
            if before.is_some_and(|of| Some(of.object) != want.seen && of.end >= want.end) {
                return Ok(());
            }
            let to = self.slabs(target).await?;
            let written = self.write(target, want.end, published, &to).await?;
            drop(writer);
            let Some(written) = written.filter(|written| !written.slabs.is_empty()) else {
                return Ok(());
            };
            let after = self.publish(written, before, &to).await?;
            if self.published().manifest != Some(after)
                || before.is_some_and(|of| of.end == after.end)
            {
                return Ok(());
            }
        }
    }

    /// Copies some inherited slabs of a tiered partition, and publishes their manifest.
    pub(super) async fn adopt(&self, target: &Target) -> Result<(), Error> {
        let Published { manifest, tier } = self.published();
        let tier = tier.filter(|(_, tier)| tier.manifest.is_some());
        let (partition, tier) = tier.ok_or(Error::Changed)?;
        let (to, slabs) = (self.slabs(target).await?, self.slabs_of(tier).await?);
        let written = self.jobs.tiers.adopt((partition, tier.start), &slabs, &to);
        self.publish(written.await?, manifest, &to).await.map(drop)
    }

    /// Replaces missing or damaged objects of a tiered partition.
    pub(super) async fn mend(&self, target: &Target) -> Result<(), Error> {
        let _writer = self.jobs.tier_writers.acquire().await;
        let Published { manifest, tier } = self.published();
        let (tier, to) = (tier.ok_or(Error::Changed)?, self.slabs(target).await?);
        let (level, pauses) = (self.jobs.metadata.image().level, self.jobs.pauses());
        match Box::pin(self.jobs.tiers.mend(tier, level, &to, &pauses)).await? {
            Some(written) => self.publish(written, manifest, &to).await.map(drop),
            None => Ok(()),
        }
    }

    /// A damaged manifest is an error here, and is noted for [`Self::mend`].
    pub(super) async fn slabs_of(&self, tier: Tier) -> Result<Vec<Slab>, Error> {
        let (Some(manifest), LogKey::Partition(partition)) = (&tier.manifest, self.log) else {
            return Ok(Vec::new());
        };
        let read = self.jobs.tiers.stores().manifest(manifest).await;
        if let Err(error) = &read {
            let remote = self.jobs.tiers.roster().remote();
            remote.note_unreadable(partition, tier.start..tier.end(), error);
        }
        Ok(read?.slabs)
    }

    /// The log may begin or cease to be tiered meanwhile. The metadata then refuse a manifest that would lose records.
    async fn write(
        &self,
        target: &Target,
        end: i64,
        published: Published,
        to: &Slabs,
    ) -> Result<Option<Consolidated>, Error> {
        if let Some((partition, tier)) = published.tier {
            let (slabs, log) = (self.slabs_of(tier).await?, (partition, tier.start));
            return self.jobs.tiers.extend(log, &slabs, Offset(end), to).await;
        }
        let source = target.sources.as_ref().ok_or(Error::Changed)?;
        let listed = match &published.manifest {
            Some(manifest) => Some(self.read(manifest).await?),
            None => None,
        };
        let source = source.of(self.log)?;
        source.consolidate(self.log, end, listed.as_ref(), to).await
    }

    /// A damaged manifest is withdrawn. The log is then incomplete until its slabs are written again.
    async fn read(&self, manifest: &ManifestRef) -> Result<Manifest, archive::Error> {
        let read = self.jobs.tiers.stores().manifest(manifest).await;
        if read.as_ref().is_err_and(archive::Error::is_damage) {
            let manifests = vec![(self.log, manifest.object)];
            let withdraw = Command::Archive(Request::Withdraw { manifests });
            // The next job finds the damage again.
            let _unavailable = self.jobs.metadata.submit(withdraw).await;
        }
        read
    }

    /// Returns the new manifest, which the metadata may have skipped.
    async fn publish(
        &self,
        written: Consolidated,
        before: Option<ManifestRef>,
        to: &Slabs,
    ) -> Result<ManifestRef, Error> {
        let (log, slabs) = (self.log, written.slabs);
        let manifest = to.manifest(&Manifest { log, slabs }).await?;
        let publication = Publication {
            log,
            by: self.jobs.metadata.this_broker(),
            leader_epoch: written.leader_epoch,
            before: before.map(|before| before.object),
            manifest,
            deadline_ms: to.deadline_ms(),
        };
        let (done, published) = oneshot::channel();
        let sent = self.jobs.publishing.send((publication, done)).await;
        if sent.is_err() || published.await.is_err() {
            return Err(Error::Changed);
        }
        Ok(manifest)
    }

    fn published(&self) -> Published {
        let image = self.jobs.metadata.image();
        let tier = match self.log {
            LogKey::Partition(at) => image.archive.tier(at).map(|tier| (at, tier)),
            _ => None,
        };
        let manifest = image.archive.manifests.get(&self.log).copied();
        Published { manifest, tier }
    }
}

impl Publisher {
    pub(super) async fn run(mut self) {
        let mut batch = Vec::new();
        while self.waiting.recv_many(&mut batch, JOBS_MAX).await > 0 {
            let (publications, answers): (Vec<_>, Vec<_>) = batch.drain(..).unzip();
            let command = Command::Archive(Request::Publish { publications });
            if self.metadata.submit(command).await.is_ok() {
                for answer in answers {
                    let _gone = answer.send(());
                }
            }
        }
    }
}
