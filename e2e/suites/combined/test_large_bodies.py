"""One large message for many consumers. Each broker holds its body once, whatever their protocol and their queues."""

import hashlib
import io
import os
import random
import unittest
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace
from typing import Any
from unittest import mock

import pika
from capped import MIB, peak
from lib.cluster import Broker, Standalone
from lib.wire import amqp091, amqp10_links, mqtt, stomp
from lib.wire.websocket import WebSocket

CONSUMERS, BODY_BYTES = 60, 15_000_000
# A copy for each consumer of one protocol would take 858 MiB.
GROWTH_MAX = 256 * MIB
LISTENERS = ("AMQP", "AMQPS", "ADMIN", "PEER", "MQTT", "STOMP", "STOMPS", "STOMP_WS")
# The queues' budget and the allocator's threshold of a broker with 512 MiB. No consumer reads before the message is confirmed.
SMALL = {"millrace.queue.memory.bytes": 102 * MIB, "millrace.amqp.full.stall.ms": 600_000, "millrace.amqp.contents.stall.ms": 600_000}
ALLOCATOR = {"MALLOC_MMAP_THRESHOLD_": str(2 * MIB)}
BODY = random.Random(1).randbytes(BODY_BYTES)

Receive = Callable[[], bytes]


class LargeBodies(unittest.TestCase):
    def start(self, size: int) -> list[Broker]:
        self.enterContext(mock.patch.dict(os.environ, ALLOCATOR))
        self.cluster = self.enterContext(Standalone(size, SMALL, LISTENERS).certified())
        return self.cluster.brokers

    def declare(self, broker: Broker, count: int, kind: str) -> list[str]:
        channel, names = broker.channel(), [f"q{number}" for number in range(count)]
        for name in names:
            channel.queue_declare(name, durable=True, arguments={"x-queue-type": kind})
            channel.queue_bind(name, "amq.topic", "big")
        channel.connection.close()
        return names

    def stomp(self, broker: Broker, listener: str, destination: str) -> Receive:
        client = stomp.Raw(broker.ports[listener], self.cluster.tls if listener == "STOMPS" else None)
        if listener == "STOMP_WS":
            client.input.close()
            frames: Any = WebSocket(client.socket, "v12.stomp")
            client.socket, client.input = frames, io.BufferedReader(frames)
        self.addCleanup(client.close)
        self.assertEqual(client.log_in().command, "CONNECTED")
        client.ask("SUBSCRIBE", id="s", destination=destination)
        return lambda: client.message().body

    def amqp(self, broker: Broker, queue: str) -> Receive:
        client = amqp091.Client(SimpleNamespace(port=lambda *_: broker.ports["AMQP"], vhost="/"), 0)
        self.addCleanup(client.close)
        client.subscribe(queue, is_stream=False)

        def receive() -> bytes:
            client.expect(60, 60)
            client.read()
            body = bytearray()
            while len(body) < BODY_BYTES:
                body += client.read().getvalue()
            return bytes(body)

        return receive

    def amqp10(self, broker: Broker, queue: str, frame_max: int) -> Receive:
        connection = amqp10_links.Connection(broker.ports["AMQP"])
        self.addCleanup(connection.drop)
        connection.log_in()
        connection.open("/", frame_max)
        link = connection.session().receiver(f"/queues/{queue}")
        link.grant(1)
        return lambda: link.receive().body

    def mqtt(self, broker: Broker, client_id: str, qos: int, expiry_s: int) -> Receive:
        client = mqtt.Client(broker.ports["MQTT"])
        self.addCleanup(client.drop)
        self.assertEqual(client.connect(client_id, "guest", "guest", session_expiry=expiry_s), 0)
        client.subscribe("big", qos)
        return lambda: client.message().payload

    def consume(self, broker: Broker, queues: list[str]) -> list[Receive]:
        """A third of the queues gets consumers of each protocol, in each of its forms."""
        listeners, frame_sizes = ("STOMP", "STOMPS", "STOMP_WS"), (131_072, 2**32 - 1)
        return [
            *(self.stomp(broker, listeners[at % 3], f"/amq/queue/{queue}") for at, queue in enumerate(queues[0::3])),
            *(self.amqp(broker, queue) for queue in queues[1::3]),
            *(self.amqp10(broker, queue, frame_sizes[at % 2]) for at, queue in enumerate(queues[2::3])),
        ]

    def publish(self, broker: Broker, is_persistent: bool = True) -> None:
        channel = broker.channel()
        channel.basic_publish("amq.topic", "big", BODY, pika.BasicProperties(delivery_mode=1 + is_persistent))
        channel.connection.close()

    def judge(self, consumers: list[Receive], idle: list[int]) -> None:
        with ThreadPoolExecutor(4) as pool:
            digests = set(pool.map(lambda receive: hashlib.sha256(receive()).digest(), consumers))
        self.assertEqual(digests, {hashlib.sha256(BODY).digest()})
        growth = [peak(broker) - before for broker, before in zip(self.cluster.brokers, idle, strict=True)]
        print(f"grown by {[size // MIB for size in growth]} MiB ... ", end="", flush=True)
        self.assertLess(max(growth), GROWTH_MAX)

    def idle(self) -> list[int]:
        return [peak(broker) for broker in self.cluster.brokers]

    def test_subscribers_of_a_topic(self) -> None:
        (broker,) = self.start(1)
        consumers = [self.stomp(broker, "STOMP", "/topic/big") for _ in range(CONSUMERS)]
        idle = self.idle()
        self.publish(broker, is_persistent=False)
        self.judge(consumers, idle)

    def test_clean_and_persistent_mqtt_sessions(self) -> None:
        (broker,) = self.start(1)
        # The fan-out, an exclusive queue each, and a quorum queue each.
        kinds = [(0, 0), (1, 0), (1, 300)] * CONSUMERS
        consumers = [self.mqtt(broker, f"c{at}", qos, expiry_s) for at, (qos, expiry_s) in enumerate(kinds)]
        idle = self.idle()
        self.publish(broker)
        self.judge(consumers, idle)

    def test_consumers_of_each_protocol_on_classic_queues(self) -> None:
        (broker,) = self.start(1)
        consumers = self.consume(broker, self.declare(broker, 3 * CONSUMERS, "classic"))
        idle = self.idle()
        self.publish(broker)
        self.judge(consumers, idle)

    def test_classic_queues_that_read_the_message_from_disk(self) -> None:
        (broker,) = self.start(1)
        queues = self.declare(broker, CONSUMERS, "classic")
        self.publish(broker)
        broker.restart(is_killed=False)
        idle = self.idle()
        self.judge(self.consume(broker, queues), idle)

    def test_classic_queues_of_another_broker(self) -> None:
        publishing, home, consuming = self.start(3)
        consumers = self.consume(consuming, self.declare(home, CONSUMERS, "classic"))
        idle = self.idle()
        self.publish(publishing)
        self.judge(consumers, idle)

    def test_quorum_queues(self) -> None:
        publishing, _, consuming = self.start(3)
        consumers = self.consume(consuming, self.declare(publishing, CONSUMERS, "quorum"))
        idle = self.idle()
        self.publish(publishing)
        self.judge(consumers, idle)
