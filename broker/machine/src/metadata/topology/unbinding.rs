//! Bindings that go, and the auto-delete exchanges that go with their last one.
//!
//! `sources` is the index of the virtual host before the command. It may name an exchange whose bindings are gone since.

use std::sync::Arc;

use super::super::image::{Binding, Destination, Vhost};
use super::super::indexes::Sources;

/// Removes one binding.
pub(super) fn one(vhost: &mut Vhost, sources: &Sources, binding: &Binding) {
    let source = &binding.source;
    let Some(bindings) = vhost.bindings.get_mut(source) else {
        return;
    };
    if !bindings.remove(binding) || !bindings.all().is_empty() {
        return;
    }
    vhost.bindings.remove(source);
    if is_auto_delete(vhost, source) {
        vhost.exchanges.remove(source);
        to(vhost, sources, Destination::Exchange(Arc::clone(source)));
    }
}

/// Removes the bindings to a deleted destination. An auto-delete exchange that loses its last binding is deleted too, and so
/// on. Chains of exchanges are as long as clients make them, so this uses a list and no recursion.
pub(super) fn to(vhost: &mut Vhost, sources: &Sources, destination: Destination) {
    let mut waiting = vec![destination];
    while let Some(next) = waiting.pop() {
        for source in sources.of(&next) {
            if remove_between(vhost, &source, &next) && is_auto_delete(vhost, &source) {
                vhost.exchanges.remove(&source);
                waiting.push(Destination::Exchange(source));
            }
        }
    }
}

/// Removes the bindings to `destination`, and no exchange.
pub(super) fn keeping_exchanges(vhost: &mut Vhost, sources: &Sources, destination: &Destination) {
    for source in sources.of(destination) {
        remove_between(vhost, &source, destination);
    }
}

/// Returns whether `source` has lost its last binding.
fn remove_between(vhost: &mut Vhost, source: &str, destination: &Destination) -> bool {
    let Some(bindings) = vhost.bindings.get_mut(source) else {
        return false;
    };
    bindings.remove_to(destination);
    bindings.all().is_empty() && vhost.bindings.remove(source).is_some()
}

fn is_auto_delete(vhost: &Vhost, exchange: &str) -> bool {
    let exchange = vhost.exchanges.get(exchange);
    exchange.is_some_and(|exchange| exchange.auto_delete)
}
