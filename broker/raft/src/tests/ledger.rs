//! A machine that keeps every command, and the [`Rule`]s that all its copies are held to, at every step.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::sync::Arc;

use bytes::{Buf, Bytes};
use model::BrokerId;
use parking_lot::Mutex;

use super::rule::Rule;
use crate::{Entry, Snapshot, StateMachine, Stuck};

mod tests;

/// What any member has ever done.
#[derive(Default)]
pub(super) struct Ledger {
    /// By term.
    pub(super) leaders: BTreeMap<u64, BrokerId>,
    /// By index: the term, and how many commands there are with it.
    entries: BTreeMap<u64, (u64, usize)>,
    /// The longest history; every other one is its beginning.
    pub(super) commands: Vec<u64>,
    pub(super) restores: usize,
    pub(super) broken: Vec<(Rule, BrokerId)>,
}

/// One life of one member. A command is a number, its reply the place that it has got.
pub(super) struct History {
    broker: BrokerId,
    commands: Vec<u64>,
    ledger: Arc<Mutex<Ledger>>,
}

impl History {
    pub(super) fn new(broker: BrokerId, ledger: &Arc<Mutex<Ledger>>) -> Self {
        Self {
            broker,
            commands: Vec::new(),
            ledger: ledger.clone(),
        }
    }

    fn check(&self, rule: Rule, holds: impl FnOnce(&mut Ledger) -> bool) {
        let mut ledger = self.ledger.lock();
        if !holds(&mut ledger) {
            ledger.broken.push((rule, self.broker));
        }
    }
}

impl StateMachine for History {
    fn apply(&mut self, entry: &Entry) -> Result<Vec<Bytes>, Stuck> {
        let mut replies = Vec::new();
        for command in &entry.commands {
            replies.push((self.commands.len() as u64).to_be_bytes().to_vec().into());
            self.commands.push(command.clone().get_u64());
        }
        let here = (entry.term, self.commands.len());
        self.check(Rule::LogMatching, |all| {
            *all.entries.entry(entry.index).or_insert(here) == here
        });
        self.check(Rule::StateMachineSafety, |all| {
            if self.commands.starts_with(&all.commands) {
                all.commands.clone_from(&self.commands);
            }
            all.commands.starts_with(&self.commands)
        });
        Ok(replies)
    }

    fn leadership(&mut self, leading: bool, term: u64) {
        if !leading {
            return;
        }
        self.check(Rule::ElectionSafety, |all| {
            *all.leaders.entry(term).or_insert(self.broker) == self.broker
        });
        self.check(Rule::LeaderCompleteness, |all| {
            let mut entries = all.entries.values();
            entries.all(|(of, len)| *of >= term || *len <= self.commands.len())
        });
    }

    fn snapshot(&self) -> Snapshot {
        let commands = self.commands.clone();
        Box::new(move |out: &mut dyn Write| Ok(serde_json::to_writer(out, &commands)?))
    }

    fn restore(&mut self, snapshot: &mut dyn Read) -> io::Result<()> {
        let before = std::mem::replace(&mut self.commands, serde_json::from_reader(snapshot)?);
        self.check(Rule::MonotonicState, |_| self.commands.starts_with(&before));
        self.ledger.lock().restores += 1;
        self.check(Rule::StateMachineSafety, |all| {
            all.commands.starts_with(&self.commands)
        });
        Ok(())
    }
}
