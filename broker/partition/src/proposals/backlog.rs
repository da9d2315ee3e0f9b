//! Decides which proposals are submitted alone, and which wait for a batch.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Proposals that are under way alone. Further ones wait for a batch.
const ALONE_MAX: usize = 16;
const BATCH_MAX: usize = 1_000;

pub(super) struct Backlog<T> {
    alone: usize,
    /// A replica makes its next proposal only after a refusal, a new partition epoch or a withdrawal.
    waiting: VecDeque<(Ticket, T)>,
    /// A task takes batches.
    is_served: bool,
}

pub(super) enum Admitted<T> {
    /// The caller submits it, and then calls [`Backlog::ended_alone`].
    Alone(T),
    /// The caller starts a task that calls [`Backlog::next_batch`] until it returns `None`.
    First(Ticket),
    Behind(Ticket),
}

/// The right to a waiting proposal. A batch claims it to submit the proposal, and the replica to withdraw it.
#[derive(Clone, Default)]
pub(crate) struct Ticket(Arc<AtomicBool>);

impl Ticket {
    /// True for the first caller only.
    pub(crate) fn claim(&self) -> bool {
        !self.0.swap(true, Ordering::AcqRel)
    }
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
        let ticket = Ticket::default();
        self.waiting.push_back((ticket.clone(), proposal));
        match std::mem::replace(&mut self.is_served, true) {
            true => Admitted::Behind(ticket),
            false => Admitted::First(ticket),
        }
    }

    pub(super) fn ended_alone(&mut self) {
        self.alone -= 1;
    }

    pub(super) fn next_batch(&mut self) -> Option<Vec<T>> {
        let mut batch = Vec::new();
        while batch.len() < BATCH_MAX
            && let Some((ticket, proposal)) = self.waiting.pop_front()
        {
            if ticket.claim() {
                batch.push(proposal);
            }
        }
        self.is_served = !batch.is_empty();
        if batch.is_empty() {
            self.waiting.shrink_to_fit();
            return None;
        }
        Some(batch)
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
                Admitted::First(_) => tasks += 1,
                Admitted::Behind(_) => {}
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

    #[test]
    fn waiting_proposal_is_either_withdrawn_or_submitted() {
        let mut backlog = Backlog::new();
        let mut tickets = Vec::new();
        for number in 0..ALONE_MAX + 2 * BATCH_MAX {
            if let Admitted::First(ticket) | Admitted::Behind(ticket) = backlog.admit(number, true)
            {
                tickets.push(ticket);
            }
        }
        assert!(tickets.iter().step_by(2).all(Ticket::claim));
        let kept = (ALONE_MAX + 1..).step_by(2).take(BATCH_MAX);
        assert_eq!(backlog.next_batch(), Some(Vec::from_iter(kept)));
        assert!(!tickets.iter().any(Ticket::claim));
        assert_eq!(backlog.next_batch(), None);
    }
}
