//! Users and their permissions, set over HTTP and met over AMQP.

use amqp_wire::method::{Method as AmqpMethod, basic, channel, connection, exchange, queue};
use amqp_wire::{Properties, Table, Value as Field};
use broker_amqp::testing::client::Client;
use reqwest::Method;
use serde_json::{Value, json};

use super::Fixture;

const LOGIN: &str = "pu:p";

/// A user who may configure `c…`, write `w…` and read `r…`, and queues and exchanges to try it on.
async fn restricted() -> Fixture {
    let fixture = Fixture::new().await;
    let user = json!({ "password": "p", "tags": "management" });
    fixture.check("PUT /users/pu", user, "201").await;
    let permission = json!({ "configure": "^c", "write": "^w|^cw|amq.default", "read": "^r|^cr" });
    fixture
        .check("PUT /permissions/%2F/pu", permission, "201")
        .await;
    for name in ["rq", "wq"] {
        fixture
            .check(&format!("PUT /queues/%2F/{name}"), json!({}), "201")
            .await;
    }
    for name in ["rt", "wt"] {
        let topic = json!({ "type": "topic" });
        fixture
            .check(&format!("PUT /exchanges/%2F/{name}"), topic, "201")
            .await;
        let topics = json!({ "exchange": name, "write": "^{username}\\.", "read": "^ok" });
        fixture
            .check("PUT /topic-permissions/%2F/pu", topics, "201")
            .await;
    }
    fixture
}

/// What a channel of that user hears: `ok`, or why it was closed.
async fn told(client: &mut Client) -> String {
    match client.hear().await {
        AmqpMethod::Channel(channel::Method::Close(close)) => close.reply_text.to_string(),
        AmqpMethod::Connection(connection::Method::Close(close)) => close.reply_text.to_string(),
        _ => "ok".to_owned(),
    }
}

fn declare(name: &str, letters: Option<&'static str>) -> AmqpMethod {
    let letters = letters.map(|to| ("x-dead-letter-exchange".into(), Field::from(to)));
    queue::Declare {
        queue: name.into(),
        arguments: Table(letters.into_iter().collect()),
        ..queue::Declare::default()
    }
    .into()
}

fn bind(name: &str, exchange: &str, routing_key: &str) -> AmqpMethod {
    queue::Bind {
        queue: name.into(),
        exchange: exchange.into(),
        routing_key: routing_key.into(),
        ..queue::Bind::default()
    }
    .into()
}

#[tokio::test]
async fn methods_beyond_a_users_permissions_are_refused_in_rabbitmqs_words() {
    let fixture = restricted().await;
    let get = |name: &str| basic::Get {
        queue: name.into(),
        ..basic::Get::default()
    };
    let purge = |name: &str| queue::Purge {
        queue: name.into(),
        ..queue::Purge::default()
    };
    let delete = |name: &str| queue::Delete {
        queue: name.into(),
        ..queue::Delete::default()
    };
    let consume = basic::Consume {
        queue: "wq".into(),
        ..basic::Consume::default()
    };
    let new = exchange::Declare {
        exchange: "x".into(),
        kind: "direct".into(),
        ..exchange::Declare::default()
    };
    let see_queue = |name: &str| queue::Declare {
        queue: name.into(),
        passive: true,
        ..queue::Declare::default()
    };
    let see_exchange = |name: &str| exchange::Declare {
        exchange: name.into(),
        passive: true,
        ..exchange::Declare::default()
    };
    let cases: Vec<(AmqpMethod, &str)> = vec![
        (declare("cq", None), "ok"),
        (see_queue("cq").into(), "ok"),
        (see_queue("rq").into(), "ok"),
        (see_queue("wq").into(), "ok"),
        (see_queue("x").into(), "configure access to queue 'x'"),
        (see_exchange("rt").into(), "ok"),
        (see_exchange("wt").into(), "ok"),
        (
            see_exchange("amq.topic").into(),
            "configure access to exchange 'amq.topic'",
        ),
        (declare("x", None), "configure access to queue 'x'"),
        (declare("c1", Some("zz")), "read access to queue 'c1'"),
        (declare("cr1", Some("zz")), "write access to exchange 'zz'"),
        (new.into(), "configure access to exchange 'x'"),
        (bind("rq", "rt", "ok"), "write access to queue 'rq'"),
        (bind("wq", "wt", "ok"), "read access to exchange 'wt'"),
        (
            bind("wq", "rt", "k"),
            "read access to topic 'k' in exchange 'rt'",
        ),
        (bind("wq", "rt", "ok"), "ok"),
        (get("rq").into(), "ok"),
        (get("wq").into(), "read access to queue 'wq'"),
        (consume.into(), "read access to queue 'wq'"),
        (purge("wq").into(), "read access to queue 'wq'"),
        (delete("wq").into(), "configure access to queue 'wq'"),
        (
            delete("absent").into(),
            "configure access to queue 'absent'",
        ),
    ];
    for (method, expected) in cases {
        let mut client = Client::connect_as(fixture.amqp.address, LOGIN, "/").await;
        client.hear().await;
        client.open(1).await;
        client.say(1, method.clone()).await;
        let expected = match expected {
            "ok" => "ok".to_owned(),
            what => format!("ACCESS_REFUSED - {what} in vhost '/' refused for user 'pu'"),
        };
        assert_eq!(told(&mut client).await, expected, "{method:?}");
    }
}

#[tokio::test]
async fn a_queue_gives_no_way_to_a_topic_that_its_user_may_not_use() {
    let fixture = restricted().await;
    for (kind, argument, topic, expected) in [
        ("stream", "x-topic", "w", "read access to topic 'w'"),
        ("stream", "x-topic", "r", "write access to topic 'r'"),
        ("quorum", "x-source-topic", "w", "read access to topic 'w'"),
    ] {
        let mut client = Client::connect_as(fixture.amqp.address, LOGIN, "/").await;
        client.hear().await;
        client.open(1).await;
        let declare = queue::Declare {
            queue: "c".into(),
            durable: true,
            arguments: Table(vec![
                ("x-queue-type".into(), Field::from(kind)),
                (argument.into(), Field::from(topic)),
            ]),
            ..queue::Declare::default()
        };
        client.say(1, declare).await;
        let expected = format!("ACCESS_REFUSED - {expected} in vhost '/' refused for user 'pu'");
        assert_eq!(told(&mut client).await, expected, "{kind} {topic}");
    }
}

#[tokio::test]
async fn a_publish_needs_the_exchange_and_its_topic() {
    let fixture = restricted().await;
    for (exchange, routing_key, expected) in [
        ("rt", "pu.a", "write access to exchange 'rt'"),
        ("wt", "a", "write access to topic 'a' in exchange 'wt'"),
    ] {
        let mut client = Client::connect_as(fixture.amqp.address, LOGIN, "/").await;
        client.hear().await;
        client.open(1).await;
        let publish = |exchange: &str, routing_key: &str| basic::Publish {
            exchange: exchange.into(),
            routing_key: routing_key.into(),
            ..basic::Publish::default()
        };
        client
            .publish(publish("wt", "pu.a"), &Properties::default(), b"")
            .await;
        client
            .publish(publish(exchange, routing_key), &Properties::default(), b"")
            .await;
        let expected = format!("ACCESS_REFUSED - {expected} in vhost '/' refused for user 'pu'");
        assert_eq!(told(&mut client).await, expected);
    }
}

#[tokio::test]
async fn virtual_hosts_and_limits_keep_connections_out_and_a_deleted_user_is_closed() {
    let fixture = restricted().await;
    let open = |login: &'static str, vhost: &'static str| {
        let address = fixture.amqp.address;
        async move {
            let mut client = Client::connect_as(address, login, vhost).await;
            let told = told(&mut client).await;
            (client, told)
        }
    };
    fixture
        .check(
            "PUT /vhosts/pv",
            json!({ "description": "d", "tags": "a,b" }),
            "201",
        )
        .await;
    assert_eq!(fixture.get("/vhosts/pv").await["tags"], json!(["a", "b"]));
    let refused = "NOT_ALLOWED - access to vhost 'pv' refused for user 'pu'";
    assert_eq!(open(LOGIN, "pv").await.1, refused);
    assert_eq!(
        open(LOGIN, "nope").await.1,
        "NOT_ALLOWED - vhost nope not found"
    );
    let (mut guest, entered) = open("guest:guest", "pv").await;
    assert_eq!(entered, "ok");
    fixture
        .check(
            "PUT /vhost-limits/pv/max-connections",
            json!({ "value": 1 }),
            "204",
        )
        .await;
    let full = "NOT_ALLOWED - access to vhost 'pv' refused for user 'guest': connection limit (1) is reached";
    assert_eq!(open("guest:guest", "pv").await.1, full);
    fixture
        .check(
            "PUT /user-limits/pu/max-connections",
            json!({ "value": 1 }),
            "204",
        )
        .await;
    let (mut user, _) = open(LOGIN, "/").await;
    let full =
        "NOT_ALLOWED - connection refused for user 'pu': user connection limit (1) is reached";
    assert_eq!(open(LOGIN, "/").await.1, full);

    fixture.check("DELETE /vhosts/pv", Value::Null, "204").await;
    let gone = "CONNECTION_FORCED - vhost 'pv' is deleted";
    assert_eq!(told(&mut guest).await, gone);
    fixture.check("DELETE /users/pu", Value::Null, "204").await;
    assert_eq!(
        told(&mut user).await,
        "CONNECTION_FORCED - user 'pu' is deleted"
    );
    let left = fixture.get("/permissions").await;
    assert_eq!(left.as_array().map(Vec::len), Some(1), "{left}");
}

#[tokio::test]
async fn what_operators_bound_only_administrators_lift() {
    let fixture = restricted().await;
    let maker = json!({ "password": "p", "tags": "policymaker" });
    fixture.check("PUT /users/pu", maker, "204").await;
    let bound = json!({ "pattern": "", "definition": { "max-length": 1 } });
    for (path, expected) in [("/policies/%2F/p", 201), ("/operator-policies/%2F/p", 401)] {
        let put = fixture
            .ask_as(LOGIN, Method::PUT, path, bound.clone())
            .await;
        assert_eq!(put.0, expected, "{path}: {}", put.1);
        fixture.ask(Method::PUT, path, bound.clone()).await;
        let expected = if expected == 201 { 204 } else { 401 };
        let lifted = fixture
            .ask_as(LOGIN, Method::DELETE, path, Value::Null)
            .await;
        assert_eq!(lifted.0, expected, "{path}: {}", lifted.1);
    }
    // Definitions have an operator's policy among the parameters.
    let parameter = "/parameters/operator_policy/%2F/p";
    let put = fixture.ask_as(LOGIN, Method::PUT, parameter, json!({ "value": bound }));
    let refused = "policies may not be set using this method";
    assert_eq!(put.await.1["reason"], refused);
}

#[tokio::test]
async fn the_api_shows_a_user_no_more_than_its_tags_and_permissions_do() {
    let fixture = restricted().await;
    let ask = |method: &'static str, path: &'static str| {
        let method: Method = method.parse().unwrap();
        let asked = fixture.ask_as(LOGIN, method, path, Value::Null);
        async move {
            let (status, body) = asked.await;
            format!("{status} {}", body["reason"].as_str().unwrap_or_default())
        }
    };
    assert_eq!(ask("GET", "/queues/%2F").await, "200 ");
    assert_eq!(ask("GET", "/nodes").await, "401 Not monitor user");
    assert_eq!(
        ask("GET", "/definitions").await,
        "401 Not administrator user"
    );
    assert_eq!(ask("PUT", "/vhosts/z").await, "401 Not administrator user");
    let refused =
        "401 ACCESS_REFUSED - configure access to queue 'nn' in vhost '/' refused for user 'pu'";
    assert_eq!(ask("PUT", "/queues/%2F/nn").await, refused);
    fixture.check("PUT /vhosts/pv", Value::Null, "201").await;
    assert_eq!(
        ask("GET", "/queues/pv").await,
        "401 User not authorised to access virtual host"
    );
    fixture
        .check(
            "PUT /users/pu",
            json!({ "password": "p", "tags": "" }),
            "204",
        )
        .await;
    assert_eq!(ask("GET", "/whoami").await, "401 Not management user");
    let missing = "400 tags_not_present";
    fixture
        .check("PUT /users/x", json!({ "password": "p" }), missing)
        .await;
}

#[tokio::test]
async fn administrators_see_every_virtual_host_and_monitors_know_of_each() {
    let fixture = restricted().await;
    fixture.check("PUT /vhosts/pv", json!({}), "201").await;
    fixture.check("PUT /queues/pv/q", json!({}), "201").await;
    for (tag, vhosts, queues, inside) in [
        ("management", 1, 2, 401),
        ("monitoring", 2, 3, 401),
        ("administrator", 2, 3, 200),
    ] {
        let user = json!({ "password": "p", "tags": tag });
        fixture.check("PUT /users/pu", user, "204").await;
        let get = |path| fixture.ask_as(LOGIN, Method::GET, path, Value::Null);
        let listed = get("/vhosts").await.1;
        assert_eq!(listed.as_array().map(Vec::len), Some(vhosts), "{tag}");
        let overview = get("/overview").await.1;
        assert_eq!(overview["object_totals"]["queues"], queues, "{tag}");
        assert_eq!(get("/queues/pv").await.0, inside, "{tag}");
    }
    // What it may do there is another matter.
    let put = fixture.ask_as(LOGIN, Method::PUT, "/queues/pv/n", json!({}));
    let (status, answer) = put.await;
    let refused =
        "ACCESS_REFUSED - configure access to queue 'n' in vhost 'pv' refused for user 'pu'";
    assert_eq!((status, &answer["reason"]), (401, &json!(refused)));
}

#[tokio::test]
async fn a_message_for_a_virtual_host_is_not_read_from_who_may_not_enter() {
    let fixture = restricted().await;
    fixture.check("PUT /vhosts/pv", json!({}), "201").await;
    for (vhost, expected) in [
        ("%2F", "not_json"),
        ("pv", "User not authorised to access virtual host"),
    ] {
        let publish = format!("/exchanges/{vhost}/amq.default/publish");
        let refused = fixture.ask_as(LOGIN, Method::POST, &publish, json!([]));
        assert_eq!(refused.await.1["reason"], expected);
    }
}

/// `guest` and the users of a file are in no metadata until somebody changes them.
#[tokio::test]
async fn an_export_that_is_taken_back_leaves_users_to_their_file() {
    let fixture = Fixture::new().await;
    let export = fixture.get("/definitions").await;
    assert_eq!(export["users"][0]["name"], "guest");
    fixture.check("POST /definitions", export, "204").await;
    let image = fixture.amqp.front.metadata.image();
    assert!(image.users.is_empty(), "{:?}", image.users);
}

#[tokio::test]
async fn a_change_of_guest_takes_none_of_its_rights_and_its_deletion_all() {
    let fixture = Fixture::new().await;
    fixture.check("PUT /vhosts/pv", json!({}), "201").await;
    let less = json!({ "configure": "^a", "write": "", "read": "" });
    fixture
        .check("PUT /permissions/pv/guest", less, "201")
        .await;

    let new = json!({ "password": "new", "tags": "administrator" });
    fixture.check("PUT /users/guest", new, "204").await;
    let ask = |login, method, path, body| fixture.ask_as(login, method, path, body);
    let path = "/users/guest/permissions?columns=vhost,configure";
    let kept = ask("guest:new", Method::GET, path, Value::Null).await.1;
    let expected = json!([
        { "vhost": "/", "configure": ".*" },
        { "vhost": "pv", "configure": "^a" },
    ]);
    assert_eq!(kept, expected);
    let mut client = Client::connect_as(fixture.amqp.address, "guest:new", "/").await;
    assert_eq!(told(&mut client).await, "ok");
    client.open(1).await;
    client.say(1, declare("q", None)).await;
    assert_eq!(told(&mut client).await, "ok");

    let root = json!({ "password": "r", "tags": "administrator" });
    ask("guest:new", Method::PUT, "/users/root", root.clone()).await;
    let path = "/users/guest";
    for expected in [204, 404] {
        let deleted = ask("root:r", Method::DELETE, path, Value::Null).await;
        assert_eq!(deleted.0, expected, "{}", deleted.1);
    }
    let gone = "CONNECTION_FORCED - user 'guest' is deleted";
    assert_eq!(told(&mut client).await, gone);
    for login in ["guest:guest", "guest:new"] {
        let refused = ask(login, Method::GET, "/whoami", Value::Null).await;
        assert_eq!(refused.0, 401, "{login}");
    }
    assert_eq!(ask("root:r", Method::GET, path, Value::Null).await.0, 404);
    assert_eq!(ask("root:r", Method::PUT, path, root).await.0, 201);
    let granted = ask("root:r", Method::GET, "/permissions", Value::Null).await;
    assert_eq!(granted.1, json!([]));
}
