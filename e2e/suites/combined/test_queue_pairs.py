"""Every pair of features of a queue, for each type of queue."""

import contextlib
import functools
import itertools
import json
import unittest

import pika
from cases import PROMPT
from lib.api import Refused
from lib.clients import event, send
from lib.cluster import Single
from lib.wait import DEADLINE_S, until
from pairs import Feature, table

HOUR_MS = 3_600_000


class Queue:
    def __init__(self, broker, producer, kind, name, settings):
        self.broker, self.producer, self.name, self.settings = broker, producer, name, settings
        self.channel, self.frame, self.is_stream = broker.channel(), b"", kind == "stream"
        arguments = {key: value.replace("NAME", name) if isinstance(value, str) else value for key, value in settings.items() if key.startswith("x-")}
        try:
            if "x-dead-letter-exchange" in settings:
                self.channel.queue_declare(f"{name}-dead", durable=True)
            if "x-source-topic" in settings:
                broker.topic(name)
            if "x-schema-check" in settings:
                self.frame = broker.schema(f"{name}-value", json.dumps({"type": "object"}))
            self.channel.queue_declare(name, durable=True, arguments=arguments | {"x-queue-type": kind})
            consumers = [{"name": name, "accepts": [1], "queue": name}] if "ledger" in settings else []
            if consumers or "contract" in settings:
                broker.admin("PUT", f"contracts/{name}", {"queues": [name] if "contract" in settings else [], "consumers": consumers})
        except (pika.exceptions.ChannelClosedByBroker, Refused) as refusal:
            self.channel.connection.close()
            raise Refused(refusal) from None

    def close(self):
        self.channel.connection.close()
        for path in f"contracts/{self.name}", f"vhosts/%2F/queues/{self.name}":
            with contextlib.suppress(Refused):
                self.broker.admin("DELETE", path)

    def publish(self, *ids, key=None, **properties):
        for one in ids:
            self.channel.basic_publish("", self.name, self.frame + event(one), pika.BasicProperties(headers={"key": key or one}, **properties))

    def get(self, queue=None):
        """The delivery tag and the event's id of the next message."""
        if queue or "x-single-active-consumer" not in self.settings:
            method, _, body = until("a message", lambda: (got := self.channel.basic_get(queue or self.name))[0] and got)
        else:
            # A quorum queue with a single active consumer refuses basic.get.
            self.channel.basic_qos(prefetch_count=1)
            method, _, body = next(self.channel.consume(self.name, inactivity_timeout=DEADLINE_S))
            self.channel.cancel()
        return method.delivery_tag, json.loads(body.removeprefix(self.frame))["id"]

    def drain(self, *ids):
        for one in ids:
            tag, got = self.get()
            assert got == one, f"got {got}, not {one}"
            self.channel.basic_ack(tag)
        self.has(ready=0, unacked=0)

    def has(self, **counts):
        until(f"{counts}", lambda: counts.items() <= self.broker.admin("GET", f"vhosts/%2F/queues/{self.name}").items())

    def give_up(self, requeue=False):
        """Fails the next message for good. In a queue that parks, an administrator then skips it."""
        self.channel.basic_reject(self.get()[0], requeue=requeue)
        if "x-max-parked" in self.settings:
            self.has(parked=1)
            self.broker.millrace("queue", "skip", self.name, "--key", "a")

    def consume(self, tag):
        seen = []
        self.channel.basic_consume(self.name, lambda _, method, *__: seen.append(method), consumer_tag=tag)
        return seen

    def await_deliveries(self, holds):
        until("deliveries", lambda: self.channel.connection.process_data_events(0.01) or holds())


def ttl(queue):
    queue.publish("a")
    if "x-dead-letter-exchange" in queue.settings:
        assert queue.get(f"{queue.name}-dead")[1] == "a"
    queue.has(ready=0)


def expires(queue):
    until("the deletion", lambda: all(one["name"] != queue.name for one in queue.broker.admin("GET", "vhosts/%2F/queues")))


def drops_head(queue):
    queue.publish("a", "b", "c")
    queue.drain("b", "c")


def rejects_publish(queue):
    # A quorum queue may take one message above its limit, as in RabbitMQ.
    with unittest.TestCase().assertRaises(pika.exceptions.NackError):
        queue.publish("a", "b", "c")
    assert queue.get()[1] == "a"


def limit(queue):
    is_rejecting = queue.settings.get("x-overflow") == "reject-publish" or "x-source-topic" in queue.settings
    if is_rejecting:
        with unittest.TestCase().assertRaises(pika.exceptions.NackError):
            queue.publish("a", "b", "c", "d")
        assert queue.get()[1] == "a"
    else:
        drops_head(queue)


def dead_letters(queue):
    queue.publish("a")
    queue.give_up()
    assert queue.get(f"{queue.name}-dead")[1] == "a"


def at_least_once(queue):
    queue.channel.queue_delete(f"{queue.name}-dead")
    queue.publish("a")
    queue.give_up()
    queue.has(held=1)
    queue.channel.queue_declare(f"{queue.name}-dead", durable=True)
    assert queue.get(f"{queue.name}-dead")[1] == "a"


def priority(queue):
    queue.publish("a", priority=0)
    queue.publish("b", priority=2)
    queue.drain("b", "a")


def single_active(queue):
    first, second = queue.consume("first"), queue.consume("second")
    queue.publish("a", "b", "c")
    queue.await_deliveries(lambda: len(first + second) == 3)
    assert not second


def consumer_timeout(queue):
    cancelled = []
    queue.channel.add_on_cancel_callback(cancelled.append)
    queue.consume("slow")
    queue.publish("a")
    queue.await_deliveries(lambda: cancelled)
    queue.has(ready=1)


def delivery_limit(queue):
    queue.publish("a")
    queue.channel.basic_reject(queue.get()[0], requeue=True)
    queue.give_up(requeue=True)
    if "x-dead-letter-exchange" in queue.settings:
        assert queue.get(f"{queue.name}-dead")[1] == "a"
    else:
        until("NAME.parked", lambda: any(one["name"] == f"{queue.name}.parked" for one in queue.broker.admin("GET", "vhosts/%2F/queues")))
    queue.has(ready=0, unacked=0, delayed=0)


def retries(queue):
    queue.publish("a")
    queue.channel.basic_reject(queue.get()[0], requeue=True)
    queue.has(ready=0, delayed=1)


def ordered(queue):
    queue.publish("a", "b", key="same")
    queue.publish("c")
    if queue.is_stream:
        # A stream ignores the argument, as RabbitMQ does, and delivers in the order of its log.
        queue.channel.basic_qos(prefetch_count=3)
        deliveries = queue.channel.consume(queue.name, arguments={"x-stream-offset": "first"})
        assert [next(deliveries)[2] for _ in "abc"] == [queue.frame + event(one) for one in "abc"]
        return
    (first, one), (third, other) = queue.get(), queue.get()
    assert (one, other) == ("a", "c")
    queue.channel.basic_ack(first)
    queue.channel.basic_ack(third)
    queue.drain("b")


def parks(queue):
    queue.publish("a", "b", key="same")
    queue.channel.basic_reject(queue.get()[0], requeue=False)
    queue.publish("c")
    queue.drain("c")
    queue.broker.millrace("queue", "release", queue.name, "--key", "same")
    queue.drain("a", "b")


def fed(queue):
    for key in "us", "eu":
        send(queue.producer, queue.name, queue.frame + event(key), key=key)
    queue.drain(*(["eu"] if "x-source-key" in queue.settings else ["us", "eu"]))


def retains(queue):
    queue.publish("a")
    queue.drain("a")
    until("the retained message", lambda: queue.broker.millrace("queue", "browse", queue.name, "--from", "1h").count("contractVersion"))


def refuses_body(queue, body):
    with unittest.TestCase().assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "406"):
        queue.channel.basic_publish("", queue.name, queue.frame + body)
    queue.channel.connection.close()
    queue.channel = queue.broker.channel()
    queue.publish("a")
    queue.has(ready=1)


def ledger(queue):
    queue.publish("a", "a", "b")
    queue.drain("a", "b")
    until("two receipts", lambda: queue.broker.admin("GET", f"ledgers/{queue.name}@1")["receipts"] == 2)


def stream_bound(queue):
    queue.publish("a")
    queue.has(ready=1)
    configs = queue.broker.admin("GET", f"topics/{queue.name}")["configs"]
    for argument, key, value in ("x-max-age", "retention.ms", str(HOUR_MS)), ("x-max-length-bytes", "retention.bytes", None):
        assert argument not in queue.settings or configs[key] == (value or str(queue.settings[argument])), configs


DEAD = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "NAME-dead"}
FEATURES = {
    "ttl": Feature(ttl, {"x-message-ttl": HOUR_MS}, {"x-message-ttl": 20}),
    "expires": Feature(expires, {"x-expires": HOUR_MS}, {"x-expires": 1500}),
    "length": Feature(limit, {"x-max-length": 1000}, {"x-max-length": 2}),
    "bytes": Feature(lambda queue: stream_bound(queue) if queue.is_stream else limit(queue), {"x-max-length-bytes": 1 << 20}, {"x-max-length-bytes": 2 * len(event("a")) + 20}),
    "reject-publish": Feature(rejects_publish, {"x-overflow": "reject-publish"}, {"x-max-length": 1}),
    "dead-letters": Feature(dead_letters, DEAD),
    "at-least-once": Feature(at_least_once, DEAD | {"x-dead-letter-strategy": "at-least-once", "x-overflow": "reject-publish"}),
    "priority": Feature(priority, {"x-max-priority": 2}),
    "single-active": Feature(single_active, {"x-single-active-consumer": True}),
    "consumer-timeout": Feature(consumer_timeout, {"x-consumer-timeout": HOUR_MS}, {"x-consumer-timeout": 50}),
    "delivery-limit": Feature(delivery_limit, {"x-delivery-limit": 9}, {"x-delivery-limit": 1}),
    "retries": Feature(retries, {"x-delayed-retry-type": "failed", "x-delayed-retry-min": 1}, {"x-delayed-retry-min": HOUR_MS}),
    "ordered": Feature(ordered, {"x-group-key": "key"}),
    "park": Feature(parks, {"x-group-key": "key", "x-max-parked": 100}),
    "fed": Feature(fed, {"x-source-topic": "NAME"}),
    "filtered": Feature(fed, {"x-source-topic": "NAME", "x-source-key": "eu"}),
    "retain": Feature(retains, {"x-retain": "1h"}),
    "age": Feature(stream_bound, {"x-max-age": "1h"}),
    "schema": Feature(lambda queue: refuses_body(queue, b"7"), {"x-schema-check": "payload"}),
    "contract": Feature(lambda queue: refuses_body(queue, b"{}"), {"contract": True}),
    "ledger": Feature(ledger, {"ledger": True}),
}
OF_ALL = {"bytes", "schema", "contract", "ordered"}
OF_CLASSIC = OF_ALL | {"ttl", "expires", "length", "reject-publish", "dead-letters", "priority", "single-active"}


class Pairs(unittest.TestCase):
    def check(self, kind, offered, refused=()):
        broker = Single(PROMPT)
        self.addCleanup(broker.close)
        foreign = [pair for pair in itertools.combinations(FEATURES, 2) if not set(pair) <= offered]
        problems = table(functools.partial(Queue, broker, broker.producer(), kind), FEATURES, [*foreign, *refused])
        self.assertEqual(len(problems), 0, "\n".join(["", *problems]))

    def test_classic(self):
        self.check("classic", OF_CLASSIC)

    def test_quorum(self):
        self.check("quorum", set(FEATURES) - {"priority", "age"}, [("retain", "fed"), ("retain", "filtered")])

    def test_stream(self):
        self.check("stream", OF_ALL | {"age"})
