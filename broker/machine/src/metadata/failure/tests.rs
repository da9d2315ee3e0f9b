use super::*;

fn billing() -> Policy {
    Policy {
        is_share: false,
        sources: vec!["orders".to_owned()],
        prefix: "billing".to_owned(),
        tiers_ms: vec![1_500, 90_000, 600_000],
        retired_tiers_ms: vec![7_200_000],
        attempts_max: 4,
        dead_letter_topic: "billing.dlq".to_owned(),
        dead_letter_retention_ms: None,
        is_ordered: false,
        park: None,
        held_max: 10,
    }
}

#[test]
fn a_consumer_group_has_a_topic_for_each_tier_and_a_share_group_only_its_dead_letters() {
    let names = |policy: Policy| {
        policy
            .roles()
            .into_iter()
            .map(|role| policy.name(role))
            .collect::<Vec<_>>()
            .join(" ")
    };
    assert_eq!(
        names(billing()),
        "billing.dlq billing.inbox billing.retry.1500ms billing.retry.90s billing.retry.10m billing.retry.2h billing.failed"
    );
    assert_eq!(
        names(Policy {
            is_share: true,
            ..billing()
        }),
        "billing.dlq"
    );
}

#[test]
fn a_bad_policy_is_refused_with_its_cause() {
    let mut image = Image::genesis();
    set(&mut image, "billing", Some(billing())).unwrap();
    type Change = fn(&mut Policy);
    let cases: [(&str, Change, &str); 8] = [
        ("billing", |p| p.tiers_ms = vec![5, 5], "longer delay"),
        ("billing", |p| p.tiers_ms = vec![0], "1 ms to 365 days"),
        (
            "billing",
            |p| p.dead_letter_topic = "orders".into(),
            "that the group reads",
        ),
        (
            "billing",
            |p| p.dead_letter_topic = "billing.inbox".into(),
            "two purposes",
        ),
        (
            "billing",
            |p| p.dead_letter_topic = "__consumer_offsets".into(),
            "cluster's own",
        ),
        ("billing", |p| p.is_share = true, "cannot change"),
        ("other", |p| p.prefix = "a b".into(), "another topic prefix"),
        (
            "other",
            |p| p.prefix = "other".into(),
            "belongs to the group 'billing'",
        ),
    ];
    for (group, change, cause) in cases {
        let mut policy = billing();
        change(&mut policy);
        let refusal = set(&mut image, group, Some(policy))
            .unwrap_err()
            .to_string();
        assert!(refusal.contains(cause), "{refusal}");
    }
    assert_eq!(*image.failure_policies["billing"], billing());
}
