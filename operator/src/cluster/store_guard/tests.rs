use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use serde_json::{Value, json};

use super::*;
use crate::cluster::build::{STORES_IN_USE, statefulset};
use crate::cluster::validated::tests::validated;

fn both() -> Value {
    json!({
        "objectStore": { "url": "s3://new", "secretName": "own", "caSecretName": "ca" },
        "restore": { "from": { "url": "s3://old", "secretName": "old", "workloadIdentity": true }, "backup": "nightly" },
    })
}

#[test]
fn a_store_that_is_kept_restarts_no_broker() {
    let running = validated(both());
    let set = statefulset::build(&running).unwrap();
    for (purpose, field, value) in [
        (Purpose::Restore, "restore", Value::Null),
        (Purpose::Own, "objectStore", Value::Null),
        (
            Purpose::Own,
            "objectStore",
            json!({ "url": "gs://other", "secretName": "other" }),
        ),
    ] {
        let mut spec = both();
        spec[field] = value;
        let mut edited = validated(spec);
        assert!(leaves(purpose, &running.properties, &edited.properties));
        keep(
            purpose,
            &mut edited,
            &running.properties,
            &Deployed::of(&set),
        );
        assert_eq!(statefulset::build(&edited).unwrap(), set, "{field}");
    }
}

#[test]
fn only_another_place_leaves_the_store() {
    let properties = |store: Value| validated(json!({ "objectStore": store })).properties;
    let running = properties(json!({ "url": "s3://a/b", "secretName": "s3" }));
    for (store, expected) in [
        (
            json!({ "url": "s3://a/b/", "secretName": "rotated", "region": "eu" }),
            false,
        ),
        (json!({ "url": "s3://a/c" }), true),
        (
            json!({ "url": "s3://a/b", "endpoint": "https://minio" }),
            true,
        ),
    ] {
        let wanted = properties(store);
        assert_eq!(
            leaves(Purpose::Own, &running, &wanted),
            expected,
            "{wanted:?}"
        );
    }
    assert!(!leaves(Purpose::Own, &properties(Value::Null), &running));
}

#[test]
fn a_store_is_needed_unless_the_brokers_say_otherwise() {
    let seen = TieringStatus {
        partitions: 3,
        ..TieringStatus::default()
    };
    assert_eq!(need(Purpose::Own, Some(&seen)), Some(Need::Partitions(3)));
    assert_eq!(need(Purpose::Restore, Some(&seen)), None);
    assert_eq!(need(Purpose::Restore, None), Some(Need::Unknown));
}

#[test]
fn a_restore_that_may_open_keeps_its_source_and_can_still_be_corrected() {
    use RestorePhase::{Copying, Held, Preparing};
    for (phase, is_fresh, holds_correction, holds_removal) in [
        (None, false, false, false),
        (Some(Preparing), true, false, false),
        (Some(Preparing), false, false, true),
        (Some(Copying), true, false, true),
        (Some(Copying), false, true, true),
        (Some(Held), true, true, true),
    ] {
        let holds = |is_asked| {
            let known = Known {
                is_asked,
                phase,
                is_fresh,
            };
            may_be_read(Purpose::Restore, known)
        };
        assert_eq!(
            (holds(true), holds(false)),
            (holds_correction, holds_removal),
            "{phase:?} {is_fresh}"
        );
    }
}

#[test]
fn without_the_template_other_files_or_a_broker_show_that_a_store_is_left() {
    let properties = |store: Value| validated(json!({ "objectStore": store })).properties;
    let [old, new] = ["s3://a/b", "s3://a/c"].map(|url| properties(json!({ "url": url })));
    let (none, files) = (properties(Value::Null), std::slice::from_ref(&old));
    let told = Some("s3://a/b at https://minio");
    for (wanted, expected) in [(&old, false), (&new, true), (&none, true)] {
        assert_eq!(may_leave(Purpose::Own, files, None, wanted), expected);
        assert_eq!(may_leave(Purpose::Own, &[], told, wanted), expected);
    }
    assert!(may_leave(Purpose::Own, &[], None, &none));
    assert!(!may_leave(Purpose::Own, &[], None, &old));
}

/// The records on a claim of a cluster with `both` stores.
fn recorded(partitions: u64, inherited_partitions: u64, deleted: Option<&str>) -> Vec<Properties> {
    let seen = TieringStatus {
        partitions,
        inherited_partitions,
        ..TieringStatus::default()
    };
    let text = store_record::annotation(&validated(both()).properties, &seen);
    let annotations = text.map(|text| json!({ STORES_IN_USE: text }));
    let claim = json!({ "metadata": { "annotations": annotations, "deletionTimestamp": deleted } });
    let claim: PersistentVolumeClaim = serde_json::from_value(claim).unwrap();
    store_record::read(&[claim])
}

#[test]
fn the_claims_alone_show_that_a_store_is_left() {
    let records = recorded(3, 0, None);
    for (store, expected) in [
        (json!({ "url": "s3://new/", "secretName": "rotated" }), None),
        (json!({ "url": "s3://other" }), Some("s3://new")),
        (
            json!({ "url": "s3://new", "endpoint": "https://minio" }),
            Some("s3://new"),
        ),
        (Value::Null, Some("s3://new")),
    ] {
        let wanted = validated(json!({ "objectStore": store })).properties;
        let left = left_store(Purpose::Own, &records, None, &wanted);
        assert_eq!(left.as_deref(), expected, "{wanted:?}");
    }
}

#[test]
fn the_claims_hold_only_a_store_that_partitions_read() {
    let none = Properties::new();
    let source = |records: &[Properties]| left_store(Purpose::Restore, records, None, &none);
    assert_eq!(source(&recorded(3, 1, None)).as_deref(), Some("s3://old"));
    assert_eq!(source(&recorded(3, 0, None)), None);
    assert!(recorded(0, 0, None).is_empty());
    assert!(recorded(3, 1, Some("2026-01-01T00:00:00Z")).is_empty());
    let (records, untiered) = (recorded(3, 0, None), TieringStatus::default());
    assert_eq!(
        left_store(Purpose::Own, &records, Some(&untiered), &none),
        None
    );
}
