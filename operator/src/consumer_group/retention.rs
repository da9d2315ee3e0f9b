//! `status.retention` and the condition `RetentionSafe`.

use api::admin::{Group, GroupRisk};
use crds::condition::Finding;
use crds::consumer_group::{ConsumerGroupSpec, RETENTION_SAFE, Retention};
use crds::duration::Duration;

use crate::declared::Cause;

/// The alert rules have the same default.
const USED_PERCENT_MAX: i32 = 50;

/// A time to loss that has moved by less than a tenth stays as it was written.
#[expect(
    clippy::cast_possible_truncation,
    reason = "a share is at most 1, and a time saturates"
)]
pub(super) fn of(
    spec: &ConsumerGroupSpec,
    group: &Group,
    before: Option<&Retention>,
) -> Option<Retention> {
    let declared = || {
        group
            .partitions
            .iter()
            .filter(|partition| spec.topics.contains(&partition.topic))
    };
    let risk = declared()
        .map(|partition| partition.risk)
        .fold(GroupRisk::default(), GroupRisk::worst);
    let time_to_loss = risk
        .seconds_to_loss
        .map(|seconds| Duration::from_millis((seconds as i64).saturating_mul(1_000)));
    let is_close = |old: &Duration| {
        time_to_loss.is_some_and(|new| {
            new.as_millis().abs_diff(old.as_millis()) <= old.as_millis().unsigned_abs() / 10
        })
    };
    Some(Retention {
        used_percent: (risk.retention_used? * 100.0) as i32,
        time_to_loss: before
            .and_then(|before| before.time_to_loss)
            .filter(is_close)
            .or(time_to_loss),
        lost_records: declared().map(|partition| partition.lost_records).sum(),
    })
}

pub(super) fn finding(spec: &ConsumerGroupSpec, retention: &Retention) -> Finding {
    let allowed = spec
        .slo
        .as_ref()
        .and_then(|slo| slo.max_retention_used_percent)
        .unwrap_or(USED_PERCENT_MAX);
    let is_safe = retention.used_percent <= allowed;
    let cause = match is_safe {
        true => Cause::new(
            "WithinRetention",
            format!("unread records have used at most {allowed} % of their retention"),
        ),
        false => Cause::new(
            "RetentionAtRisk",
            format!(
                "an unread record has used more than {allowed} % of its retention; see millrace lag"
            ),
        ),
    };
    cause.finding(RETENTION_SAFE, Some(is_safe))
}
