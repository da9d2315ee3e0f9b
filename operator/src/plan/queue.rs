//! Queues: declare one, or override the arguments of the one that is there.
//!
//! A live queue keeps the arguments that it was declared with. An override takes the place of one of them, and the
//! brokers then accept any value for it in a redeclare. An argument therefore stays overridden for good, even when the
//! spec returns to the declared value: applications may declare any value that the spec ever had.

use api::admin::{self, Arguments, CLASSIC_HINTS, FORMER_TYPE, OVERRIDABLE_ARGUMENTS, QueueKind};
use crds::queue::{MAX_PRIORITY, QueueSpec, QueueType, SINGLE_ACTIVE_CONSUMER};
use serde_json::Value;

use super::{Refusal, differences, json, unlike};

#[cfg(test)]
mod tests;

/// Arguments that change together or not at all, and their spec field. A lower limit without its overflow rule would
/// drop messages.
pub const UNITS: [(&str, &[&str]); 7] = [
    (
        DEAD_LETTER_UNIT,
        &[
            "x-dead-letter-exchange",
            "x-dead-letter-routing-key",
            "x-dead-letter-strategy",
        ],
    ),
    (
        "maxLength",
        &["x-max-length", "x-max-length-bytes", "x-overflow"],
    ),
    ("messageTtl", &["x-message-ttl"]),
    ("expires", &["x-expires"]),
    ("deliveryLimit", &["x-delivery-limit"]),
    ("schema", &crds::schema_check::ARGUMENTS),
    (
        "tiering",
        &[
            "x-tiering",
            "x-tiering-delete-on-disable",
            "x-tiering-local-bytes",
            "x-tiering-local-ms",
        ],
    ),
];

/// The first of the [`UNITS`].
pub const DEAD_LETTER_UNIT: &str = "deadLetter";

/// The brokers mark a restored queue with this argument. A resource adopts the queue without it.
const RESTORED_FROM: &str = "x-restored-from";

/// Overrides that wait for the end of a conversion.
const QUORUM_ONLY: [&str; 2] = ["x-dead-letter-strategy", "x-delivery-limit"];

/// The changes of an existing queue.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Alteration {
    /// All overrides that the queue is to have, if it has others.
    pub overrides: Option<Arguments>,
    /// Arguments whose value in effect changes, as `name: have -> want`.
    pub changes: Vec<String>,
    pub refusals: Vec<Refusal>,
    /// Whether the queue is to be converted, if the brokers have yet to be told. That is the first of the `changes`.
    pub conversion: Option<bool>,
    /// The classic queue is to become a quorum queue, or is becoming one.
    pub converts: bool,
    /// Arguments that change once the conversion has ended.
    pub postponed: Vec<&'static str>,
}

/// `overridden_before` names the overrides of an earlier queue of this resource.
#[must_use]
pub fn alteration(
    spec: &QueueSpec,
    have: &admin::Queue,
    overridden_before: &[String],
) -> Alteration {
    let want = declaration(spec);
    let mut plan = Alteration::default();
    let mut wrong = Vec::new();
    let converts = (have.kind, want.kind) == (QueueKind::Classic, QueueKind::Quorum);
    let is_same_queue = converts || is_converted(spec, have);
    wrong.extend(unlike("type", have.kind, want.kind).filter(|_| !is_same_queue));
    wrong.extend(unlike("durable", have.durable, want.durable));
    if have.exclusive {
        wrong.push("it is exclusive to a connection".to_owned());
    }
    let is_another_queue = !wrong.is_empty();
    let was_classic = converts || have.arguments.contains_key(FORMER_TYPE);
    let [has, wants] = [&have.arguments, &want.arguments].map(|arguments| {
        let mut fixed = fixed(arguments);
        if was_classic {
            fixed.retain(|name, _| name != FORMER_TYPE && !CLASSIC_HINTS.contains(&name.as_str()));
        }
        fixed
    });
    wrong.extend(differences(&has, &wants));
    plan.converts = converts && wrong.is_empty();
    if plan.converts && !have.converting {
        plan.conversion = Some(true);
        plan.changes.push("type: classic -> quorum".to_owned());
    } else if have.converting && want.kind == QueueKind::Classic {
        plan.conversion = Some(false);
        plan.changes
            .push("type: becoming quorum -> classic".to_owned());
    }
    if !wrong.is_empty() {
        plan.refusals.push(Refusal {
            field: "arguments",
            reason: "Conflict",
            message: format!(
                "a queue of this name was declared otherwise ({}); these are fixed when a queue is \
                 declared: change the resource, or delete the queue once its messages are done",
                wrong.join("; ")
            ),
        });
    }
    if is_another_queue {
        return plan;
    }
    let (in_effect, mut overrides) = (effective(have), Arguments::new());
    for name in OVERRIDABLE_ARGUMENTS {
        let (now, wanted) = (in_effect.get(name), want.arguments.get(name));
        if converts && QUORUM_ONLY.contains(&name) {
            plan.postponed.extend((now != wanted).then_some(name));
            continue;
        }
        if now != wanted {
            let [now, wanted] =
                [now, wanted].map(|v| v.map_or_else(|| "none".to_owned(), Value::to_string));
            plan.changes.push(format!("{name}: {now} -> {wanted}"));
        }
        let was_overridden =
            have.overrides.contains_key(name) || overridden_before.iter().any(|n| n == name);
        if now != wanted || was_overridden {
            overrides.insert(name.to_owned(), wanted.cloned().unwrap_or_default());
        }
    }
    // Only brokers that report the online members know overrides.
    if have.online.is_some() {
        plan.overrides = (overrides != have.overrides).then_some(overrides);
    } else if !plan.changes.is_empty() {
        let changes = std::mem::take(&mut plan.changes).join(", ");
        let what = format!("changing a live queue ({changes})");
        plan.refusals
            .push(Refusal::needs_feature_level("arguments", &what));
    }
    plan
}

/// A converted queue still takes a client's declaration as a classic queue, and so it takes a resource's.
fn is_converted(spec: &QueueSpec, have: &admin::Queue) -> bool {
    matches!(spec.type_, QueueType::Classic)
        && have.kind == QueueKind::Quorum
        && have.arguments.contains_key(FORMER_TYPE)
}

/// The end of the message about a queue whose resource still has its former type. Empty for another queue.
#[must_use]
pub fn type_advice(spec: &QueueSpec, have: &admin::Queue) -> &'static str {
    if is_converted(spec, have) {
        "; it was converted and stays a quorum queue, so set spec.type: Quorum"
    } else {
        ""
    }
}

/// The declared arguments with the overrides applied.
#[must_use]
pub fn effective(queue: &admin::Queue) -> Arguments {
    let mut arguments = queue.arguments.clone();
    for (name, value) in &queue.overrides {
        match value {
            Value::Null => arguments.remove(name),
            _ => arguments.insert(name.clone(), value.clone()),
        };
    }
    arguments
}

/// The arguments that cannot be overridden, without those that only state a default.
fn fixed(arguments: &Arguments) -> Arguments {
    let mut fixed = arguments.clone();
    fixed.retain(|name, value| match name.as_str() {
        SINGLE_ACTIVE_CONSUMER => *value != false,
        MAX_PRIORITY => *value != 0,
        RESTORED_FROM => false,
        name => !OVERRIDABLE_ARGUMENTS.contains(&name),
    });
    fixed
}

/// What the queue is declared with.
#[must_use]
pub fn declaration(spec: &QueueSpec) -> admin::QueueSpec {
    admin::QueueSpec {
        kind: match spec.type_ {
            QueueType::Quorum => QueueKind::Quorum,
            QueueType::Classic => QueueKind::Classic,
            QueueType::Stream => QueueKind::Stream,
        },
        durable: spec.durable,
        auto_delete: false,
        arguments: spec
            .declared_arguments()
            .into_iter()
            .filter(|(key, _)| key != "x-queue-type")
            .map(|(key, value)| (key, json(&value)))
            .collect(),
    }
}
