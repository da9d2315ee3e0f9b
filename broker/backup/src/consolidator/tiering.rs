//! Runs the jobs of the tiered partitions that this broker leads. They need a timeline, but no point.

use std::time::Duration;

use archive::Store;
use broker_partition::tier::GIVING_UP;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use machine::metadata::image::Image;
use model::archive::LogKey;
use model::{Offset, TopicPartition};
use parking_lot::Mutex;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep};
use uuid::Uuid;

use super::backlog::{Backlog, Ended, Led, Work};
use super::checking;
use super::jobs::{JOBS_MAX, Jobs, Reservation, Target};
use crate::protocol::Want;
use crate::source::Error;
use crate::status::{inherits, timeline_in};

/// The leaders are asked this often whether slabs are due.
const REVIEW_INTERVAL: Duration = Duration::from_millis(200);
const MEASURE_INTERVAL: Duration = Duration::from_secs(5);
/// Each copy has a few blocks and parts in memory.
const COPIES_MAX: usize = 4;

struct Tiering<'a> {
    jobs: &'a Jobs,
    store: &'a Store,
    backlog: &'a Mutex<Backlog>,
}

/// Sleeps while the cluster has no tiered partition.
pub(super) async fn run(jobs: &Jobs, store: &Store, backlog: &Mutex<Backlog>) {
    let tiering = Tiering {
        jobs,
        store,
        backlog,
    };
    let mut images = jobs.metadata.watch();
    let is_tiered = |image: &Image| !image.archive.tiers.is_empty();
    while images.wait_for(|image| is_tiered(image)).await.is_ok() {
        let untiered = async { images.wait_for(|image| !is_tiered(image)).await.is_ok() };
        tokio::select! {
            () = tiering.schedule() => {}
            () = tiering.measure() => {}
            () = checking::run(jobs) => {}
            _ = untiered => {}
        }
        let mut backlog = backlog.lock();
        backlog.review(Vec::new(), Instant::now());
        backlog.waiting_bytes = 0;
    }
}

impl<'a> Tiering<'a> {
    async fn schedule(&self) {
        let mut reviews = interval(REVIEW_INTERVAL);
        reviews.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let (mut writes, mut copies) = (FuturesUnordered::new(), FuturesUnordered::new());
        loop {
            tokio::select! {
                Some(()) = writes.next() => continue,
                Some(()) = copies.next() => continue,
                _ = reviews.tick() => {}
            }
            let Some(timeline) = self.review() else {
                continue;
            };
            let ready = self.backlog.lock().work(Instant::now());
            for (led, work) in ready {
                let (running, running_max) = match work {
                    Work::Write => (&mut writes, JOBS_MAX),
                    Work::Copy | Work::Mend => (&mut copies, COPIES_MAX),
                };
                if running.len() < running_max
                    && let Some(reserved) = self.jobs.reserve(LogKey::Partition(led.partition))
                {
                    running.push(self.job(reserved, timeline, (led, work)));
                }
            }
        }
    }

    /// Brings the backlog up to date, and returns the timeline if this cluster may write to it.
    fn review(&self) -> Option<Uuid> {
        let (image, this) = (self.jobs.metadata.image(), self.jobs.metadata.this_broker());
        let timeline = timeline_in(&image, Some(self.store.identity()));
        let remote = self.jobs.tiers.roster().remote();
        let led = |&partition: &TopicPartition| {
            let topic = image.topics.get(&partition.topic)?;
            let state = topic
                .partitions
                .get(usize::try_from(partition.partition).ok()?)?;
            let tier = image.archive.tier(partition);
            let tier = tier.filter(|_| state.leader == Some(this))?;
            Some(Led {
                partition,
                tier,
                due: self
                    .jobs
                    .tiers
                    .due(partition)
                    .filter(|due| *due > tier.end()),
                is_inherited: inherits(tier, timeline),
                damaged_ranges: remote.unreadable(partition).len(),
            })
        };
        let all = image.archive.tiers.keys().filter_map(led).collect();
        self.backlog.lock().review(all, Instant::now());
        timeline.filter(|of| !of.has_collided).map(|of| of.id)
    }

    async fn measure(&self) {
        loop {
            let (waiting, mut bytes) = (self.backlog.lock().waiting(), 0);
            for (partition, from) in waiting {
                bytes += self
                    .jobs
                    .tiers
                    .bytes_from(partition, from)
                    .await
                    .unwrap_or(0);
            }
            self.backlog.lock().waiting_bytes = bytes;
            sleep(MEASURE_INTERVAL).await;
        }
    }

    async fn job(&self, reserved: Reservation<'a>, timeline: Uuid, (led, work): (Led, Work)) {
        let target = Target {
            sources: None,
            timeline: self.store.timeline(timeline),
            clock: (self.jobs.metadata.now_ms(), Instant::now()),
        };
        let done = match work {
            Work::Write => Box::pin(self.write(&reserved, &target, led)).await,
            Work::Copy => Box::pin(reserved.adopt(&target)).await,
            Work::Mend => Box::pin(reserved.mend(&target)).await,
        };
        let image = self.jobs.metadata.image();
        let manifest = image.archive.tier(led.partition).and_then(|of| of.manifest);
        let ended = match done {
            Ok(()) if manifest != led.tier.manifest => Ended::Progressed,
            Ok(()) | Err(Error::Changed) => Ended::InVain,
            Err(error) => {
                let replica = self.jobs.tiers.roster().get(led.partition);
                let local_start =
                    replica.map_or_else(|| led.tier.end(), |replica| replica.status().local_start);
                Ended::Failed(explain(&image, (led, local_start), timeline, &error))
            }
        };
        let mut backlog = self.backlog.lock();
        if backlog.end((led.partition, work), ended, Instant::now()) {
            tracing::warn!(problem = backlog.problem(), "tiering has stalled");
        }
    }

    async fn write(
        &self,
        reserved: &Reservation<'_>,
        target: &Target,
        led: Led,
    ) -> Result<(), Error> {
        let Led {
            partition, tier, ..
        } = led;
        if let (None, Some(manifest)) = (led.due, tier.manifest) {
            let slabs = reserved.slabs_of(tier).await?;
            let second = slabs.get(1).map_or(manifest.end, |slab| slab.from);
            let first_slab = (manifest.start, second);
            self.backlog.lock().set_first_slab(partition, first_slab);
            if tier.start.0 < second {
                return Ok(());
            }
        }
        let want = Want {
            log: LogKey::Partition(partition),
            end: led.due.unwrap_or(tier.start).0,
            seen: tier.manifest.map(|of| of.object),
        };
        reserved.advance(target, want).await
    }
}

/// One sentence with the cause and the fix, which gives up no record of the local log.
fn explain(
    image: &Image,
    (led, local_start): (Led, Offset),
    timeline: Uuid,
    error: &Error,
) -> String {
    let topic = image.topics.get(&led.partition.topic);
    let topic = topic.map_or("", |topic| &*topic.name);
    let name = format!("partition {topic}-{}", led.partition.partition);
    let damage = match error {
        Error::Store(damage) if damage.is_damage() => damage,
        other => return format!("{name}: {other}"),
    };
    let (object, finding) = (damage.object().unwrap_or_default(), damage.finding());
    if local_start <= led.tier.start {
        return format!(
            "{name}: the object {object} is {finding}; the leader still has the records, and uploads them again"
        );
    }
    let fix = match damage.timeline().filter(|of| *of != timeline) {
        Some(earlier) => format!(
            "it is from an earlier timeline, so copy the folder {earlier} from the store that has it into this one"
        ),
        None => "put it back from a copy of the store".to_owned(),
    };
    let end = led.tier.end().min(local_start);
    format!("{name}: the object {object} is {finding}; {fix}, or {GIVING_UP} {end}")
}
