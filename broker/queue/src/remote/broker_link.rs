//! The way to the classic queues of another broker. When it does not answer, calls are told so, and what was published
//! is refused or in doubt ([`super::open`]). Acknowledgements and leaves wait for its return ([`super::unsent`]).

use std::sync::Arc;

use broker_peer::{self as peer, Mesh, Service};
use broker_runtime::clock::{self, timeout};
use bytes::Bytes;
use machine::metadata::image::Queue;
use model::BrokerId;
use tokio::sync::{Notify, mpsc};
use tokio::time::Instant;

use super::doubts::Doubts;
use super::frame::Frame;
use super::gathered::{Gathered, Sent};
use super::unsent::Unsent;
use super::{MALFORMED, Remote};
use crate::links::{Host, Links, unavailable};
use crate::protocol::request::Repeats;
use crate::protocol::{Op, Request, SessionKey};
use crate::quorum::command::Batches;

pub(super) async fn run(
    remote: Remote,
    broker: BrokerId,
    mut waiting: mpsc::UnboundedReceiver<Sent>,
    resume: Arc<Notify>,
    doubts: Arc<Doubts>,
) {
    let links = remote.0.links.clone();
    let mut alive = remote.0.mesh.alive();
    let mut unsent = Unsent::default();
    loop {
        let holds_some = doubts.open().holds_some();
        let back = async { alive.wait_for(|alive| alive.is_alive(broker)).await.is_ok() };
        let woken = tokio::select! {
            biased;
            () = resume.notified() => Woken::Resume,
            true = back, if holds_some => Woken::Back,
            batch = waiting.recv() => match batch {
                Some(batch) => Woken::Batch(batch),
                None => return,
            },
        };
        let is_resume = matches!(woken, Woken::Resume);
        let is_alive = alive.borrow().is_alive(broker);
        let mut frame = match woken {
            Woken::Resume => {
                // Confirms may be among what was lost.
                doubts.raise(&links);
                Gathered {
                    batches: resumes(&links, broker),
                    ..Gathered::default()
                }
            }
            Woken::Back => doubts.open().release().unwrap_or_default(),
            Woken::Batch(first) => {
                let mut frame = Gathered::default();
                frame.add(first, || waiting.try_recv().ok());
                doubts.open().add(&frame.batches);
                // No publish to transient queues overtakes one that is held.
                if holds_some || !is_alive {
                    doubts.hold(&links, &mut frame);
                }
                frame
            }
        };
        let sent = if is_alive || unsent.is_empty() {
            unsent.put_before(&mut frame.batches);
            send(&remote, broker, &frame).await
        } else {
            // If the broker has just returned, this frame would overtake the unsent requests.
            Err(peer::Error::Unreachable(broker))
        };
        let Err(error) = sent else {
            for (number, requests) in &frame.batches {
                report_settlements(&links, broker, *number, requests);
            }
            continue;
        };
        keep_or_refuse(&links, broker, frame, &mut unsent, error);
        tracing::debug!(%broker, %error, "requests to a broker may be lost");
        doubts.raise(&links);
        // A peer that answers heartbeats goes on: it has to hear what it may have missed.
        let goes_on = match error {
            peer::Error::Timeout(_) => true,
            // If it refuses even that, it would do so without end.
            peer::Error::Refused(_) => !is_resume,
            peer::Error::Unreachable(_) => false,
        };
        if goes_on {
            resume.notify_one();
        }
    }
}

enum Woken {
    /// Something may have been lost, in either direction.
    Resume,
    /// The broker for which publishes are held answers.
    Back,
    Batch(Sent),
}

async fn send(remote: &Remote, to: BrokerId, gathered: &Gathered) -> Result<(), peer::Error> {
    if gathered.batches.is_empty() {
        return Ok(());
    }
    let repeats = Repeats::at(remote.0.links.image().level);
    let encoded = Frame::encode_classic(&gathered.batches, repeats);
    let since = gathered.since.unwrap_or_else(clock::now);
    call(&remote.0.mesh, to, encoded, since).await
}

/// Keeps or answers all requests of a failed frame, except the publishes.
fn keep_or_refuse(
    links: &Links,
    home: BrokerId,
    frame: Gathered,
    unsent: &mut Unsent,
    error: peer::Error,
) {
    for (number, mut requests) in frame.batches {
        // A home that refuses frames is starting, and knows no consumer.
        if !matches!(error, peer::Error::Refused(_)) {
            unsent.keep(number, &mut requests);
        }
        report_settlements(links, home, number, &requests);
        requests.retain(|request| !matches!(request.op, Op::Publish { .. }));
        let key = SessionKey {
            broker: links.broker(),
            number,
        };
        links.respond(key, unavailable(requests));
    }
}

/// Tells a session that these settlements are no longer in flight. Sends a leave for each cancelled consumer that is now done.
fn report_settlements(links: &Links, home: BrokerId, session: u64, requests: &[Request]) {
    if requests.iter().any(|r| matches!(r.op, Op::Settle { .. }))
        && let Some(session) = links.session(session)
        && let Some(leaves) = session.finish_settlements(requests)
    {
        links.send(Host::Broker(home), leaves);
    }
}

/// Whether a frame has arrived whose oldest batch was sent at `since`: that may have waited behind other frames,
/// and waits no longer than one call in all. What is late already is not sent.
pub(super) async fn call(
    mesh: &Mesh,
    broker: BrokerId,
    frame: Bytes,
    since: Instant,
) -> Result<(), peer::Error> {
    let late = Err(peer::Error::Timeout(broker));
    let left = mesh.call_timeout().saturating_sub(clock::now() - since);
    if left.is_zero() {
        return late;
    }
    let answer = mesh.call(broker, Service::Queue, frame);
    match timeout(left, answer).await {
        Ok(Ok(answer)) if answer == MALFORMED => Err(peer::Error::Refused(broker)),
        Ok(answer) => answer.map(drop),
        Err(_elapsed) => late,
    }
}

fn resumes(links: &Links, broker: BrokerId) -> Batches {
    let fenced = links.is_at_level_4();
    let sessions = links.sessions();
    let batches = sessions.iter().map(|session| {
        let requests = session.resumes(fenced, |queue| is_served(links, queue, broker));
        (session.key().number, requests)
    });
    batches
        .filter(|(_, requests)| !requests.is_empty())
        .collect()
}

/// A queue in a hand-over is left out: its consumers are looked after when its next home is known.
fn is_served(links: &Links, queue: &Queue, by: BrokerId) -> bool {
    !links.routes().defers_resumes(queue.id) && links.host(queue) == Host::Broker(by)
}

/// The home broker is gone: consumers of its queues are cancelled, as RabbitMQ does.
pub(super) fn lost(links: &Links, broker: BrokerId) {
    links.cancel_consumers(|queue| is_served(links, queue, broker));
}
