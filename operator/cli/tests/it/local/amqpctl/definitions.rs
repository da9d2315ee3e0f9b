//! Files of definitions as users bring them.

use std::fs::{self, File};
use std::io::{BufWriter, Write as _};
use std::process::Command;
use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};

use super::{Broker, answer, one_sentence, refused, succeeded};

fn input(name: &str) -> String {
    format!("{}/testdata/definitions/{name}", env!("CARGO_MANIFEST_DIR"))
}

/// A broker that has imported the file with nothing left out.
fn imported(name: &str) -> Broker {
    let broker = Broker::start();
    let left_out = broker.printed(&["amqpctl", "import_definitions", &input(name)]);
    assert_eq!(left_out, "");
    broker
}

#[tokio::test]
async fn a_user_with_an_md5_hash_logs_in() {
    let broker = imported("user-md5.json");
    for (password, expected) in [("example", 200), ("Example", 401)] {
        let login = broker.request_as("shop", password, Method::GET, "/whoami");
        assert_eq!(answer(login).await.0, expected, "{password}");
    }
}

#[tokio::test]
async fn keys_of_mirrored_queues_do_not_cost_a_policy_its_other_keys() {
    let broker = imported("policy-old-keys.json");
    let policy = &broker.get("/queues/%2F/orders").await["effective_policy_definition"];
    assert_eq!(policy["max-length"], 1000);
    assert_eq!(policy["dead-letter-exchange"], "amq.fanout");
}

#[tokio::test]
async fn a_policy_and_a_listing_may_look_ahead() {
    let broker = imported("policy-look-ahead.json");
    let queue = broker.get("/queues/%2F/orders").await;
    assert_eq!(
        queue["effective_policy_definition"],
        json!({ "max-length": 1000 })
    );
    broker.printed(&["queue", "put", "mail"]);
    let page = broker
        .get("/queues?page=1&use_regex=true&name=%5E(%3F!mail).*")
        .await;
    assert_eq!(page["filtered_count"], 1);
    assert_eq!(page["items"][0]["name"], "orders");
}

#[tokio::test]
async fn a_byte_order_mark_is_skipped_by_amqpctl_and_by_the_api() {
    let broker = imported("bom.json");
    broker.printed(&["amqpctl", "delete_queue", "orders"]);
    let post = broker.request(Method::POST, "/definitions");
    let post = post.body(fs::read(input("bom.json")).unwrap());
    assert_eq!(answer(post).await, (204, Value::Null));
    broker.get("/queues/%2F/orders").await;
}

#[tokio::test]
async fn a_byte_order_mark_is_skipped_at_the_start_of_a_broker() {
    let broker = Broker::with_config(&format!(
        "millrace.definitions.file: '{}'",
        input("bom.json")
    ));
    let ends = ["definitions loaded", "definitions cannot be loaded"];
    let ended = async {
        while !ends.iter().any(|end| broker.log().contains(end)) {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    let ended = tokio::time::timeout(Duration::from_secs(120), ended).await;
    assert!(ended.is_ok(), "{}", broker.log());
    broker.get("/queues/%2F/orders").await;
}

#[tokio::test]
async fn definitions_may_come_as_the_file_of_a_form() {
    let broker = Broker::start();
    let json = fs::read_to_string(input("plain.json")).unwrap();
    let post = |field: &str, end: &str| {
        let form = format!(
            "--cut\r\nContent-Disposition: form-data; name=\"redirect\"\r\n\r\n/\r\n\
             --cut\r\nContent-Disposition: form-data; name=\"{field}\"; filename=\"plain.json\"\r\n\
             Content-Type: application/octet-stream\r\n\r\n{json}{end}"
        );
        let request = broker.request(Method::POST, "/definitions").body(form);
        answer(request.header("Content-Type", "multipart/form-data; boundary=cut"))
    };
    assert_eq!(post("file", "\r\n--cut--\r\n").await, (204, Value::Null));
    broker.get("/queues/%2F/orders").await;
    for (field, end, reason) in [
        ("other", "\r\n--cut--\r\n", "no field 'file'"),
        ("file", "", "malformed"),
    ] {
        let (status, said) = post(field, end).await;
        assert!(status == 400 && said.to_string().contains(reason), "{said}");
    }
}

#[tokio::test]
async fn the_export_of_one_virtual_host_goes_where_p_says() {
    let broker = Broker::start();
    let file = input("one-vhost.json");
    let text = refused(&mut broker.verb(&["amqpctl", "import_definitions", &file]));
    let expected = "it names no virtual host; give one with -p VHOST";
    assert_eq!(
        text,
        format!("millrace: cannot import {file}: {expected}\n")
    );
    let into_shop = ["amqpctl", "import_definitions", "-p", "shop", "-"];
    let text = refused(broker.verb(&into_shop).stdin(File::open(&file).unwrap()));
    assert!(text.contains("every definition was left out"), "{text}");
    broker.printed(&["amqpctl", "add_vhost", "shop"]);
    succeeded(broker.verb(&into_shop).stdin(File::open(&file).unwrap()));
    broker.get("/queues/shop/orders").await;
    // An object that names its virtual host keeps it.
    let plain = File::open(input("plain.json")).unwrap();
    succeeded(broker.verb(&into_shop).stdin(plain));
    broker.get("/queues/%2F/orders").await;
}

#[test]
fn a_file_that_cannot_be_used_is_named() {
    let broker = Broker::start();
    for (name, content, reason) in [
        ("nope.json", None, "No such file"),
        (
            "comma.json",
            Some("{\"queues\": [],\n}"),
            "trailing comma at line 2",
        ),
        (
            "package.json",
            Some("{\"name\": \"x\"}"),
            "no list of queues",
        ),
    ] {
        let file = broker.place.path(name);
        if let Some(content) = content {
            fs::write(&file, content).unwrap();
        }
        let text = refused(broker.verb(&["amqpctl", "import_definitions"]).arg(&file));
        one_sentence(&text);
        assert!(text.contains(name) && text.contains(reason), "{text}");
    }
    let file = broker.place.path("no/such.json");
    let text = refused(broker.verb(&["amqpctl", "export_definitions"]).arg(&file));
    assert!(text.contains("no/such.json"), "{text}");
}

#[test]
fn two_hundred_megabytes_are_refused_within_two_gigabytes_of_memory() {
    let broker = Broker::start();
    let file = broker.place.path("large.json");
    let queues = r#"{"name":"q","vhost":"/","arguments":{"a":1}},"#.repeat(1_000);
    let mut out = BufWriter::new(File::create(&file).unwrap());
    out.write_all(b"{\"queues\":[").unwrap();
    for _ in 0..200_000_000 / queues.len() {
        out.write_all(queues.as_bytes()).unwrap();
    }
    out.write_all(b"{}]}").unwrap();
    out.flush().unwrap();
    for import in [
        r#""$0" amqpctl import_definitions "$1""#,
        r#"cat "$1" 2>/dev/null | "$0" amqpctl import_definitions -"#,
    ] {
        let verb = broker.verb(&[]);
        let mut shell = Command::new("sh");
        shell.envs(
            verb.get_envs()
                .filter_map(|(name, value)| Some((name, value?))),
        );
        shell.args(["-c", &format!("ulimit -v 2000000; {import}")]);
        let text = refused(shell.arg(verb.get_program()).arg(&file));
        one_sentence(&text);
        assert!(text.contains("a file may have 64 MiB"), "{text}");
    }
}
