//! A channel in tx mode: what is to happen at commit.

use std::collections::HashSet;

use broker_queue::{Outcome, Receipt, Session};

use broker_vhost::Front;
use broker_vhost::memory_charge::MemoryCharge;
use broker_vhost::publish::Routed;

/// Why a transaction cannot go on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Error {
    #[error("cannot switch from confirm to tx mode")]
    ConfirmMode,
    #[error("cannot switch from tx to confirm mode")]
    TransactionMode,
    #[error("channel is not transactional")]
    NotTransactional,
    #[error("unexpected command while processing 'tx.commit'")]
    Committing,
    #[error("partial tx completion")]
    Partial,
    #[error(
        "the transaction settles a delivery that the conversion of its queue has taken back; nothing is committed, and the message is delivered again"
    )]
    VoidSettlement,
    #[error("a transaction of {bytes} bytes is larger than the limit of {max}")]
    TooLarge { bytes: usize, max: usize },
    #[error("the open transactions of this broker hold more than {max} bytes; commit smaller ones")]
    BrokerFull { max: usize },
}

#[derive(Debug, Default)]
pub(super) struct Transaction {
    /// Routed when they came: a missing exchange is an error at once, not at commit.
    pub(super) publishes: Vec<Routed>,
    pub(super) settles: Vec<(Vec<(u64, Receipt)>, Outcome)>,
    bytes: usize,
    charge: Option<MemoryCharge>,
    /// Sequence numbers given to publishes so far; they go on over commits.
    last_seq: u64,
    /// Publishes of the commit under way that no queue has answered for yet.
    waiting: HashSet<u64>,
    refused: bool,
    committing: bool,
}

/// How a commit ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Committed {
    Done,
    /// A queue refused a message of it.
    Partly,
}

impl Transaction {
    pub(super) fn is_committing(&self) -> bool {
        self.committing
    }

    /// Adds a publish unless the transaction would be too large, alone or with the broker's others.
    pub(super) fn publish(&mut self, publish: Routed, front: &Front) -> Result<(), Error> {
        let max = front.config.transaction_bytes_max;
        let bytes = self.bytes + publish.message.size();
        if bytes > max {
            return Err(Error::TooLarge { bytes, max });
        }
        let charge =
            (self.charge).get_or_insert_with(|| MemoryCharge::of(&front.uncommitted_bytes));
        charge.add(size_of::<Routed>() + publish.message.memory_bytes());
        let max = front.uncommitted_bytes_max();
        if charge.total() > max {
            return Err(Error::BrokerFull { max });
        }
        self.bytes = bytes;
        self.publishes.push(publish);
        Ok(())
    }

    /// A commit must not send the publishes if an ack or a reject of the transaction would have no effect.
    pub(super) fn check_settlements(&self, session: &Session) -> Result<(), Error> {
        let settles = self.settles.iter();
        let ending =
            settles.filter(|(_, outcome)| matches!(outcome, Outcome::Ack | Outcome::Reject));
        let mut receipts = ending.flat_map(|(taken, _)| taken);
        if receipts.any(|(_, receipt)| session.is_void(*receipt)) {
            return Err(Error::VoidSettlement);
        }
        Ok(())
    }

    /// Takes the publishes out for a commit.
    pub(super) fn begin_commit(&mut self) -> Vec<Routed> {
        (self.bytes, self.charge) = (0, None);
        self.committing = true;
        self.refused = false;
        std::mem::take(&mut self.publishes)
    }

    /// Number of the next publish of the commit.
    pub(super) fn number(&mut self) -> u64 {
        self.last_seq += 1;
        self.waiting.insert(self.last_seq);
        self.last_seq
    }

    /// A queue has answered for a publish. `Some` with the last one.
    pub(super) fn answered(&mut self, seq: u64, ack: bool) -> Option<Committed> {
        self.waiting.remove(&seq);
        self.refused |= !ack;
        self.end_if_done()
    }

    /// Ends a commit that waits for nothing.
    pub(super) fn end_if_done(&mut self) -> Option<Committed> {
        if !self.committing || !self.waiting.is_empty() {
            return None;
        }
        self.committing = false;
        Some(if self.refused {
            Committed::Partly
        } else {
            Committed::Done
        })
    }

    /// Forgets everything; the settlements go back to the channel.
    pub(super) fn roll_back(&mut self) -> Vec<(u64, Receipt)> {
        self.publishes.clear();
        (self.bytes, self.charge) = (0, None);
        let settles = std::mem::take(&mut self.settles);
        settles.into_iter().flat_map(|(taken, _)| taken).collect()
    }
}
