//! Follows the image: assigns each mirror partition that this broker leads to the router of its link.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use machine::metadata::changes::{Change, Changes};
use machine::metadata::image::Image;
use machine::metadata::link::Link;
use model::{TopicId, TopicPartition};

use super::Shared;
use super::assignment::Assignment;
use super::router::Router;

pub(super) async fn follow(shared: Arc<Shared>) {
    let mut images = shared.parts.metadata.watch();
    let mut roster = Roster {
        shared,
        routers: HashMap::new(),
    };
    let mut before = Arc::new(Image::default());
    loop {
        let image = images.borrow_and_update().clone();
        if !before.links.mirrors.is_empty() || !image.links.mirrors.is_empty() {
            roster.update(&before, &image);
        }
        before = image;
        if images.changed().await.is_err() {
            return;
        }
    }
}

struct Roster {
    shared: Arc<Shared>,
    routers: HashMap<Arc<str>, Router>,
}

impl Roster {
    fn update(&mut self, before: &Image, image: &Image) {
        let mut topics = BTreeSet::<TopicId>::new();
        if is_frozen(before) != is_frozen(image) {
            topics.extend(image.links.mirrors.keys());
        }
        for (name, change) in Change::both(&before.links.by_name, &image.links.by_name).entries() {
            if !change
                .before
                .zip(change.after)
                .is_some_and(|(a, b)| copies_alike(a, b))
            {
                self.routers.remove(name);
                let mirrors = before.links.mirrors.iter().chain(&image.links.mirrors);
                for (topic, _) in mirrors.filter(|(_, mirror)| mirror.link == *name) {
                    partitions(before, *topic).for_each(|partition| self.cancel(partition));
                    topics.insert(*topic);
                }
            }
        }
        for (topic, change) in Change::both(&before.links.mirrors, &image.links.mirrors).entries() {
            let epochs = change.map(|mirror| mirror.phase_epoch);
            if epochs.before != epochs.after {
                topics.insert(*topic);
            }
        }
        for (topic, change) in Changes::between(before, image).topics() {
            if [before, image]
                .iter()
                .any(|of| of.links.mirror(topic).is_some())
            {
                for (partition, _) in change.partitions() {
                    self.assign(image, partition);
                }
            }
        }
        for partition in topics
            .into_iter()
            .flat_map(|topic| partitions(image, topic))
        {
            self.assign(image, partition);
        }
        if image.links.mirrors.is_empty() {
            self.routers.clear();
        }
    }

    fn assign(&mut self, image: &Image, partition: TopicPartition) {
        let Some((link, wanted)) = self.wanted(image, partition) else {
            return self.cancel(partition);
        };
        let present = self.shared.assignments.lock().get(&partition).cloned();
        if present.is_some_and(|present| present.leader_epoch == wanted.leader_epoch) {
            return;
        }
        self.cancel(partition);
        let assignment = Arc::new(wanted);
        self.shared
            .assignments
            .lock()
            .insert(partition, assignment.clone());
        let router = self.routers.entry(link.clone());
        let router = router.or_insert_with(|| Router::start(self.shared.clone(), link));
        router.add(assignment);
    }

    fn wanted(&self, image: &Image, at: TopicPartition) -> Option<(Arc<str>, Assignment)> {
        let mirror = image.links.mirror(at.topic)?;
        let link = image.links.by_name.get(&mirror.link)?;
        let topic = image.topics.get(&at.topic)?;
        let agreed = topic.partitions.get(usize::try_from(at.partition).ok()?)?;
        let is_wanted = mirror.phase.is_copying()
            && !link.is_paused
            && !is_frozen(image)
            && agreed.leader == Some(self.shared.parts.this);
        let assignment = || Assignment::new(at, topic.name.clone(), agreed.leader_epoch);
        is_wanted.then(|| (mirror.link.clone(), assignment()))
    }

    fn cancel(&self, partition: TopicPartition) {
        if let Some(assignment) = self.shared.assignments.lock().remove(&partition) {
            assignment.cancel();
        }
    }
}

/// A restored cluster stays as it was until its restore is finished, and so does one that has handed over to its standby.
fn is_frozen(image: &Image) -> bool {
    image.is_restore_held() || image.is_restoring() || image.is_handing_over()
}

fn copies_alike(a: &Link, b: &Link) -> bool {
    (a.id, a.is_paused, &a.definition) == (b.id, b.is_paused, &b.definition)
}

fn partitions(image: &Image, topic: TopicId) -> impl Iterator<Item = TopicPartition> + use<> {
    let count = image.topics.get(&topic).map_or(0, |of| of.partitions.len());
    (0..)
        .take(count)
        .map(move |partition| TopicPartition { topic, partition })
}
