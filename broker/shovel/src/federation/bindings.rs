//! Repeats the bindings of a federated exchange at its upstream.
//!
//! A binding travels against the messages, and as far as they may. Its argument `x-bound-from` lists the clusters that it
//! has passed, each with the hops that are left.

use std::sync::Arc;
use std::time::Duration;

use amqp_wire::method::exchange;
use amqp_wire::{Table, Value};
use broker_queue_store::values;
use machine::metadata::bindings::{ByKey, List};
use machine::metadata::changes::Change;
use machine::metadata::image::Image;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

use crate::Key;
use crate::client::{Channel, Error, Peer};
use crate::headers::{self, text};

const BOUND_FROM: &str = "x-bound-from";

/// The upstream loses the bindings when its exchange is deleted, and tells nobody. So they are made again this often.
const RENEW_INTERVAL: Duration = Duration::from_secs(60);

/// The link that bindings pass.
pub(super) struct Hop {
    pub(super) key: Key,
    pub(super) cluster_name: Arc<str>,
    pub(super) upstream: Arc<Peer>,
    pub(super) max_hops: i64,
    pub(super) suffix: char,
}

pub(super) struct Binder {
    channel: Channel,
    internal_exchange: String,
    hop: Hop,
    /// The local bindings that the upstream has.
    sent: ByKey,
}

impl Hop {
    /// The arguments of a binding at the upstream. `None` if no message may come that way.
    fn pass(&self, mut arguments: Table) -> Option<Table> {
        let hops = match headers::entries(&arguments, BOUND_FROM).next() {
            None => self.max_hops,
            Some(last) => (last.get("hops")?.as_int()?.saturating_sub(1)).min(self.max_hops),
        };
        let Peer {
            cluster_name,
            vhost,
            ..
        } = &*self.upstream;
        let has_visited = |name: &str| headers::has_visited(&arguments, BOUND_FROM, name, vhost);
        if hops < 1 || cluster_name.as_deref().is_some_and(has_visited) {
            return None;
        }
        let Key { vhost, name, .. } = &self.key;
        let mut entry = Table::default();
        entry.set("cluster-name", text(&self.cluster_name));
        entry.set("vhost", text(vhost));
        entry.set("exchange", format!("{vhost}:{name} {}", self.suffix).into());
        entry.set("hops", Value::I16(hops.try_into().unwrap_or(i16::MAX)));
        headers::prepend(&mut arguments, BOUND_FROM, entry);
        Some(arguments)
    }
}

impl Binder {
    pub(super) fn new(channel: Channel, internal_exchange: String, hop: Hop) -> Self {
        Self {
            channel,
            internal_exchange,
            hop,
            sent: ByKey::default(),
        }
    }

    /// A failure aborts the connection, so that the pump opens its source again.
    pub(super) async fn follow(mut self, mut images: watch::Receiver<Arc<Image>>) {
        let mut renew_at = Instant::now() + RENEW_INTERVAL;
        loop {
            let image = Arc::clone(&images.borrow_and_update());
            let mut result = self.catch_up(&image).await;
            if result.is_ok() && renew_at <= Instant::now() {
                self.sent = ByKey::default();
                result = self.catch_up(&image).await;
                renew_at = Instant::now() + RENEW_INTERVAL;
            }
            if let Err(error) = result {
                return self.channel.connection().abort(error);
            }
            drop(image);
            if let Ok(Err(_)) = timeout_at(renew_at, images.changed()).await {
                return;
            }
        }
    }

    /// Binds first and unbinds last, so that a replaced binding leaves no gap.
    pub(super) async fn catch_up(&mut self, image: &Image) -> Result<(), Error> {
        let vhost = image.vhosts.get(&self.hop.key.vhost);
        let bindings = vhost.and_then(|vhost| vhost.bindings.get(&self.hop.key.name));
        let now = bindings.map(|of| of.by_key().clone()).unwrap_or_default();
        let (mut binds, mut unbinds) = (Vec::new(), Vec::new());
        for (key, change) in Change::both(&self.sent, &now).entries() {
            let (before, after) = (distinct(change.before), distinct(change.after));
            let passed = |arguments: &&machine::value::Table| {
                Some((Arc::clone(key), self.hop.pass(values::to_wire(arguments))?))
            };
            binds.extend(
                after
                    .iter()
                    .filter(|of| !before.contains(of))
                    .filter_map(passed),
            );
            unbinds.extend(
                before
                    .iter()
                    .filter(|of| !after.contains(of))
                    .filter_map(passed),
            );
        }
        let (source, destination) = (&*self.hop.key.upstream_name, &*self.internal_exchange);
        for (key, arguments) in binds {
            let bind = exchange::Bind {
                destination: destination.into(),
                source: source.into(),
                routing_key: (*key).into(),
                arguments,
                ..exchange::Bind::default()
            };
            self.channel.call(bind.into()).await?;
        }
        for (key, arguments) in unbinds {
            let unbind = exchange::Unbind {
                destination: destination.into(),
                source: source.into(),
                routing_key: (*key).into(),
                arguments,
                ..exchange::Unbind::default()
            };
            self.channel.call(unbind.into()).await?;
        }
        self.sent = now;
        Ok(())
    }
}

/// The arguments of the bindings with one key. Those that differ only in their destination are one binding at the upstream.
fn distinct(bindings: Option<&List>) -> Vec<&machine::value::Table> {
    let mut distinct = Vec::new();
    for binding in bindings.into_iter().flat_map(List::iter) {
        if !distinct.contains(&&binding.arguments) {
            distinct.push(&binding.arguments);
        }
    }
    distinct
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hop(here: &str, upstream: &str, max_hops: i64) -> Hop {
        Hop {
            key: Key::shovel("/", "x"),
            cluster_name: here.into(),
            upstream: Arc::new(Peer {
                cluster_name: Some(upstream.to_owned()),
                vhost: "/".to_owned(),
                ..Peer::default()
            }),
            max_hops,
            suffix: 'A',
        }
    }

    #[test]
    fn a_binding_travels_as_far_as_messages_may_and_never_back() {
        let at_b = hop("c", "b", 2).pass(Table::default()).unwrap();
        assert_eq!(hop("b", "c", 9).pass(at_b.clone()), None);
        let at_a = hop("b", "a", 9).pass(at_b).unwrap();
        assert_eq!(headers::entries(&at_a, BOUND_FROM).count(), 2);
        assert_eq!(hop("a", "z", 9).pass(at_a), None);
    }
}
