"""Every pair of features of a topic."""

import functools
import json
import tempfile
import time
import unittest

from cases import PROMPT
from confluent_kafka import TIMESTAMP_LOG_APPEND_TIME
from lib.api import Refused
from lib.clients import event, send
from lib.cluster import Single
from lib.wait import DEADLINE_S, until
from pairs import Feature, table

HOUR_MS = 3_600_000


class Topic:
    def __init__(self, broker, name, settings):
        self.broker, self.name, self.settings, self.frame, self.version = broker, name, settings, b"", 0
        configs = {key: value for key, value in settings.items() if "." in key}
        if "retention.ms" in configs and "cleanup.policy" in configs:
            configs["cleanup.policy"] = "compact,delete"
        if "millrace.schema.check" in configs:
            self.frame = broker.schema(f"{name}-value", json.dumps({"type": "object"}))
        broker.topic(name, configs=configs)
        consumers = [{"name": name, "accepts": [1], "group": {"id": name, "from": name, "inbox": f"{name}.inbox"}}] if "ledger" in settings else []
        if consumers or "contract" in settings:
            broker.admin("PUT", f"contracts/{name}", {"topics": [name] if "contract" in settings else [], "consumers": consumers})
        self.channel = broker.channel()
        if "stream" in settings:
            self.channel.queue_declare(f"{name}-stream", durable=True, arguments={"x-queue-type": "stream", "x-topic": name})
        if "fed" in settings:
            self.channel.queue_declare(f"{name}-fed", durable=True, arguments={"x-queue-type": "quorum", "x-source-topic": name})
        self.producer = broker.producer()

    def close(self):
        self.channel.connection.close()

    def send(self, event_id, key=None, body=None, version=None, headers=(), producer=None, **fields):
        self.version += 1
        headers = [("version", str(version or self.version)), *headers]
        return send(producer or self.producer, self.name, self.frame + (body or event(event_id)), key=key or event_id, headers=headers, **fields)

    def id_of(self, body):
        return json.loads(body.removeprefix(self.frame))["id"]

    def ids(self, topic=None):
        return [self.id_of(record.value()) for record in self.broker.read(topic or self.name)]

    def shows(self, *ids, topic=None):
        until(f"the records {ids}", lambda: self.ids(topic) == list(ids))

    def refuses(self, **record):
        with unittest.TestCase().assertRaises(Refused):
            self.send("bad", **record)
        self.producer = self.broker.producer()


def compacts(topic):
    topic.send("old", key="k")
    topic.send("new", key="k")
    until("compaction", lambda: topic.send(f"tick-{topic.version}") and topic.ids()[:1] == ["new"])


def deletes(topic):
    topic.send("old")
    until("retention", lambda: topic.broker.admin("GET", f"topics/{topic.name}/offsets")[0]["start"] == 1)


def delays(topic):
    topic.send("a")
    assert topic.ids() == []
    topic.broker.millrace("topic", "put", topic.name, "--config", "millrace.delivery.delay.ms=1")
    topic.shows("a")


def schedules(topic):
    def at(delay_ms):
        return [("millrace-deliver-at", str(int(time.time() * 1000) + delay_ms))]

    if "cleanup.policy" in topic.settings:
        return topic.refuses(headers=at(HOUR_MS))
    topic.send("late", headers=at(HOUR_MS))
    topic.send("soon", headers=at(200))
    topic.shows("soon")


def refuses_body(topic, body):
    topic.refuses(body=body)
    topic.send("a")
    topic.shows("a")


def versions(topic):
    topic.send("a", key="k", version=5)
    topic.refuses(key="k", version=4)
    topic.shows("a")


def stamps(topic):
    topic.send("a", timestamp=1000)
    topic.shows("a")
    kind, at_ms = topic.broker.read(topic.name)[0].timestamp()
    assert kind == TIMESTAMP_LOG_APPEND_TIME and at_ms > 1000


def compresses(topic):
    topic.send("a", headers=[("padding", "x" * 100_000)])
    topic.shows("a")
    replicas = topic.broker.admin("GET", f"log-dirs?topic={topic.name}")["dirs"][0]["replicas"]
    assert 0 < replicas[0]["bytes"] < 10_000, replicas


def transacts(topic):
    producer = topic.broker.producer({"transactional.id": topic.name})
    producer.init_transactions(DEADLINE_S)
    for event_id, end in ("aborted", producer.abort_transaction), ("committed", producer.commit_transaction):
        producer.begin_transaction()
        topic.send(event_id, producer=producer)
        end(DEADLINE_S)
    topic.shows("committed")
    for kind in {"stream", "fed"} & set(topic.settings):
        assert first_delivery(topic, kind) == "committed"
    if "ledger" in topic.settings:
        topic.shows("committed", topic=f"{topic.name}.inbox")


def first_delivery(topic, kind):
    topic.channel.basic_qos(prefetch_count=1)
    start = {"x-stream-offset": "first"} if kind == "stream" else {}
    return topic.id_of(next(topic.channel.consume(f"{topic.name}-{kind}", arguments=start, inactivity_timeout=DEADLINE_S))[2])


def delivers(topic, kind):
    topic.send("a")
    assert first_delivery(topic, kind) == "a"


def holds_dead_letters(topic):
    topic.send("a")
    topic.shows("a")
    assert "contractVersion" in topic.broker.millrace("dlq", "show", topic.name)
    assert f"{topic.name} " in topic.broker.millrace("dlq", "list")


def ledger(topic):
    for key, event_id in zip("xyz", "aab", strict=True):
        topic.send(event_id, key=key)
    topic.shows("a", "b", topic=f"{topic.name}.inbox")


def tiers(topic):
    topic.send("a")
    topic.shows("a")
    topic_id = topic.broker.admin("GET", f"topics/{topic.name}")["id"]
    first_segment = topic.broker.data / f"partitions/{topic_id}-0/{0:020}.log"
    assert first_segment.parent.exists()
    until("the local deletion", lambda: not first_segment.exists())
    assert topic.ids() == ["a"]
    for kind in {"stream", "fed"} & set(topic.settings):
        assert first_delivery(topic, kind) == "a"
    if "ledger" in topic.settings:
        topic.shows("a", topic=f"{topic.name}.inbox")


FEATURES = {
    "compaction": Feature(compacts, {"cleanup.policy": "compact"}, {"segment.ms": 20, "min.cleanable.dirty.ratio": 0.01}),
    "retention": Feature(deletes, {"retention.ms": 100 * 365 * 24 * HOUR_MS}, {"retention.ms": 1}),
    "delay": Feature(delays, {"millrace.delivery.delay.ms": 1}, {"millrace.delivery.delay.ms": HOUR_MS}),
    "deliver-at": Feature(schedules, {"millrace.delivery.at.max.ms": 2 * HOUR_MS}),
    "schema": Feature(lambda topic: refuses_body(topic, b"7"), {"millrace.schema.check": "payload"}),
    "contract": Feature(lambda topic: refuses_body(topic, b"{}"), {"contract": True}),
    "key-version": Feature(versions, {"millrace.key.version.header": "version"}),
    "append-time": Feature(stamps, {"message.timestamp.type": "LogAppendTime"}),
    "compression": Feature(compresses, {"compression.type": "zstd"}),
    "transactions": Feature(transacts, {}),
    "dead-letters": Feature(holds_dead_letters, {"millrace.dead.letter": "true"}),
    "stream": Feature(lambda topic: delivers(topic, "stream"), {"stream": True}),
    "fed-queue": Feature(lambda topic: delivers(topic, "fed"), {"fed": True}),
    "ledger": Feature(ledger, {"ledger": True}),
    "tiering": Feature(tiers, {"remote.storage.enable": "true"}, {"local.retention.ms": 1, "segment.ms": 20, "file.delete.delay.ms": 0}),
}


class Pairs(unittest.TestCase):
    def test_topic(self):
        store = self.enterContext(tempfile.TemporaryDirectory())
        broker = Single(PROMPT | {"millrace.object.store.url": f"file://{store}"})
        self.addCleanup(broker.close)
        problems = table(functools.partial(Topic, broker), FEATURES, [("compaction", "tiering")])
        self.assertEqual(len(problems), 0, "\n".join(["", *problems]))
