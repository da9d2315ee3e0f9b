//! Groups whose consensus is simulated: somebody else agrees on their entries, and has the machines apply them.

use bytes::Bytes;
use model::BrokerId;
use tokio::sync::{mpsc, oneshot, watch};

use super::group::{Proposal, Queue};
pub use super::leading::Leading;
use super::{Config, Group, ProposeError, StateMachine};

pub trait Consensus: Send + Sync {
    /// `broker` carries the group from now on.
    fn carry(&self, broker: BrokerId, member: Member);
}

/// A broker's part of a group.
pub struct Member {
    pub machine: Box<dyn StateMachine>,
    pub proposals: Proposals,
    /// Who leads, as far as it knows.
    pub leader: watch::Sender<Option<BrokerId>>,
}

pub struct Proposals(mpsc::Receiver<Proposal>);

/// Who waits for the outcome of an entry: one for each of its commands.
pub struct Proposers(Vec<oneshot::Sender<Result<Bytes, ProposeError>>>);

pub(super) fn start(
    consensus: &dyn Consensus,
    config: &Config,
    command_bytes_max: usize,
    this: BrokerId,
    machine: Box<dyn StateMachine>,
) -> Group {
    let (queue, waiting) = Queue::new(config, command_bytes_max);
    let (leader, leader_seen) = watch::channel(None);
    let member = Member {
        machine,
        proposals: Proposals(waiting),
        leader,
    };
    consensus.carry(this, member);
    Group {
        queue,
        leader: leader_seen,
        voters: watch::channel(Vec::new()).1,
        replicated: None,
    }
}

impl Proposals {
    /// The commands of one entry; waits for the first. `None` when nobody can propose any more.
    pub async fn next(&mut self, commands_max: usize) -> Option<(Vec<Bytes>, Proposers)> {
        let mut gathered = Vec::new();
        if self.0.recv_many(&mut gathered, commands_max).await == 0 {
            return None;
        }
        let parts = gathered.into_iter().map(|p| (p.command, p.reply));
        let (commands, proposers) = parts.unzip();
        Some((commands, Proposers(proposers)))
    }
}

impl Proposers {
    pub fn answer(self, outcome: Result<Vec<Bytes>, ProposeError>) {
        match outcome {
            Ok(replies) => {
                for (proposer, reply) in self.0.into_iter().zip(replies) {
                    let _gone = proposer.send(Ok(reply));
                }
            }
            Err(error) => {
                for proposer in self.0 {
                    let _gone = proposer.send(Err(error.clone()));
                }
            }
        }
    }
}
