use proptest::prelude::*;

use super::*;

const ANN: Subject<'_> = Subject {
    principal: "User:ann",
    groups: &[],
    address: IpAddr::V4(std::net::Ipv4Addr::new(10, 0, 0, 1)),
    host: "10.0.0.1",
    is_allowed_without_acl: false,
};

/// `allow|deny USER OPERATION NAME [HOST]`. A name that ends in `~` is a prefix.
fn acls(lines: &[&str]) -> Acls {
    let acl = |line: &&str| {
        let words: Vec<&str> = line.split(' ').collect();
        Acl {
            resource: ResourceType::Topic,
            is_prefix: words[3].ends_with('~'),
            name: words[3].trim_end_matches('~').into(),
            principal: format!("User:{}", words[1]).into(),
            host: words.get(4).copied().unwrap_or(WILDCARD).into(),
            operation: serde_json::from_value(words[2].into()).unwrap(),
            is_deny: words[0] == "deny",
        }
    };
    lines.iter().map(acl).collect()
}

#[test]
fn decisions_about_one_topic() {
    use Operation::{Describe, DescribeConfigs, Read, Write};
    let cases: [(&[&str], Operation, bool); 17] = [
        (&[], Read, false),
        (&["allow ann Read orders"], Read, true),
        (&["allow ann Read orders"], Write, false),
        (&["allow ann Read orders"], Describe, true),
        (&["allow ann AlterConfigs orders"], DescribeConfigs, true),
        (
            &["allow bob Read orders", "allow ann Read order"],
            Read,
            false,
        ),
        (&["allow * All *"], Write, true),
        (
            &[
                "allow ann Read o~",
                "allow ann Write ob~",
                "allow ann Write orderz~",
            ],
            Read,
            true,
        ),
        (&["allow ann Read *~"], Read, false),
        (&["allow ann Read orders 10.0.0.1"], Read, true),
        (&["allow ann Read orders 10.0.0.2"], Read, false),
        (&["allow ann Read orders 10.0.0.0/31"], Read, true),
        (&["allow ann Read orders 10.0.0.2/31"], Read, false),
        (&["allow ann Read orders ::/0"], Read, false),
        (&["allow ann All orders", "deny * Read or~"], Read, false),
        (
            &["allow ann Read orders", "deny ann Read orders"],
            Describe,
            true,
        ),
        (
            &["allow ann Read orders", "deny ann All *"],
            Describe,
            false,
        ),
    ];
    for (lines, operation, expected) in cases {
        let allowed = acls(lines).allowed(ANN, ResourceType::Topic, "orders");
        assert_eq!(
            allowed.contains(operation),
            expected,
            "{lines:?} {operation:?}"
        );
    }
}

#[test]
fn a_resource_is_open_only_while_no_acl_names_it() {
    let ann = Subject {
        is_allowed_without_acl: true,
        ..ANN
    };
    let acls = acls(&["allow bob Read or~"]);
    assert_eq!(
        acls.allowed(ann, ResourceType::Topic, "orders"),
        Operations::NONE
    );
    assert_eq!(
        acls.allowed(ann, ResourceType::Topic, "other"),
        Operations::ALL
    );
}

#[test]
fn writing_to_any_topic_needs_an_allow_that_no_deny_covers() {
    let cases: [(&[&str], bool); 5] = [
        (&["allow ann Read a"], false),
        (&["allow ann Write a"], true),
        (&["allow ann Write ab~", "deny ann Write a~"], false),
        (&["allow ann Write a~", "deny ann Write a"], true),
        (&["allow ann Write a", "deny ann Write *"], false),
    ];
    for (lines, expected) in cases {
        assert_eq!(
            acls(lines).allows_any(ANN, ResourceType::Topic, Operation::Write),
            expected,
            "{lines:?}"
        );
    }
}

#[test]
fn a_change_is_not_the_same_value_and_a_removal_leaves_nothing() {
    let mut changed = acls(&["allow ann Read a", "allow ann Read a"]);
    let before = changed.clone();
    assert!(changed.is_same(&before) && changed.len() == 1);
    changed.remove(before.iter().next().unwrap());
    assert!(!changed.is_same(&before));
    assert_eq!(changed, Acls::default());
}

proptest! {
    #[test]
    fn the_index_finds_every_prefix(prefixes in prop::collection::btree_set("[abéè]{1,4}", 0..12), name in "[abéè]{0,5}") {
        let lines: Vec<String> = prefixes.iter().map(|prefix| format!("allow ann Read {prefix}~")).collect();
        let acls = acls(&lines.iter().map(String::as_str).collect::<Vec<_>>());
        let expected = prefixes.iter().filter(|prefix| name.starts_with(*prefix)).count();
        prop_assert_eq!(acls.prefixes_of(ResourceType::Topic, &name).count(), expected);
    }
}
