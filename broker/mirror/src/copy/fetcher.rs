//! Fetches all partitions of one link that one broker of the source leads, over one connection and one session.
//!
//! The next fetch goes out while the drivers write the last one. A partition whose followers lag leaves the session until they
//! have caught up, so it delays no other. A partition in any trouble goes back to the router.

mod copying;
mod yielding;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use broker_partition::{AppendError, Handle};
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use machine::metadata::link::Phase;
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::task::coop::unconstrained;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use self::yielding::Yielding;
use super::Shared;
use super::assignment::Assignment;
use super::cursor::Cursor;
use super::halt::Trouble;
use super::joining::{self, Joined};
use super::peer::{Key, Peer, Place, Product};
use super::router::Inbox;
use super::session::Session;
use crate::client::{Error, Source};

/// The source holds a fetch for this long. A new partition waits for its end.
const FETCH_WAIT: Duration = Duration::from_millis(500);
/// The wait of a fetch while a partition waits for its followers. It is also the least time between fetches, unless a backlog is being copied.
const SHORT_WAIT: Duration = Duration::from_millis(10);
const SWEEP_INTERVAL: Duration = Duration::from_secs(1);
/// A partition is not fetched while its in-sync replicas lack this many bytes or runs.
const UNCOMMITTED_BYTES_MAX: usize = 16 << 20;
const UNCOMMITTED_RUNS_MAX: usize = 64;

struct Fetcher {
    shared: Arc<Shared>,
    router: Inbox,
    session: Session,
    tracks: HashMap<Key, Track>,
    next_number: u64,
    commits: FuturesUnordered<BoxFuture<'static, Commit>>,
    start_moves: JoinSet<()>,
    yielding: Yielding,
}

struct Track {
    assignment: Arc<Assignment>,
    replica: Handle,
    place: Place,
    cursor: Cursor,
    /// Tells the track from an earlier one of the same partition.
    number: u64,
    uncommitted_bytes: usize,
    uncommitted_runs: usize,
    start_move: Option<AbortHandle>,
}

struct Commit {
    key: Key,
    number: u64,
    bytes: usize,
    outcome: Result<(), AppendError>,
}

/// Ends when it has no partition left, or its connection fails.
pub(super) async fn run(
    shared: Arc<Shared>,
    source: Source,
    node: i32,
    mut arrivals: UnboundedReceiver<Arc<Assignment>>,
    router: Inbox,
) {
    let mut fetcher = Fetcher {
        yielding: Yielding::new(shared.parts.metadata.background()),
        shared,
        router,
        session: Session::default(),
        tracks: HashMap::new(),
        next_number: 0,
        commits: FuturesUnordered::new(),
        start_moves: JoinSet::new(),
    };
    let ended = fetcher.fetch_all(&source, node, &mut arrivals).await;
    arrivals.close();
    let mut left: Vec<_> = fetcher
        .tracks
        .drain()
        .map(|(_, of)| of.assignment)
        .collect();
    while let Some(assignment) = arrivals.recv().await {
        left.push(assignment);
    }
    if let Err(error) = &ended {
        tracing::debug!(node, %error, "a link's fetcher has ended, and its partitions are tried again");
        left.iter().for_each(|of| of.fail(Trouble::passing(error)));
    }
    for assignment in left {
        let _ended = fetcher.router.send(assignment);
    }
}

/// Ignores the task's budget in Tokio, which would hide all but 128 finished commits after each fetch.
fn next_finished<F: Future>(futures: &mut FuturesUnordered<F>) -> Option<F::Output> {
    unconstrained(futures.next()).now_or_never().flatten()
}

impl Fetcher {
    async fn fetch_all(
        &mut self,
        source: &Source,
        node: i32,
        arrivals: &mut UnboundedReceiver<Arc<Assignment>>,
    ) -> Result<(), Error> {
        let mut peer = Peer::connect(source, node).await?;
        self.session = Session::new(peer.fetches_by_id());
        let mut sweep_at = Instant::now();
        loop {
            let arrived: Vec<_> = std::iter::from_fn(|| arrivals.try_recv().ok()).collect();
            if !arrived.is_empty() {
                self.admit(&mut peer, node, arrived).await?;
            }
            while let Some(commit) = next_finished(&mut self.commits) {
                self.committed(commit);
            }
            if self.tracks.is_empty() {
                return Ok(());
            }
            let is_observed = self.fetch(&mut peer).await?;
            if Instant::now() >= sweep_at {
                self.sweep(is_observed && peer.product != Product::OlderMillrace);
                sweep_at = Instant::now() + SWEEP_INTERVAL;
            }
        }
    }

    async fn admit(
        &mut self,
        peer: &mut Peer,
        node: i32,
        arrived: Vec<Arc<Assignment>>,
    ) -> Result<(), Error> {
        let (outcomes, ended) = match joining::join(&self.shared.parts, peer, node, &arrived).await
        {
            Ok(outcomes) => (outcomes, Ok(())),
            Err(error) => {
                let failed = arrived.iter().map(|_| Err(Trouble::passing(&error)));
                (failed.collect(), Err(error))
            }
        };
        for (assignment, outcome) in arrived.into_iter().zip(outcomes) {
            match outcome {
                // A newer assignment of the partition may be here already.
                _ if assignment.is_cancelled() => {}
                Ok(joined) => self.track(assignment, joined),
                Err(trouble) => self.send_back(assignment, trouble),
            }
        }
        ended
    }

    fn track(&mut self, assignment: Arc<Assignment>, joined: Joined) {
        self.next_number += 1;
        let track = Track {
            assignment,
            replica: joined.replica,
            place: joined.place,
            cursor: joined.cursor,
            number: self.next_number,
            uncommitted_bytes: 0,
            uncommitted_runs: 0,
            start_move: None,
        };
        track.enter(&mut self.session);
        self.tracks.insert(track.place.key.clone(), track);
    }

    /// Returns whether the answer shows the present state of the session's partitions.
    async fn fetch(&mut self, peer: &mut Peer) -> Result<bool, Error> {
        if self.session.len() == 0 {
            if let Ok(Some(commit)) = timeout(FETCH_WAIT, self.commits.next()).await {
                self.committed(commit);
            }
            return Ok(false);
        }
        let began = Instant::now();
        let wait = if self.session.len() < self.tracks.len() {
            SHORT_WAIT
        } else {
            FETCH_WAIT
        };
        let mut request = self
            .session
            .request(i32::try_from(wait.as_millis()).unwrap_or(0));
        request.max_bytes = self.yielding.begin(request.max_bytes);
        let response = peer.fetch(request, self.session.is_by_id()).await?;
        self.session.answered(&response)?;
        let is_observed = response.error_code == 0 && response.throttle_time_ms == 0;
        if self.copy(response, peer.product).await {
            self.pause_for_live_traffic().await;
        } else {
            sleep_until(began + SHORT_WAIT).await;
        }
        Ok(is_observed)
    }

    /// Pauses after a fetch that has copied a part of a backlog.
    async fn pause_for_live_traffic(&mut self) {
        let image = self.shared.parts.metadata.image();
        let is_promoting = self.tracks.values().any(|track| {
            let mirror = image.links.mirror(track.assignment.partition.topic);
            mirror.is_some_and(|of| matches!(of.phase, Phase::Promoting { .. }))
        });
        drop(image);
        let lags = self.tracks.values().map(|track| track.cursor.lag());
        let lag = lags.fold(0, u64::saturating_add);
        let pause = self.yielding.pause(lag, is_promoting);
        if !pause.is_zero() {
            sleep(pause).await;
        }
    }

    fn committed(&mut self, commit: Commit) {
        let track = self.tracks.get_mut(&commit.key);
        let Some(track) = track.filter(|track| track.number == commit.number) else {
            return;
        };
        if let Err(error) = commit.outcome {
            return self.give_up(&commit.key, Trouble::passing(error));
        }
        track.uncommitted_bytes -= commit.bytes;
        track.uncommitted_runs -= 1;
        track.assignment.succeed();
        track.enter(&mut self.session);
    }

    /// Visits every partition: drops the cancelled ones, follows the source's start, and looks for missed markers.
    fn sweep(&mut self, checks_markers: bool) {
        while self.start_moves.try_join_next().is_some() {}
        let mut leaving = Vec::new();
        for (key, track) in &mut self.tracks {
            if track.assignment.is_cancelled() {
                leaving.push((key.clone(), Trouble::passing("the copy has ended")));
                continue;
            }
            let (status, start) = (track.replica.status(), track.cursor.source.start);
            if start > status.log_start
                && track
                    .start_move
                    .as_ref()
                    .is_none_or(AbortHandle::is_finished)
            {
                let replica = track.replica.clone();
                track.start_move = Some(self.start_moves.spawn(async move {
                    if let Err(error) = replica.follow_start(start).await {
                        tracing::debug!(partition = %replica.partition(), %error, "a mirror's start was not moved, and is tried again");
                    }
                }));
            }
            if checks_markers
                && self.session.wants(key)
                && track.replica.is_compacted()
                && let Err(halt) = track
                    .cursor
                    .check_transaction(status.undecided, status.high_watermark)
            {
                leaving.push((key.clone(), halt.into()));
            }
        }
        for (key, trouble) in leaving {
            self.give_up(&key, trouble);
        }
    }

    fn give_up(&mut self, key: &Key, trouble: Trouble) {
        self.session.forget(key);
        if let Some(track) = self.tracks.remove(key) {
            self.send_back(track.assignment, trouble);
        }
    }

    fn send_back(&self, assignment: Arc<Assignment>, trouble: Trouble) {
        assignment.fail(trouble);
        let _ended = self.router.send(assignment);
    }
}

impl Track {
    /// Has the session ask for the partition's next batches, unless too many are uncommitted.
    fn enter(&self, session: &mut Session) {
        match self.uncommitted_bytes < UNCOMMITTED_BYTES_MAX
            && self.uncommitted_runs < UNCOMMITTED_RUNS_MAX
        {
            true => session.want(
                &self.place,
                self.cursor.fetch_offset(),
                self.cursor.bytes_max,
            ),
            false => session.forget(&self.place.key),
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::{FuturesUnordered, next_finished};

    #[tokio::test]
    async fn all_finished_commits_are_taken_between_two_fetches() {
        let mut commits = FuturesUnordered::new();
        for _ in 0..5_000 {
            let (answer, answered) = oneshot::channel();
            answer.send(()).unwrap();
            commits.push(answered);
        }
        let taken = std::iter::from_fn(|| next_finished(&mut commits));
        assert_eq!(taken.count(), 5_000);
    }
}
