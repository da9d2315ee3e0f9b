//! Manifests for the objects of a live cluster. Applying them changes nothing in that cluster.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};
use api::admin::{self, Destination, OwnedKind, QueueKind};
use api::manifest::Exported;
use crds::deletion::DeletionPolicy;
use crds::group_failures::GroupType;

use super::assembly::assemble;
use super::draft::{
    Cluster, Draft, Entry, Envelope, Object, Scoped, binding_subject, is_reserved, is_subscription,
};
use super::remark::{Origin, in_vhost};
use super::{Brokers, Output, Remark};

mod snapshot;
#[cfg(test)]
mod tests;

pub use super::draft::Kind;
pub use snapshot::Snapshot;

/// Topic configs that a reassignment sets while it runs.
const THROTTLES: [&str; 2] = [
    "follower.replication.throttled.replicas",
    "leader.replication.throttled.replicas",
];

/// The topic config that names the group for whose failed records the brokers created a topic.
const GROUP_OWNER: &str = "millrace.group.owner";

#[derive(Clone, Debug)]
pub struct Options {
    pub cluster: String,
    pub namespace: Option<String>,
    /// Empty: all.
    pub kinds: Vec<Kind>,
    /// Of queues and exchanges. Empty: all.
    pub vhosts: Vec<String>,
    /// Leaves out the objects that a resource manages.
    pub unmanaged: bool,
    /// Of topics, queues and exchanges.
    pub deletion: DeletionPolicy,
}

impl Options {
    fn wants(&self, kind: Kind) -> bool {
        self.kinds.is_empty() || self.kinds.contains(&kind)
    }

    fn wants_vhost(&self, vhost: &str) -> bool {
        self.vhosts.is_empty() || self.vhosts.iter().any(|wanted| wanted == vhost)
    }
}

/// # Errors
/// `options` names a virtual host that the cluster lacks.
pub fn export(snapshot: &Snapshot, options: &Options, brokers: &dyn Brokers) -> Result<Output> {
    for vhost in &options.vhosts {
        ensure!(
            snapshot.vhosts.contains(vhost),
            "there is no virtual host '{vhost}'; the cluster has '{}'",
            snapshot.vhosts.join("', '")
        );
    }
    Ok(output(snapshot, options, brokers, true))
}

fn output(snapshot: &Snapshot, options: &Options, brokers: &dyn Brokers, is_whole: bool) -> Output {
    let mut export = Export {
        is_whole,
        snapshot,
        options,
        drafts: Vec::new(),
        remarks: Vec::new(),
    };
    export.topics(brokers);
    export.queues();
    export.exchanges();
    export.groups();
    export.empty_vhosts();
    export.managed();
    let assembly = assemble(export.drafts, brokers);
    let mut output = assembly.output;
    output.remarks.extend(assembly.unstated.iter().map(|part| {
        let advice = "it stays in the brokers without a resource";
        part.origin
            .left_out("", format!("{}; {advice}", part.reason))
    }));
    output.remarks.extend(export.remarks);
    output
}

/// The manifest of one object. Comments before it say what it leaves out.
pub fn one(object: Exported<'_>, cluster: &str, brokers: &dyn Brokers) -> Result<String> {
    let mut snapshot = Snapshot::default();
    match object {
        Exported::Topic(topic) => snapshot.topics.push(topic.clone()),
        Exported::Queue(queue) => snapshot.queues.push(queue.clone()),
        Exported::Exchange(exchange) => snapshot.exchanges.push(exchange.clone()),
        Exported::Group(group) => snapshot.groups.push(group.clone()),
    }
    let options = Options {
        cluster: cluster.to_owned(),
        namespace: None,
        kinds: Vec::new(),
        vhosts: Vec::new(),
        unmanaged: false,
        deletion: DeletionPolicy::Retain,
    };
    let output = output(&snapshot, &options, brokers, false);
    let mut remarks = output.remarks.iter();
    let built_in = "the brokers create this object themselves, so it needs no manifest";
    ensure!(
        output.resources > 0,
        "{}",
        remarks.next().map_or(built_in, |remark| &remark.text)
    );
    let comment = |remark: &Remark| format!("# {}\n", api::escape::line(&remark.to_string()));
    Ok(remarks.map(comment).collect::<String>() + &output.manifests)
}

struct Export<'a> {
    /// False if the snapshot lacks the destinations of its bindings.
    is_whole: bool,
    snapshot: &'a Snapshot,
    options: &'a Options,
    drafts: Vec<Draft>,
    remarks: Vec<Remark>,
}

impl Export<'_> {
    fn topics(&mut self, brokers: &dyn Brokers) {
        let (mut own, mut shown) = (BTreeSet::new(), BTreeSet::new());
        let queues = self.snapshot.queues.iter();
        for stream in queues.filter(|queue| queue.kind == QueueKind::Stream) {
            match stream.arguments.get("x-topic").and_then(|t| t.as_str()) {
                Some(topic) => shown.insert(topic.to_owned()),
                None => own.insert(brokers.stream_topic(&stream.vhost, &stream.name)),
            };
        }
        for topic in self.snapshot.topics.iter().filter(|topic| !topic.internal) {
            let origin = Origin::live(format!("topic '{}'", topic.name));
            if let Some(group) = topic.configs.get(GROUP_OWNER) {
                let reason = format!(
                    "the brokers created it for the group '{group}'; copy retries, deadLetter, orderBy and park from that group's manifest"
                );
                self.remarks.push(origin.left_out("", reason));
                continue;
            }
            let partitions = topic.partitions.len();
            if own.contains(&topic.name) || (topic.provisional && shown.contains(&topic.name)) {
                if partitions > 1 {
                    let reason = format!(
                        "a stream made the topic, and a new stream has 1 partition instead of {partitions}; \
                         add them with millrace topic put"
                    );
                    self.remarks.push(origin.left_out("partitions", reason));
                }
                continue;
            }
            let replication_factor = replication_factor(topic);
            if replication_factor.is_none() {
                let reason = "the partitions have different numbers of replicas; export again after their reassignment";
                let remark = origin.left_out("replicationFactor", reason);
                self.remarks.push(remark);
            }
            let configs = topic.configs.iter();
            let configs = configs.filter(|(key, _)| !THROTTLES.contains(&key.as_str()));
            let spec = admin::TopicSpec {
                partitions: i32::try_from(partitions).ok(),
                replication_factor,
                configs: configs.map(|(k, v)| (k.clone(), Some(v.clone()))).collect(),
            };
            let object = Object::Topic(topic.name.clone(), spec);
            if let Some(draft) = self.add(origin, object, Vec::new()) {
                draft.envelope.is_untiered = topic.tiered_bytes.is_none();
            }
        }
    }

    fn queues(&mut self) {
        let mut temporary = 0;
        for queue in &self.snapshot.queues {
            if !self.wants(Kind::Queue, &queue.vhost) || holds_ledger(queue) {
                continue;
            }
            if is_temporary(queue) {
                temporary += 1;
                continue;
            }
            let spec = admin::QueueSpec {
                kind: queue.kind,
                durable: queue.durable,
                auto_delete: false,
                arguments: operator::plan::queue::effective(queue),
            };
            let origin = Origin::live(in_vhost("queue", &queue.name, &queue.vhost));
            let at = scoped(&queue.vhost, &queue.name);
            self.add(origin, Object::Queue(at, spec), Vec::new());
        }
        self.count("exclusive, auto-delete and server-named queues", temporary);
    }

    fn exchanges(&mut self) {
        let Snapshot {
            queues, exchanges, ..
        } = self.snapshot;
        let queues = queues.iter().filter(|queue| !is_temporary(queue));
        let lasting: BTreeSet<(&str, Destination)> = queues
            .map(|queue| (&*queue.vhost, Destination::Queue(queue.name.clone())))
            .chain(
                (exchanges.iter().filter(|exchange| !exchange.auto_delete))
                    .map(|to| (&*to.vhost, Destination::Exchange(to.name.clone()))),
            )
            .collect();
        let mut temporary = 0;
        for exchange in exchanges {
            if !self.wants(Kind::Exchange, &exchange.vhost) || exchange.name.is_empty() {
                continue;
            }
            if exchange.auto_delete {
                temporary += 1;
                continue;
            }
            let at = scoped(&exchange.vhost, &exchange.name);
            let bindings: Vec<Entry> = (exchange.bindings.iter())
                .filter(|binding| match &binding.destination {
                    to if self.is_whole => lasting.contains(&(&*at.vhost, to.clone())),
                    Destination::Queue(name) => !is_reserved(name) && !is_subscription(name),
                    Destination::Exchange(_) => true,
                })
                .map(|binding| Entry {
                    origin: Origin::live(binding_subject(&at, binding)),
                    name: None,
                    binding: binding.clone(),
                })
                .collect();
            if is_reserved(&at.name) && bindings.is_empty() {
                continue;
            }
            let spec = admin::ExchangeSpec {
                kind: exchange.kind,
                durable: exchange.durable,
                auto_delete: false,
                internal: exchange.internal,
                arguments: exchange.arguments.clone(),
            };
            let origin = Origin::live(in_vhost("exchange", &at.name, &at.vhost));
            self.add(origin, Object::Exchange(at, spec), bindings);
        }
        self.count("auto-delete exchanges", temporary);
    }

    fn groups(&mut self) {
        for group in &self.snapshot.groups {
            let id = &group.summary.id;
            let origin = Origin::live(format!("group '{id}'"));
            let committed = group.partitions.iter().map(|partition| &partition.topic);
            let assigned = group.membership.iter().flat_map(|member| &member.assigned);
            let mut topics: BTreeSet<&String> =
                committed.chain(assigned.map(|a| &a.topic)).collect();
            for own in self
                .snapshot
                .topics
                .iter()
                .filter(|topic| topic.configs.get(GROUP_OWNER) == Some(id))
            {
                topics.remove(&own.name);
            }
            if topics.is_empty() {
                let reason = "a ConsumerGroup needs topics, and the group has no offsets and no assignment; \
                              export again while it consumes";
                self.remarks.push(origin.left_out("", reason));
                continue;
            }
            let topics = topics.into_iter().cloned().collect();
            let kind = (group.summary.kind == "share").then_some(GroupType::Share);
            self.add(origin, Object::Group(id.clone(), topics, kind), Vec::new());
        }
    }

    /// The operator creates a virtual host for its first queue or exchange.
    fn empty_vhosts(&mut self) {
        let used: BTreeSet<&str> = self.drafts.iter().map(|d| d.object.name().0).collect();
        for vhost in &self.snapshot.vhosts {
            let is_wanted = self.wants(Kind::Queue, vhost) && self.wants(Kind::Exchange, vhost);
            if is_wanted && vhost != "/" && !used.contains(vhost.as_str()) {
                let reason = "it has no queue or exchange to export; create it with millrace amqpctl add_vhost";
                let origin = Origin::live(format!("vhost '{vhost}'"));
                self.remarks.push(origin.left_out("", reason));
            }
        }
    }

    /// A second resource for a managed object would be refused with a conflict.
    fn managed(&mut self) {
        let records = self.snapshot.owners.iter();
        let owners: BTreeMap<_, _> = records
            .filter_map(|admin::Ownership { object, owner }| {
                let (kind, vhost) = match object.kind {
                    OwnedKind::Topic => (Kind::Topic, "/"),
                    OwnedKind::Queue => (Kind::Queue, &*object.vhost),
                    OwnedKind::Exchange => (Kind::Exchange, &*object.vhost),
                    OwnedKind::Group => (Kind::Group, "/"),
                    OwnedKind::User | OwnedKind::Schema | OwnedKind::Contract => return None,
                };
                Some(((kind, (vhost, &*object.name)), owner))
            })
            .collect();
        self.drafts.retain(|draft| {
            let kind = draft.object.kind();
            let Some(owner) = owners.get(&(kind, draft.object.name())) else {
                return true;
            };
            // Local mode has no conflicts: each start decides the owners anew.
            if !self.options.unmanaged && owner.installation != admin::Owner::LOCAL {
                let text = format!(
                    "the {} {}/{} manages it already; --unmanaged leaves it out",
                    kind.name(),
                    owner.namespace,
                    owner.name
                );
                self.remarks.push(draft.origin.note("", text));
            }
            !self.options.unmanaged
        });
    }

    fn wants(&self, kind: Kind, vhost: &str) -> bool {
        self.options.wants(kind) && self.options.wants_vhost(vhost)
    }

    fn count(&mut self, what: &str, count: usize) {
        if count > 0 {
            let text = format!("{what} belong to their clients and get no resource: {count}");
            self.remarks.push(Remark::note(text));
        }
    }

    fn add(&mut self, origin: Origin, object: Object, bindings: Vec<Entry>) -> Option<&mut Draft> {
        if !self.options.wants(object.kind()) {
            return None;
        }
        let deletion = match &object {
            // A ConsumerGroup retains by default.
            Object::Group(..) => None,
            Object::Exchange(at, _) if is_reserved(&at.name) => Some(DeletionPolicy::Retain),
            _ => Some(self.options.deletion),
        };
        let envelope = Envelope {
            cluster: Cluster {
                namespace: String::new(),
                name: self.options.cluster.clone(),
            },
            namespace: self.options.namespace.clone(),
            deletion,
            ..Envelope::default()
        };
        self.drafts.push(Draft {
            origin,
            envelope,
            object,
            bindings,
        });
        self.drafts.last_mut()
    }
}

/// Its contract declares it.
fn holds_ledger(queue: &admin::Queue) -> bool {
    queue.arguments.contains_key("x-millrace-ledger")
}

fn is_temporary(queue: &admin::Queue) -> bool {
    queue.exclusive || queue.auto_delete || is_reserved(&queue.name) || is_subscription(&queue.name)
}

/// The factor that the topic has once its moves are complete, if that is known.
fn replication_factor(topic: &admin::Topic) -> Option<i16> {
    let first = topic.replication_factor();
    let is_even = topic.partitions.iter().all(|p| p.replicas.len() == first);
    let factor = match &topic.placement {
        Some(placement) if is_even || placement.moving > 0 => placement.replication_factor,
        None if is_even => first,
        _ => return None,
    };
    i16::try_from(factor).ok()
}

fn scoped(vhost: &str, name: &str) -> Scoped {
    Scoped {
        vhost: vhost.to_owned(),
        name: name.to_owned(),
    }
}
