//! Waits until the other brokers have applied a change. A client that has declared a queue at one broker may publish
//! to it at another at once, and that broker must not route the message by an older image.
//!
//! The wait ends when each broker has applied the change or its [lease](super::lease) has expired.
//!
//! ```text
//! request: index u64, and one more byte to ask for a lease
//! answer:  index u64, then for each lease that the broker has granted: holder i32, milliseconds left u32
//! ```
//!
//! Builds without leases answer with no bytes.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use broker_peer::{Handler, Mesh, Service};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use machine::metadata::command::{Command, Refusal, Reply};
use machine::metadata::image::Image;
use model::BrokerId;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::lease::{LEASE, await_log};
use super::{Handle, Keeper, Unavailable};

/// How long a broker that is not fenced is waited for, with or without a lease.
const PATIENCE: Duration = Duration::from_secs(1);
/// How long a majority of the voters is waited for while it is reachable.
const MAJORITY_TIMEOUT: Duration = Duration::from_secs(10);
/// Pause before a broker that could not be reached is asked again.
const RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// Tells other brokers how far this one has applied the log, and grants leases.
pub(super) struct Server {
    images: watch::Receiver<Arc<Image>>,
    has_log: watch::Receiver<bool>,
    /// When each broker last asked for a lease.
    granted: Arc<Mutex<BTreeMap<BrokerId, Instant>>>,
    /// Before a restart this broker may have granted a lease to any broker.
    started: Instant,
}

#[derive(Debug, Default, PartialEq)]
pub(super) struct Answer {
    pub(super) index: u64,
    /// Time left of each lease that has not expired.
    leases: Vec<(BrokerId, Duration)>,
}

/// The brokers that have not applied a change yet, and how long to wait for them.
struct Wait {
    began: Instant,
    voters: Vec<BrokerId>,
    missing: BTreeSet<BrokerId>,
    /// Expiry of the leases that may have been granted without the change.
    leases: BTreeMap<BrokerId, Instant>,
}

// === impl Server ===

impl Server {
    pub(super) fn new(images: watch::Receiver<Arc<Image>>, has_log: watch::Receiver<bool>) -> Self {
        Self {
            images,
            has_log,
            granted: Arc::default(),
            started: Instant::now(),
        }
    }

    /// Answers once `index` is applied, or after [`PATIENCE`] with a lower index.
    fn answer(&self, index: u64) -> impl Future<Output = Answer> + use<> {
        let (mut images, granted) = (self.images.clone(), self.granted.clone());
        let started = self.started;
        async move {
            let applied = images.wait_for(|image| image.index >= index).map(drop);
            let _late = timeout(PATIENCE, applied).await;
            // The image is read first: a lease that is granted later comes with this index or a higher one.
            let image = images.borrow().clone();
            let (granted, now) = (granted.lock(), Instant::now());
            let leases = image.brokers.keys().filter_map(|id| {
                let expiry = *granted.get(id).unwrap_or(&started) + LEASE;
                Some((*id, expiry.checked_duration_since(now)?))
            });
            Answer {
                index: image.index,
                leases: leases.collect(),
            }
        }
    }
}

impl Handler for Server {
    fn call(&self, from: BrokerId, mut request: Bytes) -> BoxFuture<'static, Bytes> {
        let index = request.try_get_u64().unwrap_or(0);
        let (granted, has_log) = (self.granted.clone(), self.has_log.clone());
        let answer = self.answer(index);
        async move {
            if request.has_remaining() {
                // Brokers of earlier releases take every answer for a grant, but stop waiting after `LEASE`.
                let _late = timeout(LEASE, await_log(has_log)).await;
                granted.lock().insert(from, Instant::now());
            }
            answer.await.encode()
        }
        .boxed()
    }
}

// === impl Answer ===

impl Answer {
    fn encode(&self) -> Bytes {
        let mut out = BytesMut::new();
        out.put_u64(self.index);
        for (holder, left) in &self.leases {
            out.put_i32(holder.0);
            out.put_u32(u32::try_from(left.as_micros().div_ceil(1_000)).unwrap_or(u32::MAX));
        }
        out.freeze()
    }

    fn decode(mut bytes: Bytes) -> Option<Self> {
        let index = bytes.try_get_u64().ok()?;
        let mut leases = Vec::new();
        while let (Ok(holder), Ok(left_ms)) = (bytes.try_get_i32(), bytes.try_get_u32()) {
            let left = Duration::from_millis(left_ms.into()).min(LEASE);
            leases.push((BrokerId(holder), left));
        }
        Some(Self { index, leases })
    }
}

/// Asks until the broker has applied `index`. With `for_lease` the answer grants this broker a lease.
pub(super) async fn ask(mesh: &Mesh, broker: BrokerId, index: u64, for_lease: bool) -> Answer {
    let mut request = index.to_be_bytes().to_vec();
    request.extend(for_lease.then_some(1));
    let request = Bytes::from(request);
    loop {
        let answer = mesh.call(broker, Service::Applied, request.clone()).await;
        match answer.map(Answer::decode) {
            Ok(Some(answer)) if answer.index >= index => return answer,
            // A build without leases.
            Ok(None) => return Answer::default(),
            Ok(Some(_)) | Err(_) => sleep(RETRY_INTERVAL).await,
        }
    }
}

// === impl Wait ===

impl Wait {
    fn new(image: &Image, voters: Vec<BrokerId>, began: Instant) -> Self {
        Self {
            began,
            missing: image.brokers.keys().chain(&voters).copied().collect(),
            voters,
            leases: BTreeMap::new(),
        }
    }

    fn applied(&mut self, broker: BrokerId, answer: Answer, now: Instant) {
        // Every lease comes from at least one voter of the first majority.
        if self.voters.contains(&broker) && !self.has_majority() {
            for (holder, left) in answer.leases {
                let expiry = self.leases.entry(holder).or_insert(now);
                *expiry = (now + left).max(*expiry);
            }
        }
        self.missing.remove(&broker);
    }

    fn has_majority(&self) -> bool {
        let applied = self.voters.iter().filter(|id| !self.missing.contains(id));
        applied.count() > self.voters.len() / 2
    }

    /// When the wait ends if no further broker answers.
    fn deadline(&self, image: &Image, hears_majority: bool) -> Instant {
        let for_majority = match (self.has_majority(), hears_majority) {
            (true, _) => Duration::ZERO,
            (false, true) => MAJORITY_TIMEOUT,
            (false, false) => PATIENCE,
        };
        let leases = self.missing.iter().filter_map(|id| self.leases.get(id));
        let patience = self.lagging(image).map(|_| self.began + PATIENCE);
        let deadlines = leases.copied().chain(patience);
        deadlines.fold(self.began + for_majority, Instant::max)
    }

    /// The missing brokers that are not fenced.
    fn lagging(&self, image: &Image) -> impl Iterator<Item = BrokerId> {
        let missing = self.missing.iter().copied();
        missing.filter(|id| image.brokers.get(id).is_some_and(|broker| !broker.fenced))
    }
}

impl Handle {
    /// As [`Self::submit`], for a change that a client waits for. Call [`Self::await_others`] before the answer.
    pub fn submit_for_client(&self, command: Command) -> BoxFuture<'_, Result<Reply, Unavailable>> {
        Box::pin(async move {
            let reply = self.submit(command).await?;
            // A client takes `NotFound` as the success of a repeated deletion.
            let is_failure = matches!(&reply, Reply::Refused(refusal) if !matches!(refusal, Refusal::NotFound(_)));
            if !is_failure {
                self.confirm_image().await?;
            }
            Ok(reply)
        })
    }

    /// Waits until a majority of the voters has applied this broker's image. It precedes the answer to a change, also if
    /// the change found its work done.
    ///
    /// A leader that is cut off just after a commit may be the only voter that has applied the entry. The other voters
    /// then grant leases without that entry until they have a new leader.
    pub async fn confirm_image(&self) -> Result<(), Unavailable> {
        let Keeper::Group { confirmed, .. } = &self.0.keeper else {
            return Ok(());
        };
        let image = self.image();
        let index = image.index;
        if confirmed.load(Ordering::Acquire) >= index {
            return Ok(());
        }
        let mut wait = Wait::new(&image, self.voters(), Instant::now());
        drop(image);
        wait.missing.retain(|id| wait.voters.contains(id));
        self.await_applied(index, &mut wait, Wait::has_majority)
            .await;
        if !wait.has_majority() {
            return Err(Unavailable);
        }
        confirmed.fetch_max(index, Ordering::Release);
        Ok(())
    }

    /// Returns when no other broker routes by an image that is older than this broker's. Returns at once if nothing
    /// has changed since the last call returned.
    pub async fn await_others(&self) {
        let Keeper::Group { awaited, .. } = &self.0.keeper else {
            return;
        };
        let image = self.image();
        let index = image.index;
        if awaited.load(Ordering::Acquire) >= index {
            return;
        }
        let mut wait = Wait::new(&image, self.voters(), Instant::now());
        drop(image);
        self.await_applied(index, &mut wait, |wait| wait.missing.is_empty())
            .await;
        for broker in wait.lagging(&self.image()) {
            tracing::warn!(%broker, "a broker lags behind the metadata; publishes wait there until it has caught up");
        }
        awaited.fetch_max(index, Ordering::Release);
    }

    /// Collects answers until they are enough, or until the deadline of `wait`.
    async fn await_applied(&self, index: u64, wait: &mut Wait, is_enough: fn(&Wait) -> bool) {
        let Keeper::Group { mesh, applied, .. } = &self.0.keeper else {
            return;
        };
        let (mut images, mut alive) = (self.watch(), mesh.alive());
        let mut image = images.borrow_and_update().clone();
        wait.applied(self.0.this, applied.answer(index).await, Instant::now());
        let ask = |id: BrokerId| ask(mesh, id, index, false).map(move |answer| (id, answer));
        let mut asked: FuturesUnordered<_> = wait.missing.iter().copied().map(ask).collect();
        let contact = self.contact();
        while !is_enough(wait) {
            let deadline = wait.deadline(&image, contact.has_majority());
            if deadline <= Instant::now() {
                break;
            }
            tokio::select! {
                Some((id, answer)) = asked.next() => wait.applied(id, answer, Instant::now()),
                Ok(()) = images.changed() => image = self.image(),
                Ok(()) = alive.changed() => {}
                () = sleep_until(deadline) => {}
            }
        }
    }
}
