//! The knowledge of the clients about the end of one transaction.

use std::cell::Cell;
use std::fmt::{self, Display};
use std::rc::Rc;

use crate::check::{self, Excuse};

pub(crate) const LATE_END: Excuse = Excuse {
    name: "a late EndTxn of version 1",
    page: "internals/protocols.md",
    words: "With version 1 it ends the later transaction, as in Kafka.",
};

const WHOLE: &str = "a transaction is whole or absent, with its offsets";

pub(crate) struct Outcome {
    name: String,
    state: Cell<State>,
    /// An earlier `EndTxn` of the same epoch may still arrive.
    may_end_early: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    /// The producer has not asked for a commit.
    Open,
    Committing,
    Committed,
    Aborted,
}

impl Outcome {
    pub(super) fn open(name: String, may_end_early: bool) -> Rc<Self> {
        Rc::new(Self {
            name,
            state: Cell::new(State::Open),
            may_end_early,
        })
    }

    /// For a write outside a transaction.
    pub(super) fn plain() -> Rc<Self> {
        let outcome = Self::open("no transaction".to_owned(), false);
        outcome.state.set(State::Committed);
        outcome
    }

    pub(crate) fn is_committed(&self) -> bool {
        self.state.get() == State::Committed
    }

    pub(crate) fn may_be_committed(&self) -> bool {
        matches!(self.state.get(), State::Committing | State::Committed)
    }

    pub(super) fn begin_commit(&self) {
        if self.state.get() == State::Open {
            self.state.set(State::Committing);
        }
    }

    pub(crate) fn learn_committed(&self, evidence: impl Display) {
        match self.state.replace(State::Committed) {
            State::Open => self.contradict("no undecided transaction is read", evidence),
            State::Aborted => self.contradict("an aborted transaction has no effect", evidence),
            State::Committing | State::Committed => {}
        }
    }

    pub(crate) fn learn_aborted(&self, evidence: impl Display) {
        if self.state.replace(State::Aborted) == State::Committed {
            self.contradict(WHOLE, evidence);
        }
    }

    fn contradict(&self, rule: &'static str, evidence: impl Display) {
        match self.may_end_early {
            true => check::excuse(&LATE_END),
            false => check::fail(rule, format_args!("{self}: {evidence}")),
        }
    }
}

impl Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}
