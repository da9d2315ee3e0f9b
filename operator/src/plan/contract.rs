//! An `EventContract` resource in the words of the admin API.

use api::admin::{ConsumerGroupSpec, ConsumerSpec, Contract, ContractSpec};
use crds::event_contract::{Attribute, Consumer, Effect, EventContractSpec};
use crds::schema_check::Mode;

#[must_use]
pub fn declaration(spec: &EventContractSpec) -> ContractSpec {
    let applies_to = spec.applies_to.clone().unwrap_or_default();
    let optional = spec.optional.iter().map(|attribute| match attribute {
        Attribute::Subject => "subject".to_owned(),
        Attribute::OccurredAt => "occurredAt".to_owned(),
    });
    ContractSpec {
        vhost: spec.vhost.clone(),
        topics: applies_to.topics,
        exchanges: applies_to.exchanges,
        queues: applies_to.queues,
        observe: spec.mode == Mode::Observe,
        source_prefixes: spec.source_prefixes.clone(),
        types: spec.types.clone(),
        optional: optional.collect(),
        subject: spec.subject.clone(),
        consumers: spec.consumers.iter().cloned().map(consumer).collect(),
    }
}

fn consumer(consumer: Consumer) -> ConsumerSpec {
    let default = ConsumerSpec::default();
    ConsumerSpec {
        name: consumer.name,
        result_version: consumer.result_version.unsigned_abs(),
        accepts: consumer.accepts,
        reads: consumer.reads,
        queue: consumer.queue,
        group: consumer.group.map(|group| ConsumerGroupSpec {
            id: group.id,
            from: group.from,
            inbox: group.inbox,
        }),
        external: consumer.effect == Effect::External,
        refuse_renamed: consumer.refuse_renamed,
        keep_ms: consumer
            .keep
            .map_or(default.keep_ms, |keep| keep.as_millis()),
        receipts_max: consumer
            .max_receipts
            .map_or(default.receipts_max, i64::unsigned_abs),
    }
}

/// The parts in which a contract differs from the wanted one.
#[must_use]
pub fn changes(have: &ContractSpec, want: &ContractSpec) -> Vec<String> {
    let places = |spec: &ContractSpec| {
        (
            spec.topics.clone(),
            spec.exchanges.clone(),
            spec.queues.clone(),
        )
    };
    let parts = [
        ("vhost", have.vhost == want.vhost),
        ("appliesTo", places(have) == places(want)),
        ("mode", have.observe == want.observe),
        (
            "sourcePrefixes",
            have.source_prefixes == want.source_prefixes,
        ),
        ("types", have.types == want.types),
        ("optional", have.optional == want.optional),
        ("subject", have.subject == want.subject),
        ("consumers", have.consumers == want.consumers),
    ];
    parts
        .iter()
        .filter(|(_, is_equal)| !is_equal)
        .map(|(name, _)| format!("{name}: differs"))
        .collect()
}

const WARNINGS_MAX: usize = 5;

#[must_use]
pub fn summary(contract: &Contract) -> String {
    let mut consumers = format!("{} consumers", contract.spec.consumers.len());
    if !contract.absent.is_empty() {
        consumers = format!(
            "{consumers}; these do not exist yet: {}",
            contract.absent.join(", ")
        );
    }
    // A condition's message is bounded, and the admin API has all of them.
    for warning in contract.warnings.iter().take(WARNINGS_MAX) {
        consumers = format!("{consumers}; warning: {warning}");
    }
    match contract
        .newest_version
        .filter(|_| !contract.behind.is_empty())
    {
        Some(newest) => format!(
            "{consumers}; version {newest} is not accepted by {}",
            contract.behind.join(", ")
        ),
        None => consumers,
    }
}
