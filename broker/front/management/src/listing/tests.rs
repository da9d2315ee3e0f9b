use super::*;

fn listing(query: &[(&str, &str)]) -> Listing {
    let map: Map<String, Value> = query
        .iter()
        .map(|(name, value)| ((*name).to_owned(), json!(value)))
        .collect();
    serde_json::from_value(Value::Object(map)).unwrap()
}

fn queues() -> Vec<Value> {
    vec![
        json!({ "name": "Orders", "messages": 3, "message_stats": { "publish_details": { "rate": 1.0 } } }),
        json!({ "name": "retries", "messages": 20 }),
        json!({ "name": "orders.dlq", "messages": 1 }),
    ]
}

/// The names that a query leaves, in their order.
fn names(query: &[(&str, &str)]) -> Vec<String> {
    let Json(list) = listing(query).of(queues()).unwrap();
    let items = list.get("items").unwrap_or(&list).as_array().unwrap();
    let name = |item: &Value| item["name"].as_str().unwrap().to_owned();
    items.iter().map(name).collect()
}

#[test]
fn a_name_is_looked_for_on_pages_only_and_whatever_its_case() {
    assert_eq!(names(&[("name", "ord")]).len(), 3);
    let found = names(&[("page", "1"), ("name", "ORD")]);
    assert_eq!(found, ["Orders", "orders.dlq"]);
    let found = names(&[("page", "1"), ("name", "^o"), ("use_regex", "true")]);
    assert_eq!(found, ["Orders", "orders.dlq"]);
}

#[test]
fn numbers_are_sorted_as_numbers() {
    let by_messages = [("sort", "messages"), ("sort_reverse", "true")];
    assert_eq!(names(&by_messages), ["retries", "Orders", "orders.dlq"]);
}

/// As the policies of queues are, of which some have none.
#[test]
fn a_column_of_text_and_nulls_has_an_order() {
    let policies = (0..500).map(|n| match n * 7 % 11 {
        0..=5 => Value::Null,
        policy => json!(format!("p{policy}")),
    });
    let queues = policies.map(|policy| json!({ "policy": policy }));
    let Json(sorted) = listing(&[("sort", "policy")]).of(queues).unwrap();
    let sorted = sorted.as_array().unwrap().iter();
    let policies: Vec<Option<&str>> = sorted.map(|queue| queue["policy"].as_str()).collect();
    assert_eq!(policies.len(), 500);
    assert!(policies.is_sorted(), "{policies:?}");
}

#[test]
fn columns_keep_their_place() {
    let listing = listing(&[("columns", "name,message_stats.publish_details.rate")]);
    let Json(list) = listing.of(queues()).unwrap();
    let first =
        json!({ "name": "Orders", "message_stats": { "publish_details": { "rate": 1.0 } } });
    assert_eq!(list[0], first);
    assert_eq!(list[1], json!({ "name": "retries" }));
}

#[test]
fn pages_count_and_end() {
    let Json(last) = listing(&[("page", "2"), ("page_size", "2")])
        .of(queues())
        .unwrap();
    let counts = ["total_count", "filtered_count", "item_count", "page_count"];
    assert_eq!(
        counts.map(|name| last[name].as_u64().unwrap()),
        [3, 3, 1, 2]
    );
    for wrong in [
        [("page", "3"), ("page_size", "2")],
        [("page", "x"), ("page_size", "2")],
        [("page", "0"), ("page_size", "2")],
        [("page", "1"), ("page_size", "501")],
        [("page", "1"), ("page_size", "")],
    ] {
        assert!(listing(&wrong).of(queues()).is_err(), "{wrong:?}");
    }
    let empty = listing(&[("page", "1")]).of(Vec::new()).unwrap();
    assert_eq!(empty["page_count"], 0);
}

#[test]
fn a_pattern_may_look_around_within_the_bound_on_steps() {
    let query = |name| [("page", "1"), ("use_regex", "true"), ("name", name)];
    assert_eq!(names(&query(r"^(?!orders\.).*")), ["Orders", "retries"]);
    let found = listing(&query("(*UTF8)^ü")).of([json!({ "name": "Ü" })]);
    assert_eq!(found.unwrap().0["filtered_count"], 1);
    for (pattern, reason) in [("(a|aa)+(?!a|$)", "steps"), ("(", "missing closing")] {
        let long = json!({ "name": "a".repeat(255) });
        let refused = listing(&query(pattern)).of([long]).unwrap_err();
        let told = refused.reason().to_string();
        assert!(told.contains(reason), "{told}");
    }
}
