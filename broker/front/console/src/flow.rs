//! The ways that messages take between exchanges, queues, topics and groups. Pure.

pub(crate) mod fold;
#[cfg(test)]
mod tests;

use std::collections::HashSet;

use api::admin::Figures;
use broker_stats::letters::dead_letter_route;
pub(crate) use broker_stats::letters::{dead_letter_queues, text};
use machine::metadata::failure::Role;
use machine::metadata::group;
use machine::metadata::image::{Destination, Image, QueueKind, Vhost};
use machine::policy::{Matcher, PARKED_FROM};

use crate::access::topic_behind;
use crate::object::Object;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Way {
    Binding,
    Alternate,
    Stream,
    Feed,
    Reads,
    Retries,
    DeadLetters,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Edge<'a> {
    pub(crate) from: Object<'a>,
    pub(crate) to: Object<'a>,
    pub(crate) way: Way,
    /// Absent where the brokers do not count.
    pub(crate) rate: Option<f64>,
}

impl Way {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Binding => "binding",
            Self::Alternate => "alternate exchange",
            Self::Stream => "stream",
            Self::Feed => "feed",
            Self::Reads => "read by",
            Self::Retries => "retries",
            Self::DeadLetters => "dead letters",
        }
    }
}

/// All edges of the cluster, each once.
pub(crate) fn edges<'a>(image: &'a Image, figures: &'a Figures) -> Vec<Edge<'a>> {
    let mut edges = kafka_edges(image, figures);
    for (name, vhost) in &image.vhosts {
        edges.extend(amqp_edges(image, figures, name, vhost));
    }
    // Of equal edges the first stays, which is the one with a rate.
    edges.sort_by_key(|edge| (edge.from, edge.to, edge.way));
    edges.dedup_by_key(|edge| (edge.from, edge.to, edge.way));
    edges
}

/// The objects within `steps` edges of `centre`, in either direction.
pub(crate) fn around<'a>(
    edges: &[Edge<'a>],
    centre: Object<'a>,
    steps: usize,
) -> HashSet<Object<'a>> {
    let mut near = HashSet::from([centre]);
    for _ in 0..steps {
        let touching = edges
            .iter()
            .filter(|edge| near.contains(&edge.from) || near.contains(&edge.to));
        let reached: Vec<_> = touching.flat_map(|edge| [edge.from, edge.to]).collect();
        near.extend(reached);
    }
    near
}

fn kafka_edges<'a>(image: &'a Image, figures: &'a Figures) -> Vec<Edge<'a>> {
    let mut edges = Vec::new();
    let mut add = |from: Option<Object<'a>>, to: Option<Object<'a>>, way, rate| {
        edges.extend(from.zip(to).map(|(from, to)| Edge {
            from,
            to,
            way,
            rate,
        }))
    };
    let topic = |name: &str| {
        image
            .topic_names
            .get_key_value(name)
            .map(|(name, _)| Object::topic(name))
    };
    let rate_into = |name: &str| figures.topics.get(name)?.rate_in;
    for (id, of) in &figures.groups {
        for (name, rate) in &of.topics {
            add(topic(name), Some(Object::group(id)), Way::Reads, *rate);
        }
        if of.summary.kind == "share" && !image.failure_policies.contains_key(&**id) {
            let letters = group::config(image, id, "errors.deadletterqueue.topic.name");
            add(
                Some(Object::group(id)),
                letters.and_then(topic),
                Way::DeadLetters,
                None,
            );
        }
    }
    for (id, policy) in &image.failure_policies {
        let (group, inbox) = (
            Some(Object::group(id)),
            topic(&policy.name(Role::Inbox)).filter(|_| !policy.is_share),
        );
        for source in &policy.sources {
            let (reader, way) = if policy.feeds_inbox() {
                (inbox, Way::Feed)
            } else {
                (group, Way::Reads)
            };
            add(topic(source), reader, way, None);
        }
        add(inbox, group, Way::Reads, None);
        add(
            group,
            inbox.filter(|_| !policy.tiers_ms.is_empty()),
            Way::Retries,
            None,
        );
        add(
            group,
            topic(&policy.dead_letter_topic),
            Way::DeadLetters,
            rate_into(&policy.dead_letter_topic),
        );
    }
    let consumers = image
        .contracts
        .by_name
        .values()
        .flat_map(|contract| &contract.consumers);
    for group in consumers.filter_map(|consumer| consumer.group.as_ref()) {
        add(
            topic(&group.from),
            topic(&group.inbox),
            Way::Feed,
            rate_into(&group.inbox),
        );
    }
    edges
}

fn amqp_edges<'a>(
    image: &'a Image,
    figures: &'a Figures,
    name: &'a str,
    vhost: &'a Vhost,
) -> Vec<Edge<'a>> {
    let (policies, mut edges) = (Matcher::new(vhost), Vec::new());
    let mut add = |from, to: Option<Object<'a>>, way, rate| {
        edges.extend(to.map(|to| Edge {
            from,
            to,
            way,
            rate,
        }))
    };
    let exchange = |wanted: &str| {
        vhost
            .exchanges
            .get(wanted)
            .map(|found| Object::exchange(name, &found.name))
    };
    let queue = |wanted: &str| {
        vhost
            .queues
            .get(wanted)
            .map(|found| Object::queue(name, &found.name))
    };
    let counted = |exchange: &str| figures.exchanges.get(name)?.get(exchange);
    for binding in vhost.bindings.values().flat_map(|bindings| bindings.all()) {
        let rate = match &binding.destination {
            Destination::Queue(to) => {
                counted(&binding.source).and_then(|of| of.queues.get(&**to).copied())
            }
            Destination::Exchange(_) => None,
        };
        add(
            Object::exchange(name, &binding.source),
            Some(Object::bound(name, &binding.destination)),
            Way::Binding,
            rate,
        );
    }
    // The default exchange is bound to every queue, so only the ways in use are drawn.
    for (to, rate) in counted("").iter().flat_map(|of| &of.queues) {
        add(
            Object::exchange(name, ""),
            queue(to),
            Way::Binding,
            Some(*rate),
        );
    }
    for from in vhost.exchanges.values() {
        let alternate = text(&policies.exchange_arguments(from), "alternate-exchange");
        add(
            Object::exchange(name, &from.name),
            alternate.and_then(|to| exchange(&to)),
            Way::Alternate,
            None,
        );
    }
    for of in vhost.queues.values() {
        let (this, own) = (Object::queue(name, &of.name), || {
            figures.queues.get(name)?.get(&*of.name)
        });
        if let Some((to, key)) = dead_letter_route(&policies, of) {
            let to = if to.is_empty() {
                key.and_then(|key| queue(&key))
            } else {
                exchange(&to)
            };
            add(
                this,
                to,
                Way::DeadLetters,
                own().and_then(|own| own.dead_letter_rate),
            );
        }
        if let Some(from) = text(&of.arguments, PARKED_FROM).and_then(|from| queue(&from)) {
            add(
                from,
                Some(this),
                Way::DeadLetters,
                own().and_then(|own| own.rate_in),
            );
        }
        match (of.kind, topic_behind(image, of).map(Object::topic)) {
            (QueueKind::Stream { .. }, topic) => add(this, topic, Way::Stream, None),
            (_, Some(topic)) => add(
                topic,
                Some(this),
                Way::Feed,
                own().and_then(|own| own.rate_in),
            ),
            (_, None) => {}
        }
    }
    edges
}
