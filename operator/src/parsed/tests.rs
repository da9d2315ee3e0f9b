use super::*;
use crds::topic::Topic;
use kube::ResourceExt;
use kube::core::{ObjectList, WatchEvent};
use serde_json::{Value, json};

/// As the API server sends it.
pub(crate) fn resource(name: &str, spec: &Value, status: &Value) -> String {
    let metadata = json!({ "name": name, "namespace": "shop", "uid": name, "generation": 1 });
    json!({ "metadata": metadata, "spec": spec, "status": status }).to_string()
}

fn topic(name: &str, partitions: &Value) -> String {
    let spec = json!({ "clusterRef": { "name": "main" }, "name": "t", "partitions": partitions });
    resource(name, &spec, &json!({ "origin": "Created" }))
}

fn list(items: &[String]) -> Vec<Parsed<Topic>> {
    let list = format!(r#"{{"metadata":{{}},"items":[{}]}}"#, items.join(","));
    assert!(serde_json::from_str::<ObjectList<Topic>>(&list).is_err());
    serde_json::from_str::<ObjectList<_>>(&list).unwrap().items
}

#[test]
fn an_unreadable_resource_costs_only_itself_and_names_its_field() {
    let items = list(&[topic("bad", &json!(1_i64 << 40)), topic("good", &json!(1))]);
    assert!(items[1].valid().is_some());
    assert_eq!(items[0].name_any(), "bad");
    let Parsed::Invalid(bad) = &items[0] else {
        panic!("{items:?}")
    };
    assert_eq!(
        bad.error,
        "spec.partitions: invalid value: integer `1099511627776`, expected i32"
    );
    assert_eq!(bad.status["origin"].get(), r#""Created""#);
    assert_eq!(bad.target.name.as_deref(), Some("t"));
}

#[test]
fn nesting_past_the_parsers_limit_costs_only_its_resource() {
    let deep = format!("{}1{}", r#"{"a":"#.repeat(500), "}".repeat(500));
    let bad = topic("bad", &json!("DEEP"))
        .replace(r#""DEEP""#, &deep)
        .replace(
            r#""generation":1"#,
            &format!(r#""managedFields":[{{"fieldsV1":{deep}}}]"#),
        );
    let event = format!(r#"{{"type":"ADDED","object":{bad}}}"#);
    let event: WatchEvent<Parsed<Topic>> = serde_json::from_str(&event).unwrap();
    assert!(matches!(event, WatchEvent::Added(Parsed::Invalid(_))));
    let items = list(&[bad, topic("good", &json!(1))]);
    assert!(items[0].valid().is_none() && items[1].valid().is_some());
}
