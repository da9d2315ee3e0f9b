//! A `ConsumerGroup` resource in the words of the admin API.

use api::admin::{self, GroupReset, GroupSettings, ResetPlan, ResetTarget};
use crds::consumer_group::ConsumerGroupSpec;
use crds::group_offsets::{Position, Reset, ResetPartition, ResetPhase, ResetStatus, WhenActive};

const PARTITIONS_SHOWN_MAX: usize = 500;

/// The settings that differ from the spec. `None` if there are none.
#[must_use]
pub fn change(spec: &ConsumerGroupSpec, have: &GroupSettings) -> Option<GroupSettings> {
    let start = spec.start_from.as_ref();
    let start_from = match (
        start.and_then(|start| start.position),
        start.and_then(|start| start.ago),
    ) {
        (Some(Position::Earliest), _) => "earliest".to_owned(),
        (Some(Position::Latest), _) => "latest".to_owned(),
        (None, Some(ago)) => format!("by_duration:PT{}S", ago.as_millis() / 1_000),
        (None, None) => String::new(),
    };
    let change = GroupSettings {
        start_from: Some(start_from)
            .filter(|wanted| wanted != have.start_from.as_deref().unwrap_or_default()),
        paused: Some(spec.paused.unwrap_or_default())
            .filter(|wanted| *wanted != have.paused.unwrap_or_default()),
        keeps_offsets: None,
    };
    (change != GroupSettings::default()).then_some(change)
}

#[must_use]
pub fn reset(spec: &ConsumerGroupSpec, reset: &Reset) -> GroupReset {
    let to = match (reset.position, &reset.time, reset.shift_by) {
        (Some(Position::Earliest), ..) => ResetTarget::Earliest,
        (Some(Position::Latest), ..) => ResetTarget::Latest,
        (None, Some(time), _) => ResetTarget::TimeMs(time.0.as_millisecond()),
        (None, None, Some(records)) => ResetTarget::Shift(records),
        (None, None, None) => ResetTarget::Undo,
    };
    GroupReset {
        request_id: reset.request_id.clone(),
        to,
        topics: if reset.topics.is_empty() {
            &spec.topics
        } else {
            &reset.topics
        }
        .clone(),
        partitions: Vec::new(),
        dry_run: reset.dry_run,
        fence: reset.when_active == WhenActive::Fence,
    }
}

/// Whether the brokers have to be asked. A dry run is planned once for each edit, so that its plan holds still.
#[must_use]
pub fn is_due(reset: &Reset, status: Option<&ResetStatus>, generation: Option<i64>) -> bool {
    status
        .filter(|status| status.request_id == reset.request_id)
        .is_none_or(|status| match status.phase {
            ResetPhase::Planned | ResetPhase::Refused => status.generation != generation,
            ResetPhase::Waiting => true,
            ResetPhase::Applied => false,
        })
}

#[must_use]
pub fn status(reset: &Reset, plan: &ResetPlan, generation: Option<i64>) -> ResetStatus {
    let changes = || {
        plan.partitions
            .iter()
            .filter_map(admin::ResetPartition::change)
    };
    let shown = |one: &admin::ResetPartition| ResetPartition {
        topic: one.topic.clone(),
        partition: one.partition,
        from: one.from,
        to: one.to,
    };
    ResetStatus {
        request_id: reset.request_id.clone(),
        phase: match plan.phase {
            admin::ResetPhase::Planned => ResetPhase::Planned,
            admin::ResetPhase::Waiting => ResetPhase::Waiting,
            admin::ResetPhase::Applied | admin::ResetPhase::AppliedBefore => ResetPhase::Applied,
        },
        generation,
        refusal: None,
        repeated_records: changes()
            .map(|change| change.min(0).saturating_neg())
            .fold(0, i64::saturating_add),
        skipped_records: changes()
            .map(|change| change.max(0))
            .fold(0, i64::saturating_add),
        partitions: plan
            .partitions
            .iter()
            .take(PARTITIONS_SHOWN_MAX)
            .map(shown)
            .collect(),
    }
}

/// A refused reset must not wait until it becomes possible: an undo would then reverse a later reset.
#[must_use]
pub fn refused(reset: &Reset, reason: String, generation: Option<i64>) -> ResetStatus {
    let nothing = ResetPlan {
        phase: admin::ResetPhase::Planned,
        members: 0,
        partitions: Vec::new(),
    };
    ResetStatus {
        phase: ResetPhase::Refused,
        refusal: Some(reason),
        ..status(reset, &nothing, generation)
    }
}

#[must_use]
pub fn summary(status: &ResetStatus) -> String {
    let ResetStatus {
        request_id,
        repeated_records,
        skipped_records,
        ..
    } = status;
    let phase = match status.phase {
        ResetPhase::Planned => "is planned; set spec.reset.dryRun to false to apply it",
        ResetPhase::Waiting => "waits for the members to leave; whenActive: Fence removes them",
        ResetPhase::Applied => "is applied",
        ResetPhase::Refused => "is refused",
    };
    format!(
        "the reset {request_id} ({repeated_records} records again, {skipped_records} skipped) {phase}"
    )
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn spec(mut fields: Value) -> ConsumerGroupSpec {
        (fields["clusterRef"], fields["topics"]) = (json!({"name": "main"}), json!(["orders"]));
        serde_json::from_value(fields).unwrap()
    }

    #[test]
    fn a_spec_without_the_fields_changes_only_settings_that_are_set() {
        assert_eq!(change(&spec(json!({})), &GroupSettings::default()), None);
        let have = change(
            &spec(json!({"paused": true, "startFrom": {"ago": "1h"}})),
            &GroupSettings::default(),
        )
        .unwrap();
        assert_eq!(
            (have.start_from.as_deref(), have.paused),
            (Some("by_duration:PT3600S"), Some(true))
        );
        let back = change(&spec(json!({})), &have).unwrap();
        assert_eq!(
            (back.start_from.as_deref(), back.paused),
            (Some(""), Some(false))
        );
    }

    #[test]
    fn a_reset_is_a_dry_run_by_default_and_is_not_sent_again_once_applied() {
        let spec = spec(json!({"reset": {"requestId": "a", "shiftBy": -5}}));
        let asked = spec.reset.as_ref().unwrap();
        let request = reset(&spec, asked);
        assert_eq!(
            (request.to, request.dry_run, request.fence, request.topics),
            (ResetTarget::Shift(-5), true, false, spec.topics.clone())
        );
        let due_after = |phase, generation| {
            let before = status(
                asked,
                &ResetPlan {
                    phase,
                    members: 0,
                    partitions: Vec::new(),
                },
                Some(1),
            );
            is_due(asked, Some(&before), Some(generation))
        };
        let before = refused(asked, String::new(), Some(1));
        assert_eq!(
            [1, 2].map(|generation| is_due(asked, Some(&before), Some(generation))),
            [false, true]
        );
        let phases = [
            admin::ResetPhase::Planned,
            admin::ResetPhase::Waiting,
            admin::ResetPhase::AppliedBefore,
        ];
        assert_eq!(
            phases.map(|phase| [due_after(phase, 1), due_after(phase, 2)]),
            [[false, true], [true, true], [false, false]]
        );
    }

    #[test]
    fn a_status_lists_500_partitions_and_counts_the_records_of_all() {
        let reset = json!({"requestId": "r", "position": "Earliest"});
        let reset = serde_json::from_value(reset).unwrap();
        for count in [500, 501] {
            let moved = |partition| admin::ResetPartition {
                topic: "orders".to_owned(),
                partition,
                from: Some(1),
                to: Some(0),
            };
            let plan = ResetPlan {
                phase: admin::ResetPhase::Planned,
                members: 0,
                partitions: (0..count).map(moved).collect(),
            };
            let status = status(&reset, &plan, None);
            assert_eq!(status.partitions.len(), 500);
            assert_eq!(status.repeated_records, i64::from(count));
        }
    }
}
