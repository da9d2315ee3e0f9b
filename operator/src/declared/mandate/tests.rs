use AdoptionPolicy::{Adopt, AdoptIfIdentical, Fail};
use DriftPolicy::{Correct, Report};

use super::*;

/// `resource` and `object` are lists of words.
fn decided(
    resource: &str,
    adoption: AdoptionPolicy,
    drift: DriftPolicy,
    object: &str,
) -> &'static str {
    let standing = Standing {
        is_paused: resource.contains("paused"),
        manages: !resource.contains("new"),
        is_applied: resource.contains("applied"),
    };
    let policies = Policies {
        deletion: None,
        adoption,
        drift,
    };
    let mut gap = Gap {
        is_absent: object.contains("absent"),
        ..Gap::default()
    };
    if object.contains("differs") {
        gap.changes.push("a: 1 -> 2".to_owned());
    }
    if object.contains("unfit") {
        gap.refusals.push(Refusal {
            field: "partitions",
            reason: "Unfit",
            message: String::new(),
        });
    }
    match mandate(standing, policies, &gap, "topic") {
        Mandate::Apply => "apply",
        Mandate::Observe => "observe",
        Mandate::Wait(_) => "wait",
        Mandate::ReportDrift(_) => "drift",
        Mandate::Refuse(cause) => cause.reason,
    }
}

#[test]
fn policies_and_the_pause_decide_whether_the_object_may_change() {
    for (resource, adoption, drift, object, expected) in [
        ("new", Fail, Report, "absent", "apply"),
        ("new", Adopt, Correct, "absent unfit", "Unfit"),
        ("new", Adopt, Report, "differs", "apply"),
        ("new", Adopt, Correct, "differs unfit", "Unfit"),
        ("new", AdoptIfIdentical, Correct, "same", "apply"),
        ("new", AdoptIfIdentical, Correct, "differs", "Conflict"),
        ("new", Fail, Correct, "same", "AlreadyExists"),
        ("new paused", Adopt, Correct, "absent", "wait"),
        ("new paused", Adopt, Correct, "same", "observe"),
        ("edited", Fail, Report, "differs", "apply"),
        (
            "edited",
            AdoptIfIdentical,
            Correct,
            "differs unfit",
            "apply",
        ),
        ("edited paused", Adopt, Correct, "differs", "wait"),
        ("applied", Fail, Correct, "differs", "apply"),
        ("applied", Adopt, Correct, "absent", "apply"),
        ("applied", Adopt, Report, "differs", "drift"),
        ("applied", Adopt, Report, "absent", "drift"),
        ("applied", Adopt, Report, "same", "apply"),
        ("applied paused", Adopt, Correct, "differs", "drift"),
        ("applied paused", Adopt, Correct, "same", "observe"),
    ] {
        assert_eq!(
            decided(resource, adoption, drift, object),
            expected,
            "{resource}, {adoption:?}, {drift:?}, {object}"
        );
    }
}
