use crds::topic::Topic;
use kube::ResourceExt;
use serde_json::json;

use super::*;

fn topic(uid: &str, second: u32, name: Option<&str>) -> Topic {
    serde_json::from_value(json!({
        "apiVersion": "millrace.dev/v1alpha1", "kind": "Topic",
        "metadata": {
            "name": uid, "namespace": "shop", "uid": uid,
            "creationTimestamp": format!("2026-01-01T00:00:{second:02}Z"),
        },
        "spec": { "clusterRef": { "name": "main" }, "name": name },
    }))
    .unwrap()
}

fn valid(topic: &Topic) -> Parsed<Topic> {
    Parsed::Valid(Box::new(topic.clone()))
}

/// The index after these events, and the names of the resources that it has asked to reconcile.
fn after(events: Vec<Event<Parsed<Topic>>>) -> (Claimants<Topic>, Vec<String>) {
    let (watched, mut writer, mut requests) = Watched::new();
    let claimants = Claimants::new(watched);
    for event in events {
        writer.apply_watcher_event(&event);
        claimants.note(&event);
    }
    requests.close();
    let requested = futures::executor::block_on_stream(requests);
    (claimants, requested.map(|r| r.name).collect())
}

fn all(topics: &[&Topic]) -> Claimants<Topic> {
    after(topics.iter().map(|t| Event::Apply(valid(t))).collect()).0
}

fn elder_of(all: &Claimants<Topic>, object: &Topic) -> Option<String> {
    elder(&all.rivals(object), object).map(ResourceExt::name_any)
}

#[test]
fn of_two_that_declare_one_topic_the_older_one_counts() {
    let (first, second) = (topic("orders", 1, None), topic("twin", 2, Some("orders")));
    let all = all(&[&first, &second, &topic("other", 0, None)]);
    assert_eq!(elder_of(&all, &first), None);
    assert_eq!(elder_of(&all, &second).unwrap(), "orders");
    assert_eq!(all.rivals(&first).len(), 1);
}

#[test]
fn of_two_of_one_second_one_counts() {
    let (a, b) = (topic("a", 1, Some("orders")), topic("b", 1, Some("orders")));
    let all = all(&[&a, &b]);
    assert_eq!(elder_of(&all, &a), None);
    assert_eq!(elder_of(&all, &b).unwrap(), "a");
}

#[test]
fn a_resource_that_is_being_deleted_or_names_another_cluster_is_no_rival() {
    let mut going = topic("going", 0, Some("orders"));
    going.metadata.deletion_timestamp = going.metadata.creation_timestamp.clone();
    let mut elsewhere = topic("elsewhere", 0, Some("orders"));
    elsewhere.spec.cluster_ref.name = "second".to_owned();
    let mut foreign = topic("foreign", 0, Some("orders"));
    foreign.metadata.namespace = Some("other".to_owned());
    let object = topic("orders", 1, None);
    let claimants = all(&[&object, &going, &elsewhere, &foreign]);
    assert!(claimants.rivals(&object).is_empty());

    foreign.spec.cluster_ref.namespace = Some("shop".to_owned());
    let claimants = all(&[&object, &foreign]);
    assert_eq!(elder_of(&claimants, &object).unwrap(), "foreign");
}

#[test]
fn an_unreadable_resource_keeps_its_topic_from_a_younger_one() {
    let spec = json!({ "clusterRef": { "name": "main" }, "partitions": "many" });
    let unreadable = crate::parsed::tests::resource("orders", &spec, &json!({}));
    let (all, _) = after(vec![Event::Apply(
        serde_json::from_str(&unreadable).unwrap(),
    )]);
    assert!(elder_of(&all, &topic("twin", 2, Some("orders"))).is_some());
    assert!(elder_of(&all, &topic("other", 2, None)).is_none());
}

#[test]
fn a_deletion_wakes_the_rival_and_a_missed_one_leaves_the_index() {
    let (first, second) = (topic("orders", 1, None), topic("twin", 2, Some("orders")));
    let (all, requested) = after(vec![
        Event::Apply(valid(&first)),
        Event::Apply(valid(&second)),
        Event::Delete(valid(&first)),
        Event::Init,
        Event::InitDone,
    ]);
    assert_eq!(requested, ["orders", "twin"]);
    assert!(all.index().is_empty());
}
