//! The queue arguments that the brokers read. AMQP accepts any other, so a misspelt one needs a warning.

use crate::config::distance;

const TYPOS_MAX: usize = 3;
const KNOWN: &[&str] = &[
    "x-consumer-disconnected-timeout",
    "x-consumer-timeout",
    "x-dead-letter-exchange",
    "x-dead-letter-routing-key",
    "x-dead-letter-strategy",
    "x-delayed-retry-jitter",
    "x-delayed-retry-max",
    "x-delayed-retry-min",
    "x-delayed-retry-multiplier",
    "x-delayed-retry-type",
    "x-delivery-limit",
    "x-expires",
    "x-former-type",
    "x-group-key",
    "x-initial-cluster-size",
    "x-max-age",
    "x-max-in-memory-bytes",
    "x-max-in-memory-length",
    "x-max-length",
    "x-max-length-bytes",
    "x-max-parked",
    "x-max-priority",
    "x-message-ttl",
    "x-millrace-ledger",
    "x-nack-counts",
    "x-overflow",
    "x-parked-from",
    "x-queue-leader-locator",
    "x-queue-master-locator",
    "x-queue-mode",
    "x-queue-type",
    "x-queue-version",
    "x-quorum-initial-group-size",
    "x-restored-from",
    "x-retain",
    "x-retain-bytes",
    "x-schema-check",
    "x-schema-mode",
    "x-schema-subject",
    "x-single-active-consumer",
    "x-source-headers",
    "x-source-key",
    "x-source-offset",
    "x-source-topic",
    "x-stream-filter-size-bytes",
    "x-stream-max-segment-size-bytes",
    "x-tiering",
    "x-tiering-delete-on-disable",
    "x-tiering-local-bytes",
    "x-tiering-local-ms",
    "x-topic",
];

#[must_use]
pub fn is_known(name: &str) -> bool {
    KNOWN.contains(&name)
}

/// A sentence about an unknown argument, with the nearest known one.
#[must_use]
pub fn warning(name: &str) -> Option<String> {
    if is_known(name) {
        return None;
    }
    let advice = nearest(name).map(|known| format!("; the nearest known one is '{known}'"));
    Some(format!(
        "the argument '{name}' is unknown and has no effect{}",
        advice.unwrap_or_default()
    ))
}

fn nearest(name: &str) -> Option<&'static str> {
    let name = name.to_lowercase().replace(['_', '.'], "-");
    let near = KNOWN
        .iter()
        .filter(|known| known.len().abs_diff(name.len()) <= TYPOS_MAX);
    let (typos, known) = near.map(|known| (distance(known, &name), *known)).min()?;
    (typos <= TYPOS_MAX).then_some(known)
}
