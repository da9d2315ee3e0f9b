//! The start offsets of share groups, which stand in for committed offsets.

use broker_coordinator_machine::GroupKind;
use futures::stream::{self, StreamExt};

use super::{Committed, Standing};
use crate::Inner;

/// Groups whose state is asked for at a time.
const ASKED_AT_ONCE: usize = 64;

/// A group whose state cannot be read has no partitions in this round.
pub(super) async fn add_start_offsets(inner: &Inner, standings: &mut [Standing]) {
    let Some(state) = inner.share_state.get() else {
        return;
    };
    let is_share = |standing: &Standing| standing.description.kind == GroupKind::Share;
    let questions: Vec<_> = (standings.iter().filter(|standing| is_share(standing)))
        .map(|standing| state.offsets(standing.id.clone()))
        .collect();
    let answers: Vec<_> = stream::iter(questions)
        .buffered(ASKED_AT_ONCE)
        .collect()
        .await;
    let image = inner.metadata.image();
    for (standing, summaries) in standings
        .iter_mut()
        .filter(|standing| is_share(standing))
        .zip(answers)
    {
        standing.has_all_offsets = summaries.is_some();
        let started = summaries
            .into_iter()
            .flatten()
            .filter(|summary| summary.start >= 0);
        standing.offsets.extend(started.filter_map(|summary| {
            Some(Committed {
                topic: image.topics.get(&summary.partition.topic)?.name.clone(),
                topic_id: summary.partition.topic,
                partition: summary.partition.partition,
                offset: summary.start,
                complete: summary.complete,
            })
        }));
        standing.offsets.sort_by(|a, b| a.topic.cmp(&b.topic));
    }
}
