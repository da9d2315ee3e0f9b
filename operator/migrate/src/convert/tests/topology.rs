use super::*;

fn resource(kind: &str, name: &str, mut spec: Value) -> Value {
    if spec["rabbitmqClusterReference"].is_null() {
        spec["rabbitmqClusterReference"] = json!({"name": "shop"});
    }
    json!({"apiVersion": "rabbitmq.com/v1beta1", "kind": kind, "metadata": {"name": name}, "spec": spec})
}

fn named(kind: &str, name: &str, mut spec: Value) -> Value {
    spec["name"] = name.into();
    resource(kind, name, spec)
}

fn binding(name: &str, source: &str, key: &str) -> Value {
    let spec = json!({"source": source, "destination": "mail", "destinationType": "queue", "routingKey": key});
    resource("Binding", name, spec)
}

#[test]
fn defaults_are_those_of_the_topology_operator() {
    let output = converted(&[
        named("Queue", "a", json!({})),
        named("Exchange", "a", json!({})),
    ]);
    assert_remarks(&output, &[]);
    let spec = |kind| json!({"clusterRef": {"name": "shop"}, "type": kind, "durable": false});
    assert_eq!(
        each(&output, "/spec"),
        json!([spec("Classic"), spec("Direct")])
    );
}

#[test]
fn the_type_of_a_queue_comes_from_its_field_its_argument_or_its_vhost() {
    let stream = json!({"x-queue-type": "stream"});
    let output = converted(&[
        named(
            "Queue",
            "a",
            json!({"vhost": "v", "durable": true, "type": "classic", "arguments": stream}),
        ),
        named(
            "Queue",
            "b",
            json!({"vhost": "v", "durable": true, "arguments": stream}),
        ),
        named("Queue", "c", json!({"vhost": "v", "durable": true})),
        named("Queue", "d", json!({"vhost": "v"})),
        named("Vhost", "v", json!({"defaultQueueType": "quorum"})),
    ]);
    assert_eq!(
        each(&output, "/spec/type"),
        json!(["Classic", "Stream", "Quorum", "Classic"])
    );
}

#[test]
fn a_queue_is_never_deleted_where_the_original_would_stay() {
    let output = converted(&[
        named("Queue", "a", json!({"deletionPolicy": "delete"})),
        named(
            "Queue",
            "b",
            json!({"deletionPolicy": "retain", "deleteIfEmpty": true}),
        ),
        named("Queue", "c", json!({"deleteIfEmpty": true})),
        named("Queue", "d", json!({"deleteIfUnused": true})),
        named(
            "Queue",
            "e",
            json!({"deleteIfEmpty": true, "deleteIfUnused": true}),
        ),
    ]);
    let expected = json!([null, "Retain", "DeleteIfEmpty", "DeleteIfUnused", "Retain"]);
    assert_eq!(each(&output, "/spec/deletionPolicy"), expected);
    assert_remarks(&output, &["in:5: note: Queue 'e': spec.deleteIfUnused: "]);
    let misspelt = refusal(&[named("Queue", "a", json!({"deletionPolicy": "Retain"}))]);
    assert!(
        misspelt.contains("spec.deletionPolicy: unknown variant"),
        "{misspelt}"
    );
}

#[test]
fn bindings_join_their_exchange_also_from_another_namespace() {
    let mut exchange = named("Exchange", "shop", json!({"type": "topic"}));
    exchange["metadata"]["namespace"] = json!("brokers");
    let remote = |mut resource: Value| {
        resource["metadata"]["namespace"] = json!("app");
        resource["spec"]["rabbitmqClusterReference"]["namespace"] = json!("brokers");
        resource
    };
    let (output, definitions) = with_definitions(&[
        remote(binding("orders", "shop", "orders.#")),
        remote(binding("again", "shop", "orders.#")),
        remote(binding("bad", "shop", "refused")),
        remote(binding("builtin", "amq.topic", "#")),
        remote(binding("loose", "elsewhere", "#")),
        exchange,
    ]);
    let entry =
        |name, key| json!([{"name": name, "destination": {"queue": "mail"}, "routingKey": key}]);
    assert_eq!(
        each(&output, "/spec/bindings"),
        json!([entry("builtin", "#"), entry("orders", "orders.#")])
    );
    assert_eq!(
        each(&output, "/spec/clusterRef/namespace"),
        json!(["brokers", null])
    );
    assert_eq!(
        each(&output, "/spec/deletionPolicy"),
        json!(["Retain", null])
    );
    assert_remarks(
        &output,
        &[
            "in:2: note: Binding 'again': it repeats",
            "in:3: left out: Binding 'bad': the brokers refuse",
            "in:5: note: Binding 'loose': a binding is a part of its Exchange",
        ],
    );
    assert_eq!(definitions["bindings"][0]["source"], "elsewhere");
}

#[test]
fn policies_vhosts_and_auto_delete_queues_are_left_out_or_become_definitions() {
    let limit = json!({"max-length": 5});
    let input = [
        named("Policy", "p", json!({"pattern": "^a", "definition": limit})),
        named(
            "OperatorPolicy",
            "o",
            json!({"vhost": "w", "pattern": "^b", "priority": 2, "definition": limit}),
        ),
        named("Vhost", "v", json!({"limits": {"queues": 9}})),
        named("Queue", "q", json!({"autoDelete": true})),
    ];
    let output = converted(&input);
    assert_eq!(output.left_out(), 5);
    assert!(
        output
            .remarks
            .iter()
            .all(|r| r.text.contains("add --definitions FILE"))
    );
    let (output, definitions) = with_definitions(&input);
    assert_eq!(output.left_out(), 0);
    let operators =
        json!({"pattern": "^b", "priority": 2, "apply-to": "queues", "definition": limit});
    let expected = json!({
        "vhosts": [{"name": "v"}, {"name": "w"}],
        "policies": [{"vhost": "/", "name": "p", "pattern": "^a", "priority": 0, "apply-to": "all", "definition": limit}],
        "parameters": [
            {"vhost": "v", "component": "vhost-limits", "name": "limits", "value": {"max-queues": 9}},
            {"vhost": "w", "component": "operator_policy", "name": "o", "value": operators},
        ],
        "queues": [{"vhost": "/", "name": "q", "durable": false, "auto_delete": true, "arguments": {"x-queue-type": "classic"}}],
    });
    assert_eq!(definitions, expected);
}

#[test]
fn a_user_needs_its_secret_and_a_permission_its_users_name() {
    let secret = |name: &str, field: &str, data| json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, field: data});
    let grant = |user| {
        let spec =
            json!({"vhost": "/", "userReference": {"name": user}, "permissions": {"read": ".*"}});
        resource("Permission", user, spec)
    };
    let (output, definitions) = with_definitions(&[
        grant("a"),
        grant("c"),
        resource(
            "User",
            "a",
            json!({"importCredentialsSecret": {"name": "s"}, "tags": ["monitoring"], "limits": {"channels": 4}}),
        ),
        resource("User", "b", json!({})),
        resource(
            "User",
            "c",
            json!({"importCredentialsSecret": {"name": "absent"}}),
        ),
        secret(
            "s",
            "data",
            json!({"username": "YXBw", "password": "czNjcmV0"}),
        ),
        secret(
            "b-user-credentials",
            "stringData",
            json!({"username": "bee", "passwordHash": "h", "password": "s3cret"}),
        ),
    ]);
    let users = json!([
        {"name": "app", "password": "s3cret", "tags": ["monitoring"], "limits": {"max-channels": 4}},
        {"name": "bee", "password_hash": "h", "hashing_algorithm": "rabbit_password_hashing_sha512", "tags": [], "limits": {}},
    ]);
    assert_eq!(definitions["users"], users);
    let permissions =
        json!([{"user": "app", "vhost": "/", "configure": "", "write": "", "read": ".*"}]);
    assert_eq!(definitions["permissions"], permissions);
    assert_eq!(output.left_out(), 2);
    assert!(!format!("{output:?}").contains("s3cret"));
    let text = refusal(&[secret(
        "s",
        "data",
        json!({"username": "YXBw", "password": "s3cret!"}),
    )]);
    assert_eq!(
        text,
        "in:1: Secret 's': data.password: must be text in base64"
    );
}

#[test]
fn one_definitions_file_never_mixes_two_clusters() {
    let policy = |cluster| {
        let spec =
            json!({"pattern": "", "definition": {}, "rabbitmqClusterReference": {"name": cluster}});
        named("Policy", cluster, spec)
    };
    let options = Options {
        definitions: true,
        ..Options::default()
    };
    let error = try_convert(&[policy("a"), policy("b")], &options).unwrap_err();
    assert!(
        error.to_string().contains("default/a, default/b"),
        "{error}"
    );
}

#[test]
fn a_second_policy_or_secret_of_one_name_never_replaces_the_first() {
    let policy = |pattern| named("Policy", "p", json!({"pattern": pattern, "definition": {}}));
    let (output, definitions) = with_definitions(&[policy("a"), policy("b")]);
    assert_eq!(definitions["policies"].as_array().unwrap().len(), 1);
    assert_remarks(
        &output,
        &[
            "in:1: note: ",
            "in:2: left out: Policy 'p': Policy 'p' at in:1 declares the same object otherwise",
        ],
    );
    let secret = |user| json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s"}, "stringData": {"username": user}});
    let text = refusal(&[secret("a"), secret("a"), secret("b")]);
    assert!(
        text.starts_with("in:3: Secret 's': an earlier Secret"),
        "{text}"
    );
}

#[test]
fn a_shovel_and_an_upstream_become_parameters_with_the_uris_of_their_secret() {
    let uris =
        json!({"srcUri": "amqp://u:hunter@a, amqp://b", "destUri": "amqp://", "uri": "amqp://c"});
    let from = |name| json!({"name": name});
    let (output, definitions) = with_definitions(&[
        named(
            "Shovel",
            "s",
            json!({"uriSecret": from("uris"), "srcQueue": "q", "destQueue": "", "srcDeleteAfter": "7"}),
        ),
        named(
            "Federation",
            "f",
            json!({"uriSecret": from("uris"), "messageTTL": 5, "maxHops": 2}),
        ),
        named("Federation", "g", json!({"uriSecret": from("absent")})),
        json!({"apiVersion": "v1", "kind": "Secret", "metadata": from("uris"), "stringData": uris}),
    ]);
    let shovel = json!({
        "src-uri": ["amqp://u:hunter@a", "amqp://b"], "dest-uri": ["amqp://"], "src-queue": "q", "src-delete-after": 7,
    });
    let upstream = json!({"uri": ["amqp://c"], "message-ttl": 5, "max-hops": 2});
    assert_eq!(
        definitions["parameters"],
        json!([
            {"vhost": "/", "component": "shovel", "name": "s", "value": shovel},
            {"vhost": "/", "component": "federation-upstream", "name": "f", "value": upstream},
        ])
    );
    assert_eq!(output.left_out(), 1);
}
