//! Turns waiting commands into entries: one entry in flight per group, the next gathers meanwhile.
//!
//! An idle group proposes at once. A busy one waits a moment for those whom it has just answered ([`Siblings`]).
//! A lone command stops waiting for them while they do not come ([`WaitBackoff`]).
//!
//! Nothing is proposed that the disk here has no room for, nor while too much waits to be written: the
//! other members would commit it, and what this one still has to write would grow without bound.

use std::sync::Arc;
use std::time::Duration;

use broker_runtime::clock::{self, timeout, timeout_at};
use bytes::Bytes;
use openraft::RaftMetrics;
use openraft::errors::{ClientWriteError, RaftError};
use openraft::rt::WatchReceiver;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

use super::applier::Applier;
use super::group::Proposal;
use super::types::{Payload, Replies, TypeConfig, broker_id};
use super::wal::Wal;
use super::{Config, GroupId, ProposeError, Raft, WORTH_BYTES, WaitBackoff, codec};

/// A leader whose term is not committed yet, or whose lease has run out, refuses writes; it is asked
/// again for this long.
const NEW_LEADER_PATIENCE: Duration = Duration::from_millis(500);
/// Voters that did not answer in this time are asked again, the first time and at most.
const ASK_AGAIN: (Duration, Duration) = (Duration::from_millis(20), Duration::from_millis(160));

/// How long after an answer its receiver is expected to ask for more.
const SIBLINGS_PATIENCE: Duration = Duration::from_millis(1);

/// A larger command is a batch of a busy broker, or a large message.
const LONE_BYTES_MAX: usize = 4 << 10;

type Reply = oneshot::Sender<Result<Bytes, ProposeError>>;

/// What a proposer stands on.
pub(super) struct Parts {
    pub(super) group: GroupId,
    pub(super) raft: Raft,
    pub(super) applier: Applier,
    pub(super) wal: Wal,
    pub(super) config: Arc<Config>,
}

/// How many commands the next entry is expected to get, and until when. Those who propose one thing after another
/// would otherwise fall into ever smaller groups, each with its own sync (PostgreSQL's `commit_siblings`).
#[derive(Clone, Copy)]
struct Siblings {
    count: usize,
    until: Instant,
}

pub(super) async fn run(parts: Parts, mut waiting: mpsc::Receiver<Proposal>) {
    let Parts {
        group,
        raft,
        applier,
        wal,
        config,
    } = parts;
    let mut siblings = None;
    let mut backoff = WaitBackoff::default();
    // A command that did not fit into the last entry.
    let mut held: Option<Proposal> = None;
    loop {
        let Some(first) = (match held.take() {
            Some(held) => Some(held),
            None => waiting.recv().await,
        }) else {
            return;
        };
        let (commands, replies) = gather(
            first,
            &mut waiting,
            &mut held,
            siblings.take(),
            &mut backoff,
            &config,
        )
        .await;
        if !wal.admits(group).await {
            answer(Err(ProposeError::NoRoom), replies);
            continue;
        }
        let in_flight = applier.pass().await;
        let payload = codec::encode_commands(applier.now_ms(), &commands);
        let outcome = write(&raft, payload).await;
        drop(in_flight);
        siblings = Some(Siblings {
            count: replies.len() + waiting.len(),
            until: clock::now() + SIBLINGS_PATIENCE,
        });
        answer(outcome, replies);
    }
}

async fn gather(
    first: Proposal,
    waiting: &mut mpsc::Receiver<Proposal>,
    held: &mut Option<Proposal>,
    siblings: Option<Siblings>,
    backoff: &mut WaitBackoff,
    config: &Config,
) -> (Vec<Bytes>, Vec<Reply>) {
    let mut bytes = first.command.len();
    let mut commands = vec![first.command];
    let mut replies = vec![first.reply];
    while commands.len() < config.entry_commands_max {
        let is_lone = commands.len() == 1 && bytes <= LONE_BYTES_MAX;
        let may_wait = !is_lone || backoff.allows_wait(clock::now());
        let next = match siblings.filter(|_| may_wait) {
            Some(Siblings { count, until })
                if commands.len() < count && bytes < WORTH_BYTES && clock::now() < until =>
            {
                let next = timeout_at(until, waiting.recv()).await.ok().flatten();
                if is_lone {
                    backoff.record(next.is_some(), clock::now());
                }
                next
            }
            _ => waiting.try_recv().ok(),
        };
        let Some(next) = next else {
            break;
        };
        bytes += next.command.len();
        if bytes > config.entry_bytes_max {
            *held = Some(next);
            break;
        }
        commands.push(next.command);
        replies.push(next.reply);
    }
    (commands, replies)
}

async fn write(raft: &Raft, payload: Payload) -> Result<Replies, ProposeError> {
    let patience = clock::now() + NEW_LEADER_PATIENCE;
    let mut metrics = raft.metrics();
    let mut pause = ASK_AGAIN.0;
    loop {
        // Before the try: a change after it is not missed.
        let before = standing(&metrics.borrow_and_update());
        let hint = match raft.client_write(payload.clone()).await {
            Ok(written) => return Ok(written.data),
            // Refused before the entry was in the log: surely without effect.
            Err(RaftError::APIError(ClientWriteError::ForwardToLeader(forward))) => {
                forward.leader_id
            }
            // The entry was in the log, and another leader's took its place there. It may have been
            // committed before, or be yet.
            Err(RaftError::APIError(_)) => return Err(ProposeError::Unknown),
            Err(RaftError::Fatal(_)) => return Err(ProposeError::Stopped),
        };
        let leads = raft.is_leader();
        let about_to_lead = leads || hint == Some(*raft.node_id());
        if !about_to_lead || clock::now() > patience {
            return Err(ProposeError::NotLeader {
                hint: hint.map(broker_id).filter(|_| !about_to_lead),
            });
        }
        // An idle leader has not heard from its voters for a while (there are no heartbeats), and
        // openraft lets only a leader with a fresh majority write: ask the voters.
        if leads && raft.trigger().heartbeat().await.is_err() {
            return Err(ProposeError::Stopped);
        }
        // Their answers show in the metrics, and so does a leadership that has begun or is over.
        // Not any change will do: the refusal itself is one, and a leader without a majority would spin.
        let answered = async {
            while standing(&metrics.borrow_and_update()) == before {
                metrics.changed().await.ok()?;
            }
            Some(())
        };
        if let Ok(None) = timeout(pause, answered).await {
            return Err(ProposeError::Stopped);
        }
        pause = (pause * 2).min(ASK_AGAIN.1);
    }
}

/// Has a leader hear a majority of its voters, as openraft requires just before a write. Gives up silently: the write is
/// refused then.
pub(super) async fn renew_lease(raft: &Raft) {
    let mut metrics = raft.metrics();
    let before = standing(&metrics.borrow_and_update());
    if !raft.is_leader() || raft.voter_ids().count() == 1 {
        return;
    }
    let renewed = async {
        raft.trigger().heartbeat().await.ok()?;
        while standing(&metrics.borrow_and_update()) == before {
            metrics.changed().await.ok()?;
        }
        Some(())
    };
    let _late = timeout(ASK_AGAIN.1, renewed).await;
}

/// What decides whether a write is taken.
fn standing(seen: &RaftMetrics<TypeConfig>) -> impl PartialEq + use<> {
    (seen.state, seen.vote, seen.last_quorum_acked)
}

fn answer(outcome: Result<Replies, ProposeError>, replies: Vec<Reply>) {
    match outcome {
        Ok(Replies(outcomes)) => {
            for (reply, outcome) in replies.into_iter().zip(outcomes) {
                // The proposer may have gone away.
                let _gone = reply.send(Ok(outcome));
            }
        }
        Err(error) => {
            for reply in replies {
                let _gone = reply.send(Err(error.clone()));
            }
        }
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use futures::FutureExt;
    use tokio::sync::Semaphore;

    use super::*;

    fn proposal() -> Proposal {
        Proposal {
            command: Bytes::new(),
            reply: oneshot::channel().0,
            _room: Arc::new(Semaphore::new(1)).try_acquire_owned().unwrap(),
        }
    }

    /// How many commands an entry gets for which so many are expected.
    async fn gathered(waiting: &mut mpsc::Receiver<Proposal>, count: usize) -> usize {
        gathered_with(waiting, count, &mut WaitBackoff::default()).await
    }

    async fn gathered_with(
        waiting: &mut mpsc::Receiver<Proposal>,
        count: usize,
        backoff: &mut WaitBackoff,
    ) -> usize {
        let until = Instant::now() + SIBLINGS_PATIENCE;
        let (siblings, config) = (Some(Siblings { count, until }), Config::default());
        let (commands, _) =
            gather(proposal(), waiting, &mut None, siblings, backoff, &config).await;
        commands.len()
    }

    #[tokio::test(start_paused = true)]
    async fn an_entry_waits_for_its_siblings_but_not_for_long() {
        let (to, mut waiting) = mpsc::channel(8);
        assert_eq!(gathered(&mut waiting, 1).now_or_never(), Some(1), "alone");
        assert_eq!(gathered(&mut waiting, 3).await, 1, "nobody comes");

        let mut entry = Box::pin(gathered(&mut waiting, 2));
        assert_eq!((&mut entry).now_or_never(), None);
        for _ in 0..2 {
            assert!(to.try_send(proposal()).is_ok());
        }
        assert_eq!(entry.now_or_never(), Some(3));
    }

    #[tokio::test(start_paused = true)]
    async fn after_a_wait_in_vain_only_a_lone_command_goes_at_once() {
        let (to, mut waiting) = mpsc::channel(8);
        let mut backoff = WaitBackoff::default();
        assert_eq!(gathered_with(&mut waiting, 3, &mut backoff).await, 1);

        let lone = gathered_with(&mut waiting, 3, &mut backoff).now_or_never();
        assert_eq!(lone, Some(1));

        assert!(to.try_send(proposal()).is_ok());
        let pair = gathered_with(&mut waiting, 3, &mut backoff).now_or_never();
        assert_eq!(pair, None, "two commands wait for the third");
    }

    #[tokio::test(start_paused = true)]
    async fn a_large_entry_waits_for_nobody() {
        let (_to, mut waiting) = mpsc::channel(8);
        let large = Proposal {
            command: vec![0; WORTH_BYTES].into(),
            ..proposal()
        };
        let until = Instant::now() + SIBLINGS_PATIENCE;
        let (siblings, config) = (Some(Siblings { count: 2, until }), Config::default());
        let backoff = &mut WaitBackoff::default();
        let entry =
            gather(large, &mut waiting, &mut None, siblings, backoff, &config).now_or_never();
        assert!(entry.is_some());
    }
}
