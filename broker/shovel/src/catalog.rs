//! The transfers that an image asks for: one for each shovel, and one for each upstream of a federated queue or exchange. Pure.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use machine::ledger::Terms;
use machine::metadata::changes::{Change, Changes};
use machine::metadata::image::{Exchange, Image, Queue, QueueKind, Vhost};
use machine::policy::{self, FEDERATION_KEYS, Held, Matcher, Pattern};
use machine::value::{Table, Value};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::parameter::{self, COMPONENTS, Record, SHOVEL, UPSTREAM, UPSTREAM_SET};

/// The argument that marks the queue of another cluster's federated exchange.
pub(crate) const PURPOSE: &str = "x-internal-purpose";

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Key {
    pub vhost: Arc<str>,
    pub subject: Subject,
    /// Of the shovel, the queue or the exchange.
    pub name: Arc<str>,
    /// The upstream, and the name of its queue or exchange. Both are empty for a shovel.
    pub upstream: Arc<str>,
    pub upstream_name: Arc<str>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Subject {
    Shovel,
    Queue,
    Exchange,
}

/// All that a transfer depends on. It starts again when this changes.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Wanted {
    /// For an upstream, with the keys that its set overrides.
    pub(crate) definition: Table,
    pub(crate) record: Record,
    pub(crate) object: Object,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Object {
    Shovel,
    Queue { id: u64, arguments: Arc<Table> },
    Exchange(Arc<Exchange>),
}

pub(crate) type Transfers = BTreeMap<Key, Wanted>;

#[derive(Default)]
pub(crate) struct Catalog {
    pub(crate) transfers: Transfers,
    image: Arc<Image>,
}

impl Key {
    pub fn shovel(vhost: &str, name: &str) -> Self {
        Self::first(&vhost.into(), Subject::Shovel, &name.into())
    }

    /// Names a federation link in the management API.
    pub fn id(&self) -> String {
        let digest = Sha256::digest(self.to_string());
        let digits = digest.iter().take(4).map(|byte| format!("{byte:02x}"));
        digits.collect()
    }

    /// The lowest key of one shovel, queue or exchange.
    fn first(vhost: &Arc<str>, subject: Subject, name: &Arc<str>) -> Self {
        Self {
            vhost: Arc::clone(vhost),
            subject,
            name: Arc::clone(name),
            upstream: "".into(),
            upstream_name: "".into(),
        }
    }
}

/// Placement hashes this text, so it never changes.
impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { vhost, name, .. } = self;
        let kind = match self.subject {
            Subject::Shovel => return write!(f, "shovel '{name}' in vhost '{vhost}'"),
            Subject::Queue => "queue",
            Subject::Exchange => "exchange",
        };
        let (upstream, other) = (&self.upstream, &self.upstream_name);
        write!(
            f,
            "federated {kind} '{name}' in vhost '{vhost}' from '{other}' of upstream '{upstream}'"
        )
    }
}

impl Catalog {
    /// Returns the keys that may have changed.
    pub(crate) fn follow(&mut self, image: Arc<Image>) -> Vec<Key> {
        let before = std::mem::replace(&mut self.image, Arc::clone(&image));
        let mut touched = Vec::new();
        for (name, change) in Changes::between(&before, &image).vhosts() {
            let has_transfers = |vhost: &Arc<Vhost>| {
                (COMPONENTS.iter()).any(|component| vhost.parameters.contains_key(*component))
            };
            if change
                .before
                .into_iter()
                .chain(change.after)
                .any(has_transfers)
            {
                self.follow_vhost(name, change, &mut touched);
            }
        }
        touched
    }

    fn follow_vhost(
        &mut self,
        name: &Arc<str>,
        change: Change<&Arc<Vhost>>,
        touched: &mut Vec<Key>,
    ) {
        let has_other_rules = change.has_other_policies()
            || (change.map(|vhost| &vhost.parameters).entries().next()).is_some();
        let Some(vhost) = change.after.filter(|_| !has_other_rules) else {
            let now = change.after.map(|vhost| of_vhost(name, vhost));
            let first = Key::first(name, Subject::Shovel, &"".into());
            let is_replaced = |key: &Key| key.vhost == *name;
            return self.replace(first, &is_replaced, now.unwrap_or_default(), touched);
        };
        let Some(federation) = Federation::of(name, vhost) else {
            return;
        };
        let mut replace = |subject, object: &Arc<str>, now: Option<Transfers>| {
            let is_replaced =
                |key: &Key| key.vhost == *name && key.subject == subject && key.name == *object;
            let first = Key::first(name, subject, object);
            self.replace(first, &is_replaced, now.unwrap_or_default(), touched);
        };
        for (queue, change) in change.map(|vhost| &vhost.queues).entries() {
            let now = change.after.map(|queue| federation.of_queue(queue));
            replace(Subject::Queue, queue, now);
        }
        for (exchange, change) in change.map(|vhost| &vhost.exchanges).entries() {
            let now = change
                .after
                .map(|exchange| federation.of_exchange(exchange));
            replace(Subject::Exchange, exchange, now);
        }
    }

    /// Replaces the run of keys that begins at `first`.
    fn replace(
        &mut self,
        first: Key,
        is_replaced: &dyn Fn(&Key) -> bool,
        now: Transfers,
        touched: &mut Vec<Key>,
    ) {
        let following = self.transfers.range(first..).map(|(key, _)| key);
        let old: Vec<Key> = following
            .take_while(|key| is_replaced(key))
            .cloned()
            .collect();
        for key in old.into_iter().filter(|key| !now.contains_key(key)) {
            self.transfers.remove(&key);
            touched.push(key);
        }
        touched.extend(now.keys().cloned());
        self.transfers.extend(now);
    }
}

/// Visits every queue and exchange of a virtual host that has an upstream.
pub(crate) fn of_vhost(name: &Arc<str>, vhost: &Vhost) -> Transfers {
    let shovels = vhost.parameters.get(SHOVEL).into_iter().flatten();
    let shovels = shovels.filter_map(|(shovel, stored)| {
        let (definition, record) = parameter::split(stored)?;
        let wanted = Wanted {
            definition,
            record,
            object: Object::Shovel,
        };
        Some((Key::first(name, Subject::Shovel, shovel), wanted))
    });
    let mut transfers: Transfers = shovels.collect();
    if let Some(federation) = Federation::of(name, vhost) {
        let (queues, exchanges) = (vhost.queues.values(), vhost.exchanges.values());
        transfers.extend(queues.flat_map(|queue| federation.of_queue(queue)));
        transfers.extend(exchanges.flat_map(|exchange| federation.of_exchange(exchange)));
    }
    transfers
}

struct Federation<'a> {
    name: &'a Arc<str>,
    vhost: &'a Vhost,
    policies: Matcher,
}

impl<'a> Federation<'a> {
    fn of(name: &'a Arc<str>, vhost: &'a Vhost) -> Option<Self> {
        vhost.parameters.contains_key(UPSTREAM).then(|| Self {
            name,
            vhost,
            policies: Matcher::new(vhost),
        })
    }

    fn of_queue(&self, queue: &Queue) -> Transfers {
        if matches!(queue.kind, QueueKind::Stream { .. })
            || queue.arguments.contains_key(PURPOSE)
            || Terms::of(queue).is_some()
        {
            return Transfers::new();
        }
        let object = Object::Queue {
            id: queue.id,
            arguments: Arc::clone(&queue.arguments),
        };
        let first = Key::first(self.name, Subject::Queue, &queue.name);
        self.links(
            &first,
            "queue",
            &self.policies.held_by_queue(queue),
            &object,
        )
    }

    fn of_exchange(&self, exchange: &Arc<Exchange>) -> Transfers {
        if exchange.name.is_empty() || exchange.internal {
            return Transfers::new();
        }
        let held = (self.policies).held_by(&exchange.name, policy::Subject::Exchange);
        let first = Key::first(self.name, Subject::Exchange, &exchange.name);
        let object = Object::Exchange(Arc::clone(exchange));
        self.links(&first, "exchange", &held, &object)
    }

    /// `name_key` is the upstream's key that names the queue or the exchange there.
    fn links(&self, first: &Key, name_key: &str, held: &Held, object: &Object) -> Transfers {
        let link = |(upstream, overrides): (String, Table)| {
            let stored = self.vhost.parameters.get(UPSTREAM)?.get(&*upstream)?;
            let (mut definition, record) = parameter::split(stored)?;
            definition.extend(overrides);
            let key = Key {
                upstream: upstream.into(),
                upstream_name: match definition.get(name_key) {
                    Some(Value::String(name)) if !name.is_empty() => name.as_str().into(),
                    _ => Arc::clone(&first.name),
                },
                ..first.clone()
            };
            let wanted = Wanted {
                definition,
                record,
                object: object.clone(),
            };
            Some((key, wanted))
        };
        self.chosen(held).into_iter().filter_map(link).collect()
    }

    /// The names of the upstreams that a policy chooses, each with the keys that its set overrides.
    fn chosen(&self, held: &Held) -> Vec<(String, Table)> {
        let text = |key| match held.user.as_ref()?.definition.get(key)? {
            Value::String(text) => Some(text.as_str()),
            _ => None,
        };
        let matching = |is_chosen: &dyn Fn(&str) -> bool| {
            let upstreams = self.vhost.parameters.get(UPSTREAM).into_iter().flatten();
            let chosen = upstreams.filter(|(name, _)| is_chosen(name));
            chosen
                .map(|(name, _)| (name.to_string(), Table::new()))
                .collect()
        };
        match FEDERATION_KEYS.map(text) {
            [Some(upstream), ..] => vec![(upstream.to_owned(), Table::new())],
            [_, Some("all"), _] => matching(&|_| true),
            [_, Some(set), _] => {
                let stored = self
                    .vhost
                    .parameters
                    .get(UPSTREAM_SET)
                    .and_then(|of| of.get(set));
                stored.map(parameter::members).unwrap_or_default()
            }
            [_, _, Some(pattern)] => match Pattern::new(pattern) {
                Ok(pattern) => matching(&|name| pattern.matches(name) == Ok(true)),
                Err(_) => Vec::new(),
            },
            [None, None, None] => Vec::new(),
        }
    }
}
