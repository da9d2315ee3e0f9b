use crds::consumer_group::ConsumerGroup;
use crds::event_contract::EventContract;
use crds::exchange::Exchange;
use crds::queue::Queue;
use crds::schema::Schema;
use crds::topic::Topic;
use crds::user::User;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::quota::Demand;
use super::*;

fn cluster() -> BrokerCluster {
    let spec = json!({
        "storage": { "size": "1Gi" }, "allowedNamespaces": ["free", "ops", "hr"], "trustedNamespaces": ["ops", "shop"],
        "tenants": [
            { "namespace": "shop", "prefixes": ["shop."], "readPrefixes": ["hr.public."], "vhosts": ["shop", "hr.x"],
              "quotas": { "producerByteRate": "1Mi", "maxConnections": 5 } },
            { "namespace": "hr", "prefixes": ["hr."], "vhosts": ["hr"] },
        ],
    });
    let metadata = json!({ "name": "main", "namespace": "home" });
    serde_json::from_value(json!({ "metadata": metadata, "spec": spec })).unwrap()
}

fn resource<K: DeserializeOwned>(name: &str, mut spec: Value) -> K {
    spec["clusterRef"] = json!({ "name": "main" });
    let metadata =
        json!({ "name": name, "annotations": { "millrace.dev/pause-reconciliation": "true" } });
    serde_json::from_value(json!({ "metadata": metadata, "spec": spec })).unwrap()
}

fn refused(namespace: &str, object: &impl Footprint) -> Vec<Use> {
    let mut uses = object.uses();
    uses.retain(|one| check(&cluster(), namespace, one).is_err());
    uses
}

/// The refused fields in the tenant `shop`, and in the unlisted namespace `free`.
fn fields<K: DeserializeOwned + Footprint>(name: &str, spec: Value) -> [String; 2] {
    let object: K = resource(name, spec);
    assert_eq!(
        [refused("ops", &object), refused("home", &object)],
        [[], []]
    );
    ["shop", "free"].map(|namespace| {
        let mut fields: Vec<_> = refused(namespace, &object)
            .iter()
            .map(|one| one.field)
            .collect();
        fields.dedup();
        fields.join(" ")
    })
}

#[test]
fn topics_queues_and_exchanges_stay_within_their_tenant() {
    assert_eq!(fields::<Topic>("shop.a", json!({})), ["", "name"]);
    assert_eq!(fields::<Topic>("hr.public.a", json!({})), ["name", "name"]);
    assert_eq!(fields::<Topic>("other", json!({})), ["name", ""]);
    let config = json!({ "config": { "millrace.schema.subject": "hr.pay-value" } });
    assert_eq!(fields::<Topic>("shop.a", config), ["schema", "name"]);

    let queue = |vhost: &str, kind: &str, arguments: Value| {
        fields::<Queue>(
            "q",
            json!({ "vhost": vhost, "type": kind, "arguments": arguments }),
        )
    };
    assert_eq!(queue("shop", "Quorum", json!({})), ["", "vhost"]);
    assert_eq!(queue("/", "Quorum", json!({})), ["vhost", ""]);
    assert_eq!(
        queue("shop", "Quorum", json!({ "x-source-topic": "hr.public.a" }))[0],
        ""
    );
    assert_eq!(
        queue("shop", "Quorum", json!({ "x-source-topic": "hr.pay" }))[0],
        "arguments"
    );
    assert_eq!(
        queue("shop", "Stream", json!({ "x-topic": "hr.public.a" }))[0],
        "arguments"
    );
    assert_eq!(queue("shop", "Stream", json!({}))[0], "");
    assert_eq!(queue("hr.x", "Stream", json!({}))[0], "name");
    assert_eq!(
        fields::<Queue>("hr.pay", json!({ "type": "Stream" }))[1],
        "name"
    );
    assert_eq!(
        fields::<Exchange>("x", json!({ "vhost": "hr", "type": "Direct" })),
        ["vhost", "vhost"]
    );
}

#[test]
fn groups_and_schemas_stay_within_their_tenant() {
    let group = |spec| fields::<ConsumerGroup>("shop.g", spec)[0].clone();
    assert_eq!(
        group(json!({ "topics": ["shop.a", "hr.public.a"], "deadLetter": {} })),
        ""
    );
    assert_eq!(group(json!({ "topics": ["hr.pay"] })), "topics");
    let reset = json!({ "requestId": "1", "position": "Latest", "topics": ["hr.pay"] });
    assert_eq!(
        group(json!({ "topics": ["shop.a"], "reset": reset })),
        "reset"
    );
    assert_eq!(
        group(json!({ "topics": ["shop.a"], "deadLetter": { "topic": "hr.public.a" } })),
        "deadLetter"
    );
    assert_eq!(
        group(json!({ "topics": ["shop.a"], "deadLetter": {}, "topicPrefix": "x" })),
        "topicPrefix deadLetter"
    );

    let schema = |subject: &str, referred: &str| {
        let references = json!([{ "name": "r", "subject": referred, "version": 1 }]);
        let spec = json!({ "subject": subject, "type": "Avro", "versions": [{ "text": "", "references": references }] });
        fields::<Schema>("s", spec)
    };
    assert_eq!(
        schema("shop.a-value", "hr.public.money"),
        ["", "subject versions"]
    );
    assert_eq!(schema("shop.a-value", "hr.pay")[0], "versions");
    assert_eq!(schema("hr.pay-value", "x")[1], "subject");
    assert_eq!(
        schema(":.:hr.pay-value", ":.:shop.a"),
        ["subject", "subject versions"]
    );
}

#[test]
fn a_contract_loses_only_the_targets_and_consumers_outside_its_tenant() {
    let spec = json!({
        "vhost": "shop", "appliesTo": { "topics": ["shop.a", "hr.public.a"], "queues": ["q"] },
        "consumers": [
            { "name": "shop-bill", "resultVersion": 1, "accepts": [1], "queue": "q" },
            { "name": "bill", "resultVersion": 1, "accepts": [1], "queue": "r" },
            { "name": "shop-spy", "resultVersion": 1, "accepts": [1],
              "group": { "id": "shop.g", "from": "hr.pay", "inbox": "shop.in" } },
        ],
    });
    let contract: EventContract = resource("shop.c", spec);
    let stored = crate::plan::contract::declaration(&contract.spec);
    let mut outside = revocation::targets(&stored);
    outside.retain(|one| check(&cluster(), "shop", one).is_err());
    let rest = revocation::contract_without(stored, &outside);
    assert_eq!([rest.topics, rest.queues], [["shop.a"], ["q"]]);
    let names: Vec<_> = rest.consumers.iter().map(|one| &one.name).collect();
    assert_eq!(names, ["shop-bill", "bill"]);
    assert_eq!(
        fields::<EventContract>("c", json!({ "vhost": "hr" })),
        ["name vhost", "vhost"]
    );
}

#[test]
fn a_group_stops_copying_the_topics_outside_its_tenant() {
    let rest = |topics: &[&str]| {
        let group = resource("shop.g", json!({ "topics": topics, "deadLetter": {} }));
        let policy = crate::plan::failure::policy(&group).unwrap();
        revocation::of_group(&cluster(), "shop", &policy).map(|rest| rest.topics.join(" "))
    };
    assert_eq!(rest(&["shop.a", "hr.public.a"]), None);
    assert_eq!(rest(&["shop.a", "hr.pay"]).unwrap(), "shop.a");
    assert_eq!(rest(&["hr.pay"]).unwrap(), "");
}

#[test]
fn a_queue_passes_on_no_record_of_a_topic_outside_its_tenant() {
    let overrides = |topic: &str, overrides: Value| {
        let arguments =
            json!({ "x-source-topic": topic, "x-dead-letter-exchange": "out", "x-message-ttl": 1 });
        let queue = json!({
            "vhost": "shop", "name": "q", "kind": "quorum", "durable": true, "auto_delete": false, "exclusive": false,
            "arguments": arguments, "overrides": overrides, "members": [],
        });
        let queue = serde_json::from_value(queue).unwrap();
        revocation::of_queue(&cluster(), "shop", &queue).map(|overrides| json!(overrides))
    };
    let stopped = json!({ "x-dead-letter-exchange": "amq.outside-tenant", "x-message-ttl": null, "x-overflow": "reject-publish" });
    assert_eq!(overrides("hr.public.a", json!({})), None);
    assert_eq!(overrides("hr.pay", json!({})), Some(stopped.clone()));
    assert_eq!(overrides("hr.pay", stopped), None);
}

#[test]
fn a_user_keeps_only_the_rights_within_its_tenant() {
    let acl = |resource: &str, name: &str, operation: &str| json!({ "resource": resource, "name": name, "operations": [operation] });
    let kept = [
        acl("Topic", "shop.a", "All"),
        acl("Topic", "hr.public.a", "Read"),
        acl("Group", "shop.g", "Read"),
    ];
    let lost = [
        acl("Topic", "*", "Read"),
        acl("Topic", "hr.public.a", "Write"),
        acl("Group", "hr.public.g", "Read"),
        acl("TransactionalId", "t", "Write"),
        json!({ "resource": "Topic", "name": "shop", "pattern": "Prefix", "operations": ["Read"] }),
    ];
    let acls: Vec<_> = kept.iter().chain(&lost).collect();
    let spec = json!({ "acls": acls, "permissions": [{ "vhost": "shop" }, { "vhost": "/" }], "tags": ["administrator"] });
    let user: User = resource("shop.app", spec);
    assert_eq!(refused("free", &user), []);
    assert_eq!(refused("shop", &user).len(), lost.len() + 1);
    let rest = user.without(&refused("shop", &user)).unwrap();
    let expected: User = resource(
        "shop.app",
        json!({ "acls": kept, "permissions": [{ "vhost": "shop" }], "driftPolicy": "Correct" }),
    );
    assert_eq!(rest.spec, expected.spec);

    let stored = crate::plan::user::grants(&user).unwrap();
    let (acls, change) = revocation::of_user(&cluster(), "shop", &stored);
    assert_eq!(acls.len(), lost.len());
    assert_eq!(change.remove_tags, ["administrator"]);
    assert_eq!(change.quotas["producer_byte_rate"].to_string(), "1048576");
    assert_eq!(change.limits["max-connections"], 5);
    let (quotas, limits) = (change.quotas, change.limits);
    let bounded = api::admin::Grants {
        quotas,
        limits,
        ..Default::default()
    };
    assert_eq!(
        revocation::of_user(&cluster(), "shop", &bounded).1,
        api::admin::UserChange::default()
    );
    assert_eq!(Vec::from_iter(change.permissions), [("/".to_owned(), None)]);
    let of_topics = json!({ "topicPermissions": [{ "vhost": "hr", "exchange": "x" }] });
    assert_eq!(fields::<User>("shop.app", of_topics)[0], "permissions");
}

#[test]
fn a_user_gets_the_lower_of_its_own_and_its_tenants_bounds() {
    let cluster = cluster();
    let bounded = |spec| resource::<User>("u", spec).bounded(cluster.tenant("shop").unwrap());
    for spec in [
        json!({}),
        json!({ "quotas": { "producerByteRate": "2Mi" }, "limits": { "maxConnections": 6 } }),
    ] {
        let spec = bounded(spec).unwrap().spec;
        assert_eq!(
            spec.quotas.unwrap().producer_byte_rate.unwrap().get(),
            1 << 20
        );
        assert_eq!(spec.limits.unwrap().max_connections, Some(5));
    }
    let lower =
        json!({ "quotas": { "producerByteRate": "1Ki" }, "limits": { "maxConnections": 1 } });
    let lower = bounded(lower).unwrap();
    assert!(!crate::declared::is_paused(&lower));
    assert_eq!(lower.spec.limits.unwrap().max_connections, Some(1));
}

#[test]
fn a_quota_refuses_only_growth_beyond_it() {
    let cluster = cluster();
    for (limit, used, added, fits) in [
        (Some(3), 2, 1, true),
        (Some(3), 2, 2, false),
        (Some(3), 9, 0, true),
        (None, 9, 9, true),
    ] {
        let demand = Demand {
            field: "name",
            quota: "topics",
            limit,
            used,
            added,
        };
        assert_eq!(
            demand.refusal(&cluster.spec.tenants[0]).is_none(),
            fits,
            "{demand:?}"
        );
    }
}
