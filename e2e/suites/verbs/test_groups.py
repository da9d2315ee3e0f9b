"""`group`, `lag` and `txn`."""

import os
import signal
import urllib.error

import pytest
from confluent_kafka import OFFSET_INVALID, KafkaException, Producer, ShareConsumer, TopicPartition
from kafka_clients import consumer_of, read, send, settings, take
from lib.wait import DEADLINE_S, until


@pytest.fixture
def topic(cluster, name):
    """Two partitions, the first with five records."""
    cluster.http("PUT", f"v1/topics/{name}", {"partitions": 2})
    assert not send(cluster, name, range(5))
    return name


def test_a_seek_creates_a_group_only_when_asked_and_offsets_are_deleted(cluster, topic):
    seek, delete = ("group", "seek", topic, "--topic", topic, "--execute"), ("group", "offset-delete", topic, "--topic", topic)
    with consumer_of(cluster, topic) as consumer:

        def committed():
            return [one.offset for one in consumer.committed([TopicPartition(topic, 0), TopicPartition(topic, 1)], DEADLINE_S)]

        assert "--create" in cluster.fails(*seek, "--to", "latest")
        assert "no group" in cluster.fails(*delete, "--yes")
        assert cluster.json(*seek, "--to", "latest", "--create")["phase"] == "applied"
        assert cluster.table(*seek, "--shift", -2)[0] == {"TOPIC": topic, "PARTITION": "0", "FROM": "5", "TO": "3", "CHANGE": "-2"}
        assert "repeats 3 records" in cluster.terminal(*seek, "--to", "earliest", answer="n")[1]
        assert "not a share group" in cluster.fails(*seek, "--to", "latest", "--create", "--share")
        assert "add --yes" in cluster.fails(*delete)
        assert len(cluster.table(*delete, "--dry-run")) == 2
        assert cluster.json("group", "delete", topic, "--dry-run")["lost"] == "its offsets in 2 partitions"
        assert committed() == [3, 0]
        assert cluster.table(*delete, "-p", 0, "--yes") == [{"TOPIC": topic, "PARTITION": "0", "OFFSET": "3"}]
        assert committed() == [OFFSET_INVALID, 0]
        assert cluster.run("group", "delete", topic).stdout == f"group '{topic}' is deleted\n"
        assert committed() == [OFFSET_INVALID] * 2


def test_live_groups_of_both_kinds(cluster, topic):
    share = f"{topic}-share"
    seek = ("group", "seek", share, "--execute")
    cluster.run(*seek, "--to", "latest", "--topic", topic, "--create", "--share")
    assert cluster.json("group", "seek", share, "--to", "earliest")["phase"] == "planned"
    assert [(one["from"], one["to"]) for one in cluster.json(*seek, "--shift", -2)["partitions"]] == [(5, 3), (0, 0)]
    assert "no earlier offsets" in cluster.fails(*seek, "--undo")
    with consumer_of(cluster, topic, group_protocol="consumer", client_id=topic) as consumer, ShareConsumer(settings(cluster, group_id=share)) as sharing:
        consumer.subscribe([topic])
        sharing.subscribe([topic])
        consumer.commit(take(consumer, 1)[0], asynchronous=False)
        assert until("a shared record", lambda: sharing.poll(0.1))[0].value() == b"3"
        assert "has members" in cluster.fails(*seek, "--to", "earliest")
        assert "has members" in cluster.fails("group", "offset-delete", share, "--topic", topic, "--yes")
        assert "subscribes" in cluster.fails("group", "offset-delete", topic, "--topic", topic, "--yes")

        def is_measured():
            groups = {one["id"]: one for one in cluster.json("group", "list")}
            return groups.get(topic, {}).get("lag_records") == 4 and groups.get(share, {}).get("members") == 1

        until("the measurement", is_measured)
        assert {(topic, "consumer"), (share, "share")} <= {(row["GROUP"], row["TYPE"]) for row in cluster.table("group", "list")}
        assert [(row["CLIENT"], row["ASSIGNED"]) for row in cluster.table("group", "show", topic)] == [(topic, f"{topic}:0,1")]
        assert len(cluster.json("group", "show", share)["membership"]) == 1
        assert [row["LAG"] for row in cluster.table("lag", topic)] == ["4", "-"]
        assert cluster.json("lag", topic)["partitions"][0]["committed"] == 1
        for group, kind in ((topic, "Consumer"), (share, "Share")):
            (manifest,) = cluster.yaml("group", "show", group)
            assert (manifest["kind"], manifest["spec"]["topics"], manifest["spec"].get("type", "Consumer")) == ("ConsumerGroup", [topic], kind)
        for verb, is_paused in (("pause", True), ("resume", False)):
            assert f"is {verb}d" in cluster.run("group", verb, topic).stdout
            assert cluster.http("GET", f"v1/groups/{topic}/settings")["paused"] == is_paused
            assert cluster.json("group", verb, topic)["paused"] == is_paused
    until("the member's leave", lambda: cluster.http("GET", f"v1/groups/{share}/offsets")["members"] == 0)
    assert "whole topic" in cluster.fails("group", "offset-delete", share, "--topic", topic, "-p", 0, "--yes")
    assert [one["partition"] for one in cluster.json("group", "offset-delete", share, "--topic", topic, "--yes")] == [0, 1]
    assert cluster.http("GET", f"v1/groups/{share}/offsets")["offsets"] == []
    assert cluster.json("group", "delete", share) == {"deleted": share}
    assert "no group" in cluster.fails(*seek, "--to", "latest")


def test_an_aborted_transaction_cannot_commit_and_frees_its_readers(cluster, name):
    cluster.http("PUT", f"v1/topics/{name}", {"partitions": 1})
    assert "no transactional id" in cluster.fails("txn", "show", name)

    def begin():
        producer = Producer(settings(cluster, transactional_id=name))
        producer.list_topics(name, DEADLINE_S)
        producer.init_transactions(DEADLINE_S)
        producer.begin_transaction()
        producer.produce(name, "lost")
        producer.list_topics(name, DEADLINE_S)
        assert producer.flush(DEADLINE_S) == 0
        return producer

    producer = begin()
    assert "add --yes" in cluster.fails("txn", "abort", name)
    assert "1 partition" in cluster.json("txn", "abort", name, "--dry-run")["lost"]
    first = cluster.json("txn", "show", name)
    assert (first["state"], first["partitions"]) == ("Ongoing", [{"topic": name, "partition": 0}])
    assert first in cluster.json("txn", "list", "--open")["transactions"]
    assert "is aborted" in cluster.run("txn", "abort", name, "--yes").stdout
    with pytest.raises(KafkaException, match="(?i)fenced"):
        producer.commit_transaction(DEADLINE_S)

    producer = begin()
    with pytest.raises(urllib.error.HTTPError, match="409"):
        cluster.http("POST", f"v1/transactions/{name}/abort", {"since_ms": first["since_ms"]})
    assert cluster.table("txn", "show", name)[0]["STATE"] == "Ongoing"
    assert cluster.json("txn", "abort", name, "--yes")["state"].endswith("Abort")
    assert not send(cluster, name, ["kept"])
    assert read(cluster, name, 1) == ["kept"]
    until("the markers", lambda: (name, "CompleteAbort") in [(row["TRANSACTIONAL ID"], row["STATE"]) for row in cluster.table("txn", "list")])
    assert name not in cluster.run("txn", "list", "--open").stdout
    assert "no open transaction" in cluster.fails("txn", "abort", name, "--yes")


def test_a_new_group_is_shown_at_once(cluster, topic):
    cluster.run("group", "seek", topic, "--topic", topic, "--to", "earliest", "--create", "--execute")
    assert cluster.http("GET", f"v1/groups/{topic}")["partitions"]


def test_a_group_of_a_silent_coordinator_is_unavailable_and_not_missing(private_cluster):
    cluster = private_cluster(3)
    cluster.http("PUT", "v1/topics/read", {"partitions": 1})
    # The first group creates the topic of the coordinators.
    cluster.run("group", "seek", "first", "--topic", "read", "--to", "earliest", "--create", "--execute")

    def status(group):
        with pytest.raises(urllib.error.HTTPError) as refused:
            cluster.http("GET", f"v1/groups/{group}")
        return refused.value.code

    groups = [f"group-{number}" for number in range(30)]
    until("all coordinators", lambda: {status(group) for group in groups} == {404})
    # Without a quorum no other broker takes over.
    silent = [cluster.pid(1), cluster.pid(2)]
    try:
        for pid in silent:
            os.kill(pid, signal.SIGSTOP)
        assert any(status(group) == 503 for group in groups)
    finally:
        for pid in silent:
            os.kill(pid, signal.SIGCONT)
