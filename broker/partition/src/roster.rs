//! Which replicas this broker has: the metadata image says which it should have, the drivers open and
//! close them.

use std::{
    collections::{BTreeSet, HashMap, hash_map::DefaultHasher},
    hash::{Hash, Hasher},
    sync::Arc,
};

use api::config::{Scope, catalogue, topic};
use broker_config::effective::layered;
use machine::{
    metadata::{
        changes::{Change, Changes},
        failure,
        image::{ConfigResource, Image, Partition, Topic},
    },
    replica::Membership,
};
use model::{BrokerId, TopicPartition, archive::LogKey, batch::Header};
use parking_lot::RwLock;
use tokio::sync::watch;

use super::{
    Config, Handle, Pool, backup,
    driver::{Job, Mailbox},
    early::{Early, Refused},
    peers::Throttles,
    settings::{MirrorPhase, Settings},
    tier::Remote,
    tuning::Tuning,
};

/// The replicas of this broker. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Roster(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    replicas: RwLock<HashMap<TopicPartition, Handle>>,
    /// Written under the lock of `replicas`: a log opens before or after a batch came for it.
    early: Early,
    /// The replicas whose log cannot be used, whether it is open or not.
    failed: RwLock<BTreeSet<TopicPartition>>,
    /// Those of them whose log could not be opened because it is damaged.
    damaged: RwLock<BTreeSet<TopicPartition>>,
    changes: watch::Sender<u64>,
    readers: Pool,
    lenders: Pool,
    backup: backup::Host,
    remote: Arc<Remote>,
}

impl Default for Roster {
    /// A broker without replicas.
    fn default() -> Self {
        let config = Config::default();
        let readers = Pool::new(config.readers);
        let backup = backup::Host::new(Vec::new(), Arc::new(Tuning::new(&config)));
        Self::new(readers.clone(), readers, backup, Remote::without_store())
    }
}

impl Roster {
    pub(super) fn new(
        readers: Pool,
        lenders: Pool,
        backup: backup::Host,
        remote: Arc<Remote>,
    ) -> Self {
        Self(Arc::new(Inner {
            replicas: RwLock::default(),
            early: Early::default(),
            failed: RwLock::default(),
            damaged: RwLock::default(),
            changes: watch::channel(0).0,
            readers,
            lenders,
            backup,
            remote,
        }))
    }

    /// The object stores, and the memory that their readers share.
    pub fn remote(&self) -> &Arc<Remote> {
        &self.0.remote
    }

    pub(super) fn backup(&self) -> &backup::Host {
        &self.0.backup
    }

    /// Where logs are read for clients that may have to wait for the disk.
    pub fn readers(&self) -> &Pool {
        &self.0.readers
    }

    /// The same for other replicas, which are not to be held up by clients.
    pub(super) fn lenders(&self) -> &Pool {
        &self.0.lenders
    }

    /// The replica of `partition` on this broker, once it is open.
    pub fn get(&self, partition: TopicPartition) -> Option<Handle> {
        self.0.replicas.read().get(&partition).cloned()
    }

    /// The same for a batch that it is to take. When there is none, the batch will be refused, and what was
    /// sent behind it must not be taken before it comes again.
    pub fn get_for(&self, partition: TopicPartition, batch: &[u8]) -> Option<Handle> {
        let replicas = self.0.replicas.read();
        let open = replicas.get(&partition).cloned();
        if open.is_none()
            && let Ok(header) = Header::parse(batch)
        {
            self.0.early.note(partition, header);
        }
        open
    }

    /// Every open replica, in no order.
    pub fn all(&self) -> Vec<(TopicPartition, Handle)> {
        let replicas = self.0.replicas.read();
        replicas.iter().map(|(k, h)| (*k, h.clone())).collect()
    }

    /// The partitions that `this` broker leads by `image`, with a log that cannot be used. A failed leader stays while no
    /// other replica can be elected.
    pub fn failed_leaders(&self, image: &Image, this: BrokerId) -> Vec<TopicPartition> {
        let leader = |id: &TopicPartition| {
            let partitions = &image.topics.get(&id.topic)?.partitions;
            partitions.get(usize::try_from(id.partition).ok()?)?.leader
        };
        let failed = self.0.failed.read();
        let led = failed.iter().filter(|id| leader(id) == Some(this));
        led.copied().collect()
    }

    pub(super) fn failed_count(&self) -> usize {
        self.0.failed.read().len()
    }

    pub(super) fn set_failed(&self, partition: TopicPartition, has_failed: bool) {
        let mut failed = self.0.failed.write();
        if has_failed {
            failed.insert(partition);
        } else if failed.remove(&partition) {
            self.0.damaged.write().remove(&partition);
        }
    }

    /// The mark ends with the replica's failure.
    pub(super) fn mark_damaged(&self, partition: TopicPartition) {
        self.0.damaged.write().insert(partition);
    }

    pub(super) fn is_damaged(&self, partition: TopicPartition) -> bool {
        self.0.damaged.read().contains(&partition)
    }

    /// Raised whenever a replica was opened, closed, changed its role or takes records again: coordinators
    /// look anew.
    pub fn changes(&self) -> watch::Receiver<u64> {
        self.0.changes.subscribe()
    }

    /// Answers which batches were refused meanwhile.
    pub(super) fn opened(&self, handle: Handle) -> Vec<Refused> {
        let partition = handle.partition();
        let mut replicas = self.0.replicas.write();
        replicas.insert(partition, handle);
        self.0.early.take(partition)
    }

    pub(super) fn closed(&self, partition: TopicPartition) {
        self.0.replicas.write().remove(&partition);
        self.changed();
    }

    /// As [`Self::closed`], and wakes the watchers once.
    pub(super) fn all_closed(&self, partitions: impl Iterator<Item = TopicPartition>) {
        let mut replicas = self.0.replicas.write();
        for partition in partitions {
            replicas.remove(&partition);
        }
        drop(replicas);
        self.changed();
    }

    pub(super) fn changed(&self) {
        self.0.changes.send_modify(|n| *n += 1);
    }
}

/// Brings the drivers in line with each new image.
pub(super) struct Follower {
    pub this: BrokerId,
    pub drivers: Vec<Mailbox>,
    /// Keys of the properties file.
    pub file: std::collections::BTreeMap<String, String>,
    pub throttles: Arc<Throttles>,
    /// What the drivers were told last.
    pub told: Image,
    /// See [`failure::guarded_topics`].
    pub guarded: BTreeSet<Arc<str>>,
}

impl Follower {
    /// Follows until the metadata is gone.
    pub(super) async fn run(mut self, mut images: watch::Receiver<Arc<Image>>) {
        loop {
            let image = images.borrow_and_update().clone();
            self.follow(&image);
            if images.changed().await.is_err() {
                return;
            }
        }
    }

    /// Tells the drivers what differs between this image and the last.
    pub(super) fn follow(&mut self, image: &Image) {
        let mut toggled = self.update_guarded(image);
        toggled.extend(self.mirrors_in_new_phase(image));
        toggled.extend(self.with_other_seals(image));
        self.tiers(image);
        for (_, change) in Changes::between(&self.told, image).topics() {
            self.topic(image, change);
        }
        self.reconfigure(image, toggled);
        self.throttles.adopt(image, self.this);
        self.throttles.limit_moves(self.move_rate(image));
        self.told = image.clone();
    }

    fn mirrors_in_new_phase(&self, image: &Image) -> Vec<Arc<str>> {
        let changed = Change::both(&self.told.links.mirrors, &image.links.mirrors).entries();
        let moved = changed.filter(|(_, change)| {
            let epochs = change.map(|mirror| mirror.phase_epoch);
            epochs.before != epochs.after
        });
        let topics = moved.filter_map(|(id, _)| image.topics.get(id));
        topics.map(|topic| topic.name.clone()).collect()
    }

    fn with_other_seals(&self, image: &Image) -> Vec<Arc<str>> {
        let changed = Change::both(&self.told.seals.standing, &image.seals.standing).entries();
        let topics = changed.filter_map(|(_, seal)| image.topics.get(&seal.latest()?.topic?));
        topics.map(|topic| topic.name.clone()).collect()
    }

    /// Tells the replicas whose start or manifest in the store has changed.
    fn tiers(&self, image: &Image) {
        let (before, after) = (&self.told.archive, &image.archive);
        if before.tiers.is_empty() && after.tiers.is_empty() {
            return;
        }
        let starts = Change::both(&before.tiers, &after.tiers).entries();
        let manifests = Change::both(&before.manifests, &after.manifests).entries();
        let manifests = manifests.filter_map(|(log, _)| match log {
            LogKey::Partition(partition) => Some(partition),
            _ => None,
        });
        let changed: BTreeSet<_> = starts.map(|(at, _)| at).chain(manifests).copied().collect();
        for partition in changed {
            let tier = after.tier(partition);
            if tier != before.tier(partition) && self.is_here(image, partition) {
                self.tell(partition, Job::Tier { partition, tier });
            }
        }
    }

    fn is_here(&self, image: &Image, at: TopicPartition) -> bool {
        let topic = image.topics.get(&at.topic);
        let place = topic.zip(usize::try_from(at.partition).ok());
        let agreed = place.and_then(|(topic, number)| topic.partitions.get(number));
        agreed.is_some_and(|agreed| agreed.replicas.contains(&self.this))
    }

    /// Returns the topics whose retention has become guarded or unguarded.
    fn update_guarded(&mut self, image: &Image) -> Vec<Arc<str>> {
        let told = &self.told;
        if told.level == image.level && told.failure_policies.ptr_eq(&image.failure_policies) {
            return Vec::new();
        }
        let before = std::mem::replace(&mut self.guarded, failure::guarded_topics(image));
        before
            .symmetric_difference(&self.guarded)
            .cloned()
            .collect()
    }

    fn move_rate(&self, image: &Image) -> Option<u64> {
        let resource = ConfigResource::Broker(self.this);
        let rate = layered(self.this, &self.file, image, &resource, |layers| {
            catalogue(Scope::Broker).value("millrace.rebalance.bytes.per.second", layers)
        });
        rate?.trim().parse().ok()
    }

    fn topic(&self, image: &Image, change: Change<&Arc<Topic>>) {
        let mut settings = None;
        for (partition, Change { before, after }) in change.partitions() {
            let is_here = |agreed: &&Arc<Partition>| agreed.replicas.contains(&self.this);
            if let Some((topic, agreed)) = change.after.zip(after.filter(is_here)) {
                let settings =
                    settings.get_or_insert_with(|| Arc::new(self.settings(image, topic)));
                let tier = image.archive.tier(partition);
                if tier.is_some() && !before.as_ref().is_some_and(is_here) {
                    self.tell(partition, Job::Tier { partition, tier });
                }
                self.assign(partition, topic, agreed, settings);
            } else if before.as_ref().is_some_and(is_here) {
                self.tell(partition, Job::Remove { partition });
            }
        }
        // A delay that was lowered and raised again between two images shows in no config.
        if let Some((before, after)) = change.before.zip(change.after)
            && before.due_up_to_ms != after.due_up_to_ms
        {
            self.assign_all(image, after);
        }
    }

    /// The `named` topics and those whose own configs changed, or all when those of the brokers did.
    fn reconfigure(&self, image: &Image, mut named: Vec<Arc<str>>) {
        let mut all = self.told.in_sync_default != image.in_sync_default;
        for (resource, _) in Changes::between(&self.told, image).configs() {
            match resource {
                ConfigResource::Topic(name) => named.push(name.clone()),
                ConfigResource::Broker(id) => all |= *id == self.this,
                ConfigResource::BrokerDefault => all = true,
                ConfigResource::Group(_) => {}
            }
        }
        let ids = named.iter().filter_map(|name| image.topic_names.get(name));
        let named = ids.filter_map(|id| image.topics.get(id));
        let topics: Vec<&Arc<Topic>> = if all {
            image.topics.values().collect()
        } else {
            named.collect()
        };
        for topic in topics {
            // The replicas of a new topic were assigned with these settings. At a start, every topic is new.
            if self.told.topics.contains_key(&topic.id) {
                self.assign_all(image, topic);
            }
        }
    }

    fn assign_all(&self, image: &Image, topic: &Topic) {
        let mut settings = None;
        for (partition, agreed) in partitions(topic) {
            if agreed.replicas.contains(&self.this) {
                let settings =
                    settings.get_or_insert_with(|| Arc::new(self.settings(image, topic)));
                self.assign(partition, topic, agreed, settings);
            }
        }
    }

    fn assign(
        &self,
        partition: TopicPartition,
        topic: &Topic,
        agreed: &Partition,
        settings: &Arc<Settings>,
    ) {
        let job = Job::Assign {
            partition,
            topic: topic.name.clone(),
            membership: Membership {
                leader: agreed.leader,
                leader_epoch: agreed.leader_epoch,
                partition_epoch: agreed.partition_epoch,
                replicas: agreed.replicas.clone(),
                in_sync: agreed.isr.clone(),
                eligible: agreed.reserves(),
            },
            settings: match agreed.moved_for.is_some() || agreed.is_moving() {
                true => Arc::new(settings.during_move(agreed)),
                false => settings.clone(),
            },
        };
        self.tell(partition, job);
    }

    fn settings(&self, image: &Image, topic: &Topic) -> Settings {
        let resource = ConfigResource::Topic(topic.name.clone());
        let resolved = layered(
            self.this,
            &self.file,
            image,
            &resource,
            topic::Settings::resolve,
        );
        // No watermark may move where the elections count on its standing still.
        let in_sync_min = image.in_sync_min(&topic.name);
        let resolved = topic::Settings {
            min_insync_replicas: resolved.min_insync_replicas.max(in_sync_min),
            // The coordinators read what they have just written.
            delivery_delay_ms: if topic.internal {
                0
            } else {
                resolved.delivery_delay_ms
            },
            remote_storage_enable: resolved.remote_storage_enable && !topic.internal,
            ..resolved
        };
        let mut settings = Settings::new(resolved, topic.due_up_to_ms);
        settings.is_retention_guarded = self.guarded.contains(&topic.name);
        settings.seals = image.seals.of_topic(topic.id);
        settings.mirror = image.links.mirrors.get(&topic.id).map(|of| MirrorPhase {
            phase: of.phase.clone(),
            epoch: of.phase_epoch,
            own_producers_from: image.links.own_producers_from,
        });
        settings
    }

    fn tell(&self, partition: TopicPartition, job: Job) {
        if let Some(driver) = driver_of(&self.drivers, partition) {
            driver.send(job);
        }
    }
}

pub(super) fn partitions(topic: &Topic) -> impl Iterator<Item = (TopicPartition, &Arc<Partition>)> {
    let id = topic.id;
    (0..)
        .zip(&topic.partitions)
        .map(move |(partition, agreed)| {
            let partition = TopicPartition {
                topic: id,
                partition,
            };
            (partition, agreed)
        })
}

/// A partition stays with its driver for the life of the process.
pub(super) fn driver_of<T>(drivers: &[T], partition: TopicPartition) -> Option<&T> {
    let mut hasher = DefaultHasher::new();
    partition.topic.hash(&mut hasher);
    // Neighbours of a topic are spread evenly whatever its identifier.
    let hash = hasher
        .finish()
        .wrapping_add(partition.partition.cast_unsigned().into());
    let number = hash.checked_rem(drivers.len() as u64)?;
    drivers.get(usize::try_from(number).ok()?)
}
