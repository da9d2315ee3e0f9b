"""The survey (`/v1/figures`) and `millrace history`. Rates are compared with each other, never with the clock."""

import json
import os
import signal
import time
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import pika
import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from lib.wait import DEADLINE_S, until


def surveyed(cluster, holds):
    """The first survey for which `holds` is true. A missing key counts as false."""

    def look():
        figures = cluster.http("GET", "v1/figures")
        try:
            return holds(figures) and figures
        except KeyError:
            return None

    return until("a survey", look)


def channel_at(cluster, broker):
    return pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", 5672 + cluster.offset + broker)).channel()


def create(cluster, topic, leaders, records):
    """A partition on each of `leaders`, each with records that are a minute old."""
    admin = AdminClient({"bootstrap.servers": cluster.kafka})
    admin.create_topics([NewTopic(topic, len(leaders), replica_assignment=[[leader] for leader in leaders])])[topic].result()
    producer = Producer({"bootstrap.servers": cluster.kafka})
    for partition in list(range(len(leaders))) * records:
        producer.produce(topic, b"record", partition=partition, timestamp=int(time.time() - 60) * 1000)
    assert producer.flush(DEADLINE_S) == 0


def commit(cluster, group, topic, offsets):
    consumer = Consumer({"bootstrap.servers": cluster.kafka, "group.id": group})
    consumer.commit(offsets=[TopicPartition(topic, *place) for place in enumerate(offsets)], asynchronous=False)
    consumer.close()


def present(cluster, *words):
    return {series: points[-1] for series, points in cluster.json("history", *words)["series"].items()}


def manifest(folder, brokers, config):
    config = {"millrace.lag.interval.ms": 100, "offsets.topic.num.partitions": 1} | config
    spec = {"replicas": brokers, "storage": {"size": "1Gi"}, "config": config}
    path = folder / "cluster.yaml"
    path.write_text(json.dumps({"apiVersion": "millrace.dev/v1alpha1", "kind": "BrokerCluster", "metadata": {"name": "main"}, "spec": spec}))
    return path


def test_every_way_to_publish_counts_on_its_edges(cluster, name):
    channel, transaction = channel_at(cluster, 1), channel_at(cluster, 1)
    channel.exchange_declare(name, "topic")
    transaction.tx_select()
    counts = {"plain": 40, "headers": 8, "committed": 4, "http": 1, "all": 53}
    for key in counts:
        channel.queue_declare(name + key, durable=True, arguments={"x-queue-type": "quorum" if key == "all" else "classic"})
        channel.queue_bind(name + key, name, "to.*" if key == "all" else "to." + key)

    def publish():
        for _ in range(40):
            channel.basic_publish(name, "to.plain", b"")
        for key in ["to.headers"] * 8 + ["nowhere"] * 2:
            channel.basic_publish(name, key, b"", pika.BasicProperties(headers={"a": 1}))
        channel.exchange_declare(name, passive=True)
        for end in (transaction.tx_rollback, transaction.tx_commit):
            for _ in range(4):
                transaction.basic_publish(name, "to.committed", b"")
            end()
        body = json.dumps({"routing_key": "to.http", "payload": "", "payload_encoding": "string", "properties": {}}).encode()
        headers = {"Authorization": "Basic Z3Vlc3Q6Z3Vlc3Q=", "Content-Type": "application/json"}
        url = f"http://127.0.0.1:{15673 + cluster.offset}/api/exchanges/%2F/{name}/publish"
        urllib.request.urlopen(urllib.request.Request(url, body, headers)).close()

    def in_proportion(figures):
        """A window that begins within a round has other proportions, so rounds repeat."""
        rates = figures["exchanges"].get("/", {}).get(name)
        if rates and (unit := rates["rate_in"] / 55):
            edges = {name + key: count * unit for key, count in counts.items()}
            if rates["queues"] == pytest.approx(edges) and rates["unroutable_rate"] == pytest.approx(2 * unit):
                return True
        publish()
        return False

    publish()
    queue = surveyed(cluster, in_proportion)["queues"]["/"][name + "all"]
    assert queue["ready"] > 0 and queue["rate_in"] > 0 and queue["rate_out"] == 0
    until("the exchange's rate", lambda: publish() or present(cluster, "exchange", name)["rate_in"])
    until("the cluster's rate", lambda: publish() or present(cluster, "cluster")["publish_rate"])
    assert [row["SERIES"] for row in cluster.table("history", "exchange", "")] == ["rate_in"]
    assert [row["SERIES"] for row in cluster.table("history", "cluster")] == ["deliver_rate", "produce_rate", "publish_rate"]
    channel.connection.close()
    transaction.connection.close()


def test_depths_lag_and_dead_letters(cluster, name):
    create(cluster, name, [0, 1, 2], 10)
    commit(cluster, name, name, [10, 7, 1])
    create(cluster, name + ".dlq", [1, 2], 3)
    channel = cluster.channel()
    channel.queue_declare(name + "idle", durable=True, arguments={"x-queue-type": "quorum"})
    channel.queue_declare(name + "dead", durable=True)
    channel.queue_declare(name, durable=True, arguments={"x-dead-letter-exchange": "", "x-dead-letter-routing-key": name + "dead"})
    for _ in range(5):
        channel.basic_publish("", name, b"body")
    channel.basic_reject(channel.basic_get(name)[0].delivery_tag, requeue=False)
    channel.basic_get(name)

    until("the depths", lambda: present(cluster, "queue", name).items() >= {"ready": 3, "unacked": 1}.items())
    assert {row["SERIES"]: row["NOW"] for row in cluster.table("history", "queue", name, "--day")}["ready"] == "3"
    lag = present(cluster, "group", name)
    assert (lag["lag_records"], lag[f"lag_seconds:{name}-0"]) == (12, 0) and lag["lag_seconds"] >= lag[f"lag_seconds:{name}-2"] >= 60
    assert cluster.table("history", "group", name)[0].items() >= {"SERIES": "lag_records", "NOW": "12", "MAX": "12"}.items()

    figures = surveyed(cluster, lambda f: f["groups"][name] and f["topics"][name + ".dlq"]["dead_letters"] and f["queues"]["/"][name + "dead"]["ready"])
    topic, group, letters = figures["topics"][name], figures["groups"][name], figures["topics"][name + ".dlq"]["dead_letters"]
    assert (topic["records"], topic["dead_letters"]) == (30, None)
    assert (group["is_lag_known"], group["summary"]["lag_records"], list(group["topics"])) == (True, 12, [name])
    assert letters["records"] == 6 and letters["oldest_seconds"] >= 60
    assert figures["queues"]["/"][name + "idle"].items() >= {"ready": 0, "rate_in": 0, "oldest_seconds": None}.items()
    assert figures["unanswered"] == [] and figures["brokers"]["0"]["amqp_connections"] > 0
    assert present(cluster, "topic", name)["bytes"] == topic["bytes"] > 0
    assert cluster.table("history", "topic", name)[0]["NOW"] == str(topic["bytes"])

    cluster.run("dlq", "drop", name + ".dlq", "--all", "--yes")
    producer = Producer({"bootstrap.servers": cluster.kafka})

    def has_rates(figures):
        producer.produce(name, b"more", partition=0)
        producer.flush(DEADLINE_S)
        channel.basic_publish("", name, b"body")
        channel.basic_reject(channel.basic_get(name)[0].delivery_tag, requeue=False)
        queue, topics = figures["queues"]["/"][name], figures["topics"]
        is_dropped = topics[name + ".dlq"]["dead_letters"] == {"records": 0, "oldest_seconds": None}
        return is_dropped and topics[name]["rate_in"] and queue["rate_out"] and queue["dead_letter_rate"]

    assert surveyed(cluster, has_rates)["topics"][name + ".dlq"]["records"] == 6
    channel.connection.close()


def test_concurrent_callers_share_a_survey(cluster):
    with ThreadPoolExecutor(8) as pool:
        until("one survey for all", lambda: len(set(pool.map(lambda _: cluster.http("GET", "v1/figures")["taken_ms"], range(32)))) == 1)


def test_the_history_gets_points_while_nobody_asks_for_figures(cluster):
    history = cluster.json("history", "cluster")
    assert (history["step_ms"], {len(points) for points in history["series"].values()}) == (10_000, {360})
    until("a recorded point", lambda: cluster.http("GET", "v1/history?of=exchange&name=amq.match")["series"]["rate_in"][-2] == 0)


def test_bad_requests_say_what_is_wrong(cluster, name):
    for kind in ("topic", "queue", "exchange", "group"):
        assert f"no {kind} '{name}'" in cluster.fails("history", kind, name)
    assert f"no vhost '{name}'" in cluster.fails("history", "queue", "q", "--vhost", name)
    for query, hint in {"of=topic": "needs a name", "of=shard": "`exchange`", "of=cluster&span=week": "`day`"}.items():
        with pytest.raises(urllib.error.HTTPError) as refused:
            cluster.http("GET", "v1/history?" + query)
        assert refused.value.code == 400 and hint in json.load(refused.value)["message"]


def test_a_lost_broker_is_named_and_its_objects_are_absent(private_cluster, tmp_path):
    cluster = private_cluster(3, "-f", manifest(tmp_path, 3, {}))
    for label, broker in (("kept", 0), ("lost", 2)):
        create(cluster, label, [0, broker], 2)
        channel = channel_at(cluster, broker)
        channel.queue_declare(label, durable=True)
        channel.connection.close()
    commit(cluster, "reader", "lost", [1, 1])
    until("the lag", lambda: present(cluster, "group", "reader")["lag_records"] == 2)
    until("the queue", lambda: present(cluster, "queue", "lost")["ready"] == 0)

    victim = cluster.pid(2)
    # Local mode would start the broker again.
    cluster.server.send_signal(signal.SIGSTOP)
    try:
        os.kill(victim, signal.SIGSTOP)
        assert "broker 2 did not answer" in cluster.run("history", "cluster").stderr
        os.kill(victim, signal.SIGKILL)
        figures = surveyed(cluster, lambda f: f["unanswered"] == [2] and not f["groups"]["reader"]["is_lag_known"])
        assert (list(figures["brokers"]), list(figures["queues"]["/"])) == (["0", "1"], ["kept"])
        assert figures["topics"]["kept"]["records"] == 4 and "lost" not in figures["topics"]
        for kind in ("topic", "queue"):
            assert {row["NOW"] for row in cluster.table("history", kind, "lost")} == {"-"}
        assert present(cluster, "group", "reader")["lag_records"] is None
    finally:
        os.kill(victim, signal.SIGKILL)
        cluster.server.send_signal(signal.SIGCONT)


def test_with_the_console_off_there_are_depths_but_no_rates(private_cluster, tmp_path):
    cluster = private_cluster(1, "-f", manifest(tmp_path, 1, {"millrace.console": "off"}))
    channel = cluster.channel()
    channel.queue_declare("mail", durable=True)
    channel.basic_publish("", "mail", b"body")
    channel.connection.close()
    create(cluster, "mail.dlq", [0], 2)
    figures = surveyed(cluster, lambda f: f["queues"]["/"]["mail"]["ready"] == 1 and f["topics"]["mail.dlq"]["dead_letters"])
    assert {figures["queues"]["/"]["mail"]["rate_in"], figures["topics"]["mail.dlq"]["rate_in"], figures["brokers"]["0"]["publish_rate"]} == {None}
    assert figures["exchanges"] == {}
    assert "millrace.console is off" in cluster.fails("history", "cluster")
    assert "no group 'g'" in cluster.fails("history", "group", "g")
    assert [topic["name"] for topic in cluster.http("GET", "v1/topics")] == ["mail.dlq"], "looking has created an internal topic"
    assert "read-only" in cluster.fails("check", "-f", manifest(tmp_path, 1, {"millrace.console": "maybe"}))
