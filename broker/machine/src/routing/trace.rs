//! Explains a route. The router makes every choice; this module repeats its choices and gives each binding a reason.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use super::consistent_hash::Subject;
use super::{
    ALTERNATE_EXCHANGE, NoSuchExchange, Property, Publish, Routed, Walk, delayed_message, headers,
    topic,
};
use crate::metadata::image::{Binding, Destination, Exchange, ExchangeKind, Vhost};
use crate::value::{Table, Value};

/// Bindings that did not match and are listed.
const MISSES_MAX: usize = 200;

#[derive(Debug, Default)]
pub struct Trace {
    pub routed: Routed,
    /// The steps of an exchange come after the step that leads to it.
    pub steps: Vec<Step>,
    /// Bindings that did not match, listed or not.
    misses: usize,
    pub is_random: bool,
}

/// A binding, or the link to an alternate exchange.
#[derive(Debug)]
pub struct Step {
    pub exchange: Arc<str>,
    pub destination: Destination,
    pub binding_key: Arc<str>,
    pub is_alternate: bool,
    pub matched: bool,
    /// It names no exchange or queue, since its reader may not be allowed to see them all.
    pub reason: String,
}

impl Trace {
    pub fn of(
        vhost: &Vhost,
        exchange: &str,
        publish: &Publish<'_>,
    ) -> Result<Self, NoSuchExchange> {
        // With one number, a random exchange makes the same choice both times.
        let drawn = (publish.random)();
        let publish = Publish {
            random: &|| drawn,
            ..*publish
        };
        let mut trace = Self {
            routed: super::route(vhost, exchange, &publish)?,
            ..Self::default()
        };
        if exchange.is_empty() {
            trace.default_exchange(vhost, publish.keys);
            return Ok(trace);
        }
        let (mut walk, headers) = (Walk::new(vhost, &publish), (publish.headers)());
        let mut waiting = VecDeque::from_iter(vhost.exchanges.get(exchange));
        while let Some(exchange) = waiting.pop_front() {
            if !walk.visited.insert(&exchange.name) {
                continue;
            }
            let first = trace.steps.len();
            let has_match = trace.bindings(&mut walk, exchange, &headers);
            trace.alternate(&mut walk, exchange, has_match);
            for step in trace.steps.iter().skip(first).filter(|step| step.matched) {
                if let Destination::Exchange(name) = &step.destination {
                    waiting.extend(vhost.exchanges.get(name));
                }
            }
        }
        Ok(trace)
    }

    /// Steps that did not match and are not listed.
    pub fn omitted(&self) -> usize {
        self.misses.saturating_sub(MISSES_MAX)
    }

    /// Counts a step, and says whether to list it.
    fn admit(&mut self, matched: bool) -> bool {
        self.misses += usize::from(!matched);
        matched || self.misses <= MISSES_MAX
    }

    fn default_exchange(&mut self, vhost: &Vhost, keys: &[&str]) {
        for key in BTreeSet::from_iter(keys.iter().copied()) {
            let matched = vhost.queues.contains_key(key);
            let reason = match matched {
                true => "the default exchange routes to the queue that the key names",
                false => "no queue has the key as its name",
            };
            if self.admit(matched) {
                self.steps.push(Step {
                    exchange: "".into(),
                    destination: Destination::Queue(key.into()),
                    binding_key: key.into(),
                    is_alternate: false,
                    matched,
                    reason: reason.to_owned(),
                });
            }
        }
    }

    /// Returns whether a binding matched.
    fn bindings<'a>(
        &mut self,
        walk: &mut Walk<'a>,
        exchange: &'a Exchange,
        headers: &Table,
    ) -> bool {
        let Some(bindings) = walk.vhost.bindings.get(&exchange.name) else {
            return false;
        };
        self.is_random |= matches!(
            exchange.kind,
            ExchangeKind::Random | ExchangeKind::LocalRandom
        );
        // Several bindings may have equal destinations, so the address tells which binding the router chose.
        let chosen: BTreeSet<_> = walk
            .choose(exchange, bindings)
            .into_iter()
            .map(std::ptr::from_ref)
            .collect();
        let delay_ms = delayed_message::delay_ms(headers)
            .filter(|_| exchange.kind == ExchangeKind::DelayedMessage);
        for binding in bindings.all() {
            let matched = chosen.contains(&std::ptr::from_ref(&binding.destination));
            if !self.admit(matched) {
                continue;
            }
            let key = walk.publish.keys.first().copied().unwrap_or_default();
            let reason = reason(exchange, binding, key, headers, matched);
            self.steps.push(Step {
                exchange: exchange.name.clone(),
                destination: binding.destination.clone(),
                binding_key: binding.routing_key.clone(),
                is_alternate: false,
                matched,
                reason: match delay_ms.filter(|_| matched) {
                    Some(delay_ms) => format!("{reason}; the message waits {delay_ms} ms"),
                    None => reason,
                },
            });
        }
        !chosen.is_empty()
    }

    fn alternate(&mut self, walk: &mut Walk<'_>, exchange: &Exchange, has_match: bool) {
        let exists = walk.alternate(exchange).is_some();
        let own = exchange.arguments.get(ALTERNATE_EXCHANGE);
        let by_policy = || {
            walk.policies
                .as_ref()?
                .exchange_arguments(exchange)
                .get(ALTERNATE_EXCHANGE)
                .cloned()
        };
        let Some(Value::String(name)) = own.cloned().or_else(by_policy) else {
            return;
        };
        let link = match own {
            Some(_) => "the alternate exchange",
            None => "the policy's alternate exchange",
        };
        let reason = match (has_match, exists) {
            (true, _) => format!("a binding matched, so {link} is not used"),
            (false, true) => format!("no binding matched, so {link} gets the message"),
            (false, false) => format!("no binding matched, and {link} does not exist"),
        };
        let matched = exists && !has_match;
        if self.admit(matched) {
            self.steps.push(Step {
                exchange: exchange.name.clone(),
                destination: Destination::Exchange(name.into()),
                binding_key: "".into(),
                is_alternate: true,
                matched,
                reason,
            });
        }
    }
}

fn reason(
    exchange: &Exchange,
    binding: &Binding,
    key: &str,
    headers: &Table,
    matched: bool,
) -> String {
    use ExchangeKind::{
        ConsistentHash, DelayedMessage, Direct, Fanout, Headers, LocalRandom, ModulusHash, Random,
        RecentHistory, Topic,
    };
    let kind = match exchange.kind {
        DelayedMessage => delayed_message::kind(&exchange.arguments).unwrap_or(Direct),
        kind => kind,
    };
    let pattern = &*binding.routing_key;
    let which = if matched { "this" } else { "another" };
    match kind {
        Direct | DelayedMessage if !matched => {
            "the routing key differs from the binding key".into()
        }
        Direct | DelayedMessage if key == pattern => {
            "the routing key equals the binding key".into()
        }
        Direct | DelayedMessage => "a CC or BCC key equals the binding key".into(),
        Fanout | RecentHistory => "the exchange routes to all its bindings".into(),
        Topic if !matched => topic::explain_miss(pattern, key),
        Topic if topic::matches(pattern, key) => "the routing key matches the pattern".into(),
        Topic => "a CC or BCC key matches the pattern".into(),
        Headers => headers::explain(&binding.arguments, headers),
        ConsistentHash => format!("the hash of {} selects {which} binding", hashed(exchange)),
        ModulusHash => format!("the hash of the routing key selects {which} binding"),
        Random => format!("the random draw selected {which} binding"),
        LocalRandom if matched => {
            "the queue was drawn among those on the publisher's broker".into()
        }
        LocalRandom => "the queue is not on the publisher's broker, or was not drawn".into(),
    }
}

fn hashed(exchange: &Exchange) -> String {
    match Subject::from_arguments(&exchange.arguments) {
        Ok(Subject::Header(name)) => format!("the header '{name}'"),
        Ok(Subject::Property(Property::CorrelationId)) => "the property correlation_id".into(),
        Ok(Subject::Property(Property::MessageId)) => "the property message_id".into(),
        Ok(Subject::Property(Property::Timestamp)) => "the property timestamp".into(),
        Ok(Subject::RoutingKey) | Err(_) => "the routing key".into(),
    }
}
