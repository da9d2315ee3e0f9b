"""`ledger`, and the verbs of `group` for parked keys. Both need manifests."""

import json

import pytest
from confluent_kafka import Producer
from kafka_clients import consumer_of, read, settings, take
from lib.wait import DEADLINE_S, until


@pytest.fixture
def declared(private_cluster, tmp_path):
    def start(*resources):
        for kind, name, spec in resources:
            manifest = {"apiVersion": "millrace.dev/v1alpha1", "kind": kind, "metadata": {"name": name}, "spec": {"clusterRef": {"name": "main"}} | spec}
            (tmp_path / f"{name}.yaml").write_text(json.dumps(manifest))
        return private_cluster(1, "-f", tmp_path)

    return start


def test_parked_keys_are_released_skipped_and_discarded(declared):
    group = {"topics": ["orders"], "startFrom": {"position": "Earliest"}, "park": {"maxKeys": 100}}
    cluster = declared(("Topic", "orders", {"partitions": 1}), ("ConsumerGroup", "billing", group))
    producer = Producer(settings(cluster))
    for key in "abcdef":
        producer.produce("orders", key, key)
    with consumer_of(cluster, "billing", group_protocol="consumer") as consumer:
        consumer.subscribe(["billing.inbox"])
        for record in take(consumer, 6):
            source = f"{record.topic()}:{record.partition()}:{record.offset()}"
            producer.produce("billing.failed", record.value(), record.key(), headers=[*record.headers(), ("millrace-source", source)])
        assert producer.flush(DEADLINE_S) == 0
        consumer.commit(asynchronous=False)
        until("the parked keys", lambda: cluster.json("group", "parked", "billing")["keys"] == 6)
        assert "6 records" in cluster.json("group", "discard", "billing", "--all", "--dry-run")["lost"]
        assert "not parked" in cluster.fails("group", "skip", "billing", "--key", "z", "--dry-run")
        assert "inbox" in cluster.fails("group", "offset-delete", "billing", "--topic", "orders", "--yes")
        assert sorted(row["KEY"] for row in cluster.table("group", "parked", "billing")) == list("abcdef")
        for verb, (one, other) in (("release", "ab"), ("skip", "cd"), ("discard", "ef")):
            assert cluster.table("group", verb, "billing", "--key", one) == [{"KEYS": "1", "RECORDS": "1"}]
            assert cluster.json("group", verb, "billing", "--key", other) == {"keys": 1, "messages": 1}
        assert {record.key() for record in take(consumer, 2)} == {b"a", b"b"}
    assert sorted(read(cluster, "billing.dlq", 4)) == list("cdef")


def test_uncertain_effects_are_resolved_and_replayed(declared):
    consumer = {"name": "mail", "resultVersion": 1, "accepts": [1], "queue": "mail", "effect": "External"}
    cluster = declared(("Queue", "mail", {"type": "Quorum"}), ("EventContract", "orders", {"optional": ["subject", "occurredAt"], "consumers": [consumer]}))
    channel = cluster.channel()
    for event in "ab":
        channel.basic_publish("", "mail", json.dumps({"contractVersion": 1, "id": event, "source": "shop", "type": "paid", "data": {"schemaVersion": 1}}))
        until("the event", lambda: channel.basic_get("mail")[0])
    channel.connection.close()
    until("the kept events", lambda: cluster.json("ledger", "list")[0]["refused"] == 2)
    resolve, replay = ("ledger", "resolve", "mail@1", "--source", "shop", "--id"), ("ledger", "replay", "mail@1", "--refused")
    cluster.run(*resolve, "a", "--happened", "--dry-run")
    assert "2 refused events" in cluster.terminal(*replay, "--drop-rejected", answer="n")[1]
    assert cluster.table("ledger", "list")[0]["UNCERTAIN"] == "2"
    assert {one["id"] for one in cluster.json("ledger", "show", "mail@1")["uncertain_effects"]} == {"a", "b"}
    assert cluster.run(*resolve, "a", "--happened").stdout == "the effect is recorded\n"
    assert cluster.json(*resolve, "b", "--not-happened")["happened"] is False
    assert {"OUTCOME": "effect-recorded", "TOTAL SO FAR": "1"} in cluster.table("ledger", "show", "mail@1")
    assert cluster.json(*replay, "--dry-run")["outcomes"]["admitted"] == 1
    assert {"OUTCOME": "admitted", "EVENTS": "1"} in cluster.table(*replay)
    assert cluster.json(*replay)["outcomes"] == {}
    channel = cluster.channel()
    assert json.loads(until("the replayed event", lambda: channel.basic_get("mail")[2]))["id"] == "b"
    channel.connection.close()
