//! What others learn from a round of the driver, all at its end: a producer's request, or a follower, that waits
//! for several partitions then wakes once and finds the whole, and logs that come due together are synced together.

use tokio::sync::oneshot;

use super::{
    Context,
    hosted::{Hosted, Waiter},
};
use crate::{append::AppendError, peers::Moved, sync::Pending};

/// Partitions after which others are told before the round goes on: what is written for one should not wait for
/// thousands.
const PARTITIONS_MAX: usize = 64;

/// Of one partition, since it was gathered last.
#[derive(Default)]
pub(super) struct News {
    /// This leader has more records, or has deleted some.
    pub(super) records_changed: bool,
    /// Its high watermark has moved.
    pub(super) watermark_moved: bool,
    /// Appends that are settled.
    pub(super) answers: Vec<(Waiter, Result<(), AppendError>)>,
    /// Leaders' answers that were dealt with, and whether they could be used.
    pub(super) applied: Vec<(oneshot::Sender<bool>, bool)>,
    /// What is to be synced now.
    pub(super) due: Vec<Pending>,
}

/// Of all partitions of a round.
#[derive(Default)]
pub(super) struct Round {
    moved: Vec<Moved>,
    answers: Vec<(Waiter, Result<(), AppendError>)>,
    applied: Vec<(oneshot::Sender<bool>, bool)>,
    due: Vec<Pending>,
    partitions: usize,
}

impl Round {
    /// Takes over what there is to tell of `hosted`, which has been published.
    pub(super) fn gather(&mut self, hosted: &mut Hosted) {
        let News {
            records_changed,
            watermark_moved,
            answers,
            applied,
            due,
        } = &mut hosted.news;
        self.answers.append(answers);
        self.applied.append(applied);
        self.due.append(due);
        let (records, watermark) = (
            std::mem::take(records_changed),
            std::mem::take(watermark_moved),
        );
        if records || watermark {
            self.moved.push(Moved {
                partition: hosted.partition,
                replicas: hosted.local.machine().membership().replicas.clone(),
                records,
                watermark,
            });
        }
        self.partitions += 1;
        if self.partitions == PARTITIONS_MAX {
            std::mem::take(self).tell(&hosted.context);
        }
    }

    pub(super) fn tell(self, context: &Context) {
        if !self.moved.is_empty() {
            context.sessions.moved(&self.moved);
        }
        if !self.due.is_empty() {
            context.syncers.run(self.due);
        }
        for (done, used) in self.applied {
            let _unheard = done.send(used);
        }
        for (waiter, outcome) in self.answers {
            let _unheard = waiter.answer.send(outcome.map(|()| waiter.appended));
        }
    }
}
