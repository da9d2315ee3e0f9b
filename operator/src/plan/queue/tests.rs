use super::*;
use serde_json::json;

fn spec(yaml: Value) -> QueueSpec {
    serde_json::from_value(yaml).unwrap()
}

fn there(spec: &QueueSpec) -> admin::Queue {
    let d = declaration(spec);
    admin::Queue {
        overrides: Arguments::new(),
        online: Some(vec![0]),
        vhost: "/".into(),
        name: "q".into(),
        kind: d.kind,
        durable: d.durable,
        auto_delete: false,
        exclusive: false,
        arguments: d.arguments,
        leader: None,
        members: vec![],
        ready: None,
        unacked: None,
        delayed: None,
        parked: None,
        held: None,
        converting: false,
        conversion_failure: None,
        skipped_records: None,
        feed_denial: None,
        consumers: None,
    }
}

#[test]
fn typed_fields_become_the_arguments_that_rabbitmq_names() {
    let s = spec(json!({
        "clusterRef": { "name": "main" }, "deadLetter": { "exchange": "", "routingKey": "dead" },
        "deliveryLimit": 3, "maxLength": 10, "messageTtl": "2s", "arguments": { "x-overflow": "reject-publish" },
    }));
    let d = declaration(&s);
    assert_eq!(d.kind, QueueKind::Quorum);
    assert_eq!(
        serde_json::to_value(d.arguments).unwrap(),
        json!({
            "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead", "x-delivery-limit": 3,
            "x-max-length": 10, "x-message-ttl": 2000, "x-overflow": "reject-publish",
        })
    );
}

fn queue(mut fields: Value) -> QueueSpec {
    fields["clusterRef"] = json!({ "name": "main" });
    spec(fields)
}

#[test]
fn a_typed_field_declares_the_same_queue_as_its_argument() {
    let typed = queue(json!({
        "type": "Classic", "expires": "1m", "maxLengthBytes": "1Ki", "overflow": "RejectPublishDlx",
        "maxPriority": 5, "singleActiveConsumer": true,
    }));
    let untyped = queue(json!({ "type": "Classic", "arguments": {
        "x-expires": 60000, "x-max-length-bytes": 1024, "x-overflow": "reject-publish-dlx",
        "x-max-priority": 5, "x-single-active-consumer": true,
    } }));
    assert_eq!(declaration(&typed), declaration(&untyped));
    let stated = queue(json!({ "arguments": { "x-single-active-consumer": false } }));
    assert_eq!(
        alteration(&queue(json!({})), &there(&stated), &[]),
        Alteration::default()
    );
}

#[test]
fn an_edit_overrides_what_differs_and_switches_off_what_left_the_spec() {
    let live = there(&queue(
        json!({ "maxLength": 10, "messageTtl": "1s", "deliveryLimit": 3 }),
    ));
    let plan = alteration(
        &queue(json!({ "maxLength": 20, "deliveryLimit": 3 })),
        &live,
        &[],
    );
    assert_eq!(
        json!(plan.overrides),
        json!({ "x-max-length": 20, "x-message-ttl": null })
    );
    assert_eq!(
        plan.changes,
        ["x-max-length: 10 -> 20", "x-message-ttl: 1000 -> none"]
    );
}

#[test]
fn an_argument_stays_overridden_after_a_rollback_and_on_a_new_queue() {
    let first = queue(json!({ "maxLength": 10 }));
    let mut live = there(&first);
    let anew = alteration(&first, &live, &["x-max-length".to_owned()]);
    assert_eq!(json!(anew.overrides), json!({ "x-max-length": 10 }));
    assert!(anew.changes.is_empty());

    live.overrides.insert("x-max-length".into(), json!(20));
    assert_eq!(alteration(&first, &live, &[]).overrides, anew.overrides);
    assert_eq!(
        alteration(&queue(json!({ "maxLength": 20 })), &live, &[]),
        Alteration::default()
    );
}

#[test]
fn a_fixed_argument_is_refused_by_name_and_holds_back_no_limit() {
    let live = there(&queue(json!({ "arguments": { "team": "a" } })));
    let plan = alteration(
        &queue(json!({ "arguments": { "team": "b" }, "maxLength": 5 })),
        &live,
        &[],
    );
    assert!(
        plan.refusals[0]
            .message
            .contains(r#"team is "a", wanted "b""#)
    );
    assert_eq!(json!(plan.overrides), json!({ "x-max-length": 5 }));
}

#[test]
fn a_queue_of_another_type_or_on_brokers_of_level_8_gets_no_override() {
    let wanted = queue(json!({ "maxLength": 5 }));
    let stream = there(&queue(json!({ "type": "Stream" })));
    let old = admin::Queue {
        online: None,
        ..there(&queue(json!({})))
    };
    for (live, reason) in [(stream, "Conflict"), (old, "NeedsFeatureLevel")] {
        let plan = alteration(&wanted, &live, &[]);
        assert_eq!((plan.overrides, plan.refusals[0].reason), (None, reason));
    }
}

#[test]
fn each_overridable_argument_is_in_one_unit() {
    let mut names = UNITS.map(|(_, names)| names).concat();
    names.sort_unstable();
    assert_eq!(names, OVERRIDABLE_ARGUMENTS);
}

#[test]
fn a_stream_is_declared_as_one() {
    let arguments = json!({ "x-topic": "orders" });
    let s =
        spec(json!({ "clusterRef": { "name": "main" }, "type": "Stream", "arguments": arguments }));
    let declared = declaration(&s);
    assert_eq!(declared.kind, QueueKind::Stream);
    assert_eq!(json!(declared.arguments), arguments);
}

#[test]
fn a_classic_queue_is_converted_before_it_gets_the_overrides_of_a_quorum_queue() {
    let wanted = queue(json!({ "type": "Quorum", "deliveryLimit": 3 }));
    let mut have = there(&queue(json!({ "type": "Classic" })));
    let plan = alteration(&wanted, &have, &[]);
    assert!(plan.converts && plan.refusals.is_empty() && plan.overrides.is_none());
    assert_eq!(plan.postponed, ["x-delivery-limit"]);
    have.kind = QueueKind::Quorum;
    have.arguments
        .insert(FORMER_TYPE.to_owned(), json!("classic"));
    let plan = alteration(&wanted, &have, &[]);
    assert!(!plan.converts && plan.refusals.is_empty());
    assert_eq!(plan.changes, ["x-delivery-limit: none -> 3"]);
}

#[test]
fn a_classic_resource_fits_a_quorum_queue_only_after_a_conversion() {
    let classic = queue(json!({ "type": "Classic", "arguments": { "x-queue-mode": "lazy" } }));
    let mut have = there(&queue(json!({ "type": "Quorum" })));
    assert_eq!(
        alteration(&classic, &have, &[]).refusals[0].reason,
        "Conflict"
    );
    assert_eq!(type_advice(&classic, &have), "");
    have.arguments
        .insert(FORMER_TYPE.to_owned(), json!("classic"));
    assert_eq!(alteration(&classic, &have, &[]), Alteration::default());
    assert!(type_advice(&classic, &have).ends_with("set spec.type: Quorum"));
}

#[test]
fn a_restored_queue_fits_a_resource_without_its_mark() {
    let wanted = queue(json!({ "type": "Quorum" }));
    let mut have = there(&wanted);
    have.arguments.insert(RESTORED_FROM.to_owned(), json!("q"));
    assert_eq!(alteration(&wanted, &have, &[]), Alteration::default());
}
