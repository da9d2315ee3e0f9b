//! Mistakes that are known to lose, repeat or confuse messages, made with what the members of the shard are given.

use bytes::Bytes;

use super::run::Run;
use crate::protocol::{Op, Outcome, Request};
use crate::quorum::command::{Command, encode_batch};

/// What is done wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mutation {
    /// An acknowledgement is dropped now and then.
    DropAck,
    /// A batch that was sent again publishes again.
    PublishTwice,
    /// What a broker sent in a former life counts as if it were of this one.
    AdmitFormerLife,
    /// Who resumes a consumer does not say what it holds.
    ForgetHeld,
    /// A member that starts leaves out the first entry behind its snapshot.
    SkipEntry,
    /// The leader's snapshot is among a member's files only once the member has taken it over.
    KeepLate,
    /// A rejection acts as an acknowledgement, so no dead letter comes.
    ForgetLetter,
    /// A feeder moves its cursor past records that it leaves out.
    SkipRecords,
    /// The disks report syncs that they have not made.
    SyncNothing,
}

/// Boots above it say nothing of what was first: those of builds that drew them.
const DRAWN: u64 = 1 << 48;

impl Mutation {
    pub(super) const ALL: [Self; 9] = [
        Self::DropAck,
        Self::PublishTwice,
        Self::AdmitFormerLife,
        Self::ForgetHeld,
        Self::SkipEntry,
        Self::KeepLate,
        Self::ForgetLetter,
        Self::SkipRecords,
        Self::SyncNothing,
    ];

    /// The other mistakes are made in the model of Raft.
    pub(super) fn needs_raft(self) -> bool {
        self == Self::SyncNothing
    }

    pub(super) fn needs_mix(self) -> bool {
        matches!(self, Self::ForgetLetter | Self::SkipRecords)
    }

    /// What the members get in place of `command`.
    pub(super) fn spoil(self, run: &Run, command: &Bytes) -> Bytes {
        let (mut origin, mut batches) = match Command::decode(command.clone()) {
            Ok(Command::Batch(origin, batches)) => (origin, batches),
            Ok(Command::Feed(mut feed)) if self == Self::SkipRecords && run.chance(50) => {
                feed.parts.iter_mut().for_each(|part| part.messages.clear());
                return Command::Feed(feed).encode();
            }
            _ => return command.clone(),
        };
        if self == Self::AdmitFormerLife {
            origin.boot |= DRAWN;
        }
        for (_, requests) in &mut batches {
            match self {
                Self::DropAck => requests.retain(|request| !is_ack(request) || !run.chance(50)),
                Self::PublishTwice if run.chance(20) => {
                    let publishes = requests.iter().filter(|request| is_publish(request));
                    let again: Vec<Request> = publishes.cloned().collect();
                    requests.extend(again);
                }
                Self::ForgetHeld => {
                    for request in requests {
                        if let Op::Resume(_, held) = &mut request.op {
                            held.clear();
                        }
                    }
                }
                Self::ForgetLetter => {
                    for request in requests {
                        if let Op::Settle {
                            outcome: outcome @ Outcome::Reject,
                            ..
                        } = &mut request.op
                        {
                            *outcome = Outcome::Ack;
                        }
                    }
                }
                _ => {}
            }
        }
        encode_batch(origin, &batches)
    }
}

fn is_ack(request: &Request) -> bool {
    let outcome = match &request.op {
        Op::Settle { outcome, .. } => Some(*outcome),
        _ => None,
    };
    outcome == Some(Outcome::Ack)
}

fn is_publish(request: &Request) -> bool {
    matches!(request.op, Op::Publish { .. })
}
