//! The way to whoever leads a shard. One batch is under way at a time and is sent again, under its
//! number, until some leader has answered it: a publish without majority waits, unconfirmed and not
//! refused, and takes effect once. What no leader can take, since it does not fit one command, is split; a single
//! request of that kind is refused here.

use std::sync::Arc;
use std::time::Duration;

use broker_peer::Service;
use broker_raft::WaitBackoff;
use broker_runtime::clock::{now, sleep, timeout};
use bytes::Bytes;
use machine::metadata::image::QueueKind;
use model::{BrokerId, ShardId};
use tokio::sync::{Notify, mpsc};

use super::Remote;
use super::frame::{Frame, Proposed};
use super::gathered::{Gathered, Sent};
use super::intake::Intake;
use super::linger::Linger;
use crate::codec::{self, Malformed};
use crate::links::{Links, unavailable};
use crate::protocol::request::Repeats;
use crate::protocol::{Op, Request, Response, SessionKey, response};
use crate::quorum::command::{Batches, Origin, encode_batch_with, superseding};

#[cfg(test)]
mod tests;

/// Between two tries while no leader answers.
const RETRY: Duration = Duration::from_millis(25);

pub(super) async fn run(
    remote: Remote,
    shard: ShardId,
    waiting: mpsc::UnboundedReceiver<Sent>,
    resume: Arc<Notify>,
) {
    let links = remote.0.links.clone();
    let mut waiting = Intake::new(links.clone(), waiting);
    let mut origin = Origin {
        broker: links.broker(),
        boot: remote.0.boot,
        seq: 0,
    };
    let mut leader = None;
    // The first batch is empty: the shard learns of this life and forgets consumers of the last.
    let mut greeting = true;
    let mut leaders = remote.0.shards.leaders(shard);
    // How much the last command carried, when it was answered, and whether more waited by then.
    let (mut carried, mut answered, mut has_waited) = (0, now(), false);
    // How long the last command took, whether the broker was busy then, and whether a client awaited it.
    let (mut round_trip, mut is_busy, mut was_awaited) = (Duration::ZERO, false, false);
    let mut backoff = WaitBackoff::default();
    loop {
        let mut batches: Batches = Vec::new();
        let mut gathered = Gathered::default();
        if !greeting {
            tokio::select! {
                biased;
                () = resume.notified() => batches = resumes(&links, shard),
                batch = waiting.recv() => {
                    let Some(first) = batch else { return };
                    gathered.add(first, || waiting.try_recv());
                    let waited = if has_waited { gathered.count } else { 0 };
                    let linger = Linger::after(carried, waited, answered, links.config().linger)
                        .holding_awaited(is_busy || backoff.allows_wait(now()))
                        .expecting_awaited(was_awaited && !is_busy);
                    let held = wait_for_more(&mut gathered, linger, &mut waiting).await;
                    if !is_busy && let Some(held) = held {
                        let was_useful =
                            linger.was_useful(gathered.count, gathered.bytes, held, round_trip);
                        backoff.record(was_useful, now());
                    }
                }
                // Also if it is the one that is known: another may have led meanwhile, and what that pushed may be
                // lost.
                () = leaders.elected() => batches = resumes(&links, shard),
            }
        }
        batches.extend(gathered.batches);
        if batches.is_empty() && !greeting {
            continue;
        }
        greeting = false;
        let sent = now();
        let mut parts = vec![batches];
        while let Some(part) = parts.pop() {
            let next = Origin {
                seq: origin.seq + 1,
                ..origin
            };
            let turn = remote.0.turns.take(&part).await;
            let command = encode_batch_with(next, &part, Repeats::at(links.image().level));
            if command.len() > remote.0.shards.command_bytes_max() {
                parts.extend(divide(&links, shard, part));
                continue;
            }
            origin = next;
            let answer = turn.run(propose(&remote, shard, &command, leader)).await;
            // Before anybody hears the answer: what that brings about is expected anyway.
            has_waited = !waiting.is_empty();
            match answer.reply.map(|reply| hand_out(&links, reply)) {
                Ok(Ok(None)) => arrived(&links, &part),
                Ok(Ok(Some(boot))) => {
                    // The clock was set back since the last start.
                    origin = Origin {
                        boot: boot + 1,
                        seq: 0,
                        ..origin
                    };
                    parts.push(part);
                    resume.notify_one();
                }
                Ok(Err(error)) => {
                    tracing::error!(%shard, %error, "reply of a shard is malformed");
                }
                Err(Never) => parts.extend(divide(&links, shard, part)),
            }
            if !answer.at_once || leader.is_some_and(|before| before != answer.by) {
                // What another leader pushed may be lost.
                resume.notify_one();
            }
            leader = Some(answer.by);
        }
        (carried, answered) = (gathered.count, now());
        (round_trip, was_awaited) = (answered - sent, gathered.is_awaited);
        is_busy = links.add_shard_load(carried);
        drop(gathered.permits);
    }
}

/// Adds what comes while `linger` lasts. Returns how long that has held an awaited request, if it has.
async fn wait_for_more(
    gathered: &mut Gathered,
    linger: Linger,
    waiting: &mut Intake,
) -> Option<Duration> {
    let mut held_since = None;
    while let Some(left) = linger.left(gathered.count, gathered.bytes, gathered.is_awaited, now()) {
        if gathered.is_awaited && held_since.is_none() {
            held_since = Some(now());
        }
        let Ok(Some(next)) = timeout(left, waiting.recv()).await else {
            break;
        };
        gathered.add(next, || waiting.try_recv());
    }
    held_since.map(|since| now() - since)
}

/// Tells sessions what has come to the shard.
fn arrived(links: &Links, batches: &Batches) {
    for (number, requests) in batches {
        let concerns = |request: &Request| {
            matches!(
                request.op,
                Op::Consume(..) | Op::Get { .. } | Op::Settle { .. } | Op::Modify { .. }
            )
        };
        if requests.iter().any(concerns)
            && let Some(session) = links.session(*number)
        {
            session.arrived(requests);
        }
    }
}

/// No leader can take the command.
pub(super) struct Never;

/// What came of a command.
pub(super) struct Answer {
    pub(super) by: BrokerId,
    pub(super) reply: Result<Bytes, Never>,
    /// By who was asked first. Otherwise others may have led meanwhile, and have carried it out.
    pub(super) at_once: bool,
    /// An earlier attempt may have been applied too.
    pub(super) was_sent_again: bool,
}

/// What is to be tried in place of a batch that no leader can take, the last first. A single request is refused.
fn divide(links: &Links, shard: ShardId, batches: Batches) -> Vec<Batches> {
    let batches = batches.into_iter();
    let batches = batches.map(|(session, requests)| (session, one_by_one(requests)));
    match halves(batches.collect()) {
        Ok((first, second)) => vec![second, first],
        Err(single) => {
            refuse(links, shard, single);
            Vec::new()
        }
    }
}

/// Each publish as a request of its own.
fn one_by_one(requests: Vec<Request>) -> Vec<Request> {
    let mut single = Vec::new();
    for request in requests {
        match &request.op {
            Op::Publish {
                first, messages, ..
            } if messages.len() > 1 => {
                for (first, message) in messages.numbers(*first).zip(messages.iter()) {
                    let messages = (&message.unpack()).into();
                    let (queue, copies) = (request.queue, None);
                    let op = Op::Publish {
                        first,
                        messages,
                        copies,
                    };
                    single.push(Request { queue, op });
                }
            }
            _ => single.push(request),
        }
    }
    single
}

/// Two parts of about as many requests, in order; or what has one request only.
fn halves(batches: Batches) -> Result<(Batches, Batches), Batches> {
    let requests = batches.iter().map(|(_, requests)| requests.len());
    let mut room = match requests.sum::<usize>() {
        0 | 1 => return Err(batches),
        count => count / 2,
    };
    let (mut first, mut second) = (Vec::new(), Vec::new());
    for (session, mut requests) in batches {
        let later = requests.split_off(room.min(requests.len()));
        room -= requests.len();
        if !requests.is_empty() {
            first.push((session, requests));
        }
        if !later.is_empty() {
            second.push((session, later));
        }
    }
    Ok((first, second))
}

fn refuse(links: &Links, shard: ShardId, batches: Batches) {
    tracing::warn!(
        %shard,
        "a request is refused that is too large for a shard's log (raise millrace.wal.file.bytes), or that its leader cannot read, as that one's log says"
    );
    for (number, requests) in batches {
        let session = SessionKey {
            broker: links.broker(),
            number,
        };
        links.respond(session, unavailable(requests));
    }
}

/// Until a leader has applied it, or said that none can.
pub(super) async fn propose(
    remote: &Remote,
    shard: ShardId,
    command: &Bytes,
    leader: Option<BrokerId>,
) -> Answer {
    let here = remote.0.links.broker();
    let mut target = leader;
    let mut turn = 0;
    let (mut at_once, mut was_sent_again) = (true, false);
    loop {
        let to = target
            .take()
            .or_else(|| *remote.0.shards.leader(shard).borrow());
        let to = to.or_else(|| {
            turn += 1;
            remote.0.shards.member(shard, turn)
        });
        let Some(to) = to else {
            // The shard is not in the image here yet.
            sleep(RETRY).await;
            continue;
        };
        let proposed = if to == here {
            remote.0.shards.propose(shard, command.clone()).await
        } else {
            let frame = Frame::Shard(shard, command.clone()).encode();
            let answer = remote.0.mesh.call(to, Service::Queue, frame).await;
            match answer {
                Ok(answer) => Proposed::decode(answer).unwrap_or(Proposed::Unknown),
                Err(_) => Proposed::Unknown,
            }
        };
        let answered = |reply| Answer {
            by: to,
            reply,
            at_once,
            was_sent_again,
        };
        let is_unknown = matches!(proposed, Proposed::Unknown);
        match proposed {
            Proposed::Applied(reply) => return answered(Ok(reply)),
            Proposed::Never => return answered(Err(Never)),
            Proposed::Elsewhere(Some(hint)) if hint != to => target = Some(hint),
            Proposed::Elsewhere(_) | Proposed::Unknown => {
                turn += 1;
                target = remote.0.shards.member(shard, turn);
                sleep(RETRY).await;
            }
        }
        at_once = false;
        was_sent_again |= is_unknown;
    }
}

/// Hands out the answers. The boot of a life that is taken for a later one than this, if the shard knows such.
fn hand_out(links: &Links, mut reply: Bytes) -> Result<Option<u64>, Malformed> {
    for _ in 0..codec::count(&mut reply)? {
        let session = SessionKey::read(&mut reply)?;
        let responses: Vec<Response> = response::responses(&mut reply)?;
        links.respond(session, responses);
    }
    Ok(superseding(reply))
}

fn resumes(links: &Links, shard: ShardId) -> Batches {
    let kind = QueueKind::Quorum { shard };
    let fenced = links.is_at_level_4();
    let sessions = links.sessions();
    let batches = sessions.iter().map(|session| {
        let requests = session.resumes(fenced, |queue| queue.kind == kind);
        (session.key().number, requests)
    });
    batches
        .filter(|(_, requests)| !requests.is_empty())
        .collect()
}
