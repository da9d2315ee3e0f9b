//! The mirrors of one link, as the image has them.

use std::sync::Arc;

use api::admin::{LinkFinding, LinkSelection};
use broker_link::Reason;
use broker_link::finding::{blocker, warning};
use machine::metadata::image::Image;
use machine::metadata::link::{Mirror, Move, Phase};
use model::{TopicId, TopicPartition};

const STOPPED_BY_RECOVERY: &str = "A forced recovery has stopped the mirror, because the recovery may have lost its promotion. From feature level 11 on, the mirror follows again once the link has found its last records at the source. Otherwise run `millrace link fail-over` to keep its records, or `resync` to discard them.";

#[derive(Clone, Debug)]
pub(super) struct Member {
    pub(super) id: TopicId,
    pub(super) name: Arc<str>,
    pub(super) partition_count: usize,
    pub(super) mirror: Arc<Mirror>,
}

/// By name, the promoted ones included.
pub(super) fn members(image: &Image, link: &str) -> Vec<Member> {
    let mirrors = image.links.mirrors.iter();
    let of_link = mirrors.filter(|(_, mirror)| *mirror.link == *link);
    let mut members: Vec<_> = of_link
        .filter_map(|(id, _)| Member::of(image, *id))
        .collect();
    members.sort_by(|a, b| a.name.cmp(&b.name));
    members
}

/// The chosen mirrors, and a blocking finding for each pattern that matches none.
pub(super) fn chosen(
    image: &Image,
    link: &str,
    selection: &LinkSelection,
) -> (Vec<Member>, Vec<LinkFinding>) {
    let mut members = members(image, link);
    members.retain(|member| selection.selects(&member.name));
    let all = ["*".to_owned()];
    let patterns = match selection.names.as_slice() {
        [] => all.as_slice(),
        given => given,
    };
    let is_unmatched = |pattern: &&String| {
        let only = std::slice::from_ref(*pattern);
        !(members.iter()).any(|member| api::admin::matches_any(only, &member.name))
    };
    let unmatched = patterns.iter().filter(is_unmatched).map(|pattern| {
        let message = format!("No mirror of the link matches '{pattern}'. `millrace link show {link}` lists the mirrors and the conflicts.");
        blocker(Reason::NoMirror, pattern, message)
    });
    let unmatched = unmatched.collect();
    (members, unmatched)
}

pub(super) fn names(members: &[Member]) -> Vec<String> {
    members.iter().map(|one| one.name.to_string()).collect()
}

/// The same topics in a newer image, without the deleted ones.
pub(super) fn renewed(image: &Image, members: &[Member]) -> Vec<Member> {
    let renew = |member: &Member| Member::of(image, member.id);
    members.iter().filter_map(renew).collect()
}

impl Member {
    pub(super) fn of(image: &Image, id: TopicId) -> Option<Self> {
        let topic = image.topics.get(&id)?;
        Some(Self {
            id,
            name: topic.name.clone(),
            partition_count: topic.partitions.len(),
            mirror: image.links.mirrors.get(&id)?.clone(),
        })
    }

    pub(super) fn partitions(&self) -> impl Iterator<Item = TopicPartition> + use<> {
        let topic = self.id;
        (0..)
            .take(self.partition_count)
            .map(move |partition| TopicPartition { topic, partition })
    }

    /// Such as `orders-3`.
    pub(super) fn label(&self, partition: TopicPartition) -> String {
        format!("{}-{}", self.name, partition.partition)
    }

    pub(super) fn is_copying(&self) -> bool {
        matches!(
            self.mirror.phase,
            Phase::Following | Phase::Promoting { .. }
        )
    }

    pub(super) fn is_promoted(&self) -> bool {
        matches!(self.mirror.phase, Phase::Promoted { .. })
    }

    pub(super) fn moved(&self, to: Phase) -> Move {
        Move {
            topic: self.id,
            phase_epoch: self.mirror.phase_epoch,
            to,
        }
    }

    pub(super) fn missed_tombstones(&self) -> Option<LinkFinding> {
        self.mirror.has_missed_tombstones.then(|| {
            let message = format!("The lag of '{}' has been above its delete.retention.ms. The mirror may keep keys that the source has deleted. Delete the topic here to copy it again.", self.name);
            warning(Reason::MissedTombstones, &self.name, message)
        })
    }

    /// The reason why the mirror has stopped.
    pub(super) fn problem(&self) -> Option<LinkFinding> {
        let Phase::Stopped(stop) = &self.mirror.phase else {
            return None;
        };
        let message = match stop.is_after_cut() {
            true => STOPPED_BY_RECOVERY,
            false => &*stop.message,
        };
        Some(blocker(stop.cause.into(), &self.name, message))
    }
}

#[cfg(test)]
impl Member {
    /// A mirror of the topic with the id 7 in the cluster `old`.
    pub(super) fn example(name: &str, partition_count: usize, phase: Phase) -> Self {
        Self {
            id: TopicId::default(),
            name: name.into(),
            partition_count,
            mirror: Arc::new(Mirror {
                link: "l".into(),
                source_id: Some("old".into()),
                source_topic: Some(uuid::Uuid::from_u128(7)),
                phase,
                phase_epoch: 1,
                source_epochs: Default::default(),
                has_missed_tombstones: false,
            }),
        }
    }
}
