//! The lease under which a broker routes messages by its own image.
//!
//! Four times a second the broker asks the voters how far they have applied the log. It needs enough answers to
//! overlap with every majority. Once it has applied the highest index among them, it holds a lease for [`LEASE`] from
//! the moment it asked. A declare is answered only when a majority of the voters has applied it, and every other broker
//! has applied it or has no older lease left ([`super::applied`]). So the holder of a lease knows every queue and binding
//! whose declare has been answered.
//!
//! A voter may have applied a declare before a restart, or before the loss of its log. So it answers only when it has its
//! log again, and has applied it.
//!
//! A renewal needs no leader and writes nothing, so elections do not interrupt it.

#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use broker_peer::Mesh;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use machine::metadata::image::Image;
use model::BrokerId;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until, timeout};

use super::{Handle, Keeper, Unavailable, applied};

pub(super) const LEASE: Duration = Duration::from_secs(1);
const RENEW_INTERVAL: Duration = Duration::from_millis(250);
/// Periods of [`LEASE`] without a renewal after which the broker is cut off. A pause of the process counts as one.
const CUT_OFF_AFTER: u32 = 5;
/// A broker that has never held a lease does not count as cut off, so a change needs this bound.
const CHANGE_WAIT: Duration = Duration::from_secs(20);

/// Whether this broker's image has every declare that was answered before a given moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Freshness {
    Current,
    /// Not known yet: a renewal of the lease is under way.
    Behind,
    /// Not known, and the renewal has failed for several seconds.
    CutOff,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Lease {
    /// `None` before the first renewal.
    expiry: Option<Instant>,
    is_cut_off: bool,
    /// While the broker is cut off, the other voters that did not answer the last renewal. Each is down or lacks its log.
    pub(super) unanswered: Vec<BrokerId>,
}

/// The voters of the metadata group, as this broker reaches them.
pub(super) struct Voters {
    pub(super) mesh: Mesh,
    pub(super) ids: watch::Receiver<Vec<BrokerId>>,
    /// Of this broker.
    pub(super) has_log: watch::Receiver<bool>,
}

impl Lease {
    pub(super) fn is_cut_off(&self) -> bool {
        self.is_cut_off
    }

    pub(super) fn was_ever_held(&self) -> bool {
        self.expiry.is_some()
    }

    pub(super) fn freshness(&self, at: Instant) -> Freshness {
        if self.expiry.is_some_and(|expiry| at < expiry) {
            Freshness::Current
        } else if self.is_cut_off {
            Freshness::CutOff
        } else {
            Freshness::Behind
        }
    }
}

impl Handle {
    /// For a request that arrived at `at`. Read the image after this call.
    pub fn freshness(&self, at: Instant) -> Freshness {
        match &self.0.keeper {
            Keeper::Memory(_) => Freshness::Current,
            Keeper::Group { lease, .. } => lease.borrow().freshness(at),
        }
    }

    /// Waits while the broker is [`Freshness::Behind`]. True if it is current then. Cancel-safe.
    pub async fn await_freshness(&self, at: Instant) -> bool {
        let Keeper::Group { lease, .. } = &self.0.keeper else {
            return true;
        };
        await_freshness(lease.clone(), at).await
    }

    /// Precedes an answer from a leader's own state. A broker that has just returned hears the others, and does not yet know
    /// of its successors. False if it cannot catch up. It waits, so that a short lapse of the lease sends no client elsewhere.
    pub async fn await_return(&self) -> bool {
        self.freshness(Instant::now()) == Freshness::Current
            || Box::pin(self.contact().await_return()).await
    }

    /// Precedes a change that is decided from the image. With an old image, a deletion would miss an object that exists,
    /// and an update would be skipped as one that changes nothing.
    pub async fn prepare_change(&self) -> Result<(), Unavailable> {
        let is_current = timeout(CHANGE_WAIT, self.await_freshness(Instant::now())).await;
        (is_current == Ok(true)).then_some(()).ok_or(Unavailable)
    }
}

pub(super) async fn await_freshness(mut lease: watch::Receiver<Lease>, at: Instant) -> bool {
    let known = lease.wait_for(|lease| lease.freshness(at) != Freshness::Behind);
    let known = known.await;
    known.is_ok_and(|lease| lease.freshness(at) == Freshness::Current)
}

/// Renews the lease until the metadata handle is dropped.
pub(super) async fn keep(
    voters: Voters,
    mut images: watch::Receiver<Arc<Image>>,
    lease: watch::Sender<Lease>,
) {
    let mut failed = 0;
    // When the voters were asked, and the index to apply.
    let mut answered = None;
    while !lease.is_closed() {
        let mut unanswered = Vec::new();
        let renewal = async {
            let (asked_at, index) = match answered {
                Some(answered) => answered,
                None => {
                    let asked_at = Instant::now();
                    *answered.insert((asked_at, voters.highest_index(&mut unanswered).await))
                }
            };
            let applied = images.wait_for(|image| image.index >= index).await;
            applied.is_ok().then_some(asked_at)
        };
        let renewed = timeout(LEASE, renewal).await;
        match renewed {
            Ok(None) => return,
            Ok(Some(asked_at)) => {
                (failed, answered) = (0, None);
                let before = lease.send_replace(Lease {
                    expiry: Some(asked_at + LEASE),
                    ..Lease::default()
                });
                if before.is_cut_off {
                    tracing::info!("this broker has caught up with the metadata");
                }
                sleep_until(asked_at + RENEW_INTERVAL).await;
            }
            // A broker that is still starting has no clients to refuse.
            Err(_) if lease.borrow().expiry.is_none() => answered = None,
            Err(_) => {
                failed += 1;
                if failed == CUT_OFF_AFTER {
                    tracing::warn!(
                        "this broker cannot catch up with the metadata quorum; it refuses to confirm messages that depend on bindings"
                    );
                }
                if failed >= CUT_OFF_AFTER {
                    lease.send_modify(|lease| {
                        (lease.is_cut_off, lease.unanswered) = (true, unanswered);
                    });
                }
            }
        }
    }
}

impl Voters {
    /// The highest index that half of the voters report, rounded up. If this broker is a voter, it may be one of them.
    ///
    /// `unanswered` has the other voters that are still awaited, for a caller that gives up.
    async fn highest_index(&self, unanswered: &mut Vec<BrokerId>) -> u64 {
        let (voters, this) = (self.ids.borrow().clone(), self.mesh.this_broker());
        unanswered.extend(voters.iter().filter(|id| **id != this));
        let ask = async |id: BrokerId| {
            if id == this {
                await_log(self.has_log.clone()).await;
                return (id, 0);
            }
            (id, applied::ask(&self.mesh, id, 0, true).await.index)
        };
        let asked: FuturesUnordered<_> = voters.iter().copied().map(ask).collect();
        let mut answers = asked.take(voters.len().div_ceil(2));
        let (mut highest, late_at) = (0, Instant::now() + LEASE);
        while let Some((id, index)) = answers.next().await {
            // A voter without its log answers this late, and can overtake the caller's timeout.
            if Instant::now() >= late_at {
                std::future::pending::<()>().await;
            }
            unanswered.retain(|other| *other != id);
            highest = highest.max(index);
        }
        unanswered.clear();
        highest
    }
}

pub(super) async fn await_log(mut has_log: watch::Receiver<bool>) {
    if has_log.wait_for(|has_log| *has_log).await.is_err() {
        std::future::pending().await
    }
}
