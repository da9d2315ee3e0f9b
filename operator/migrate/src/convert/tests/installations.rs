use super::*;

fn strimzi(kind: &str, name: &str, spec: Value) -> Value {
    let metadata = json!({ "name": name, "labels": { "strimzi.io/cluster": "shop" } });
    json!({ "apiVersion": "kafka.strimzi.io/v1", "kind": kind, "metadata": metadata, "spec": spec })
}

fn kafka(mut kafka: Value) -> Value {
    kafka["replicas"] = 3.into();
    kafka["storage"] = json!({ "type": "persistent-claim", "size": "1Gi" });
    strimzi("Kafka", "shop", json!({ "kafka": kafka }))
}

fn rabbitmq(kind: &str, spec: Value) -> Value {
    json!({ "apiVersion": "rabbitmq.com/v1beta1", "kind": kind, "metadata": { "name": "shop" }, "spec": spec })
}

fn listener(kind: &str, tls: bool, login: Option<&str>) -> Value {
    let authentication = login.map(|login| json!({ "type": login }));
    json!({ "name": "a", "port": 9094, "type": kind, "tls": tls, "authentication": authentication })
}

fn specs(output: &Output) -> Vec<Value> {
    let documents = raw::parse(Path::new("out"), &output.manifests).unwrap();
    documents
        .iter()
        .map(|document| raw::value(document)["spec"].take())
        .collect()
}

fn spec(resources: &[Value]) -> Value {
    specs(&converted(resources)).remove(0)
}

fn left_out(output: &Output) -> String {
    let remarks = output
        .remarks
        .iter()
        .filter(|remark| remark.severity == Severity::LeftOut);
    Vec::from_iter(remarks.map(|remark| remark.text.as_str())).join("\n")
}

#[test]
fn pools_give_the_brokers_and_config_keeps_retention_and_replicas() {
    let pool = |name, role, replicas: u8, sizes: &[&str]| {
        let volumes = Vec::from_iter(
            sizes
                .iter()
                .map(|size| json!({ "type": "persistent-claim", "size": size, "class": "fast" })),
        );
        let storage = json!({ "type": "jbod", "volumes": volumes });
        strimzi(
            "KafkaNodePool",
            name,
            json!({ "replicas": replicas, "roles": [role], "storage": storage }),
        )
    };
    let config = json!({ "log.retention.ms": -1, "min.insync.replicas": "2", "default.replication.factor": 3, "num.io.threads": 9, "log.retension.ms": 1 });
    let output = converted(&[
        strimzi(
            "Kafka",
            "shop",
            json!({ "kafka": { "config": config, "version": "4.1.0", "tieredStorage": {} } }),
        ),
        pool("a", "broker", 2, &["100Gi", "100Gi"]),
        pool("b", "broker", 2, &["150Gi"]),
        pool("c", "controller", 3, &["1Ti"]),
    ]);
    let expected = json!({
        "replicas": 4, "storage": { "size": "200Gi", "class": "fast" }, "config": { "log.retention.ms": -1 },
        "defaults": { "replicationFactor": 3, "minInSync": 2, "partitions": 1 },
    });
    assert_eq!(specs(&output), [expected]);
    assert_eq!(output.left_out(), 2);
    assert!(
        ["log.retension.ms", "tieredStorage"]
            .iter()
            .all(|field| left_out(&output).contains(field))
    );
}

#[test]
fn no_client_gets_more_access_than_it_had() {
    let (plain, scram) = (
        listener("internal", false, None),
        listener("internal", true, Some("scram-sha-512")),
    );
    let access = |listeners: &[&Value], authorization: Value| {
        let spec = spec(&[kafka(
            json!({ "listeners": listeners, "authorization": authorization }),
        )]);
        json!([
            spec["security"],
            spec["config"]["allow.everyone.if.no.acl.found"]
        ])
    };
    let simple = json!({ "type": "simple", "superUsers": ["CN=ops", "root"] });
    assert_eq!(access(&[&plain], Value::Null), json!([null, null]));
    assert_eq!(access(&[&scram], Value::Null), json!([{}, true]));
    assert_eq!(
        access(&[&plain, &scram], Value::Null),
        json!([{ "keepPlainListeners": true }, true])
    );
    assert_eq!(
        access(&[&plain, &scram], simple),
        json!([{ "superUsers": ["ops", "root"] }, null])
    );
    let certificates = json!({ "clientCertificates": { "caSecretName": "shop-clients-ca-cert" } });
    assert_eq!(
        access(&[&listener("internal", true, Some("tls"))], Value::Null),
        json!([certificates, true])
    );
}

#[test]
fn an_external_listener_keeps_its_restrictions_or_stays_closed() {
    let with = |configuration: Value| {
        let mut external = listener("loadbalancer", true, Some("scram-sha-512"));
        external["configuration"] = configuration;
        let mut internal = listener("internal", true, Some("scram-sha-512"));
        internal["networkPolicyPeers"] = json!([{ "ipBlock": { "cidr": "10.0.0.0/8" } }]);
        spec(&[kafka(json!({ "listeners": [external, internal] }))])
    };
    let ranges = with(json!({ "loadBalancerSourceRanges": ["10.0.0.0/8"] }));
    assert_eq!(
        ranges["listeners"]["external"][0]["loadBalancerSourceRanges"],
        json!(["10.0.0.0/8"])
    );
    assert_eq!(
        ranges["networkPolicy"]["clients"][0]["ipBlock"]["cidr"],
        "10.0.0.0/8"
    );
    assert_eq!(
        with(json!({ "bootstrap": { "annotations": { "internal": "true" } } }))["listeners"],
        Value::Null
    );
}

#[test]
fn a_protection_that_would_be_lost_fails_the_conversion() {
    let conf = |text: &str| {
        rabbitmq(
            "RabbitmqCluster",
            json!({ "rabbitmq": { "additionalConfig": text } }),
        )
    };
    let acl = json!({ "resource": { "type": "topic", "name": "a" }, "operations": ["Read"], "typ": "deny" });
    for (resource, named) in [
        (
            kafka(json!({ "authorization": { "type": "keycloak" } })),
            "authorization.type",
        ),
        (
            kafka(json!({ "listeners": [listener("internal", true, Some("custom"))] })),
            "listeners[0].authentication",
        ),
        (
            kafka(json!({ "listeners": [listener("internal", true, Some("oauth"))] })),
            "checkAudience",
        ),
        (
            kafka(json!({ "config": { "log.retention.ms": "forever" } })),
            "log.retention.ms",
        ),
        (
            kafka(json!({ "config": { "create.topic.policy.class.name": "a.B" } })),
            "create.topic.policy",
        ),
        (
            strimzi(
                "KafkaUser",
                "a",
                json!({ "authorization": { "acls": [acl] } }),
            ),
            "unknown field typ",
        ),
        (
            kafka(json!({ "authorisation": { "type": "simple" } })),
            "authorisation",
        ),
        (
            kafka(json!({ "listeners": [{ "type": "loadbalancer", "tls": "true" }] })),
            "listeners[0].tls: must be true or false",
        ),
        (
            kafka(json!({ "config": ["log.retention.ms=-1"] })),
            "config: must be a mapping",
        ),
        (
            strimzi(
                "KafkaUser",
                "a",
                json!({ "authorization": { "acls": [{ "type": ["deny"] }] } }),
            ),
            "acls[0].type: must be a string",
        ),
        (
            conf("listeners.tcp.local = 127.0.0.1:5672"),
            "listeners.tcp.local",
        ),
        (conf("listeners.tcp = none"), "listeners.tcp"),
        (conf("auth_backends.1 = ldap"), "auth_backends.1"),
        (
            conf("ssl_options.fail_if_no_peer_cert = true"),
            "fail_if_no_peer_cert",
        ),
        (
            rabbitmq(
                "RabbitmqCluster",
                json!({ "rabbitmq": { "additionalPlugins": ["rabbitmq_auth_backend_ldap"] } }),
            ),
            "ldap",
        ),
    ] {
        let text = refusal(&[resource]);
        assert!(text.contains(named), "{named}: {text}");
    }
}

#[test]
fn a_kafka_user_keeps_its_password_acls_and_quotas() {
    let acls = json!([
        { "resource": { "type": "transactionalId", "name": "t", "patternType": "prefix" }, "operation": "Write", "host": "*" },
        { "resource": { "type": "cluster" }, "operations": ["Alter"], "type": "deny", "host": "10.0.0.1" },
    ]);
    let user = json!({ "authentication": { "type": "scram-sha-512" }, "authorization": { "acls": acls }, "quotas": { "producerByteRate": 1024 } });
    let mut cluster =
        kafka(json!({ "listeners": [listener("internal", true, Some("scram-sha-512"))] }));
    let unchecked = converted(&[
        strimzi("KafkaUser", "billing", user.clone()),
        cluster.clone(),
    ]);
    assert_eq!(specs(&unchecked)[1]["acls"], Value::Null);
    cluster["spec"]["kafka"]["authorization"] = json!({ "type": "simple" });
    cluster["spec"]["entityOperator"] = json!({ "userOperator": { "secretPrefix": "kafka-" } });
    let expected = json!({
        "clusterRef": { "name": "shop" }, "password": { "secretKeyRef": { "name": "kafka-billing" } }, "quotas": { "producerByteRate": 1024 },
        "acls": [
            { "resource": "TransactionalId", "name": "t", "pattern": "Prefix", "operations": ["Write"] },
            { "resource": "Cluster", "operations": ["Alter"], "effect": "Deny", "host": "10.0.0.1" },
        ],
    });
    assert_eq!(
        specs(&converted(&[
            strimzi("KafkaUser", "billing", user),
            cluster
        ]))[1],
        expected
    );
}

#[test]
fn a_topology_user_without_a_secret_gets_its_permissions_and_a_new_password() {
    let reference = json!({ "name": "shop" });
    let output = converted(&[
        rabbitmq(
            "Permission",
            json!({ "vhost": "/", "userReference": reference, "permissions": { "read": "^mail$" }, "rabbitmqClusterReference": reference }),
        ),
        rabbitmq(
            "User",
            json!({ "tags": ["monitoring"], "rabbitmqClusterReference": reference }),
        ),
    ]);
    let expected = json!({
        "clusterRef": reference, "tags": ["monitoring"], "secret": { "bindingType": "rabbitmq" },
        "permissions": [{ "vhost": "/", "configure": "", "write": "", "read": "^mail$" }],
    });
    assert_eq!((specs(&output), output.left_out()), (vec![expected], 0));
}

#[test]
fn a_kafka_and_a_rabbitmq_of_one_name_get_the_stricter_access_and_both_volumes() {
    let tls = json!({ "secretName": "tls", "disableNonTLSListeners": true });
    let conf =
        json!({ "additionalConfig": "consumer_timeout = 3600000\ndefault_queue_type = quorum" });
    let spec = spec(&[
        kafka(json!({ "listeners": [listener("internal", false, None)] })),
        rabbitmq(
            "RabbitmqCluster",
            json!({ "replicas": 5, "tls": tls, "rabbitmq": conf }),
        ),
    ]);
    assert_eq!(
        json!([spec["replicas"], spec["storage"]["size"]]),
        json!([5, "11Gi"])
    );
    assert_eq!(
        spec["security"],
        json!({ "certificate": { "secretName": "tls" } })
    );
    let config = json!({ "millrace.amqp.consumer.timeout.ms": 3_600_000, "millrace.amqp.default.queue.type": "quorum" });
    assert_eq!(spec["config"], config);
}

#[test]
fn a_user_gains_no_login_and_no_super_user_of_another_kind() {
    let user = |login: &str| {
        strimzi(
            "KafkaUser",
            "u",
            json!({ "authentication": { "type": login } }),
        )
    };
    let cluster = |super_user: &str| {
        let authorization = json!({ "type": "simple", "superUsers": [super_user] });
        kafka(
            json!({ "listeners": [listener("internal", true, Some("tls"))], "authorization": authorization }),
        )
    };
    assert!(
        refusal(&[cluster("CN=u"), user("scram-sha-512")])
            .contains("a super user with another kind of login")
    );
    assert!(
        refusal(&[cluster("u"), user("tls")]).contains("a super user with another kind of login")
    );
    assert_eq!(converted(&[cluster("CN=u"), user("tls")]).resources, 2);
    let output = converted(&[cluster("other"), user("scram-sha-512")]);
    assert_eq!((output.resources, output.left_out()), (1, 1));
}

#[test]
fn two_kafkas_of_one_name_need_the_same_settings() {
    let short = kafka(json!({ "config": { "log.retention.hours": 1 } }));
    assert!(refusal(&[kafka(json!({})), short.clone()]).contains("convert them into two clusters"));
    assert_eq!(converted(&[short.clone(), short]).resources, 1);
}

#[test]
fn a_queue_gets_the_default_type_of_its_cluster_and_a_pod_its_tolerations() {
    let tolerations = json!([{ "key": "a", "operator": "Exists" }]);
    let settings = json!({ "additionalConfig": "default_queue_type = quorum" });
    let all = specs(&converted(&[
        rabbitmq(
            "Queue",
            json!({ "name": "q", "durable": true, "rabbitmqClusterReference": { "name": "shop" } }),
        ),
        rabbitmq(
            "RabbitmqCluster",
            json!({ "rabbitmq": settings, "tolerations": tolerations }),
        ),
    ]));
    assert_eq!(
        (&all[0]["tolerations"], &all[1]["type"]),
        (&tolerations, &json!("Quorum"))
    );
    let template = json!({ "pod": { "tolerations": tolerations } });
    assert_eq!(
        spec(&[kafka(json!({ "template": template }))])["tolerations"],
        tolerations
    );
}

fn with_conf(text: &str) -> Value {
    rabbitmq(
        "RabbitmqCluster",
        json!({ "rabbitmq": { "additionalConfig": text } }),
    )
}

#[test]
fn a_rabbitmq_asks_every_client_for_a_login_and_keeps_its_plain_amqp() {
    let of = |stated: Value| {
        let spec = spec(&[rabbitmq("RabbitmqCluster", stated)]);
        assert!(spec["security"].is_object() && spec["security"]["keepPlainListeners"].is_null());
        spec["listeners"]["external"][0].clone()
    };
    let plain = |kind: &str| json!({ "name": "amqp", "type": kind, "access": "InsecurePlaintext", "amqp": { "port": 5672 } });
    assert_eq!(of(json!({})), plain("ClusterIP"));
    assert_eq!(
        of(json!({ "service": { "type": "LoadBalancer" } })),
        plain("LoadBalancer")
    );
    let private = json!({ "type": "LoadBalancer", "annotations": { "internal": "true" } });
    assert_eq!(of(json!({ "service": private })), plain("ClusterIP"));
    let tls = json!({ "secretName": "tls", "disableNonTLSListeners": true });
    assert_eq!(of(json!({ "tls": tls })), Value::Null);

    let stream = json!({ "name": "s", "type": "stream", "durable": true, "rabbitmqClusterReference": { "name": "shop" } });
    let output = converted(&[
        with_conf(""),
        rabbitmq("Queue", stream),
        kafka(json!({ "listeners": [listener("internal", false, None)] })),
    ]);
    for named in ["give them ACLs", "Kafka's clients need TLS and a User"] {
        assert!(left_out(&output).contains(named), "{named}");
    }
}

#[test]
fn the_default_user_keeps_its_secret_unless_definitions_replace_it() {
    let secret = json!({ "apiVersion": "v1", "kind": "Secret", "metadata": { "name": "shop-default-user" }, "stringData": { "username": "default_user_1" } });
    let user = &specs(&converted(&[with_conf(""), secret.clone()]))[1];
    assert_eq!(
        json!([user["name"], user["password"], user["tags"]]),
        json!(["default_user_1", { "secretKeyRef": { "name": "shop-default-user" } }, ["administrator"]])
    );
    assert!(left_out(&converted(&[with_conf("")])).contains("add the Secret shop-default-user"));
    assert_eq!(
        converted(&[with_conf("load_definitions = /d.json"), secret]).resources,
        1
    );
}

#[test]
fn an_open_external_listener_stays_open_only_without_acls() {
    let listeners = [
        listener("nodeport", false, None),
        listener("internal", true, None),
    ];
    for (authorization, access) in [
        (Value::Null, "InsecurePlaintext"),
        (json!({ "type": "simple" }), "Sasl"),
    ] {
        let spec = spec(&[kafka(
            json!({ "listeners": listeners, "authorization": authorization }),
        )]);
        assert_eq!(spec["listeners"]["external"][0]["access"], access);
    }
}

#[test]
fn a_provider_of_tokens_is_carried_over_or_refused_by_name() {
    let keys = "auth_backends.1 = oauth2\nauth_oauth2.resource_server_id = mq\nauth_oauth2.jwks_uri = https://id/keys\n";
    let conf = |more: &str| with_conf(&format!("{keys}auth_oauth2.issuer = https://id\n{more}"));
    let output = converted(&[conf(
        "auth_oauth2.preferred_username_claims.1 = azp\nauth_oauth2.https.cacertfile = /ca.pem\nmanagement.oauth_enabled = true\n\
         management.oauth_client_id = ui\nmanagement.oauth_client_secret = s3cret\ndefault_user = shop",
    )]);
    let mut expected = json!({ "jwksUrl": "https://id/keys", "issuer": "https://id", "audience": "mq", "usernameClaim": "azp", "caSecretName": "shop-oauth" });
    let mut oauth = listener("internal", true, Some("oauth"));
    oauth["authentication"] = json!({
        "type": "oauth", "jwksEndpointUri": "https://id/keys", "validIssuerUri": "https://id", "clientId": "mq", "checkAudience": true,
        "userNameClaim": "azp", "tlsTrustedCertificates": [{ "secretName": "shop-oauth", "certificate": "ca.crt" }],
    });
    assert_eq!(
        spec(&[kafka(json!({ "listeners": [oauth] }))])["security"]["oauth"],
        expected
    );
    expected["scopePrefix"] = "mq.".into();
    expected["console"] = json!({ "clientId": "ui", "clientSecretName": "shop-oauth" });
    assert_eq!(
        (&specs(&output)[0]["security"]["oauth"], output.resources),
        (&expected, 1)
    );
    assert!(!format!("{output:?}").contains("s3cret"));

    let user = rabbitmq(
        "User",
        json!({ "tags": ["management"], "rabbitmqClusterReference": { "name": "shop" } }),
    );
    for (resources, named) in [
        (vec![with_conf(keys)], "auth_oauth2.issuer"),
        (
            vec![conf("auth_oauth2.verify_aud = false")],
            "auth_oauth2.verify_aud",
        ),
        (
            vec![conf("auth_oauth2.scope_aliases.admin = a")],
            "auth_oauth2.scope_aliases.admin",
        ),
        (vec![conf(""), user.clone()], "add the backend internal"),
    ] {
        assert!(refusal(&resources).contains(named), "{named}");
    }
    assert_eq!(
        converted(&[conf("auth_backends.2 = internal"), user]).resources,
        2
    );
}

#[test]
fn pods_keep_their_variables_volumes_sidecars_and_spread() {
    let spread =
        json!({ "maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "DoNotSchedule" });
    let mut selecting = spread.clone();
    selecting["labelSelector"] = json!({ "matchLabels": { "app": "old" } });
    let (volume, mount) = (
        json!({ "name": "extra", "emptyDir": {} }),
        json!({ "name": "extra", "mountPath": "/mnt/extra" }),
    );
    let variable = json!({ "name": "TZ", "value": "UTC" });
    let mut pod = json!({ "topologySpreadConstraints": [selecting], "volumes": [volume, { "name": "host", "hostPath": { "path": "/a" } }] });
    let mut broker = json!({ "env": [variable, { "name": "KAFKA_HEAP_OPTS", "value": "-Xmx1G" }], "volumeMounts": [mount] });
    let mut expected = json!({ "env": [variable], "topologySpreadConstraints": [spread], "volumes": [volume], "volumeMounts": [mount] });
    let output = converted(&[kafka(
        json!({ "template": { "pod": pod, "kafkaContainer": broker } }),
    )]);
    assert_eq!(specs(&output)[0]["template"]["pod"], expected);
    for named in ["template.pod.volumes[1]", "KAFKA_HEAP_OPTS"] {
        assert!(left_out(&output).contains(named), "{named}");
    }

    let overridden = |pod: &Value| {
        let set = json!({ "spec": { "template": { "spec": pod } } });
        [rabbitmq(
            "RabbitmqCluster",
            json!({ "override": { "statefulSet": set } }),
        )]
    };
    let sidecar = json!({ "name": "shipper", "image": "shipper:1", "volumeMounts": [mount] });
    broker["name"] = "rabbitmq".into();
    pod["containers"] = json!([broker, sidecar]);
    expected["sidecars"] = json!([sidecar]);
    assert_eq!(spec(&overridden(&pod))["template"]["pod"], expected);
    for (list, entry) in [
        (
            "env",
            json!({ "name": "RABBITMQ_DEFAULT_PASS", "value": "s3cret" }),
        ),
        (
            "volumeMounts",
            json!({ "name": "extra", "mountPath": "/etc/rabbitmq/conf.d/90.conf" }),
        ),
        (
            "volumeMounts",
            json!({ "name": "extra", "mountPath": "/etc/rabbitmq/" }),
        ),
        (
            "env",
            json!({ "name": "RABBITMQ_CONFIG_FILES", "value": "/a" }),
        ),
        (
            "env",
            json!({ "name": "RABBITMQ_NODE_IP_ADDRESS", "value": "::1" }),
        ),
        (
            "env",
            json!({ "name": "RABBITMQ_LOAD_DEFINITIONS", "value": "yes" }),
        ),
    ] {
        let text = refusal(&overridden(
            &json!({ "containers": [{ "name": "rabbitmq", list: [entry] }] }),
        ));
        assert!(
            text.contains(&format!("containers[0].{list}[0]")) && !text.contains("s3cret"),
            "{text}"
        );
    }
}

#[test]
fn a_merge_gives_no_user_more_access() {
    let scram = listener("internal", true, Some("scram-sha-512"));
    let unchecked = kafka(json!({ "listeners": [scram] }));
    let checked = kafka(json!({ "listeners": [scram], "authorization": { "type": "simple" } }));
    assert!(refusal(&[unchecked, with_conf("")]).contains("give the Kafka logins and ACLs"));
    assert_eq!(converted(&[checked.clone(), with_conf("")]).resources, 1);
    let tls = json!({ "secretName": "tls", "disableNonTLSListeners": true });
    let third = rabbitmq("RabbitmqCluster", json!({ "tls": tls }));
    assert!(refusal(&[checked, with_conf(""), third]).contains("convert them into two clusters"));
}

#[test]
fn the_keys_of_a_default_user_that_is_not_created_are_named() {
    let keys = "default_user = shop\ndefault_pass = s3cret\ndefault_vhost = orders\n";
    let tokens = "auth_backends.1 = oauth2\nauth_oauth2.resource_server_id = mq\n\
                  auth_oauth2.jwks_uri = https://id/keys\nauth_oauth2.issuer = https://id";
    let defined = converted(&[with_conf(&format!("{keys}load_definitions = /d.json"))]);
    let (by_tokens, definitions) = with_definitions(&[with_conf(&format!("{keys}{tokens}"))]);
    let named = |output: &Output| {
        let text = format!("{output:?}");
        assert!(!text.contains("s3cret"));
        ["default_user:", "default_pass:", "default_vhost:"].map(|key| text.contains(key))
    };
    assert_eq!(named(&defined), [true, true, true]);
    assert_eq!(named(&by_tokens), [true, true, false]);
    assert_eq!(definitions["vhosts"], json!([{ "name": "orders" }]));
}

#[test]
fn a_rabbitmq_that_keeps_its_name_is_warned_of_the_shared_service() {
    for (cluster, is_warned) in [(None, true), (Some("shop"), true), (Some("next"), false)] {
        let options = Options {
            cluster: cluster.map(str::to_owned),
            ..Options::default()
        };
        let made = try_convert(&[rabbitmq("RabbitmqCluster", json!({}))], &options).unwrap();
        let mut remarks = made.output.remarks.iter();
        let has_note = remarks.any(|remark| remark.text.contains("a Service named shop"));
        assert_eq!(has_note, is_warned, "{cluster:?}");
    }
}

fn with_plugins(plugins: &[&str], config: &str, tls: Value) -> Value {
    let settings = json!({ "additionalPlugins": plugins, "additionalConfig": config });
    rabbitmq(
        "RabbitmqCluster",
        json!({ "rabbitmq": settings, "tls": tls }),
    )
}

#[test]
fn plugins_become_listeners_that_are_plain_only_where_they_were() {
    let plugins = ["rabbitmq_web_mqtt", "rabbitmq_stomp"];
    let config = "mqtt.listeners.tcp = none\nmqtt.listeners.ssl.default = 8883\nmqtt.prefetch = 20";
    let found = spec(&[with_plugins(&plugins, config, Value::Null)]);
    let (web_mqtt, stomp) = (json!({ "port": 15675 }), json!({ "port": 61613 }));
    let plain = json!({
        "name": "amqp", "type": "ClusterIP", "access": "InsecurePlaintext",
        "amqp": { "port": 5672 }, "webMqtt": web_mqtt, "stomp": stomp,
    });
    let expected = json!({
        "management": { "port": 15672 }, "mqtt": { "port": 1883 }, "webMqtt": web_mqtt, "stomp": stomp,
        "external": [plain],
    });
    assert_eq!(found["listeners"], expected);
    assert_eq!(found["config"], json!({ "millrace.mqtt.prefetch": 20 }));

    let tls = json!({ "secretName": "tls", "disableNonTLSListeners": true });
    let found = spec(&[with_plugins(&plugins, "", tls)]);
    assert_eq!(found["listeners"]["stomp"], stomp);
    assert_eq!(found["listeners"]["external"], Value::Null);
}

#[test]
fn a_plugins_protection_without_a_counterpart_stops_the_conversion() {
    for config in [
        "mqtt.listeners.tcp.default = 127.0.0.1:1883",
        "mqtt.proxy_protocol = true",
        "web_mqtt.ssl.ip = 10.0.0.1",
        "web_mqtt.ssl.versions.1 = tlsv1.3",
        "web_mqtt.tcp.listener = 10.0.0.1:15675",
    ] {
        let text = refusal(&[with_plugins(&["rabbitmq_web_mqtt"], config, Value::Null)]);
        assert!(text.contains(config.split(' ').next().unwrap()), "{text}");
    }
}

#[test]
fn the_file_of_enabled_plugins_holds_with_and_without_a_configuration() {
    let file = |name: &str, text: &str| -> Value {
        serde_json::from_str(&rabbitmq_cluster::wrapped(Path::new(name), text).unwrap()).unwrap()
    };
    let list = file("etc/enabled_plugins", "[rabbitmq_mqtt].");
    let conf = file("etc/rabbitmq.conf", "mqtt.vhost = iot");
    assert_eq!(
        spec(std::slice::from_ref(&list))["listeners"]["mqtt"]["port"],
        1883
    );
    let both = spec(&[conf.clone(), list]);
    assert_eq!(both["config"]["millrace.mqtt.vhost"], "iot");
    assert_eq!(both["listeners"]["mqtt"]["port"], 1883);
    let advice = "mqtt.vhost: its plugin is not enabled; supply an enabled_plugins";
    assert!(left_out(&converted(&[conf])).contains(advice));
    assert!(refusal(&[file("enabled_plugins", "[rabbitmq_mqtt")]).contains("one list of names"));
}

#[test]
fn a_remark_about_a_key_of_a_configuration_names_its_line() {
    let conf = |text: &str| -> [Value; 1] {
        let wrapped = rabbitmq_cluster::wrapped(Path::new("rabbitmq.conf"), text).unwrap();
        [serde_json::from_str(&wrapped).unwrap()]
    };
    let text = "default_user = ann\n\n# z = 0\nz = 1\r\na = 1\ndefault_pass = p\na = 2\n";
    let remarks = converted(&conf(text)).remarks;
    let line_of = |part: &str| {
        let remark = remarks.iter().find(|remark| remark.text.contains(part));
        remark.unwrap().place.as_ref().unwrap().line
    };
    let parts = [": z: ", ": default_pass: ", ": a: ", "no size of a volume"];
    assert_eq!(parts.map(line_of), [4, 6, 7, 0]);
    for line in [
        "heartbeat = often",
        "auth_mechanisms.1 = EXTERNAL",
        "heartbeat",
    ] {
        let refused = refusal(&conf(&format!("\n\n{line}")));
        assert!(refused.starts_with("in:3: "), "{refused}");
    }
    let respelled = crate::rabbitmq_conf::key_lines("\nmanagement.listener.port = 8080");
    assert_eq!(respelled["management.tcp.port"], 2);
}
