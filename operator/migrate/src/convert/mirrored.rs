//! Mirrored classic queues become quorum queues, which their applications may go on declaring as classic.
//!
//! A durable queue that would lose its mirrors or a setting fails the conversion.

use std::collections::{BTreeMap, BTreeSet};

use api::admin::{Destination, ExchangeKind, QueueKind, QueueSpec};
use fancy_regex::Regex;
use serde_json::Value;

use super::super::draft::{Cluster, Draft, Object, Scoped};
use super::collected::Collected;
use super::remainder::Definition;

const HA_MODE: &str = "ha-mode";
const CLASSIC: &str = "classic_queues";
const QUORUM: &str = "quorum_queues";

pub(super) fn convert(all: &mut Collected<'_>) {
    let local = local_exchanges(all);
    let policies = Policies::new(&all.remainder);
    let mut used = BTreeSet::new();
    for Draft {
        origin,
        envelope,
        object,
        ..
    } in &mut all.drafts
    {
        let Object::Queue(at, spec) = object else {
            continue;
        };
        let queue = (envelope.cluster.clone(), at.clone());
        let policy = first(&policies.own, &queue, CLASSIC);
        let Some(policy) = policy.filter(|one| spec.kind == QueueKind::Classic && one.mirrors())
        else {
            continue;
        };
        let name = policy.name();
        used.insert(policy.identity());
        if !spec.durable || spec.auto_delete {
            let reason = format!(
                "its mirrors of policy '{name}': it stays a classic queue on one broker, because a quorum queue is durable and not auto-delete"
            );
            all.remarks.push(origin.left_out("", reason));
            continue;
        }
        let bound = local.get(&queue).map(|exchange| {
            format!(
                "the exchange '{exchange}' of type x-local-random routes only to classic queues"
            )
        });
        if let Some(obstacle) = bound.or_else(|| policies.obstacle(&queue, spec)) {
            let reason = format!(
                "policy '{name}' mirrors it, and it cannot become a quorum queue: {obstacle}; change that, or give it a policy without ha-mode"
            );
            all.problems.push(origin.problem("", reason));
            continue;
        }
        spec.kind = QueueKind::Quorum;
        super::routing::stand_for_classic(&mut spec.arguments);
        let text = format!("policy '{name}' mirrors it, so it becomes a quorum queue");
        all.remarks.push(origin.note("", text));
    }
    for policy in policies.own.iter().filter(|policy| policy.mirrors()) {
        let advice = "the policy mirrors no queue here; use `millrace queue convert` for classic queues that are not in this input";
        let origin = &policy.of.origin;
        all.remarks.push(match used.contains(&policy.identity()) {
            true => origin.note(HA_MODE, advice),
            false => origin.left_out(HA_MODE, advice),
        });
    }
}

type Queue = (Cluster, Scoped);

/// For each queue that is bound to an exchange of type `x-local-random`, the name of one such exchange.
fn local_exchanges(all: &Collected<'_>) -> BTreeMap<Queue, String> {
    let exchanges =
        BTreeSet::from_iter(all.drafts.iter().filter_map(|draft| match &draft.object {
            Object::Exchange(at, spec) if spec.kind == ExchangeKind::LocalRandom => {
                Some((&draft.envelope.cluster, at))
            }
            _ => None,
        }));
    let mut bound = BTreeMap::new();
    for (envelope, source, entry) in &all.bindings {
        if let Destination::Queue(name) = &entry.binding.destination
            && exchanges.contains(&(&envelope.cluster, source))
        {
            let at = Scoped {
                vhost: source.vhost.clone(),
                name: name.clone(),
            };
            bound.insert((envelope.cluster.clone(), at), source.name.clone());
        }
    }
    bound
}

/// Each list has the highest priority first.
struct Policies<'a> {
    own: Vec<Policy<'a>>,
    of_operators: Vec<Policy<'a>>,
}

impl<'a> Policies<'a> {
    fn new(definitions: &'a [Definition]) -> Self {
        let (mut own, mut of_operators) = (Vec::new(), Vec::new());
        for of in definitions {
            if of.list == "policies" {
                own.push(Policy::new(of, &of.value));
            } else if of.value["component"] == "operator_policy" {
                of_operators.push(Policy::new(of, &of.value["value"]));
            }
        }
        for list in [&mut own, &mut of_operators] {
            list.sort_by_key(|policy| {
                std::cmp::Reverse(policy.body["priority"].as_i64().unwrap_or(0))
            });
        }
        Self { own, of_operators }
    }

    fn obstacle(&self, queue: &Queue, spec: &QueueSpec) -> Option<String> {
        if spec.arguments.contains_key("x-max-priority") {
            return Some("a quorum queue has no x-max-priority".to_owned());
        }
        for list in [&self.own, &self.of_operators] {
            let [before, after] = [CLASSIC, QUORUM].map(|kind| first(list, queue, kind));
            let [old, new] =
                [before, after].map(|policy| policy.map(Policy::settings).unwrap_or_default());
            let mut keys = old.keys().chain(new.keys());
            if let Some(key) = keys.find(|key| old.get(*key) != new.get(*key)) {
                let mut both = before.into_iter().chain(after);
                let policy = both.find(|policy| matches!(policy.apply_to(), CLASSIC | QUORUM))?;
                let (name, kind) = (policy.name(), policy.apply_to());
                return Some(format!(
                    "its {key} would change, because policy '{name}' applies only to {kind}"
                ));
            }
        }
        let of_policy = || {
            first(&self.own, queue, CLASSIC).map(|policy| &policy.body["definition"]["overflow"])
        };
        let overflow = spec.arguments.get("x-overflow").or_else(of_policy)?;
        (overflow == "reject-publish-dlx")
            .then(|| "a quorum queue has no reject-publish-dlx".to_owned())
    }
}

/// The policy that holds for a queue. `kind` is the `apply-to` that names its type.
fn first<'p, 'a>(
    policies: &'p [Policy<'a>],
    (cluster, at): &Queue,
    kind: &str,
) -> Option<&'p Policy<'a>> {
    let matches = |pattern: &Regex| pattern.is_match(&at.name).unwrap_or(false);
    policies.iter().find(|policy| {
        policy.of.cluster == *cluster
            && policy.of.value["vhost"] == *at.vhost
            && ["all", "queues", kind].contains(&policy.apply_to())
            && policy.pattern.as_ref().is_some_and(matches)
    })
}

struct Policy<'a> {
    of: &'a Definition,
    /// Has the pattern, the priority and the definition.
    body: &'a Value,
    pattern: Option<Regex>,
}

impl<'a> Policy<'a> {
    fn new(of: &'a Definition, body: &'a Value) -> Self {
        let pattern = body["pattern"]
            .as_str()
            .and_then(|pattern| Regex::new(pattern).ok());
        Self { of, body, pattern }
    }

    fn name(&self) -> &'a str {
        self.of.value["name"].as_str().unwrap_or_default()
    }

    fn identity(&self) -> (&'a Cluster, Option<&'a str>, &'a str) {
        (
            &self.of.cluster,
            self.of.value["vhost"].as_str(),
            self.name(),
        )
    }

    fn apply_to(&self) -> &'a str {
        self.body["apply-to"].as_str().unwrap_or("all")
    }

    /// Exactly one copy is no mirror.
    fn mirrors(&self) -> bool {
        let definition = &self.body["definition"];
        let (mode, params) = (&definition[HA_MODE], &definition["ha-params"]);
        mode.is_string() && !(mode == "exactly" && params == 1)
    }

    /// Without the keys that only say where and how a queue is stored.
    fn settings(&self) -> BTreeMap<&'a str, &'a Value> {
        let keys = self.body["definition"].as_object().into_iter().flatten();
        let keys = keys.map(|(key, value)| (key.as_str(), value));
        let is_storage = |key: &str| {
            ["ha-", "queue-", "target-group-size"]
                .iter()
                .any(|start| key.starts_with(start))
        };
        keys.filter(|(key, _)| !is_storage(key)).collect()
    }
}
