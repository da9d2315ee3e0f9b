//! Carries out the jobs in the metadata. Each broker does its own work, and the controller moves the jobs on.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use archive::Store;
use broker_coordinator::Coordinators;
use broker_partition::backup::Restoration;
use broker_partition::tier::Stores;
use broker_queue::Queues;
use machine::metadata::image::Image;
use machine::metadata::restore::job::{Filling, Job, NewTopic, State, Step};
use machine::metadata::restore::tiers::{self, Stored};
use model::archive::LogKey;
use model::{BrokerId, TopicPartition};
use tokio::task::JoinSet;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use super::copy::{Transfer, check_room};
use super::report::{self, Reports, Tracked};
use super::slab_copy::SlabCopy;
use super::tiered::Tiered;
use super::trouble::{Trouble, pause};
use super::{Restores, contents, directory};
use crate::source::partitions;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
const DEADLINE_POLL_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Clone)]
pub(super) struct Worker {
    pub(super) restores: Restores,
    pub(super) store: Store,
    /// The slabs of a restored cluster may still lie in its parent's store.
    pub(super) stores: Stores,
    pub(super) queues: Queues,
    pub(super) coordinators: Coordinators,
}

pub(super) fn brokers(topic: &NewTopic) -> BTreeSet<BrokerId> {
    topic.replicas.iter().flatten().copied().collect()
}

pub(super) fn work_of(filling: Filling) -> Uuid {
    Uuid::from_u128(filling.queue_id.into())
}

/// The work that `job` has for this life of a broker.
fn work(job: &Job, (this, epoch): (BrokerId, i64)) -> Option<Uuid> {
    match &job.state {
        State::LayingOut(topic) => topic.partitions_on(this).next().map(|_| topic.id.0),
        _ => job
            .filling()
            .filter(|of| (of.by, of.broker_epoch) == (this, epoch))
            .map(work_of),
    }
}

/// The next step of a job, for the controller in the life `own`.
fn next_step(image: &Image, job: &Job, reports: &Reports, own: (BrokerId, i64)) -> Option<Step> {
    let is_alive = |filling: &Filling| {
        let broker = image.brokers.get(&filling.by);
        broker.is_some_and(|of| of.epoch == filling.broker_epoch && !of.fenced)
    };
    match &job.state {
        State::LayingOut(topic) => {
            let mut placed = topic.replicas.iter().flatten();
            if let Some(id) = placed.find(|id| !image.brokers.contains_key(*id)) {
                let reason = format!(
                    "broker {id} was to get replicas, and has left the cluster; start another restore"
                );
                return Some(Step::Fail { reason });
            }
            let lives = report::all_done(reports, topic.id.0, brokers(topic))?;
            // A cordon that ends before the copy does no harm.
            if let Some((id, _)) = lives.iter().find(|(id, _)| image.cordoned.contains(id)) {
                let reason = format!(
                    "broker {id} was to get replicas, and is cordoned; start another restore"
                );
                return Some(Step::Fail { reason });
            }
            let are_active = lives.iter().all(|(id, _)| image.is_active(*id));
            let work = reports.values().filter_map(|of| of.work.get(&topic.id.0));
            let stored: Vec<Stored> = work.flat_map(|of| of.stored.iter().copied()).collect();
            let timeline = tiers::destination(image);
            let is_safe = (stored.iter()).all(|of| timeline == Ok(of.manifest.object.timeline));
            (are_active && is_safe).then_some(Step::Create { lives, stored })
        }
        State::Publishing { filling, .. } if !filling.as_ref().is_some_and(is_alive) => {
            image.is_active(own.0).then_some(Step::Fill {
                before: *filling,
                by: own.0,
                broker_epoch: own.1,
            })
        }
        _ => None,
    }
}

impl Worker {
    pub(super) async fn run(self) {
        self.restores.0.reporter.follow(self.store.clone());
        if let Err(error) = self.restores.on_disk(directory::clear_scratch).await {
            tracing::warn!(%error, "the files of an interrupted restore are not removed");
        }
        tokio::join!(
            self.take_work(),
            self.direct(),
            Box::pin(self.release_guards())
        );
    }

    fn life(&self) -> (BrokerId, i64) {
        (self.restores.this(), self.restores.0.epoch)
    }

    async fn direct(&self) {
        let metadata = &self.restores.0.metadata;
        let (mut images, life) = (metadata.watch(), self.life());
        let is_busy = |image: &Arc<Image>| image.restore.jobs.values().any(|job| job.is_running());
        while images.wait_for(is_busy).await.is_ok() {
            if metadata.controller() == Some(life.0) {
                let reports = report::gather(&self.restores.0.mesh).await;
                let image = metadata.image();
                let steps =
                    image.restore.jobs.iter().filter_map(|(id, job)| {
                        Some(next_step(&image, job, &reports, life)?.of(id))
                    });
                for step in steps.collect::<Vec<_>>() {
                    // A step that fails is decided again.
                    drop(metadata.submit_as_leader(step).await);
                }
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn take_work(&self) {
        let (mut images, life) = (self.restores.0.metadata.watch(), self.life());
        let (mut tasks, mut taken) = (JoinSet::new(), BTreeSet::new());
        loop {
            let jobs = images.borrow_and_update().restore.jobs.clone();
            let before = std::mem::take(&mut taken);
            for (id, job) in &jobs {
                let Some(work) = work(job, life) else {
                    continue;
                };
                taken.insert(work);
                if !before.contains(&work) {
                    tasks.spawn(self.clone().work(Arc::clone(id), Arc::clone(job), work));
                }
            }
            while tasks.try_join_next().is_some() {}
            let has_changed = |image: &Arc<Image>| !image.restore.jobs.ptr_eq(&jobs);
            if images.wait_for(has_changed).await.is_err() {
                return;
            }
        }
    }

    /// Ends when the job no longer has this work.
    async fn work(self, id: Arc<str>, job: Arc<Job>, own: Uuid) {
        let (metadata, life) = (&self.restores.0.metadata, self.life());
        let (tracked, stop) = (
            self.restores.0.reporter.track(own),
            CancellationToken::new(),
        );
        let ended = async {
            let is_over = |image: &Arc<Image>| {
                let job = image.restore.jobs.get(&id);
                job.and_then(|job| work(job, life)) != Some(own)
            };
            drop(metadata.watch().wait_for(is_over).await);
            stop.cancel();
        };
        tokio::join!(self.persist(&id, &job, &tracked, &stop), ended);
        let now = metadata.image().restore.jobs.get(&id).cloned();
        let is_given_up =
            now.is_some_and(|of| matches!(of.state, State::Failed(_) | State::Cancelled));
        if let State::LayingOut(topic) = &job.state
            && is_given_up
        {
            self.remove(topic).await;
        }
    }

    async fn persist(&self, id: &str, job: &Job, tracked: &Tracked, stop: &CancellationToken) {
        let mut laid_out = None;
        for failures in 0.. {
            let outcome = match &job.state {
                State::LayingOut(topic) => {
                    let made = self.make_topic((job, topic), &mut laid_out, tracked, stop);
                    made.await
                }
                _ => {
                    let filled = stop.run_until_cancelled(self.fill(id, job, tracked));
                    filled.await.unwrap_or(Ok(()))
                }
            };
            let Some(trouble) = outcome.err().filter(|_| !stop.is_cancelled()) else {
                return;
            };
            tracing::warn!(restore = id, %trouble, "a restore does not advance");
            tracked.fail(trouble.to_string());
            if !matches!(trouble, Trouble::Passing(_)) {
                let reason = format!("broker {}: {trouble}", self.restores.this());
                drop(self.restores.submit(Step::Fail { reason }.of(id)).await);
            }
            if stop
                .run_until_cancelled(sleep(pause(failures)))
                .await
                .is_none()
            {
                return;
            }
        }
    }

    /// Complete replicas are never written again. The controller may have seen them reported, and may be creating the topic.
    async fn make_topic(
        &self,
        (job, topic): (&Job, &NewTopic),
        laid_out: &mut Option<(Tiered, u64)>,
        tracked: &Tracked,
        stop: &CancellationToken,
    ) -> Result<(), Trouble> {
        let (tiered, bytes) = match laid_out.take() {
            Some(earlier) => earlier,
            None => self.lay_out(job, topic, tracked, stop).await?,
        };
        tracked.edit(|of| of.bytes = bytes);
        let copied = async {
            Box::pin(self.commit_offsets(job, topic)).await?;
            self.offer_slabs((job, topic), &tiered, tracked).await
        };
        let outcome = stop.run_until_cancelled(copied).await.unwrap_or(Ok(()));
        *laid_out = Some((tiered, bytes));
        outcome
    }

    /// Returns the tiered partitions of the point, and the size of this broker's replicas.
    async fn lay_out(
        &self,
        job: &Job,
        topic: &NewTopic,
        tracked: &Tracked,
        stop: &CancellationToken,
    ) -> Result<(Tiered, u64), Trouble> {
        let own = &self.restores.0;
        let logs = topic.partitions_on(self.restores.this()).map(|partition| {
            let topic = topic.from;
            LogKey::Partition(TopicPartition { topic, partition })
        });
        let mut transfer = Transfer::of(&self.store, &job.source, logs.collect()).await?;
        let catalog = transfer.catalog();
        let stored = contents::image(&self.store, &catalog).await?;
        let tiered = match topic.is_tiered {
            true => Tiered::of(&stored, &catalog),
            false => Tiered::default(),
        };
        let inherited = transfer.leave_in_store(&tiered, &self.stores).await?;
        let timeline = self.store.timeline(job.source.timeline);
        let layout = partitions::layout_as(
            (&own.directory, &own.config),
            (&timeline, catalog, &stored),
            (topic.from, topic.id),
            (transfer.heads(|_| true), inherited),
        );
        let layout = layout.await?;
        drop(stored);
        let reserve = own.queue_config.disk_free_bytes_min;
        check_room(&self.restores, transfer.bytes(), reserve).await?;
        transfer.run(layout, &self.stores, tracked, stop).await?;
        Ok((tiered, transfer.bytes()))
    }

    /// Reports the work as done. With copied slabs it returns only when the metadata may no longer name them.
    async fn offer_slabs(
        &self,
        (job, topic): (&Job, &NewTopic),
        tiered: &Tiered,
        tracked: &Tracked,
    ) -> Result<(), Trouble> {
        let metadata = &self.restores.0.metadata;
        let stored = self.copy_slabs((job, topic), tiered, tracked).await?;
        let first = stored.first().map(|of| of.manifest);
        tracked.edit(|of| (of.stored, of.is_done, of.problem) = (stored, true, None));
        let Some(first) = first else {
            return Ok(());
        };
        loop {
            tiers::check(&metadata.image(), &first, metadata.now_ms())?;
            sleep(DEADLINE_POLL_INTERVAL).await;
        }
    }

    /// Copies the slabs of the partitions whose first replica is on this broker.
    async fn copy_slabs(
        &self,
        (job, topic): (&Job, &NewTopic),
        tiered: &Tiered,
        tracked: &Tracked,
    ) -> Result<Vec<Stored>, Trouble> {
        let (metadata, this) = (&self.restores.0.metadata, self.restores.this());
        let is_own = |of: &Stored| {
            let number = usize::try_from(of.partition.partition).ok();
            let first = number.and_then(|number| topic.replicas.get(number)?.first());
            of.partition.topic == topic.from && first == Some(&this)
        };
        let own: Vec<Stored> = tiered.all().filter(is_own).collect();
        if own.is_empty() {
            return Ok(Vec::new());
        }
        let timeline = tiers::destination(&metadata.image())?;
        let to = self.store.timeline(timeline).slabs(metadata.now_ms());
        // The topic is created when the slowest broker is done, so every object gets the time for the whole job.
        to.allow_for(job.bytes);
        let from = &self.stores;
        let (copy, mut copied) = (SlabCopy { from, to, tracked }, Vec::new());
        for old in own {
            copied.push(copy.partition(old, topic.id).await?);
        }
        Ok(copied)
    }

    /// The next start of the broker removes any remaining log. A sweep removes the copied slabs.
    async fn remove(&self, topic: &NewTopic) {
        let id = topic.id;
        let own = topic.partitions_on(self.restores.this());
        let own: Vec<_> = own
            .map(|partition| TopicPartition {
                topic: id,
                partition,
            })
            .collect();
        if let Err(error) = self
            .restores
            .on_disk(move |path| Restoration::discard(path, own))
            .await
        {
            tracing::warn!(%error, "the logs of a restore that has ended are not removed");
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use machine::metadata::archive::Timeline;
    use machine::metadata::image::Broker;
    use machine::metadata::owner::{Kind, Owned};
    use machine::metadata::restore::{Source, job::Order};
    use model::archive::{PointRef, Window};
    use model::{Epoch, Offset, TopicId};

    use super::super::report::{Progress, Report};
    use super::super::tiered;
    use super::*;

    pub(in crate::restore) fn job_on(broker: BrokerId) -> Job {
        Job {
            order: Order {
                object: Owned {
                    kind: Kind::Topic,
                    vhost: String::new(),
                    name: "old".to_owned(),
                },
                new_name: "new".to_owned(),
                time_ms: None,
                backup: None,
                timeline: None,
            },
            source: Source {
                timeline: Uuid::nil(),
                point: PointRef {
                    number: 1,
                    time_ms: 0,
                },
                cluster_id: String::new(),
                behind: 0,
                first_behind: Vec::new(),
            },
            owner: None,
            bytes: 0,
            left_out: Vec::new(),
            state: State::LayingOut(NewTopic {
                from: TopicId(Uuid::from_u128(1)),
                id: TopicId(Uuid::from_u128(2)),
                name: "new".to_owned(),
                replicas: vec![vec![broker]],
                leader_epoch: Epoch(1),
                configs: Vec::new(),
                due_up_to_ms: None,
                is_tiered: false,
                stream: None,
            }),
            started_ms: 0,
            ended_ms: None,
            original: None,
            guard: None,
        }
    }

    #[test]
    fn a_job_waits_for_a_broker_that_is_down_and_fails_without_one_that_has_left() {
        let (mut image, id) = (Image::genesis(), BrokerId(3));
        let step = |image: &Image| next_step(image, &job_on(id), &Reports::new(), (BrokerId(0), 1));
        assert!(matches!(step(&image), Some(Step::Fail { reason }) if reason.contains("broker 3")));
        image.brokers.insert(id, broker(id, true));
        assert_eq!(step(&image), None);
    }

    #[test]
    fn a_cordon_fails_a_job_only_if_it_lasts_until_the_copy_has_ended() {
        let (mut image, id) = (Image::genesis(), BrokerId(3));
        image.brokers.insert(id, broker(id, false));
        let step = |image: &Image, is_done| {
            let progress = Progress {
                is_done,
                ..Progress::default()
            };
            let report = Report {
                work: [(Uuid::from_u128(2), progress)].into(),
                ..Report::default()
            };
            next_step(image, &job_on(id), &Reports::from([(id, report)]), (id, 1))
        };
        assert!(matches!(step(&image, true), Some(Step::Create { .. })));
        image.cordoned.insert(id);
        assert_eq!(step(&image, false), None);
        let reason = "broker 3 was to get replicas, and is cordoned; start another restore".into();
        assert_eq!(step(&image, true), Some(Step::Fail { reason }));
    }

    fn broker(id: BrokerId, fenced: bool) -> Arc<Broker> {
        Arc::new(Broker {
            id,
            epoch: 1,
            incarnation: Uuid::nil(),
            rack: None,
            endpoints: Vec::new(),
            fenced,
            in_controlled_shutdown: false,
            levels: machine::metadata::feature::Levels::BUILD,
        })
    }

    #[test]
    fn copied_slabs_are_proposed_only_in_their_timeline_and_before_a_collision() {
        let (mut image, id) = (Image::genesis(), BrokerId(3));
        image.brokers.insert(id, broker(id, false));
        let topic = TopicId(Uuid::from_u128(2));
        let manifest = tiered::tests::head(0, &[]).manifest.unwrap();
        let stored = Stored {
            partition: TopicPartition {
                topic,
                partition: 0,
            },
            start: Offset(0),
            manifest,
        };
        let progress = Progress {
            stored: vec![stored],
            is_done: true,
            ..Progress::default()
        };
        let report = Report {
            work: [(topic.0, progress)].into(),
            ..Report::default()
        };
        let reports = Reports::from([(id, report)]);
        let (own, other) = (manifest.object.timeline, Uuid::from_u128(9));
        for (timeline, has_collided, expected) in [
            (own, false, true),
            (own, true, false),
            (other, false, false),
        ] {
            image.archive.timeline = Some(Arc::new(Timeline {
                id: timeline,
                store: String::new(),
                began_ms: 0,
                recoveries: 0,
                writers: Vec::new(),
                recorded: None,
                window: Window::default(),
                has_collided,
            }));
            let step = next_step(&image, &job_on(id), &reports, (id, 1));
            assert_eq!(matches!(step, Some(Step::Create { .. })), expected);
        }
    }
}
