use super::*;

fn layout(brokers: u16) -> Layout {
    Layout {
        cluster_id: "c".to_owned(),
        brokers,
        voters: voters(brokers),
        data: PathBuf::from("/data"),
        ports: Ports::moved(100, brokers).unwrap(),
        plugins: Vec::new(),
        reach: Reach::default(),
        queue_memory_bytes: 3000,
        security: None,
    }
}

#[test]
fn third_of_three_brokers_gets_its_own_ports_zone_and_the_whole_quorum() {
    let text = layout(3).properties(2, None);
    for line in [
        "node.id=2",
        "broker.rack=zone-c",
        "listeners=KAFKA://localhost:9194,AMQP://localhost:5774,ADMIN://localhost:9746,PEER://127.0.0.1:7746,MANAGEMENT://localhost:15774,REGISTRY://localhost:8183",
        "log.dirs=/data/broker-2",
        "controller.quorum.voters=0@127.0.0.1:7744,1@127.0.0.1:7745,2@127.0.0.1:7746",
        "default.replication.factor=3",
        "min.insync.replicas=2",
    ] {
        assert!(text.lines().any(|l| l == line), "{line} in\n{text}");
    }
}

#[test]
fn brokers_of_one_machine_share_its_memory_unless_the_manifest_says_otherwise() {
    let share = |brokers, spec: Option<&BrokerClusterSpec>| {
        let text = layout(brokers).properties(0, spec);
        let mut lines = text.lines().rev();
        let value = lines.find_map(|l| l.strip_prefix("millrace.queue.memory.bytes="));
        value.map(str::to_owned)
    };
    assert_eq!(share(1, None).as_deref(), Some("3000"));
    assert_eq!(share(3, None).as_deref(), Some("1000"));
    let spec = serde_json::json!({
        "storage": { "size": "1Gi" }, "config": { "millrace.queue.memory.bytes": 7 },
    });
    let spec: BrokerClusterSpec = serde_json::from_value(spec).unwrap();
    // The last of two equal keys wins.
    assert_eq!(share(3, Some(&spec)).as_deref(), Some("7"));
}

#[test]
fn single_broker_replicates_to_itself_alone() {
    let text = layout(1).properties(0, None);
    for line in [
        "default.replication.factor=1",
        "offsets.topic.replication.factor=1",
        "min.insync.replicas=1",
    ] {
        assert!(text.lines().any(|l| l == line), "{line} in\n{text}");
    }
}

#[test]
fn ports_past_the_last_one_are_refused() {
    assert!(Ports::moved(65535 - api::port::MANAGEMENT, 1).is_some());
    assert_eq!(Ports::moved(65535 - api::port::MANAGEMENT, 2), None);
    assert_eq!(Ports::moved(u16::MAX, 1), None);
}

#[test]
fn a_bound_address_opens_the_clients_listeners_and_guest_unless_the_manifest_decides() {
    let mut layout = layout(1);
    layout.reach = Reach {
        bound: "0.0.0.0".parse().ok(),
        advertised: Some("lab".to_owned()),
    };
    let text = layout.properties(0, None);
    for line in [
        "listeners=KAFKA://0.0.0.0:9192,AMQP://0.0.0.0:5772,ADMIN://localhost:9744,PEER://127.0.0.1:7744,MANAGEMENT://0.0.0.0:15772,REGISTRY://0.0.0.0:8181",
        "advertised.listeners=KAFKA://lab:9192,AMQP://lab:5772,ADMIN://localhost:9744,PEER://127.0.0.1:7744,MANAGEMENT://lab:15772,REGISTRY://lab:8181",
        "millrace.amqp.users.file=/data/guest.users",
    ] {
        assert!(text.lines().any(|l| l == line), "{line} in\n{text}");
    }
    let spec = serde_json::json!({
        "storage": { "size": "1Gi" }, "config": { "millrace.amqp.guest.loopback": false },
    });
    assert!(!layout.admits_remote_guest(Some(&serde_json::from_value(spec).unwrap())));
    layout.security = Some(Settings::new(None));
    assert!(!layout.admits_remote_guest(None));
}

#[test]
fn a_proxy_gets_the_local_counterparts_of_the_listeners_on_kubernetes() {
    for (plain, given, expected) in [
        (Plain::Closed, "kafka_tls, AMQPS", "KAFKA,AMQP"),
        (Plain::Kept, "KAFKA,AMQPS", "KAFKA_PLAIN,AMQP"),
        (Plain::Closed, "EXTERNAL_OFFICE,KAFKA_TLS", "KAFKA"),
        (Plain::Closed, "EXTERNAL_OFFICE", ""),
    ] {
        let mut secured = layout(1);
        secured.security = Some(Settings {
            plain,
            ..Settings::new(None)
        });
        let spec = serde_json::json!({
            "storage": { "size": "1Gi" }, "config": { "millrace.proxy.listeners": given },
        });
        let text = secured.properties(0, Some(&serde_json::from_value(spec).unwrap()));
        let mut lines = text.lines().rev();
        let last = lines.find_map(|line| line.strip_prefix("millrace.proxy.listeners="));
        assert_eq!(last, Some(expected), "{given}");
    }
}
