//! CEL for the arguments that a live queue cannot change.
//!
//! A rule cannot iterate over `arguments` (see [`crate::argument`]), so it names the arguments that the brokers know.
//! The operator refuses a change of any other argument.

use crate::argument::entry;

const FIXED: [&str; 28] = [
    "x-consumer-disconnected-timeout",
    "x-consumer-timeout",
    "x-delayed-retry-jitter",
    "x-delayed-retry-max",
    "x-delayed-retry-min",
    "x-delayed-retry-multiplier",
    "x-delayed-retry-type",
    "x-group-key",
    "x-initial-cluster-size",
    "x-max-age",
    "x-max-in-memory-bytes",
    "x-max-in-memory-length",
    "x-max-parked",
    "x-nack-counts",
    "x-queue-leader-locator",
    "x-queue-master-locator",
    "x-queue-mode",
    "x-queue-version",
    "x-quorum-initial-group-size",
    "x-retain",
    "x-retain-bytes",
    "x-source-headers",
    "x-source-key",
    "x-source-offset",
    "x-source-topic",
    "x-stream-filter-size-bytes",
    "x-stream-max-segment-size-bytes",
    "x-topic",
];

/// An update leaves the fixed arguments as they are.
pub(super) fn fixed_arguments() -> String {
    let value = |object| entry(object, "arguments", "k", "'absent'");
    let keys = FIXED.join("', '");
    format!(
        "['{keys}'].all(k, [{}] == [{}])",
        value("self"),
        value("oldSelf")
    )
}

/// An update keeps the value of an option, which may move between `field` and `argument`.
pub(super) fn fixed_option(field: &str, argument: &str, default: &str) -> String {
    let value = |object| {
        let untyped = entry(object, "arguments", &format!("'{argument}'"), default);
        format!("has({object}.{field}) ? dyn({object}.{field}) : {untyped}")
    };
    format!("[{}] == [{}]", value("self"), value("oldSelf"))
}
