"""The admin routes behind `topic consume` and the console's message browser."""

import json
import os
import random
import re
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from urllib.error import HTTPError

import pika
import pytest
from confluent_kafka import Producer
from lib.wait import DEADLINE_S, until


def search(cluster, place, start="first", **more):
    return cluster.http("POST", f"v1/{place}/search", {"from": start, **more})


def walk(cluster, place, start, **more):
    """All pages, oldest first."""
    pages = [search(cluster, place, start, **more)]
    while not pages[-1]["at_end"]:
        pages.append(search(cluster, place, {"cursor": pages[-1]["next"]}, **more))
    while pages[0]["older"]:
        pages.insert(0, search(cluster, place, {"cursor": pages[0]["older"]}, **more))
    return pages


def texts(*pages):
    return [message["body"]["text"] for page in pages for message in page["messages"]]


def refusal(cluster, path, body):
    with pytest.raises(HTTPError) as raised:
        cluster.http("POST", f"v1/{path}", body)
    assert raised.value.code == 400
    return json.load(raised.value)


def test_pages_have_each_record_once_in_all_codecs_and_with_unordered_times(cluster, name):
    draw, now, written = random.Random(1), int(time.time() * 1000), []
    cluster.run("topic", "put", name, "--partitions", 12)
    for codec in ("none", "gzip", "snappy", "lz4", "zstd"):
        producer = Producer({"bootstrap.servers": cluster.kafka, "compression.type": codec, "batch.num.messages": 17, "max.in.flight": 1})
        for _ in range(300):
            partition, key, text = draw.choice([0, draw.randrange(11)]), draw.choice("aab"), f"{len(written):05}"
            producer.produce(name, text + "x" * draw.choice([50, 5000]), key, partition=partition, timestamp=now - draw.randrange(50))
            written.append((partition, text, key))
        assert producer.flush(DEADLINE_S) == 0
    for start in ("first", "last"):
        for limit, key in [(1000, None), (97, None), (41, "b")]:
            pages = walk(cluster, f"topics/{name}", start, limit=limit, bytes_max=5, filter={"key": key})
            read = [(one["partition"], one["body"]["text"], one["key"]["text"]) for page in pages for one in page["messages"]]
            assert sorted(read, key=lambda record: record[0]) == sorted(record for record in written if key in (None, record[2]))
            assert max(len(page["messages"]) for page in pages) == limit
            assert all(re.fullmatch(r"[\w-]{1,48}", page["next"]) for page in pages)


def test_only_committed_records_are_shown(cluster, name):
    cluster.run("topic", "put", name, "--partitions", 1)
    producer = Producer({"bootstrap.servers": cluster.kafka, "transactional.id": name})
    producer.list_topics(name, DEADLINE_S)
    producer.init_transactions(DEADLINE_S)
    for text, end in [("a", producer.commit_transaction), ("aborted", producer.abort_transaction), ("b", producer.commit_transaction), ("open", producer.flush)]:
        producer.begin_transaction()
        producer.produce(name, text)
        assert producer.flush(DEADLINE_S) == 0
        end(DEADLINE_S)
    for start in ("first", "last"):
        assert texts(*walk(cluster, f"topics/{name}", start, limit=1)) == ["a", "b"]
    producer.abort_transaction(DEADLINE_S)


def test_answers_and_searches_are_bounded(cluster, name):
    place, size = f"topics/{name}", 900_000
    cluster.run("topic", "put", name, "--partitions", 1)
    producer = Producer({"bootstrap.servers": cluster.kafka, "compression.type": "zstd", "max.in.flight": 1})
    for number in range(80):
        producer.produce(name, "ä" * (size // 2), str(number))
    assert producer.flush(DEADLINE_S) == 0
    page = search(cluster, place)
    assert len(page["messages"]) == 4
    [cut] = search(cluster, place, {"cursor": page["next"]}, limit=1, bytes_max=3, decode=True)["messages"]
    assert (cut["offset"], cut["body"], cut["decoded"]["text"], cut["bytes"], cut["cut"]) == (4, {"text": "ä"}, "ä", size, True)
    pages = walk(cluster, place, "first", filter={"key": "79"}, bytes_max=2)
    assert pages[0]["examined_bytes"] < (64 << 20) + size
    assert (texts(*pages), sum(page["examined"] for page in pages)) == (["ä"], 80)


def test_bad_requests_name_their_field(cluster, name):
    place = f"topics/{name}"
    cluster.run("topic", "put", name, "--partitions", 1)
    cursor = search(cluster, place)["next"]
    for field, body in [
        ("from", {"from": {"cursor": cursor[:-2]}}),
        ("from", {"from": {"cursor": cursor}, "partition": 0}),
        ("from", {"from": {"offset": -1}}),
        ("limit", {"limit": 1001}),
        ("wait_ms", {"wait_ms": 5001}),
        ("partition", {"partition": -1}),
        ("retained", {"retained": True}),
        ("fields", {"filter": {"fields": {"a..b": ""}}}),
        ("text", {"filter": {"text": "x" * 1025}}),
    ]:
        assert refusal(cluster, f"{place}/search", body)["field"] == field
    for field, record in [("headers", {"headers": [["h", {"base64": "!"}]]}), ("key", {"key": {"text": "k" * 2_000_000}})]:
        assert refusal(cluster, f"{place}/records", {"records": [{}, record]})["field"] == field
    assert "at most 10000" in refusal(cluster, f"{place}/records", {"records": [{}] * 10_001})["message"]
    cluster.run("topic", "put", name, "--partitions", 2)
    cluster.run("topic", "produce", name, "-p", 1, stdin="in a new partition\n")
    assert texts(search(cluster, place, {"cursor": cursor})) == ["in a new partition"]


@pytest.mark.parametrize("kind", ["classic", "quorum", "stream"])
def test_browsing_leaves_order_and_delivery_counts_alone(cluster, name, kind):
    place, channel, sent = f"vhosts/%2F/queues/{name}", cluster.channel(), [json.dumps({"n": number}) for number in range(30)]
    channel.queue_declare(name, durable=True, arguments={"x-queue-type": kind} | ({"x-retain": "1D"} if kind == "quorum" else {}))
    for number, body in enumerate(sent):
        channel.basic_publish("", name, body, pika.BasicProperties(content_type="application/json", headers={"ten": number // 10}))
    for start in ("first", "last"):
        assert texts(*walk(cluster, place, start, limit=7)) == sent
    assert texts(search(cluster, place, "last", limit=2, filter={"key": name, "headers": {"ten": "1"}})) == sent[18:20]
    [message] = search(cluster, place, filter={"fields": {"n": "23"}})["messages"]
    assert message["offset"] == 23
    assert message["amqp"] == {"exchange": "", "redelivered": False, "delivery_count": 0, "properties": {"content_type": "application/json"}, "typed_headers": ["ten"]}
    channel.basic_qos(prefetch_count=30)
    deliveries = channel.consume(name, arguments={"x-stream-offset": "first"} if kind == "stream" else {}, inactivity_timeout=DEADLINE_S)
    for wanted, (method, properties, body) in zip(sent, deliveries, strict=False):
        assert (body.decode(), method.redelivered, properties.headers.get("x-delivery-count", 0)) == (wanted, False, 0)
        channel.basic_ack(method.delivery_tag)
    channel.connection.close()
    if kind == "quorum":
        until("the retained messages", lambda: texts(search(cluster, place, retained=True)) == sent)
    else:
        assert refusal(cluster, f"{place}/search", {"retained": True})["field"] == "retained"


def test_a_silent_broker_is_named_and_its_records_follow_later(private_cluster, name):
    cluster, place = private_cluster(3), f"topics/{name}"
    partitions = cluster.json("topic", "put", name, "--partitions", 3, "--replication-factor", 1)["object"]["partitions"]
    cluster.http("POST", f"v1/{place}/records", {"records": [{"partition": number, "body": {"text": str(number)}} for number in range(3)]})
    broker, silent = max((partition["leader"], partition["partition"]) for partition in partitions)
    pid = cluster.pid(broker)
    os.kill(pid, signal.SIGSTOP)
    try:
        with ThreadPoolExecutor() as pool:
            failure = pool.submit(cluster.fails, "topic", "consume", name)
            offsets = pool.submit(cluster.http, "GET", f"v1/{place}/offsets")
            page = search(cluster, place, {"time_ms": 0})
    finally:
        os.kill(pid, signal.SIGCONT)
    assert f"broker {broker}" in page["unavailable"][0] and len(texts(page)) == 2
    assert f"broker {broker}" in failure.result() and "incomplete" in failure.result()
    assert offsets.result()[silent] == {"partition": silent, "start": None, "end": None}
    assert until("the broker", lambda: texts(search(cluster, place, {"cursor": page["next"]}))) == [str(silent)]
