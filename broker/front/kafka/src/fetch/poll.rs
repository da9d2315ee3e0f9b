//! The long poll: read what there is, and wait while that is too little.

use std::sync::Arc;

use broker_net::{Claim, Room};
use broker_partition::{Pool, Progress};
use futures::stream::{FuturesUnordered, StreamExt};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

use super::reading::Reading;
use super::watched::{Terms, Watched};

/// Reads every partition; then, while there is too little and nothing urgent, reads again those that
/// have moved, until the client's patience, the room for what was read or for further requests, or the
/// broker's life ends. Waits before it reads while there is no room for replies. The claim is for the batches.
pub(super) async fn poll(
    watched: Vec<Watched>,
    terms: Terms,
    readers: &Pool,
    eviction: impl Future<Output = ()>,
    replies: &Arc<Room>,
    stop: &CancellationToken,
) -> (Vec<Watched>, Claim) {
    let all = 0..watched.len();
    let mut reading = Reading::new(watched);
    let mut claim = replies.claim();
    if !claim.try_admit() && !Box::pin(await_room(&mut reading, terms, &mut claim, stop)).await {
        return (reading.watched, claim);
    }
    let mut reading = reading.advance(all, terms, readers, &mut claim).await;
    let mut enough = reading.is_enough(&terms) || reading.watched.iter().any(Watched::is_urgent);
    if enough || terms.patience.is_zero() || reading.watched.is_empty() {
        return (reading.watched, claim);
    }
    let mut moved: FuturesUnordered<_> = followed(&reading)
        .map(|(n, progress)| next_move(n, progress))
        .collect();
    let patience = sleep_until(Instant::now() + terms.patience);
    tokio::pin!(patience, eviction);
    while !enough {
        let (n, progress) = tokio::select! {
            () = &mut patience => break,
            () = stop.cancelled() => break,
            () = replies.filled(), if reading.total > 0 => break,
            // The bytes of a request count until it is answered: who only waits must not keep others out.
            () = &mut eviction => break,
            Some(moved) = moved.next() => moved,
        };
        tokio::select! {
            biased;
            () = &mut patience => break,
            () = stop.cancelled() => break,
            () = claim.admit() => {}
            // Nor may it keep what it has read while it waits for room to read more. The next fetch gets the newest records.
            () = replies.filled() => break,
        }
        reading = reading.advance(n..n + 1, terms, readers, &mut claim).await;
        let urgent = reading.watched.get(n).is_none_or(Watched::is_urgent);
        enough = reading.is_enough(&terms) || urgent;
        if let Some(progress) = progress {
            moved.push(next_move(n, progress));
        }
    }
    (reading.watched, claim)
}

/// False if the fetch ends without room. A consumer that is up to date then has a few records from memory, so that a
/// large unread reply does not hold it up.
async fn await_room(
    reading: &mut Reading,
    terms: Terms,
    claim: &mut Claim,
    stop: &CancellationToken,
) -> bool {
    let mut moved: FuturesUnordered<_> = followed(reading)
        .map(|(n, progress)| next_move(n, progress))
        .collect();
    let mut range = 0..reading.watched.len();
    loop {
        reading.read_newest(range, &terms);
        if reading.total > 0 {
            claim.set(reading.total);
            return false;
        }
        let (n, progress) = tokio::select! {
            biased;
            () = stop.cancelled() => return false,
            () = claim.admit() => return true,
            Some(moved) = moved.next() => moved,
        };
        moved.extend(progress.map(|progress| next_move(n, progress)));
        range = n..n + 1;
    }
}

fn followed(reading: &Reading) -> impl Iterator<Item = (usize, watch::Receiver<Progress>)> {
    let watched = reading.watched.iter().enumerate();
    watched.filter_map(|(n, watched)| Some((n, watched.progress()?)))
}

/// Waits until the replica moves; without a receiver afterwards when it was closed.
async fn next_move(
    n: usize,
    mut progress: watch::Receiver<Progress>,
) -> (usize, Option<watch::Receiver<Progress>>) {
    let open = progress.changed().await.is_ok();
    (n, open.then_some(progress))
}
