//! Decides which proposals are submitted alone, and which wait for a batch.

use std::collections::VecDeque;

/// Proposals that are under way alone. Further ones wait for a batch.
const ALONE_MAX: usize = 16;
const BATCH_MAX: usize = 1_000;

pub(super) struct Backlog<T> {
    alone: usize,
    /// A replica makes its next proposal only after a refusal or a new partition epoch.
    waiting: VecDeque<T>,
    /// A task takes batches.
    is_served: bool,
}

pub(super) enum Admitted<T> {
    /// The caller submits it, and then calls [`Backlog::ended_alone`].
    Alone(T),
    /// The caller starts a task that calls [`Backlog::next_batch`] until it returns `None`.
    First,
    Behind,
}

impl<T> Backlog<T> {
    pub(super) fn new() -> Self {
        Self {
            alone: 0,
            waiting: VecDeque::new(),
            is_served: false,
        }
    }

    pub(super) fn admit(&mut self, proposal: T, may_wait: bool) -> Admitted<T> {
        if !may_wait || (self.alone < ALONE_MAX && !self.is_served) {
            self.alone += 1;
            return Admitted::Alone(proposal);
        }
        self.waiting.push_back(proposal);
        match std::mem::replace(&mut self.is_served, true) {
            true => Admitted::Behind,
            false => Admitted::First,
        }
    }

    pub(super) fn ended_alone(&mut self) {
        self.alone -= 1;
    }

    pub(super) fn next_batch(&mut self) -> Option<Vec<T>> {
        let count = self.waiting.len().min(BATCH_MAX);
        self.is_served = count > 0;
        if count == 0 {
            self.waiting.shrink_to_fit();
            return None;
        }
        Some(self.waiting.drain(..count).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The proposals that go alone, the tasks that start, and the sizes of the batches.
    fn burst(backlog: &mut Backlog<()>, may_wait: bool) -> (usize, usize, Vec<usize>) {
        let (mut alone, mut tasks) = (0, 0);
        for _ in 0..2_516 {
            match backlog.admit((), may_wait) {
                Admitted::Alone(()) => alone += 1,
                Admitted::First => tasks += 1,
                Admitted::Behind => {}
            }
        }
        for _ in 0..alone {
            backlog.ended_alone();
        }
        let sizes = std::iter::from_fn(|| backlog.next_batch().map(|batch| batch.len()));
        (alone, tasks, sizes.collect())
    }

    #[test]
    fn burst_of_proposals_takes_few_commands_where_the_level_allows() {
        let mut backlog = Backlog::new();
        for _ in 0..2 {
            assert_eq!(burst(&mut backlog, true), (16, 1, vec![1_000, 1_000, 500]));
        }
        assert_eq!(burst(&mut backlog, false), (2_516, 0, Vec::new()));
    }
}
