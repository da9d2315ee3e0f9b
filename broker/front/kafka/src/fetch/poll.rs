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
    requests: &Room,
    replies: &Arc<Room>,
    stop: &CancellationToken,
) -> (Vec<Watched>, Claim) {
    let all = 0..watched.len();
    let reading = Reading::new(watched);
    let mut claim = replies.claim();
    tokio::select! {
        () = claim.admit() => {}
        () = stop.cancelled() => return (reading.watched, claim),
    }
    let mut reading = reading.advance(all, terms, readers, &mut claim).await;
    let mut enough = reading.is_enough(&terms) || reading.watched.iter().any(Watched::is_urgent);
    if enough || terms.patience.is_zero() || reading.watched.is_empty() {
        return (reading.watched, claim);
    }
    let mut moved: FuturesUnordered<_> = reading
        .watched
        .iter()
        .enumerate()
        .filter_map(|(n, watched)| Some(next_move(n, watched.progress()?)))
        .collect();
    let patience = sleep_until(Instant::now() + terms.patience);
    tokio::pin!(patience);
    while !enough {
        let (n, progress) = tokio::select! {
            () = &mut patience => break,
            () = stop.cancelled() => break,
            () = replies.filled(), if reading.total > 0 => break,
            // The bytes of a request count until it is answered: who only waits must not keep others out.
            () = requests.filled() => break,
            Some(moved) = moved.next() => moved,
        };
        tokio::select! {
            () = &mut patience => break,
            () = stop.cancelled() => break,
            // Nor may it keep what it has read while it waits for room to read more.
            () = replies.filled(), if reading.total > 0 => break,
            () = claim.admit() => {}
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

/// Waits until the replica moves; without a receiver afterwards when it was closed.
async fn next_move(
    n: usize,
    mut progress: watch::Receiver<Progress>,
) -> (usize, Option<watch::Receiver<Progress>>) {
    let open = progress.changed().await.is_ok();
    (n, open.then_some(progress))
}
