use super::*;

fn alone(vhost: &str, name: &str) -> String {
    Names::default().take("Queue", None, None, (vhost, name))
}

#[test]
fn a_kubernetes_name_is_kept_and_any_other_gets_a_digest_that_never_changes() {
    assert_eq!(alone("/", "orders.eu-1"), "orders.eu-1");
    assert_eq!(alone("/", "Order_Events"), "order-events-d331adf385");
    assert_eq!(alone("shop", "mail"), "shop-mail-43c9a19d1d");
}

#[test]
fn names_are_valid_distinct_and_independent_of_the_other_objects() {
    let (long, longer) = ("a".repeat(254), "a".repeat(255));
    let (cut_at_dash, lookalike) = (format!("{}_b", "a".repeat(51)), alone("/", "A"));
    let names = [
        "a",
        "A",
        "a_",
        "_a",
        "a.",
        "a..b",
        "a.b",
        "a_b",
        "a-b",
        "a b",
        "-",
        "ü",
        "日本",
        "\n",
        &long,
        &longer,
        &cut_at_dash,
        &lookalike,
        "b-a",
    ];
    let objects = ["/", "b", "B"]
        .map(|vhost| names.map(|name| (vhost, name)))
        .concat();
    let (mut together, mut distinct) = (Names::default(), BTreeSet::new());
    for (vhost, name) in objects {
        let given = together.take("Queue", None, None, (vhost, name));
        assert!(
            is_subdomain(&given) && given.len() <= LABEL_BYTES_MAX,
            "{given}"
        );
        assert_eq!(given, alone(vhost, name));
        assert!(distinct.insert(given), "{name}");
    }
}

#[test]
fn a_taken_name_is_free_only_in_another_stated_namespace_or_kind() {
    let mut names = Names::default();
    let mut take = |kind, namespace| names.take(kind, namespace, Some("wish"), ("/", "mail"));
    assert_eq!(take("Queue", Some("a")), "wish");
    assert_eq!(take("Queue", Some("b")), "wish");
    assert_eq!(take("Exchange", Some("a")), "wish");
    assert_eq!(take("Queue", None), "mail");
    let (first, second) = (take("Queue", Some("a")), take("Queue", Some("a")));
    assert!(ends_in_digest(&first) && ends_in_digest(&second) && first != second);
}

#[test]
fn options_take_only_names_that_kubernetes_takes() {
    assert!(parse_namespace("1-a").is_ok() && parse_cluster("a-1").is_ok());
    for name in ["", "A", "a.b", "a-", "a_b", &"a".repeat(64)] {
        assert!(
            parse_namespace(name).is_err() && parse_cluster(name).is_err(),
            "{name}"
        );
    }
}
