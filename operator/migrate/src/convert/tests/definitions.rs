use super::*;

#[test]
fn topology_becomes_retaining_resources_and_the_rest_is_passed_on() {
    let user = json!({"name": "app", "password_hash": "h", "tags": []});
    let policy =
        json!({"vhost": "v", "name": "p", "pattern": "", "definition": {"ha-mode": "all"}});
    let vhost = json!({"name": "v", "metadata": {"default_queue_type": "quorum"}});
    let root = json!({"name": "/", "limits": [], "metadata": {"description": "Default virtual host", "tags": []}});
    let (output, definitions) = with_definitions(&[json!({
        "rabbit_version": "3.13.7", "queue": [],
        "vhosts": [root, vhost], "users": [user], "policies": [policy],
        "global_parameters": [{"name": "internal_cluster_id", "value": "x"}],
        "parameters": [{"vhost": "v", "component": "shovel", "name": "s", "value": {"src-protocol": "amqp10"}}],
        "queues": [
            {"vhost": "v", "name": "a", "durable": "true", "arguments": []},
            {"vhost": "v", "name": "amq.gen-1", "durable": true},
            {"vhost": "v", "name": "b", "durable": true, "type": "rabbit_classic_queue"},
        ],
        "exchanges": [
            {"vhost": "v", "name": "plugin", "type": "x-lvc"},
            {"vhost": "v", "name": "x", "type": "fanout", "durable": true, "internal": true},
        ],
        "bindings": [{"vhost": "v", "source": "x", "destination": "y", "destination_type": "exchange"}],
    })]);
    assert_eq!(
        each(&output, "/spec/type"),
        json!(["Quorum", "Quorum", "Fanout"])
    );
    assert_eq!(
        each(&output, "/spec/deletionPolicy"),
        json!(["Retain", "Retain", "Retain"])
    );
    assert_eq!(each(&output, "/spec/internal")[2], true);
    assert_eq!(
        each(&output, "/spec/bindings/0/destination")[2],
        json!({"exchange": "y"})
    );
    assert_eq!(
        definitions,
        json!({"vhosts": [vhost], "users": [user], "policies": [policy]})
    );
    assert_remarks(
        &output,
        &[
            "in:1: left out: document: queue: unknown field",
            "in:1: note: global parameter 'internal_cluster_id': ",
            "in:1: left out: parameter 's' of vhost 'v': AMQP 1.0 is not supported",
            "in:1: note: queue 'amq.gen-1' of vhost 'v': ",
            "in:1: left out: exchange 'plugin' of vhost 'v': there is no exchange type 'x-lvc'",
            "in:1: note: queue 'b' of vhost 'v': policy 'p' mirrors it",
            "in:1: note: policy 'p' of vhost 'v': ha-mode: the policy mirrors no queue here",
            "in:1: note: vhost 'v': vhosts are not resources; it is in the definitions file",
            "in:1: note: user 'app': ",
            "in:1: note: policy 'p' of vhost 'v': ",
            "note: objects that name no cluster belong to 'main'",
        ],
    );
}

#[test]
fn the_export_of_one_vhost_needs_its_name() {
    let mut file = json!({"queues": [{"name": "a", "durable": true}]});
    let text = refusal(std::slice::from_ref(&file));
    assert_eq!(
        text,
        "in:1: queue 'a': vhost: it names no virtual host; give one with --vhost"
    );
    file["original_vhost_name"] = json!("old");
    file["metadata"] = json!({"default_queue_type": "quorum"});
    for (option, expected) in [(None, "old"), (Some("new"), "new")] {
        let options = Options {
            vhost: option.map(str::to_owned),
            ..Options::default()
        };
        let output = try_convert(std::slice::from_ref(&file), &options)
            .unwrap()
            .output;
        assert_eq!(each(&output, "/spec/vhost"), json!([expected]));
        assert_eq!(each(&output, "/spec/type"), json!(["Quorum"]));
    }
}

#[test]
fn a_queue_without_a_name_is_malformed() {
    let text = refusal(&[json!({"queues": [{"vhost": "/", "name": ""}]})]);
    assert_eq!(text, "in:1: queue '' of vhost '/': the queue has no name");
}

#[test]
fn a_durable_mirrored_queue_becomes_a_quorum_queue() {
    let policy = |name: &str, priority: i32, definition| json!({"vhost": "/", "name": name, "pattern": name, "priority": priority, "definition": definition});
    let queue = |name: &str, arguments| json!({"vhost": "/", "name": name, "durable": true, "arguments": arguments});
    let (output, _) = with_definitions(&[json!({
        "policies": [
            policy("^(?!tmp)", 0, json!({"ha-mode": "all"})),
            policy("^own", 1, json!({"max-length": 5})),
            policy("^single", 1, json!({"ha-mode": "exactly", "ha-params": 1})),
        ],
        "queues": [
            queue("lazy", json!({"x-queue-mode": "lazy"})),
            queue("own", json!({})),
            json!({"vhost": "/", "name": "passing", "durable": false}),
            queue("single", json!({})),
            queue("tmp", json!({})),
        ],
    })]);
    assert_eq!(
        each(&output, "/spec/type"),
        json!(["Quorum", "Classic", "Classic", "Classic", "Classic"])
    );
    assert_eq!(
        each(&output, "/spec/arguments")[0],
        json!({"x-former-type": "classic"})
    );
    let remarks = format!("{:?}", output.remarks);
    assert!(remarks.contains("it stays a classic queue"), "{remarks}");
}

#[test]
fn a_mirrored_queue_that_would_lose_a_setting_fails_the_conversion() {
    let policy = |name: &str, to: &str, priority: i32, definition: Value| json!({"vhost": "/", "name": name, "pattern": "q", "apply-to": to, "priority": priority, "definition": definition});
    let queue = |arguments: Value| json!([{"vhost": "/", "name": "q", "durable": true, "arguments": arguments}]);
    let (mirrors, limit) = (json!({"ha-mode": "all"}), json!({"max-length": 5}));
    let limited = json!({"ha-mode": "all", "max-length": 5});
    let file = |mut file: Value| {
        for (list, default) in [
            ("queues", queue(json!({}))),
            ("policies", json!([policy("ha", "all", 0, mirrors.clone())])),
        ] {
            file.as_object_mut().unwrap().entry(list).or_insert(default);
        }
        [file]
    };
    for (stated, named) in [
        (
            json!({"queues": queue(json!({"x-max-priority": 3}))}),
            "has no x-max-priority",
        ),
        (
            json!({"queues": queue(json!({"x-overflow": "reject-publish-dlx"}))}),
            "has no reject-publish-dlx",
        ),
        (
            json!({
                "exchanges": [{"vhost": "/", "name": "near", "type": "x-local-random"}],
                "bindings": [{"vhost": "/", "source": "near", "destination": "q", "destination_type": "queue", "routing_key": ""}],
            }),
            "'near' of type x-local-random",
        ),
        (
            json!({"policies": [policy("ha", CLASSIC, 0, limited.clone())]}),
            "its max-length would change, because policy 'ha' applies only to classic_queues",
        ),
        (
            json!({"policies": [policy("ha", "all", 0, mirrors.clone()), policy("new", QUORUM, 1, limit.clone())]}),
            "policy 'new' applies only to quorum_queues",
        ),
        (
            json!({"parameters": [{"vhost": "/", "component": "operator_policy", "name": "cap", "value": policy("cap", QUORUM, 0, limit.clone())}]}),
            "policy 'cap' applies only to quorum_queues",
        ),
    ] {
        let text = refusal(&file(stated));
        assert!(text.contains(named), "{named}: {text}");
    }
    let twins =
        json!({"policies": [policy("ha", CLASSIC, 0, limited), policy("new", QUORUM, 0, limit)]});
    assert_eq!(
        each(&converted(&file(twins)), "/spec/type"),
        json!(["Quorum"])
    );
}

const CLASSIC: &str = "classic_queues";
const QUORUM: &str = "quorum_queues";

#[test]
fn subscriptions_of_mqtt_and_stomp_clients_become_definitions() {
    let names = ["mail", "mqtt-subscription-d7qos1", "stomp-subscription-a"];
    let queues = names.map(|name| json!({"vhost": "/", "name": name, "durable": true}));
    let bindings = names.map(|name| {
        json!({"vhost": "/", "source": "amq.topic", "destination": name, "destination_type": "queue"})
    });
    let (output, definitions) =
        with_definitions(&[json!({"queues": queues, "bindings": bindings})]);
    assert_eq!(each(&output, "/kind"), json!(["Queue", "Exchange"]));
    let resource = each(&output, "/spec/bindings");
    assert_eq!(resource[1].as_array().unwrap().len(), 1);
    assert_eq!(resource[1][0]["destination"]["queue"], "mail");
    for (index, name) in names[1..].iter().enumerate() {
        assert_eq!(definitions["queues"][index]["name"], *name);
        assert_eq!(definitions["bindings"][index]["destination"], *name);
    }
}
