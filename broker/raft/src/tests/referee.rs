//! Judges [`Sighting`]s of all members, against each other and against all earlier ones.

use std::collections::BTreeMap;

use model::BrokerId;

use super::rule::Rule;
use super::sighting::{Sighting, Vote};

mod tests;

#[derive(Default)]
pub(super) struct Referee {
    /// By term.
    leaders: BTreeMap<u64, BrokerId>,
    /// By index and term: the term of the entry before.
    predecessors: BTreeMap<(u64, u64), u64>,
    /// By index.
    committed: BTreeMap<u64, Committed>,
    before: BTreeMap<BrokerId, Sighting>,
    /// How often a leader's commit was looked for in the logs of its voters.
    pub(super) quorums: usize,
    /// With the first sighting that broke it.
    pub(super) broken: Vec<(Rule, String)>,
}

struct Committed {
    term: u64,
    /// Term of the first member that said so: it was committed in no later one.
    known_in: u64,
}

impl Referee {
    /// One sighting of each member.
    pub(super) fn judge(&mut self, members: &BTreeMap<BrokerId, Sighting>) {
        for (id, seen) in members {
            let before = self.before.remove(id).unwrap_or_default();
            let verdicts = [
                (Rule::ElectionSafety, self.leads_alone(*id, seen)),
                (Rule::LogMatching, self.log_matches(seen)),
                (Rule::LeaderCompleteness, self.leader_is_complete(seen)),
                (Rule::CommittedOnQuorum, self.is_on_quorum(seen, members)),
                (Rule::CommittedImmutable, self.commits_alike(seen)),
                (Rule::StateOrdering, is_in_order(seen)),
                (
                    Rule::MonotonicTerm,
                    seen.term == 0 || before.term <= seen.term,
                ),
                (Rule::MonotonicCommitted, before.committed <= seen.committed),
                (Rule::MonotonicApplied, before.applied <= seen.applied),
                (
                    Rule::MonotonicVote,
                    may_follow(before.stored.vote, seen.stored.vote),
                ),
            ];
            for (rule, holds) in verdicts {
                if !holds && self.broken.iter().all(|(known, _)| *known != rule) {
                    let how = format!("broker {id}: {seen:?} after {before:?}");
                    self.broken.push((rule, how));
                }
            }
            let term = before.term.max(seen.term);
            self.before.insert(
                *id,
                Sighting {
                    term,
                    ..seen.clone()
                },
            );
        }
    }

    /// A member begins another life, with nothing but what it wrote down.
    pub(super) fn restarts(&mut self, id: BrokerId) {
        if let Some(before) = self.before.get_mut(&id) {
            (before.committed, before.applied) = (None, None);
        }
    }

    fn leads_alone(&mut self, id: BrokerId, seen: &Sighting) -> bool {
        !seen.leads || *self.leaders.entry(seen.term).or_insert(id) == id
    }

    /// By induction: an entry has the same one before it in every log.
    fn log_matches(&mut self, seen: &Sighting) -> bool {
        let terms = &seen.stored.terms;
        let mut pairs = terms.values().zip(terms.iter().skip(1));
        pairs.all(|(before, (index, term))| {
            self.predecessors.entry((*index, *term)).or_insert(*before) == before
        })
    }

    fn leader_is_complete(&self, seen: &Sighting) -> bool {
        let mut earlier = self
            .committed
            .iter()
            .filter(|(_, c)| c.known_in < seen.term);
        !seen.leads || earlier.all(|(index, c)| seen.stored.has(*index, c.term))
    }

    fn is_on_quorum(&mut self, seen: &Sighting, members: &BTreeMap<BrokerId, Sighting>) -> bool {
        // What an earlier leader has committed was counted among the voters of that time.
        let own = seen
            .committed
            .filter(|(_, term)| seen.leads && *term == seen.term);
        let Some((index, term)) = own else {
            return true;
        };
        self.quorums += seen.voters.len();
        seen.voters.iter().all(|voters| {
            let holders = voters
                .iter()
                .filter(|id| members[id].stored.has(index, term));
            holders.count() * 2 > voters.len()
        })
    }

    fn commits_alike(&mut self, seen: &Sighting) -> bool {
        let Some((index, term)) = seen.committed else {
            return true;
        };
        // Only a log that has come to that entry is known to have the committed ones before it.
        let has_it = seen.stored.terms.get(&index) == Some(&term);
        let earlier = seen.stored.terms.range(..index).filter(|_| has_it);
        earlier.chain([(&index, &term)]).all(|(index, term)| {
            let first = Committed {
                term: *term,
                known_in: seen.term,
            };
            self.committed.entry(*index).or_insert(first).term == *term
        })
    }
}

fn is_in_order(seen: &Sighting) -> bool {
    let committed = seen.committed.map(|(index, _)| index);
    [
        seen.purged,
        seen.snapshot,
        seen.applied,
        committed,
        seen.last,
    ]
    .is_sorted()
}

/// Within a term a vote gives way only to the one that has won.
fn may_follow(before: Option<Vote>, now: Option<Vote>) -> bool {
    let rank = |vote: Option<Vote>| vote.map(|vote| (vote.term, vote.is_won));
    before == now || rank(before) < rank(now)
}
