//! Which policy holds for a queue or an exchange, and what it makes of their own arguments.
//!
//! An argument of a declaration wins over a policy, but where the two bound something the stricter one does;
//! an operator's policy bounds both (RabbitMQ: `rabbit_policy`, `rabbit_policy_merge_strategy`,
//! `rabbit_queue_type_util:args_policy_lookup`). Of a stream the policies win, stricter or not
//! (`rabbit_stream_queue`). A policy that holds for queues of several types may have arguments that one of them
//! does not know: those mean nothing to it.

mod definition;
mod pattern;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::sync::{Arc, OnceLock};

use crate::metadata::image::{Exchange, Queue, QueueKind, Vhost};
use crate::metadata::policy::{ApplyTo, Policies, Policy};
use crate::value::Table;

pub use definition::{FEDERATION_KEYS, InvalidDefinition, check};
pub use pattern::{
    PCRE_LEVEL, Pattern, Source, TooManySteps, large_classes, looks_around, needs_pcre,
};

/// Argument of a queue that the broker made for messages with no place to go: the name of the queue that gave them up.
/// Users' policies do not hold for it, since one for all queues would have them die there too. Operators' do.
pub const PARKED_FROM: &str = "x-parked-from";
/// Argument of a queue that a restore made: the name of the queue in the backup. Users' policies do not hold for it either.
pub const RESTORED_FROM: &str = "x-restored-from";

/// What a policy may hold for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject {
    ClassicQueue,
    QuorumQueue,
    Stream,
    Exchange,
}

impl Subject {
    pub fn of(queue: &Queue) -> Self {
        match queue.kind {
            QueueKind::Classic { .. } => Self::ClassicQueue,
            QueueKind::Quorum { .. } => Self::QuorumQueue,
            QueueKind::Stream { .. } => Self::Stream,
        }
    }
}

/// The policies of one virtual host, ready to be matched.
#[derive(Debug, Default)]
pub struct Matcher {
    users: Vec<Candidate>,
    operators: Vec<Candidate>,
}

/// A policy, whose pattern is compiled when it is first asked: the metadata make a matcher for a single queue.
#[derive(Debug)]
struct Candidate {
    policy: Arc<Policy>,
    pattern: OnceLock<Option<Pattern>>,
}

/// The policies that hold for one queue or exchange.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Held {
    pub user: Option<Arc<Policy>>,
    pub operator: Option<Arc<Policy>>,
}

impl Held {
    /// The policy that has given an argument this value, with the name of its kind.
    pub fn source_of(
        &self,
        argument: &str,
        value: &crate::value::Value,
    ) -> Option<(&'static str, &Policy)> {
        let policies = || {
            let both = [("policy", &self.user), ("operator policy", &self.operator)];
            both.into_iter()
                .filter_map(|(kind, policy)| Some((kind, policy.as_deref()?)))
        };
        let key = argument.trim_start_matches("x-");
        policies()
            .find(|(_, policy)| policy.definition.get(key) == Some(value))
            .or_else(|| policies().next())
    }
}

impl Matcher {
    pub fn new(vhost: &Vhost) -> Self {
        Self {
            users: candidates(&vhost.policies),
            operators: candidates(&vhost.operator_policies),
        }
    }

    pub fn is_empty(&self) -> bool {
        self.users.is_empty() && self.operators.is_empty()
    }

    /// By name and kind alone: for a queue that is there, [`Self::held_by_queue`] knows more.
    pub fn held_by(&self, name: &str, subject: Subject) -> Held {
        let first = |candidates: &[Candidate]| {
            let holds = candidates.iter().find(|one| one.holds(name, subject));
            holds.map(|one| Arc::clone(&one.policy))
        };
        Held {
            user: first(&self.users),
            // There are none for exchanges.
            operator: match subject {
                Subject::Exchange => None,
                _ => first(&self.operators),
            },
        }
    }

    /// As [`Self::held_by`], without users' policies where the broker made the queue (see [`PARKED_FROM`]).
    pub fn held_by_queue(&self, queue: &Queue) -> Held {
        let mut held = self.held_by(&queue.name, Subject::of(queue));
        let is_marked = |marker| queue.arguments.contains_key(marker);
        if is_marked(PARKED_FROM) || is_marked(RESTORED_FROM) {
            held.user = None;
        }
        // No limit or expiry may drop the refused events of a ledger.
        if crate::ledger::Terms::of(queue).is_some() {
            held = Held::default();
        }
        held
    }

    /// What a queue goes by: its own arguments, with those of the policies that hold for it.
    pub fn queue_arguments(&self, queue: &Queue) -> Table {
        if self.is_empty() {
            return queue.own_arguments().into_owned();
        }
        let held = self.held_by_queue(queue);
        definition::merged(&queue.own_arguments(), Subject::of(queue), &held)
    }

    /// As [`Self::queue_arguments`], for an exchange.
    pub fn exchange_arguments(&self, exchange: &Exchange) -> Table {
        if self.users.is_empty() {
            return exchange.arguments.clone();
        }
        let held = self.held_by(&exchange.name, Subject::Exchange);
        definition::merged(&exchange.arguments, Subject::Exchange, &held)
    }
}

impl Candidate {
    /// Patterns were checked when they were set; one that this build cannot read matches nothing. A match that
    /// reaches the bound on steps counts as no match.
    fn holds(&self, name: &str, subject: Subject) -> bool {
        if !applies(self.policy.apply_to, subject) {
            return false;
        }
        let compiled = self
            .pattern
            .get_or_init(|| self.policy.pattern.compile().ok());
        compiled
            .as_ref()
            .is_some_and(|pattern| pattern.matches(name) == Ok(true))
    }
}

/// By descending priority, then by name: which one of equals holds is up to nobody's clock.
fn candidates(policies: &Policies) -> Vec<Candidate> {
    let mut policies: Vec<_> = policies.values().cloned().collect();
    policies.sort_by_key(|policy| (Reverse(policy.priority), Arc::clone(&policy.name)));
    let candidate = |policy| Candidate {
        policy,
        pattern: OnceLock::new(),
    };
    policies.into_iter().map(candidate).collect()
}

fn applies(to: ApplyTo, subject: Subject) -> bool {
    match to {
        ApplyTo::All => true,
        ApplyTo::Queues => subject != Subject::Exchange,
        ApplyTo::ClassicQueues => subject == Subject::ClassicQueue,
        ApplyTo::QuorumQueues => subject == Subject::QuorumQueue,
        ApplyTo::Streams => subject == Subject::Stream,
        ApplyTo::Exchanges => subject == Subject::Exchange,
    }
}
