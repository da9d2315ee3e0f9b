//! Bindings that go, and the auto-delete exchanges that go with their last one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::super::image::{Binding, Destination, Vhost};

/// Removes the bindings of `source` that match.
pub(super) fn from(vhost: &mut Vhost, source: &str, matching: impl Fn(&Binding) -> bool) {
    let Some(bindings) = vhost.bindings.get_mut(source) else {
        return;
    };
    if !bindings.remove(matching) || !bindings.all().is_empty() {
        return;
    }
    vhost.bindings.remove(source);
    if is_auto_delete(vhost, source) {
        vhost.exchanges.remove(source);
        to(vhost, Destination::Exchange(source.into()));
    }
}

/// Removes the bindings to what is there no more. An exchange that goes by that takes the bindings to it along,
/// and so on: first it is counted who goes, then each list of bindings is changed once. Chains of exchanges are
/// as long as clients make them, so neither the stack nor the work may grow faster than they do.
pub(super) fn to(vhost: &mut Vhost, destination: Destination) {
    let mut sources = sources_of(vhost, |bound| *bound == destination);
    let mut lost: BTreeMap<Arc<str>, usize> = BTreeMap::new();
    let mut gone = BTreeSet::new();
    let mut waiting = vec![destination];
    while let Some(next) = waiting.pop() {
        if gone.len() == 1 {
            // Most go alone. Now that an exchange follows, all that others may follow are looked up at once.
            sources = sources_of(vhost, |bound| matches!(bound, Destination::Exchange(_)));
        }
        for source in sources.get(&next).into_iter().flatten() {
            let lost = lost.entry(Arc::clone(source)).or_default();
            *lost += 1;
            let had = vhost.bindings.get(source).map(|b| b.all().len());
            if had == Some(*lost) && is_auto_delete(vhost, source) {
                waiting.push(Destination::Exchange(Arc::clone(source)));
            }
        }
        gone.insert(next);
    }
    for source in lost.keys() {
        if gone.contains(&Destination::Exchange(Arc::clone(source))) {
            vhost.exchanges.remove(source);
            vhost.bindings.remove(source);
        } else if let Some(bindings) = vhost.bindings.get_mut(source) {
            bindings.remove(|binding| gone.contains(&binding.destination));
            if bindings.all().is_empty() {
                vhost.bindings.remove(source);
            }
        }
    }
}

/// Removes the bindings to `destination`, and no exchange.
pub(super) fn keeping_exchanges(vhost: &mut Vhost, destination: &Destination) {
    let sources = sources_of(vhost, |bound| bound == destination);
    let sources: BTreeSet<_> = sources.into_values().flatten().collect();
    for source in sources {
        if let Some(bindings) = vhost.bindings.get_mut(&source) {
            bindings.remove(|binding| binding.destination == *destination);
            if bindings.all().is_empty() {
                vhost.bindings.remove(&source);
            }
        }
    }
}

/// Sources of the bindings to each destination asked for, once for each binding.
fn sources_of(
    vhost: &Vhost,
    asked: impl Fn(&Destination) -> bool,
) -> BTreeMap<Destination, Vec<Arc<str>>> {
    let mut sources: BTreeMap<Destination, Vec<Arc<str>>> = BTreeMap::new();
    for binding in vhost.bindings.values().flat_map(|b| b.all()) {
        if asked(&binding.destination) {
            let of = sources.entry(binding.destination.clone()).or_default();
            of.push(Arc::clone(&binding.source));
        }
    }
    sources
}

fn is_auto_delete(vhost: &Vhost, exchange: &str) -> bool {
    let exchange = vhost.exchanges.get(exchange);
    exchange.is_some_and(|exchange| exchange.auto_delete)
}
