//! `millrace dump` on the directory of a killed broker.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{Seek as _, Write as _};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::SystemTime;

use amqp_wire::method::basic;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use broker_amqp::testing::client::Client;
use serde_json::{Value, json};

use super::{Cluster, Offset, Place, one_sentence, refused};

const MANIFEST: &str = "{apiVersion: millrace.dev/v1alpha1, kind: BrokerCluster, metadata: {name: shop}, \
                        spec: {replicas: 1, storage: {size: 1Gi}}}";
const QUEUES: [&str; 3] = ["classic", "quorum", "stream"];

/// A cluster of one broker, with the topic `orders` and a queue of each type.
struct Broker {
    cluster: Option<Cluster>,
    offset: Offset,
    place: Place,
}

impl Broker {
    fn start() -> Self {
        let (place, offset) = (Place::with(MANIFEST), Offset::claim());
        let broker = Self {
            cluster: Some(Cluster::start(&place, &offset)),
            offset,
            place,
        };
        broker.run("topic create orders --partitions 2", "");
        for queue in QUEUES {
            broker.run(&format!("queue create {queue} --type {queue}"), "");
        }
        broker
    }

    fn run(&self, words: &str, input: &str) -> String {
        let mut stdin = tempfile::tempfile().unwrap();
        stdin.write_all(input.as_bytes()).unwrap();
        stdin.rewind().unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_millrace"));
        command.args(words.split(' ')).stdin(stdin);
        command.env(
            "MILLRACE_ADMIN",
            format!("127.0.0.1:{}", 9644 + self.offset.offset),
        );
        succeeded(&mut command)
    }

    fn dir(&self) -> PathBuf {
        self.place.path("data/broker-0")
    }

    /// Returns when the broker has died, which frees its lock.
    fn kill(&mut self) {
        self.cluster = None;
        let lock = File::open(self.dir().join(".lock")).unwrap();
        rustix::fs::flock(&lock, rustix::fs::FlockOperation::LockExclusive).unwrap();
        // A process that another test is starting may have inherited the descriptor.
        rustix::fs::flock(&lock, rustix::fs::FlockOperation::Unlock).unwrap();
    }

    fn dump(&self, words: &str) -> Command {
        let mut command = dump(&self.dir());
        command
            .args(words.split_whitespace())
            .current_dir(self.place.path(""));
        command
    }
}

fn dump(dir: &Path) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_millrace"));
    command.arg("dump").arg(dir);
    command
}

fn succeeded(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(
        output.status.success(),
        "{command:?}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    String::from_utf8(output.stdout).unwrap()
}

fn lines(values: &[Value]) -> String {
    values.iter().map(|value| format!("{value}\n")).collect()
}

/// These members of each line.
fn members(text: &str, names: &[&str]) -> Vec<Value> {
    let kept = |line| {
        let line: Value = serde_json::from_str(line).unwrap();
        names
            .iter()
            .map(|name| (*name, line[name].clone()))
            .collect()
    };
    text.lines().map(kept).collect()
}

/// Every file and folder with its time of change, and each file's content.
fn tree(dir: &Path) -> BTreeMap<PathBuf, (SystemTime, Vec<u8>)> {
    let mut found = BTreeMap::new();
    let content = fs::read(dir).unwrap_or_default();
    found.insert(
        dir.to_owned(),
        (dir.metadata().unwrap().modified().unwrap(), content),
    );
    for entry in fs::read_dir(dir).into_iter().flatten() {
        found.extend(tree(&entry.unwrap().path()));
    }
    found
}

/// Flips a bit in the one place below `dir` that has `text`.
fn flip(dir: &Path, text: &str) {
    let mut places = tree(dir).into_iter().filter_map(|(path, (_, bytes))| {
        let at = bytes
            .windows(text.len())
            .position(|window| window == text.as_bytes())?;
        Some((path, bytes, at))
    });
    let (path, mut bytes, at) = places.next().unwrap();
    bytes[at] ^= 1;
    fs::write(path, bytes).unwrap();
}

#[test]
fn messages_of_a_killed_broker_reach_a_new_cluster() {
    let binary = json!({ "base64": STANDARD.encode((0..=255).collect::<Vec<u8>>()) });
    let records = [
        json!({ "partition": 0, "key": binary, "headers": [["h", binary], ["none", null]], "body": binary }),
        json!({ "partition": 0, "key": { "text": "gone" }, "headers": [], "body": null }),
        json!({ "partition": 1, "key": null, "headers": [], "body": { "text": "two\nlines \u{202e}" } }),
    ];
    let properties = json!({
        "delivery_mode": 2, "message_id": "m-1", "timestamp": 1_700_000_000, "content_type": "image/png",
        "headers": { "number": 7, "table": { "list": [true, "é"] } },
    });
    let messages = [
        json!({ "properties": properties, "body": binary }),
        json!({ "properties": { "delivery_mode": 2 }, "body": { "text": "" } }),
    ];
    let mut old = Broker::start();
    old.run("topic produce orders --json", &lines(&records));
    for queue in QUEUES {
        if queue != "stream" {
            old.run(&format!("publish --queue {queue} --body acknowledged"), "");
            old.run(&format!("queue get {queue} --ack --yes"), "");
        }
        old.run(
            &format!("publish --queue {queue} --json"),
            &lines(&messages),
        );
    }
    old.kill();

    let before = tree(&old.dir());
    let listed: Value =
        serde_json::from_str(&succeeded(&mut old.dump("--out saved -o json"))).unwrap();
    assert!(
        before == tree(&old.dir()),
        "the dump has changed the directory"
    );
    assert_eq!(listed["broker_id"], 0);
    let row = json!({
        "kind": "topic", "vhost": null, "name": "orders", "partition": 0, "start_offset": 0, "end_offset": 2,
        "messages": 2, "file": "topics/orders.jsonl",
    });
    assert!(
        listed["objects"].as_array().unwrap().contains(&row),
        "{listed}"
    );

    let mut new = Broker::start();
    let saved = |file: &str| fs::read_to_string(old.place.path("saved").join(file)).unwrap();
    new.run("topic produce orders --json", &saved("topics/orders.jsonl"));
    for queue in QUEUES {
        new.run(
            &format!("publish --queue {queue} --json"),
            &saved(&format!("queues/%2F/{queue}.jsonl")),
        );
    }
    // A clean shutdown, whose mark has to stay.
    new.cluster.take().unwrap().stop();
    let before = tree(&new.dir());
    assert!(before.contains_key(&new.dir().join(".clean-shutdown")));
    let dumped = succeeded(&mut new.dump("--topic orders"));
    assert_eq!(
        members(&dumped, &["partition", "key", "headers", "body"]),
        records
    );
    for queue in QUEUES {
        let dumped = succeeded(&mut new.dump(&format!("--queue {queue}")));
        assert_eq!(
            members(&dumped, &["properties", "body"]),
            messages,
            "{queue}"
        );
    }
    assert!(
        before == tree(&new.dir()),
        "the dump has changed the directory"
    );
}

#[tokio::test]
async fn unacknowledged_messages_and_held_dead_letters_come_out() {
    let mut broker = Broker::start();
    let arguments = [
        "x-dead-letter-exchange=absent",
        "x-dead-letter-strategy=at-least-once",
        "x-overflow=reject-publish",
    ];
    broker.run(
        &format!(
            "queue create holding --argument {}",
            arguments.join(" --argument ")
        ),
        "",
    );
    broker.run("publish --queue holding", "dead");
    broker.run("queue get holding --reject --yes", "");
    let mut client = Client::connect(SocketAddr::from((
        [127, 0, 0, 1],
        5672 + broker.offset.offset,
    )))
    .await;
    for queue in ["classic", "holding"] {
        broker.run(&format!("publish --queue {queue}"), "taken\nready");
        let get = basic::Get {
            queue: queue.into(),
            ..basic::Get::default()
        };
        client.ask(get).await;
        client.content().await;
    }
    broker.kill();
    let dumped = |queue| {
        members(
            &succeeded(&mut broker.dump(&format!("--queue {queue}"))),
            &["body", "dead_letter"],
        )
    };
    let expected = [("dead", Some("rejected")), ("taken", None), ("ready", None)]
        .map(|(text, reason)| json!({ "body": { "text": text }, "dead_letter": reason }));
    assert_eq!(dumped("holding"), expected);
    assert_eq!(dumped("classic"), expected[1..]);
}

#[test]
fn a_flipped_bit_costs_one_batch_and_lost_metadata_cost_the_names() {
    let mut broker = Broker::start();
    for body in ["first", "damaged", "last"] {
        broker.run("topic produce orders --partition 0", body);
        broker.run("publish --queue classic", body);
    }
    broker.kill();
    flip(&broker.dir().join("partitions"), "damaged");
    flip(&broker.dir().join("queues"), "damaged");
    let damaged = |words: &str| {
        let Output {
            status,
            stdout,
            stderr,
        } = broker.dump(words).output().unwrap();
        let (stdout, stderr) = (
            String::from_utf8(stdout).unwrap(),
            String::from_utf8(stderr).unwrap(),
        );
        assert_eq!(status.code(), Some(1), "{stderr}");
        assert!(stderr.contains("damaged bytes at byte"), "{stderr}");
        stdout
    };
    let intact = ["first", "last"].map(|text| json!({ "body": { "text": text } }));
    for words in ["--topic orders", "--queue classic"] {
        assert_eq!(members(&damaged(words), &["body"]), intact, "{words}");
    }
    succeeded(&mut broker.dump("--queue quorum"));

    fs::remove_dir_all(broker.dir().join("raft")).unwrap();
    let listed: Value = serde_json::from_str(&damaged("-o json")).unwrap();
    for (kind, flag) in [("topic", "--topic"), ("classic", "--queue")] {
        let mut rows = listed["objects"].as_array().unwrap().iter();
        let row = rows
            .find(|row| row["kind"] == kind && row["messages"] == 2)
            .unwrap();
        let id = row["name"].as_str().unwrap();
        assert!(!["orders", "classic"].contains(&id));
        assert_eq!(
            members(&damaged(&format!("{flag} {id}")), &["body"]),
            intact,
            "{kind}"
        );
    }
}

#[test]
fn a_running_broker_and_wrong_arguments_are_refused_in_one_sentence() {
    let check = |command: &mut Command, expected: &str| {
        let text = refused(command);
        one_sentence(&text);
        assert!(text.contains(expected), "{text}");
    };
    let mut broker = Broker::start();
    check(
        &mut broker.dump("--out saved"),
        "in use by a running broker",
    );
    assert!(!broker.place.path("saved").exists());
    broker.kill();
    let before = tree(&broker.place.path("data/broker-0"));
    check(
        &mut dump(&broker.place.path("manifests")),
        "is not the data directory of a broker",
    );
    check(&mut dump(&broker.place.path("absent")), "cannot read");
    check(
        &mut broker.dump("--topic absent"),
        "holds no topic 'absent'",
    );
    check(
        &mut broker.dump("--queue classic --vhost other"),
        "holds no readable queue",
    );
    check(&mut broker.dump("--out manifests"), "is not empty");
    check(
        &mut broker.dump("--out manifests/../data/broker-0/saved"),
        "inside the data directory",
    );
    assert!(
        before == tree(&broker.dir()),
        "the dump has changed the directory"
    );
}
