//! Starts a shard with each leadership of a partition of the internal topic, and ends it with that leadership.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use broker_partition::{Handle, Role};
use imbl::ordmap::DiffItem;
use machine::metadata::image::Image;
use model::{TopicId, TopicPartition};

use super::shard::Request;
use super::{Gone, Inner, Machine, journal, topic};

/// Runs until the runtime is dropped.
pub(super) async fn follow<M: Machine>(runtime: Weak<Inner<M>>) {
    let Some(inner) = runtime.upgrade() else {
        return;
    };
    let mut roles = inner.roster.changes();
    let mut images = inner.metadata.watch();
    drop(inner);
    let mut names = images.borrow().topic_names.clone();
    let mut awaited: Vec<(Arc<str>, TopicId)> = Vec::new();
    loop {
        let Some(inner) = runtime.upgrade() else {
            return;
        };
        let image = images.borrow_and_update().clone();
        roles.mark_unchanged();
        inner.align(&image);
        let removed = names
            .diff(&image.topic_names)
            .filter_map(|change| match change {
                DiffItem::Remove(name, id)
                | DiffItem::Update {
                    old: (name, id), ..
                } => Some((Arc::clone(name), *id)),
                DiffItem::Add(..) => None,
            });
        let now = image.awaited_topics().map(|(name, id)| (name.into(), id));
        let mut given_up = std::mem::replace(&mut awaited, now.collect());
        given_up.retain(|of| !awaited.contains(of) && !image.topics.contains_key(&of.1));
        let gone: Gone = removed.chain(given_up).collect();
        names = image.topic_names.clone();
        drop(image);
        if !gone.is_empty() {
            inner.forget(gone).await;
        }
        drop(inner);
        let closed = tokio::select! {
            changed = roles.changed() => changed.is_err(),
            changed = images.changed() => changed.is_err(),
        };
        if closed {
            return;
        }
    }
}

impl<M: Machine> Inner<M> {
    fn align(&self, image: &Image) {
        let led = self.led(image);
        let mut shards = self.shards.write();
        shards.retain(|partition, slot| {
            led.get(partition)
                .is_some_and(|handle| handle.status().leader_epoch == slot.epoch)
        });
        for (partition, handle) in led {
            shards.entry(partition).or_insert_with(|| {
                let epoch = handle.status().leader_epoch;
                let journal = journal::OfPartition::new(handle, epoch, self.options.append_timeout);
                self.coordinate(Arc::new(journal), epoch)
            });
        }
    }

    /// The partitions of the topic that this broker's replicas lead by now.
    fn led(&self, image: &Image) -> BTreeMap<i32, Handle> {
        let Some(topic) = topic::find(image, M::TOPIC) else {
            return BTreeMap::new();
        };
        (0..)
            .zip(&topic.partitions)
            .filter_map(|(partition, _)| {
                let place = TopicPartition {
                    topic: topic.id,
                    partition,
                };
                let handle = self.roster.get(place)?;
                (handle.status().role == Role::Leader).then_some((partition, handle))
            })
            .collect()
    }

    async fn forget(&self, gone: Gone) {
        let mailboxes: Vec<_> = self
            .shards
            .read()
            .values()
            .map(|slot| slot.requests.clone())
            .collect();
        for mailbox in mailboxes {
            // The successor of a shard that ends meanwhile looks for deleted topics itself.
            let _ended = mailbox.send(Request::Forget(Arc::clone(&gone))).await;
        }
    }
}
