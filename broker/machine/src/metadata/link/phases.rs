//! Moves mirrors from one phase to another.

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::OrdMap;
use model::{Offset, TopicId};

use super::super::command::Refusal;
use super::super::image::{Image, Topic};
use super::{Cause, Links, Mirror, Move, Phase, Stop};

/// A longer message is cut, because a refusal would leave the mirror running.
const MESSAGE_BYTES_MAX: usize = 2 << 10;

/// Stored stops are recognised by this text, so it must never change.
const AFTER_CUT: &str = "a forced recovery may have lost a promotion of this mirror, so it may have records that the source lacks; run `millrace link verify`, then `fail-over` to keep its records or `resync` to discard them";

pub(super) fn move_all(image: &mut Image, moves: Vec<Move>) -> Result<(), Refusal> {
    let mut links = image.links.clone();
    let mut promoting = BTreeSet::<Arc<str>>::new();
    for step in moves {
        if step.to.is_promoted() {
            promoting.extend(
                links
                    .mirrors
                    .get(&step.topic)
                    .map(|of| Arc::clone(&of.link)),
            );
        }
        let topic = image.topics.get(&step.topic);
        move_one(&mut links, topic.ok_or(Refusal::UnknownTopic)?, step)?;
    }
    for name in promoting {
        let is_finished = links.mirrors_of(&name).next().is_none();
        if let Some(link) = links.by_name.get_mut(&name) {
            Arc::make_mut(link).is_finished = is_finished;
        }
    }
    image.links = links;
    Ok(())
}

fn move_one(links: &mut Links, topic: &Topic, step: Move) -> Result<(), Refusal> {
    let mirror = links.mirrors.get(&topic.id).ok_or(Refusal::UnknownTopic)?;
    let has_link = links.by_name.contains_key(&mirror.link);
    check(mirror, topic, &step, has_link)
        .map_err(|problem| Refusal::InUse(format!("the mirror '{}' {problem}", topic.name)))?;
    let mut mirror = Mirror::clone(mirror);
    enter(&mut mirror, step.to);
    links.mirrors.insert(topic.id, Arc::new(mirror));
    Ok(())
}

/// The error completes a sentence about the mirror.
fn check(mirror: &Mirror, topic: &Topic, step: &Move, has_link: bool) -> Result<(), String> {
    if step.phase_epoch != mirror.phase_epoch {
        return Err(format!(
            "has changed meanwhile, and {}",
            state(&mirror.phase)
        ));
    }
    if !is_allowed(&mirror.phase, &step.to) {
        return Err(format!(
            "{}, which rules this step out",
            state(&mirror.phase)
        ));
    }
    let count = topic.partitions.len();
    let is_partition = |number: &i32| usize::try_from(*number).is_ok_and(|number| number < count);
    let problem = match &step.to {
        Phase::Promoting { .. } | Phase::Resyncing { .. } if !has_link => {
            "has no link any more; create the link again, or fail the mirror over"
        }
        Phase::Promoted { ends, .. } if ends.len() != count => {
            "has another number of partitions than the promotion has checked"
        }
        Phase::Resyncing { from } if !from.keys().all(is_partition) => {
            "lacks a partition that the resync names"
        }
        _ => return Ok(()),
    };
    Err(problem.to_owned())
}

fn is_allowed(from: &Phase, to: &Phase) -> bool {
    use Phase::{FailingOver, Following, Promoted, Promoting, Resyncing, Stopped};
    match (from, to) {
        (
            FailingOver,
            Promoted {
                has_failed_over, ..
            },
        ) => *has_failed_over,
        (
            Promoting { .. },
            Promoted {
                has_failed_over, ..
            },
        ) => !*has_failed_over,
        (FailingOver | Promoted { .. }, _) | (_, Promoted { .. }) => false,
        (_, FailingOver | Stopped(_)) => true,
        (_, Promoting { .. }) => from.is_copying(),
        (_, Resyncing { .. }) => !matches!(from, Promoting { .. }),
        // The address may lead to the right cluster again. Every other cause needs a resync.
        (Stopped(stop), Following) => stop.cause == Cause::OtherCluster,
        (Promoting { .. } | Resyncing { .. }, Following) => true,
        (Following, Following) => false,
    }
}

fn state(phase: &Phase) -> &'static str {
    match phase {
        Phase::Following => "follows its source",
        Phase::Promoting { .. } => "is being promoted",
        Phase::Stopped(_) => "has stopped",
        Phase::Resyncing { .. } => "is being resynced",
        Phase::FailingOver => "is failing over",
        Phase::Promoted { .. } => "is promoted",
    }
}

fn enter(mirror: &mut Mirror, to: Phase) {
    let before = std::mem::replace(&mut mirror.phase, bounded(to));
    mirror.phase_epoch = mirror.phase_epoch.wrapping_add(1);
    match (before, &mirror.phase) {
        (_, Phase::Promoted { .. }) => mirror.source_epochs.clear(),
        // Only a complete resync has discarded the records.
        (Phase::Resyncing { from }, Phase::Following) => forget_epochs(mirror, &from),
        _ => {}
    }
}

fn forget_epochs(mirror: &mut Mirror, from: &OrdMap<i32, Offset>) {
    for (number, from) in from {
        if let Some(epochs) = mirror.source_epochs.get_mut(number) {
            epochs.retain(|known| known.start < *from);
        }
    }
}

pub(super) fn bounded(mut phase: Phase) -> Phase {
    if let Phase::Stopped(Stop { message, .. }) = &mut phase
        && message.len() > MESSAGE_BYTES_MAX
    {
        let end = message.floor_char_boundary(MESSAGE_BYTES_MAX);
        *message = message.split_at(end).0.into();
    }
    phase
}

/// No controller ends the promotions of a deleted link.
pub(super) fn end_promotions(links: &mut Links, link: &str) {
    let is_promoting =
        |of: &Mirror| *of.link == *link && matches!(of.phase, Phase::Promoting { .. });
    move_each(links, is_promoting, &Phase::Following);
}

/// Stops every mirror that could append or discard, after a forced recovery has cut the metadata log.
pub(in crate::metadata) fn stop_after_cut(links: &mut Links) {
    let stop = Phase::Stopped(Stop {
        cause: Cause::Diverged,
        message: AFTER_CUT.into(),
    });
    move_each(links, |of| is_allowed(&of.phase, &stop), &stop);
}

impl Stop {
    /// Whether a forced recovery has stopped the mirror as a precaution. No difference from the source is known then.
    pub fn is_after_cut(&self) -> bool {
        *self.message == *AFTER_CUT
    }
}

fn move_each(links: &mut Links, is_chosen: impl Fn(&Mirror) -> bool, to: &Phase) {
    let chosen = links.mirrors.iter().filter(|(_, mirror)| is_chosen(mirror));
    let chosen: Vec<TopicId> = chosen.map(|(id, _)| *id).collect();
    for id in chosen {
        if let Some(mirror) = links.mirrors.get_mut(&id) {
            enter(Arc::make_mut(mirror), to.clone());
        }
    }
}
