//! Drafts to manifests: each object once, accepted by the brokers, named, and read back.

use std::collections::BTreeSet;

use api::admin::{self, ErrorBody, ErrorCode, ExchangeKind};
use serde_json::{Value, json};

use super::draft::{Cluster, Draft, Entry, Object, Scoped};
use super::name::{self, Names};
use super::read_back::Reader;
use super::remark::Origin;
use super::spec::{self, mapping};
use super::{Brokers, DryRun, Output};

/// Entries of `spec.bindings`, by the schema.
const BINDINGS_MAX: usize = 256;

#[derive(Default)]
pub(super) struct Assembly {
    pub(super) output: Output,
    pub(super) unstated: Vec<Unstated>,
    names: Names,
    reader: Reader,
}

/// What the brokers accept and no manifest can state.
pub(super) struct Unstated {
    pub(super) origin: Origin,
    pub(super) cluster: Cluster,
    pub(super) part: Part,
    pub(super) reason: String,
}

pub(super) enum Part {
    Object(Object),
    /// With its source exchange.
    Binding(Scoped, admin::Binding),
}

/// Of two drafts for one object, the first counts.
pub(super) fn assemble(mut drafts: Vec<Draft>, brokers: &dyn Brokers) -> Assembly {
    let mut assembly = Assembly::default();
    drafts.sort_by(|a, b| a.identity().cmp(&b.identity()));
    drafts.dedup_by(|later, first| assembly.is_repeated(later, first));
    let mut drafts = drafts.into_iter().peekable();
    while let Some(cluster) = drafts.peek().map(|draft| draft.envelope.cluster.clone()) {
        let mut dry_run = brokers.dry_run();
        let of_cluster = std::iter::from_fn(|| drafts.next_if(|d| d.envelope.cluster == cluster));
        let accepted: Vec<Draft> = of_cluster
            .filter(|draft| assembly.is_accepted(draft, &mut *dry_run))
            .collect();
        for mut draft in accepted {
            assembly.sift_bindings(&mut draft, &mut *dry_run);
            assembly.add(draft);
        }
    }
    assembly
}

impl Assembly {
    fn is_repeated(&mut self, later: &Draft, first: &Draft) -> bool {
        if later.identity() != first.identity() {
            return false;
        }
        let is_equal =
            later.object == first.object && later.envelope.deletion == first.envelope.deletion;
        let remark = later.origin.repeats(&first.origin, is_equal);
        self.output.remarks.push(remark);
        true
    }

    fn is_accepted(&mut self, draft: &Draft, dry_run: &mut dyn DryRun) -> bool {
        let verdict = match &draft.object {
            Object::Topic(name, spec) => dry_run.topic(name, spec.clone()),
            Object::Queue(at, spec) => dry_run.queue(&at.vhost, &at.name, spec),
            Object::Exchange(at, spec) => dry_run.exchange(&at.vhost, &at.name, spec),
            Object::Group(..) => Ok(()),
        };
        let Err(error) = verdict else {
            return true;
        };
        self.refused(&draft.origin, &error);
        for entry in &draft.bindings {
            let remark = entry
                .origin
                .left_out("", "its exchange is left out; correct that");
            self.output.remarks.push(remark);
        }
        false
    }

    fn refused(&mut self, origin: &Origin, error: &ErrorBody) {
        let reason = format!(
            "the brokers refuse to declare it ({}); correct that",
            error.message
        );
        self.output.remarks.push(origin.left_out("", reason));
    }

    /// Keeps each binding once if the brokers accept it, in an order that does not depend on the input's.
    fn sift_bindings(&mut self, draft: &mut Draft, dry_run: &mut dyn DryRun) {
        let Object::Exchange(at, exchange) = &draft.object else {
            return;
        };
        let key = |entry: &Entry| {
            let of = &entry.binding;
            (
                of.destination.clone(),
                of.routing_key.clone(),
                json!(of.arguments).to_string(),
            )
        };
        if exchange.kind == ExchangeKind::ConsistentHash {
            // Of several bindings to one destination, the first has the weight.
            (draft.bindings).sort_by(|a, b| a.binding.destination.cmp(&b.binding.destination));
        } else {
            draft.bindings.sort_by_cached_key(key);
        }
        let mut seen = BTreeSet::new();
        draft.bindings.retain(|entry| {
            if !seen.insert(key(entry)) {
                let remark = entry.origin.note("", "it repeats another binding");
                self.output.remarks.push(remark);
                return false;
            }
            match dry_run.bind(&at.vhost, &at.name, entry.binding.clone()) {
                // A binding waits for its destination.
                Err(error) if error.code != ErrorCode::NotFound => {
                    self.refused(&entry.origin, &error)
                }
                _ => return true,
            }
            false
        });
    }

    fn add(&mut self, draft: Draft) {
        let (envelope, object) = (&draft.envelope, &draft.object);
        let (namespace, wished) = (envelope.namespace.as_deref(), envelope.name.as_deref());
        let name = (self.names).take(object.kind().name(), namespace, wished, object.name());
        let mut resource = resource(&draft, &name);
        let mut refused = Vec::new();
        let mut text = self.reader.text(&resource, object, &[]);
        if let (Ok(_), Object::Exchange(_, exchange)) = (&text, object) {
            let (mut names, mut entries, mut bindings) = (BTreeSet::new(), Vec::new(), Vec::new());
            for (index, Entry { name, binding, .. }) in draft.bindings.iter().enumerate() {
                if entries.len() == BINDINGS_MAX {
                    refused.push((
                        index,
                        format!("an Exchange has at most {BINDINGS_MAX} bindings"),
                    ));
                    continue;
                }
                let name = name::of_binding(&mut names, name.as_deref(), binding);
                let entry = spec::exchange::entry(&name, exchange, binding);
                resource["spec"]["bindings"] = json!([entry]);
                match self.reader.text(&resource, object, &[binding]) {
                    Ok(_) => {
                        entries.push(entry);
                        bindings.push(binding);
                    }
                    Err(reason) => refused.push((index, reason)),
                }
            }
            if !entries.is_empty() {
                resource["spec"]["bindings"] = entries.into();
                text = self.reader.text(&resource, object, &bindings);
            }
        }
        self.conclude(draft, text, refused);
    }

    /// `refused` has the index and the reason of each binding that the text lacks.
    fn conclude(
        &mut self,
        draft: Draft,
        text: Result<String, String>,
        mut refused: Vec<(usize, String)>,
    ) {
        let (vhost, name) = draft.object.name();
        let source = Scoped {
            vhost: vhost.to_owned(),
            name: name.to_owned(),
        };
        let cluster = draft.envelope.cluster;
        match text {
            Ok(text) => {
                self.output.manifests.push_str(&text);
                self.output.resources += 1;
                self.output.objects.insert(source.name.clone());
            }
            Err(reason) => {
                let all = 0..draft.bindings.len();
                refused = all
                    .map(|index| (index, "its exchange has no resource".to_owned()))
                    .collect();
                self.unstated.push(Unstated {
                    origin: draft.origin,
                    cluster: cluster.clone(),
                    part: Part::Object(draft.object),
                    reason,
                });
            }
        }
        for (index, reason) in refused {
            self.unstated
                .extend(draft.bindings.get(index).map(|entry| Unstated {
                    origin: entry.origin.clone(),
                    cluster: cluster.clone(),
                    part: Part::Binding(source.clone(), entry.binding.clone()),
                    reason,
                }));
        }
    }
}

/// Without bindings.
fn resource(draft: &Draft, name: &str) -> Value {
    let (envelope, object) = (&draft.envelope, &draft.object);
    let (mut spec, name_field) = match object {
        Object::Topic(_, topic) if envelope.is_untiered => (spec::topic::untiered(topic), "name"),
        Object::Topic(_, topic) => (spec::topic::of(topic), "name"),
        Object::Queue(at, queue) => (spec::queue::of(&at.vhost, queue), "name"),
        Object::Exchange(at, exchange) => (spec::exchange::of(&at.vhost, exchange), "name"),
        Object::Group(_, topics, kind) => {
            let fields = [("topics", json!(topics)), ("type", json!(kind))];
            (mapping(fields), "groupId")
        }
    };
    let cluster = &envelope.cluster;
    let namespace = envelope.is_remote.then_some(&cluster.namespace);
    spec["clusterRef"] = mapping([
        ("name", json!(cluster.name)),
        ("namespace", json!(namespace)),
    ]);
    let (_, broker_name) = object.name();
    // Only `spec.name` is checked for the broker's own names.
    if broker_name != name || super::draft::is_reserved(broker_name) {
        spec[name_field] = broker_name.into();
    }
    if let Some(policy) = envelope.deletion {
        spec["deletionPolicy"] = json!(policy);
    }
    json!({
        "apiVersion": format!("{}/{}", crds::GROUP, crds::STORED_VERSION),
        "kind": object.kind().name(),
        "metadata": mapping([
            ("name", name.into()),
            ("namespace", json!(envelope.namespace)),
            ("labels", json!(envelope.labels)),
            ("annotations", json!(envelope.annotations)),
        ]),
        "spec": spec,
    })
}
