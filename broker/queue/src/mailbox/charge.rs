//! The memory of deliveries until they are written. A large message counts once, however many consumers wait for it.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use crate::budget::{Budget, Share};
use crate::deliveries::UnderWay;
use crate::pack::large::Identity;
use crate::pack::{Packed, kept_bytes};

/// The large messages that are being delivered, by the number of their [`Identity`].
#[derive(Debug, Default)]
pub(crate) struct Delivering(Mutex<BTreeMap<usize, Weak<Large>>>);

/// Counts the deliveries of one response in the budget until it is dropped.
#[derive(Debug)]
pub(crate) struct Charge {
    _small: (Share, UnderWay),
    _large: Vec<Arc<Large>>,
    bytes: usize,
}

#[derive(Debug)]
struct Large {
    budget: Arc<Budget>,
    identity: Identity,
    _share: (Share, UnderWay),
}

impl Charge {
    /// `kept` is the [`kept_bytes`] of `messages`.
    pub(crate) fn of<'a>(
        budget: &Arc<Budget>,
        messages: impl Iterator<Item = &'a Packed> + Clone,
        mut kept: usize,
    ) -> Self {
        let (mut large, mut large_bytes) = (Vec::new(), 0);
        for message in messages.clone() {
            if let Some(identity) = message.place().0.identity() {
                large_bytes += message.memory_bytes();
                large.push(Large::of(budget, identity, message.memory_bytes()));
            }
        }
        if !large.is_empty() {
            kept = kept_bytes(messages.filter(|message| message.place().0.identity().is_none()));
        }
        let mut small = Share::of(budget);
        small.set(kept);
        Self {
            _small: (small, budget.deliveries.count(kept)),
            _large: large,
            bytes: kept + large_bytes,
        }
    }

    /// As if no message were shared, which is how a consumer's window counts.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }
}

impl Large {
    fn of(budget: &Arc<Budget>, identity: Identity, bytes: usize) -> Arc<Self> {
        let mut all = budget.delivering.0.lock();
        let known = all.entry(identity.number()).or_default();
        known.upgrade().unwrap_or_else(|| {
            let mut share = Share::of(budget);
            share.set(bytes);
            let large = Arc::new(Self {
                budget: budget.clone(),
                identity,
                _share: (share, budget.deliveries.count(bytes)),
            });
            *known = Arc::downgrade(&large);
            large
        })
    }
}

impl Drop for Large {
    fn drop(&mut self) {
        let (mut all, number) = (self.budget.delivering.0.lock(), self.identity.number());
        // A later delivery of the message may have taken the entry already.
        if all
            .get(&number)
            .is_some_and(|known| known.strong_count() == 0)
        {
            all.remove(&number);
        }
    }
}
