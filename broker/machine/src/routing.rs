//! Which queues a publish reaches: a pure look-up in one virtual host of the metadata image.
//!
//! Every queue gets at most one copy however many bindings, keys and exchange-to-exchange paths lead to
//! it; an exchange is visited once, so cycles end by themselves. An exchange that yields no destination
//! tries its `alternate-exchange` (RabbitMQ's guide "Alternate Exchanges"). Nothing here changes state.

pub mod checks;
pub(crate) mod consistent_hash;
pub(crate) mod delayed_message;
pub mod filter;
pub(crate) mod hash;
pub mod headers;
pub(crate) mod local_random;
mod modulus_hash;
mod publish;
mod random;
pub mod recent_history;
mod topic;
pub mod trace;

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use self::consistent_hash::Subject;
pub use self::delayed_message::{DELAY, Later};
pub use self::publish::{Property, Publish};
use crate::metadata::bindings::Bindings;
use crate::metadata::image::{Binding, Destination, Exchange, ExchangeKind, Queue, Vhost};
use crate::policy::Matcher;
use crate::value::{Table, Value};

/// Name of the argument that names the exchange for what finds no destination.
pub const ALTERNATE_EXCHANGE: &str = "alternate-exchange";

/// The exchange named in a publish does not exist: RabbitMQ's 404.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("no exchange '{0}'")]
pub struct NoSuchExchange(pub String);

/// Where a publish goes. Empty = unroutable.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Routed {
    /// Each queue once.
    pub queues: Vec<Arc<Queue>>,
    /// What lies behind exchanges at which the message waits first.
    pub later: Option<Later>,
    /// Streams in which exchanges on its way remember it: it is routed only if there are queues, too.
    pub histories: Vec<Arc<Queue>>,
    /// The exchanges on its way and the queues that have checks.
    pub checked: Vec<checks::Checked>,
}

/// Routes without a cache.
pub fn route(
    vhost: &Vhost,
    exchange: &str,
    publish: &Publish<'_>,
) -> Result<Routed, NoSuchExchange> {
    let mut walk = Walk::new(vhost, publish);
    walk.start(exchange)?;
    Ok(walk.routed)
}

/// Routes with a bounded memory of (exchange, routing key), forgotten when the virtual host changes.
/// One per connection: it needs no lock.
#[derive(Default)]
pub struct Cache {
    vhost: Option<Arc<Vhost>>,
    routes: BTreeMap<Box<str>, BTreeMap<Box<str>, Arc<Routed>>>,
    /// Routes that it was given since it was last emptied, kept or not.
    given: usize,
    /// Of that virtual host, once something was not routed by bindings.
    policies: Option<Matcher>,
}

/// Entries of one [`Cache`].
pub const CACHE_ENTRIES_MAX: usize = 4_096;

/// After so many new routes it is emptied, since keys that no longer come must not stay. Not as soon as it is full:
/// where no key comes twice, to keep and drop them all costs as much as to find them.
const CACHE_GIVEN_MAX: usize = 8 * CACHE_ENTRIES_MAX;

impl Cache {
    pub fn route(
        &mut self,
        vhost: &Arc<Vhost>,
        exchange: &str,
        publish: &Publish<'_>,
    ) -> Result<Arc<Routed>, NoSuchExchange> {
        let same = self
            .vhost
            .as_ref()
            .is_some_and(|known| Arc::ptr_eq(known, vhost));
        if !same {
            self.forget();
            let before = self.vhost.replace(vhost.clone());
            if before.is_none_or(|before| before.policies != vhost.policies) {
                self.policies = None;
            }
        }
        let single = if let [key] = publish.keys {
            Some(*key)
        } else {
            None
        };
        if let Some(key) = single
            && let Some(routed) = self.get(exchange, key)
        {
            return Ok(routed.clone());
        }
        let mut walk = Walk::new(vhost, publish);
        walk.policies = self.policies.take();
        let started = walk.start(exchange);
        self.policies = walk.policies.take();
        started?;
        let by_keys = walk.by_keys;
        let routed = Arc::new(walk.routed);
        if let Some(key) = single
            && by_keys
        {
            self.remember(exchange, key, routed.clone());
        }
        Ok(routed)
    }

    /// What [`Self::route`] has answered for this one key, whatever else the message said, in the virtual host as it is.
    pub fn known(&self, vhost: &Arc<Vhost>, exchange: &str, key: &str) -> Option<&Arc<Routed>> {
        let is_same = Arc::ptr_eq(self.vhost.as_ref()?, vhost);
        self.get(exchange, key).filter(|_| is_same)
    }

    fn get(&self, exchange: &str, key: &str) -> Option<&Arc<Routed>> {
        if exchange.is_empty() {
            // An empty name has a dangling pointer, on which glibc's `memcmp` for AVX-512 is slow. It sorts first.
            let (first, keys) = self.routes.first_key_value()?;
            return keys.get(key).filter(|_| first.is_empty());
        }
        self.routes.get(exchange)?.get(key)
    }

    fn remember(&mut self, exchange: &str, key: &str, routed: Arc<Routed>) {
        if self.given >= CACHE_GIVEN_MAX {
            self.forget();
        }
        if self.given < CACHE_ENTRIES_MAX {
            let keys = self.routes.entry(exchange.into()).or_default();
            keys.insert(key.into(), routed);
        }
        self.given += 1;
    }

    fn forget(&mut self) {
        self.routes.clear();
        self.given = 0;
    }
}

/// One look-up under way.
struct Walk<'a> {
    vhost: &'a Vhost,
    publish: &'a Publish<'a>,
    /// Kept once they were asked for.
    headers: Option<Table>,
    /// Whether nothing but the keys has decided so far: then the next of these keys goes the same way.
    by_keys: bool,
    /// Made when they are asked for.
    policies: Option<Matcher>,
    has_checking_policy: Option<bool>,
    visited: BTreeSet<&'a str>,
    reached: BTreeSet<u64>,
    routed: Routed,
    /// Exchanges at which the message waits.
    delaying: Vec<&'a Exchange>,
    has_waited: bool,
}

impl<'a> Walk<'a> {
    fn new(vhost: &'a Vhost, publish: &'a Publish<'a>) -> Self {
        Self {
            vhost,
            publish,
            headers: None,
            has_checking_policy: None,
            by_keys: true,
            policies: None,
            visited: BTreeSet::new(),
            reached: BTreeSet::new(),
            routed: Routed::default(),
            delaying: Vec::new(),
            has_waited: false,
        }
    }

    fn start(&mut self, exchange: &str) -> Result<(), NoSuchExchange> {
        if exchange.is_empty() {
            for key in self.publish.keys {
                self.reach(key);
            }
            return Ok(());
        }
        let found = self.vhost.exchanges.get(exchange);
        let found = found.ok_or_else(|| NoSuchExchange(exchange.to_owned()))?;
        self.run(vec![found]);
        if !self.delaying.is_empty() {
            self.run_later();
        }
        Ok(())
    }

    /// Goes on from where the message waits, as if it were published there anew.
    fn run_later(&mut self) {
        let at_once = std::mem::take(&mut self.routed.queues);
        self.visited.clear();
        self.reached.clear();
        self.has_waited = true;
        let delaying = std::mem::take(&mut self.delaying);
        self.run(delaying);
        let queues = std::mem::replace(&mut self.routed.queues, at_once);
        let delay_ms = delayed_message::delay_ms(self.headers());
        let later = delay_ms.map(|delay_ms| Later { delay_ms, queues });
        self.routed.later = later.filter(|later| !later.queues.is_empty());
    }

    /// Works off a list instead of recursing: chains of exchanges are as long as clients make them.
    fn run(&mut self, mut waiting: Vec<&'a Exchange>) {
        while let Some(exchange) = waiting.pop() {
            if !self.visited.insert(&exchange.name) {
                continue;
            }
            if exchange.kind == ExchangeKind::DelayedMessage
                && !self.has_waited
                && delayed_message::delay_ms(self.headers()).is_some()
            {
                self.delaying.push(exchange);
                continue;
            }
            let checked = self.finder().exchange(exchange);
            self.note(checked);
            let history = self.vhost.histories.get(&exchange.name);
            self.routed.histories.extend(history.cloned());
            let destinations = self.destinations(exchange);
            if destinations.is_empty() {
                waiting.extend(self.alternate(exchange));
            }
            // Reversed, so that the first binding is popped first.
            for destination in destinations.into_iter().rev() {
                match destination {
                    Destination::Queue(_) => {}
                    Destination::Exchange(name) => {
                        let next = self.vhost.exchanges.get(name);
                        waiting.extend(next.map(AsRef::as_ref));
                    }
                }
            }
        }
    }

    /// Destinations that the exchange chooses; queues are reached on the way.
    fn destinations(&mut self, exchange: &'a Exchange) -> Vec<&'a Destination> {
        let Some(bindings) = self.vhost.bindings.get(&exchange.name) else {
            return Vec::new();
        };
        let destinations = self.choose(exchange, bindings);
        for destination in &destinations {
            if let Destination::Queue(name) = destination {
                self.reach(name);
            }
        }
        destinations
    }

    fn choose(&mut self, exchange: &'a Exchange, bindings: &'a Bindings) -> Vec<&'a Destination> {
        let keys = self.publish.keys.iter();
        let (indexed, by_key) = (bindings, bindings.by_key());
        let bindings = bindings.all();
        let kind = match exchange.kind {
            // One that cannot be routed by was refused when it was declared.
            ExchangeKind::DelayedMessage => {
                delayed_message::kind(&exchange.arguments).unwrap_or(ExchangeKind::Direct)
            }
            kind => kind,
        };
        let one = match kind {
            ExchangeKind::Direct | ExchangeKind::DelayedMessage => {
                return destinations(keys.filter_map(|key| by_key.get(*key)).flatten());
            }
            ExchangeKind::Fanout | ExchangeKind::RecentHistory => return destinations(bindings),
            ExchangeKind::Topic => {
                return destinations(keys.flat_map(|key| topic::matching(by_key, key)).flatten());
            }
            ExchangeKind::Headers => {
                let headers = self.headers();
                let matching = bindings.iter();
                return destinations(matching.filter(|b| headers::matches(&b.arguments, headers)));
            }
            ExchangeKind::ConsistentHash => {
                let hash = self.hash(exchange);
                consistent_hash::choose(bindings, hash)
            }
            ExchangeKind::ModulusHash => modulus_hash::choose(bindings, self.publish.keys),
            ExchangeKind::Random => random::choose(indexed, self.random()),
            ExchangeKind::LocalRandom => {
                let random = self.random();
                local_random::choose(self.vhost, bindings, self.publish.broker, random)
            }
        };
        one.into_iter().collect()
    }

    fn headers(&mut self) -> &Table {
        self.by_keys = false;
        self.headers.get_or_insert_with(self.publish.headers)
    }

    fn random(&mut self) -> u64 {
        self.by_keys = false;
        (self.publish.random)()
    }

    /// Of what a consistent hash exchange looks at. Messages without it are alike, and go one way.
    fn hash(&mut self, exchange: &Exchange) -> u64 {
        let text = match Subject::from_arguments(&exchange.arguments) {
            Ok(Subject::Header(name)) => self.headers().get(name).map(|value| match value {
                Value::String(text) => text.clone(),
                other => serde_json::to_string(other).unwrap_or_default(),
            }),
            Ok(Subject::Property(property)) => {
                self.by_keys = false;
                (self.publish.property)(property)
            }
            // Arguments that make no sense were refused when it was declared.
            Ok(Subject::RoutingKey) | Err(_) => {
                self.publish.keys.first().map(|key| (*key).to_owned())
            }
        };
        text.map_or(0, |text| hash::text(&text))
    }

    fn alternate(&mut self, exchange: &Exchange) -> Option<&'a Exchange> {
        let find = |arguments: &Table| {
            let Some(Value::String(name)) = arguments.get(ALTERNATE_EXCHANGE) else {
                return None;
            };
            let found = self.vhost.exchanges.get(name.as_str());
            found.map(AsRef::as_ref)
        };
        if self.vhost.policies.is_empty() || exchange.arguments.contains_key(ALTERNATE_EXCHANGE) {
            return find(&exchange.arguments);
        }
        let vhost = self.vhost;
        let policies = self.policies.get_or_insert_with(|| Matcher::new(vhost));
        find(&policies.exchange_arguments(exchange))
    }

    fn reach(&mut self, queue: &str) {
        if let Some(queue) = self.vhost.queues.get(queue)
            && self.reached.insert(queue.id)
        {
            self.routed.queues.push(queue.clone());
            let checked = self.finder().queue(queue);
            self.note(checked);
        }
    }

    fn finder(&mut self) -> checks::Finder<'_> {
        checks::Finder {
            vhost: self.vhost,
            policies: &mut self.policies,
            is_asked: &mut self.has_checking_policy,
        }
    }

    fn note(&mut self, checked: Option<checks::Checked>) {
        // A delayed message may pass an object a second time.
        if let Some(checked) =
            checked.filter(|checked| !self.has_waited || !self.routed.checked.contains(checked))
        {
            self.routed.checked.push(checked);
        }
    }
}

fn destinations<'a>(bindings: impl IntoIterator<Item = &'a Arc<Binding>>) -> Vec<&'a Destination> {
    let bindings = bindings.into_iter();
    bindings.map(|binding| &binding.destination).collect()
}
