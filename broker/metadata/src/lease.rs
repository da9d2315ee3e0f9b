//! The lease under which a broker routes messages by its own image.
//!
//! Four times a second the broker asks the voters how far they have applied the log. It needs enough answers to
//! overlap with every majority. Once it has applied the highest index among them, it holds a lease for [`LEASE`] from
//! the moment it asked. A declare is answered only when a majority of the voters has applied it, and every other broker
//! has applied it or has no older lease left ([`super::applied`]). So the holder of a lease knows every queue and binding
//! whose declare has been answered.
//!
//! A renewal needs no leader and writes nothing, so elections do not interrupt it.

use std::sync::Arc;
use std::time::Duration;

use broker_peer::Mesh;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use machine::metadata::image::Image;
use model::BrokerId;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until, timeout};

use super::{Handle, Keeper, applied};

pub(super) const LEASE: Duration = Duration::from_secs(1);
const RENEW_INTERVAL: Duration = Duration::from_millis(250);
/// Periods of [`LEASE`] without a renewal after which the broker is cut off. A pause of the process counts as one.
const CUT_OFF_AFTER: u32 = 5;

/// Whether this broker's image has every declare that was answered before a given moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Freshness {
    Current,
    /// Not known yet: a renewal of the lease is under way.
    Behind,
    /// Not known, and the renewal has failed for several seconds.
    CutOff,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Lease {
    /// `None` before the first renewal.
    expiry: Option<Instant>,
    is_cut_off: bool,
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
        let mut lease = lease.clone();
        let known = lease.wait_for(|lease| lease.freshness(at) != Freshness::Behind);
        let known = known.await;
        known.is_ok_and(|lease| lease.freshness(at) == Freshness::Current)
    }
}

/// Renews the lease until the metadata handle is dropped.
pub(super) async fn keep(
    mesh: Mesh,
    voters: watch::Receiver<Vec<BrokerId>>,
    mut images: watch::Receiver<Arc<Image>>,
    lease: watch::Sender<Lease>,
) {
    let mut failed = 0;
    // When the voters were asked, and the index to apply.
    let mut answered = None;
    while !lease.is_closed() {
        let renewal = async {
            let (asked_at, index) = match answered {
                Some(answered) => answered,
                None => {
                    let (asked_at, voters) = (Instant::now(), voters.borrow().clone());
                    *answered.insert((asked_at, highest_index(&mesh, voters).await))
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
                    is_cut_off: false,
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
                    lease.send_modify(|lease| lease.is_cut_off = true);
                }
            }
        }
    }
}

/// The highest index that half of the voters report, rounded up. If this broker is a voter, it is one of them.
async fn highest_index(mesh: &Mesh, mut voters: Vec<BrokerId>) -> u64 {
    let (count, this) = (voters.len(), mesh.this_broker());
    voters.retain(|id| *id != this);
    let needed = count.div_ceil(2) - (count - voters.len());
    let asked = voters.into_iter().map(|id| applied::ask(mesh, id, 0, true));
    let mut asked: FuturesUnordered<_> = asked.collect();
    let mut highest = 0;
    for _ in 0..needed {
        highest = highest.max(asked.next().await.map_or(0, |answer| answer.index));
    }
    highest
}
