"""`millrace topic`, with Kafka clients on the other side."""

import json
import socket
import threading
import time

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from lib.terminal import MILLRACE
from lib.wait import DEADLINE_S


@pytest.fixture
def topic(cluster, name):
    cluster.run("topic", "put", name, "--partitions", 3)
    return name


def lines(values):
    return "".join(f"{value}\n" for value in values)


def bodies(cluster, topic, *words):
    return cluster.run("topic", "consume", topic, "--raw", *words).stdout.splitlines()


def fetch(cluster, topic, count):
    with Consumer({"bootstrap.servers": cluster.kafka, "group.id": topic, "enable.auto.commit": False, "fetch.wait.max.ms": 10, "check.crcs": True}) as consumer:
        consumer.assign([TopicPartition(topic, partition, -2) for partition in range(3)])
        records = consumer.consume(count, DEADLINE_S)
    assert [record.error() for record in records] == [None] * count
    return records


def test_put_list_show_replicas_and_their_manifests(cluster, name, tmp_path):
    assert cluster.table("topic", "put", name, "--partitions", 2, "--replication-factor", 3)[0]["PARTITIONS"] == "2"
    assert cluster.json("topic", "put", name, "--config", "retention.ms=600000")["object"]["configs"] == {"retention.ms": "600000"}
    assert {row["TOPIC"]: row["CONFIGS"] for row in cluster.table("topic", "list")}[name] == "retention.ms=600000"
    assert name in [topic["name"] for topic in cluster.json("topic", "list")]
    assert [row["PARTITION"] for row in cluster.table("topic", "show", name)] == ["0", "1"]
    assert [len(partition["replicas"]) for partition in cluster.json("topic", "show", name)["partitions"]] == [3, 3]
    [manifest] = cluster.yaml("topic", "show", name)
    assert (manifest["kind"], manifest["spec"]["partitions"]) == ("Topic", 2)
    assert manifest in cluster.yaml("topic", "list")
    (tmp_path / "topic.yaml").write_text(json.dumps(manifest))
    cluster.run("check", "-f", tmp_path / "topic.yaml")
    assert cluster.table("topic", "replicas", name, 3)[0]["RF"] == "3"
    assert cluster.json("topic", "replicas", name, 3)["name"] == name


def test_delete_asks_only_on_a_terminal(cluster, topic):
    cluster.run("topic", "produce", topic, stdin="a\nb\n")
    assert "2 records" in cluster.json("topic", "delete", topic, "--dry-run")["lost"]
    code, screen = cluster.terminal("topic", "delete", topic, answer="n")
    assert code == 1 and "2 records" in screen
    assert cluster.run("topic", "delete", topic).stdout == f"topic '{topic}' is deleted\n"
    for verb in ("consume", "produce", "delete"):
        assert f"no topic '{topic}'" in cluster.fails("topic", verb, topic)


def test_delete_asks_when_the_kernel_cuts_the_name_of_the_program_inside_a_character(cluster, topic, tmp_path, monkeypatch):
    link = tmp_path / ("a" * 14 + "ü")
    link.symlink_to(MILLRACE)
    monkeypatch.setattr("lib.terminal.MILLRACE", str(link))
    code, screen = cluster.terminal("topic", "delete", topic, answer="n")
    assert code == 1 and "nothing was changed" in screen


def test_keys_go_to_the_partitions_of_a_kafka_client(cluster, topic):
    keys = ["", *(f"key-{number}" for number in range(50))]
    table = cluster.table("topic", "produce", topic, "--key-separator", r"\t", "-H", "by=a=b", stdin=lines(f"{key}\tx\ty" for key in keys))
    assert sum(int(row["RECORDS"]) for row in table) == len(keys)
    producer = Producer({"bootstrap.servers": cluster.kafka, "partitioner": "murmur2"})
    for key in keys:
        producer.produce(topic, "x\ty", key, headers={"by": "a=b"})
    assert producer.flush(DEADLINE_S) == 0
    records = fetch(cluster, topic, 2 * len(keys))
    assert len({(record.key(), record.partition(), record.value(), *record.headers()) for record in records}) == len(keys)


def test_json_lines_round_trip_and_raw_is_exact(cluster, topic):
    binary, copy = bytes(range(256)), topic + "-copy"
    producer = Producer({"bootstrap.servers": cluster.kafka})
    for key, value in [(binary, binary), (b"gone", None), (None, b""), (b"\x1b[2J", "\x1b[2J\u202e\n".encode())]:
        producer.produce(topic, value, key, partition=1, headers=[("h", binary), ("h", None)])
    assert producer.flush(DEADLINE_S) == 0
    cluster.run("topic", "put", copy, "--partitions", 3)
    dump = cluster.run("topic", "consume", topic, "-o", "json").stdout
    assert cluster.json("topic", "produce", copy, "--json", stdin=dump)["partitions"] == [{"partition": 1, "records": 4, "first_offset": 0, "last_offset": 3}]
    original, copied = ([(record.key(), record.value(), record.headers()) for record in fetch(cluster, one, 4)] for one in (topic, copy))
    assert copied == original
    assert cluster.run("topic", "consume", copy, "-n", 1, "--raw", "--format", "%k%v", binary=True).stdout == binary * 2
    assert [row["BODY"] for row in cluster.table("topic", "consume", copy, "--from", 1)] == ["(tombstone)", "", r"\u001b[2J\u202e\n"]
    for style in ([], ["--raw"], ["--format", "%k%h%v"], ["-o", "json"], ["-o", "yaml"]):
        code, screen = cluster.terminal("topic", "consume", copy, *style)
        assert code == 0 and "[2J" in screen and "\x1b" not in screen and "\u202e" not in screen


def test_consume_starts_and_ends_where_it_is_told(cluster, topic):
    producer, now = Producer({"bootstrap.servers": cluster.kafka}), int(time.time() * 1000)
    numbers = [str(number) for number in range(2500)]
    for number in range(2500):
        producer.produce(topic, str(number), f"k{number % 100}", partition=number % 3, timestamp=now + number - (7_200_000 if number < 2000 else 10_000))
    assert producer.flush(DEADLINE_S) == 0
    assert bodies(cluster, topic) == numbers
    [row] = cluster.table("topic", "consume", topic, "--from", "first", "-n", 1)
    assert [row[column] for column in ("PARTITION", "OFFSET", "KEY", "BODY")] == ["0", "0", "k0", "0"]
    assert bodies(cluster, topic, "--from", "last") == numbers[-10:]
    assert bodies(cluster, topic, "--from", "last", "-n", 1500) == numbers[-1500:]
    assert bodies(cluster, topic, "--from", "last", "-n", 9999) == numbers
    assert bodies(cluster, topic, "--from", "last", "-n", 2, "--key", "k7") == ["2307", "2407"]
    assert bodies(cluster, topic, "--from", "1h") == numbers[2000:]
    assert bodies(cluster, topic, "--from", "2200-01-01T00:00:00Z") == []
    assert bodies(cluster, topic, "--from", 5, "-p", 2, "-n", 2, "--format", r"%p/%o %v\n") == ["2/5 17", "2/6 20"]
    assert "partition: there is no partition 3" in cluster.fails("topic", "consume", topic, "-p", 3)
    cluster.run("topic", "trim", topic, "--before", "1h", "--yes")
    assert bodies(cluster, topic) == numbers[2000:]


def test_a_follower_gets_each_line_at_once_and_ends_with_its_pipe(cluster, topic):
    cluster.run("topic", "produce", topic, stdin="old\n")
    follower, producer = cluster.spawn("topic", "consume", topic, "--from", "next"), cluster.spawn("topic", "produce", topic)
    watchdog = threading.Timer(DEADLINE_S, follower.kill)
    watchdog.daemon = True
    watchdog.start()
    assert follower.stdout.readline().startswith("PARTITION")
    for word in ("one", "two", "three"):
        print(word, file=producer.stdin, flush=True)
        assert follower.stdout.readline().split()[-1] == word
    follower.stdout.close()
    producer.communicate("four\n", DEADLINE_S)
    assert (producer.returncode, follower.wait(DEADLINE_S), follower.stderr.read()) == (0, 0, "")
    watchdog.cancel()


@pytest.mark.parametrize(
    ("config", "words", "given", "error"),
    [
        ("max.message.bytes=200", [], ["a" * 100, "b" * 100, "c" * 200, "d"], "body: the record takes 270 bytes"),
        ("cleanup.policy=delete", ["--key-separator", ":"], ["a:1", "b:2", "c", "d:4"], "it lacks the key separator"),
        ("cleanup.policy=compact", ["--json"], ['{"key":"k","body":null}'] * 2 + ['{"body":"x"}'], "key: the topic is compacted"),
        ("cleanup.policy=delete", ["--json"], ['{"body":"x"}'] * 2 + ['{"key":"k","value":"x"}'], "missing field `body`"),
        ("cleanup.policy=delete", ["--json"], ['{"body":"x"}'] * 2 + ['{"body":{"base64":"!"}}'], "body: not base64"),
        ("cleanup.policy=delete", ["--json"], ['{"body":"x"}'] * 2 + ['{"body":"x","partition":9}'], "partition: there is no partition 9"),
        ("millrace.key.version.header=v", ["--json"], [json.dumps({"key": "k", "body": "", "headers": [["v", v]]}) for v in "1324"], "headers: stale-version"),
    ],
)
def test_produce_stops_at_a_bad_line_and_counts_the_others(cluster, name, config, words, given, error):
    cluster.run("topic", "put", name, "--partitions", 1, "--config", config)
    failure = cluster.fails("topic", "produce", name, *words, stdin=lines(given))
    assert f"line 3: {error}" in failure and "records written: 2" in failure
    assert len(bodies(cluster, name)) == 2


def test_a_request_that_a_broker_may_have_read_goes_to_no_other(cluster, topic):
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(DEADLINE_S)
        env = {"MILLRACE_ADMIN": f"127.0.0.1:{server.getsockname()[1]},{cluster.admin}"}
        producer = cluster.spawn("topic", "produce", topic, env=env)
        with server.accept()[0] as connection:
            connection.recv(65536)
        assert "no broker answers" in producer.communicate("lost\n", DEADLINE_S)[1]
    cluster.run("topic", "produce", topic, "--key", "k", "--tombstones", stdin="\n", env=env)
    assert [record["body"] for record in cluster.json_lines("topic", "consume", topic)] == [None]


def test_trim_shows_its_plan_and_needs_consent(cluster, topic):
    cluster.run("topic", "produce", topic, "-p", 1, stdin=lines(range(10)))
    trim = ("topic", "trim", topic, "--before")
    assert cluster.table(*trim, 4, "-p", 1, "--dry-run") == [{"PARTITION": "1", "OLD START": "0", "NEW START": "4", "END": "10"}]
    assert "up to 4 records; add --yes" in cluster.fails(*trim, 4, "-p", 1)
    assert "has no offset 4" in cluster.fails(*trim, 4, "--yes")
    assert cluster.json(*trim, 4, "-p", 1, "--yes") == [{"partition": 1, "old_start": 0, "new_start": 4, "end": 10}]
    assert fetch(cluster, topic, 1)[0].value() == b"4"
    assert cluster.terminal(*trim, "end", answer="y")[0] == 0
    assert cluster.http("GET", f"v1/topics/{topic}/offsets")[1] == {"partition": 1, "start": 10, "end": 10}
    cluster.run("topic", "put", topic, "--config", "cleanup.policy=compact")
    assert "cleanup.policy" in cluster.fails(*trim, "end", "--yes")


def test_topics_that_the_brokers_write_are_refused(cluster, topic):
    policy = {"topics": [topic], "topic_prefix": topic, "max_attempts": 1, "dead_letter_topic": f"{topic}.dlq", "max_held_records": 100}
    cluster.http("PUT", f"v1/groups/{topic}/failures", policy)
    cluster.channel().queue_declare(topic, durable=True, arguments={"x-queue-type": "quorum", "x-retain": "1D"})
    internal = next(one["name"] for one in cluster.json("topic", "list", "--internal") if one["internal"])
    for refused, reason in [(internal, "belongs to the cluster"), (f"{topic}.inbox", "the brokers write")]:
        assert reason in cluster.fails("topic", "produce", refused, stdin="x\n")
        assert reason in cluster.fails("topic", "trim", refused, "--before", "end", "--yes")


def test_create_changes_no_existing_topic(cluster, name):
    assert cluster.table("topic", "create", name, "--partitions", 1)[0]["PARTITIONS"] == "1"
    assert "exists already" in cluster.fails("topic", "create", name, "--partitions", 3)
    assert len(cluster.json("topic", "show", name)["partitions"]) == 1
    assert cluster.json("topic", "create", name + "-2")["outcome"] == "created"
    assert "--admin HOST:9644" in cluster.fails("topic", "list", "--bootstrap-server", "x")
