//! Mirrored classic queues become quorum queues, which their applications may go on declaring as classic.

use api::admin::{CLASSIC_HINTS, FORMER_TYPE, QueueKind, QueueSpec};
use fancy_regex::Regex;
use serde_json::Value;

use super::super::draft::{Draft, Object, Scoped};
use super::collected::Collected;
use super::remainder::Definition;

const HA_MODE: &str = "ha-mode";

pub(super) fn convert(all: &mut Collected<'_>) {
    let policies = all.remainder.iter().filter(|one| one.list == "policies");
    let mut policies: Vec<Policy<'_>> = policies.map(Policy::new).collect();
    policies
        .sort_by_key(|policy| std::cmp::Reverse(policy.of.value["priority"].as_i64().unwrap_or(0)));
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
        let mut of_cluster = policies
            .iter_mut()
            .filter(|one| one.of.cluster == envelope.cluster);
        let policy = of_cluster.find(|policy| policy.holds_for(at));
        let Some(policy) = policy.filter(|one| spec.kind == QueueKind::Classic && one.mirrors())
        else {
            continue;
        };
        policy.has_queues = true;
        let name = policy.of.value["name"].as_str().unwrap_or_default();
        all.remarks.push(match policy.obstacle(spec) {
            Some(obstacle) => origin.left_out(
                "",
                format!("its mirrors of policy '{name}': it stays a classic queue on one broker, because {obstacle}"),
            ),
            None => {
                spec.kind = QueueKind::Quorum;
                spec.arguments.retain(|name, _| !CLASSIC_HINTS.contains(&name.as_str()));
                spec.arguments.insert(FORMER_TYPE.to_owned(), "classic".into());
                origin.note("", format!("policy '{name}' mirrors it, so it becomes a quorum queue"))
            }
        });
    }
    for policy in policies.iter().filter(|policy| policy.mirrors()) {
        let advice = "the policy mirrors no queue here; use `millrace queue convert` for classic queues that are not in this input";
        let origin = &policy.of.origin;
        all.remarks.push(if policy.has_queues {
            origin.note(HA_MODE, advice)
        } else {
            origin.left_out(HA_MODE, advice)
        });
    }
}

struct Policy<'a> {
    of: &'a Definition,
    pattern: Option<Regex>,
    has_queues: bool,
}

impl<'a> Policy<'a> {
    fn new(of: &'a Definition) -> Self {
        let pattern = of.value["pattern"].as_str();
        Self {
            of,
            pattern: pattern.and_then(|pattern| Regex::new(pattern).ok()),
            has_queues: false,
        }
    }

    fn apply_to(&self) -> &str {
        self.of.value["apply-to"].as_str().unwrap_or("all")
    }

    fn definition(&self) -> &Value {
        &self.of.value["definition"]
    }

    fn holds_for(&self, queue: &Scoped) -> bool {
        let matches = |pattern: &Regex| pattern.is_match(&queue.name).unwrap_or(false);
        self.of.value["vhost"] == *queue.vhost
            && matches!(self.apply_to(), "all" | "queues" | "classic_queues")
            && self.pattern.as_ref().is_some_and(matches)
    }

    /// Exactly one copy is no mirror.
    fn mirrors(&self) -> bool {
        let (mode, params) = (&self.definition()[HA_MODE], &self.definition()["ha-params"]);
        mode.is_string() && !(mode == "exactly" && params == 1)
    }

    fn obstacle(&self, queue: &QueueSpec) -> Option<&'static str> {
        let overflow = queue.arguments.get("x-overflow");
        let mut keys = self.definition().as_object().into_iter().flatten();
        let is_setting = |key: &str| !key.starts_with("ha-") && !key.starts_with("queue-");
        let obstacles = [
            (
                !queue.durable || queue.auto_delete,
                "a quorum queue is durable and not auto-delete",
            ),
            (
                queue.arguments.contains_key("x-max-priority"),
                "a quorum queue has no x-max-priority",
            ),
            (
                overflow.unwrap_or_else(|| &self.definition()["overflow"]) == "reject-publish-dlx",
                "a quorum queue has no reject-publish-dlx",
            ),
            (
                self.apply_to() == "classic_queues" && keys.any(|(key, _)| is_setting(key)),
                "the policy's other settings apply only to classic queues",
            ),
        ];
        let found = obstacles.into_iter().find(|(holds, _)| *holds);
        found.map(|(_, obstacle)| obstacle)
    }
}
