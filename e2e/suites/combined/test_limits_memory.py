"""The bounds that a broker takes from its memory limit."""

import contextlib
import select
import struct
from concurrent.futures import ThreadPoolExecutor

from capped import MIB, Capped, slow
from lib.api import Refused
from lib.clients import send
from lib.wait import DEADLINE_S, until
from lib.wire.pipelined import Amqp, Kafka, array, open_channel, publish, string

CLIENTS = 40
# A stalled client loses its connection soon, and the next one gets the room.
IMPATIENT = {f"millrace.{key}.stall.ms": 200 for key in ("kafka.full", "amqp.full")}


class Pools(Capped):
    def stall(self, connections, data, pool_bytes):
        """Each connection sends `data` and then waits. The broker closes those for which its pool has no room."""

        def write(connection):
            with contextlib.suppress(Refused):
                connection.write(data)

        with ThreadPoolExecutor(len(connections)) as pool:
            list(pool.map(write, connections))
        ended = select.poll()
        for connection in connections:
            ended.register(connection.socket, select.POLLRDHUP)
        until("the end of the stalled connections", lambda: len(connections) - len(ended.poll(0)) <= pool_bytes // len(data))

    def test_32_mib_of_unfinished_kafka_requests(self):
        broker = self.start(IMPATIENT | {"millrace.kafka.frame.stall.ms": 600_000}, cost_max=128 * MIB)
        request = struct.pack(">ihhih", 16 * MIB, 0, 3, 1, -1).ljust(15 * MIB, b"\0")
        self.stall([self.enterContext(Kafka(broker)) for _ in range(CLIENTS)], request, 32 * MIB)

    def test_16_mib_of_unfinished_amqp_messages(self):
        broker = self.start(IMPATIENT | {"millrace.amqp.contents.stall.ms": 600_000}, cost_max=128 * MIB)
        clients = [self.enterContext(Amqp(broker)).log_in() for _ in range(CLIENTS)]
        self.stall(clients, open_channel(1) + publish("nowhere", 16 * MIB)[: 15 * MIB], 16 * MIB)

    def test_32_mib_of_unread_kafka_replies(self):
        broker, clients, whole = self.start(IMPATIENT, cost_max=128 * MIB), [], 0
        broker.topic("orders", configs={"max.message.bytes": 16 * MIB})
        # A reply has at least one batch, and no socket takes all of this one.
        send(broker.producer({"message.max.bytes": 16 * MIB}), "orders", bytes(15 * MIB))
        body = struct.pack(">iiiib", -1, 0, 0, MIB, 0) + array([string("orders") + array([struct.pack(">iqi", 0, 0, MIB)])])
        for _ in range(CLIENTS):
            clients.append(kafka := self.enterContext(Kafka(broker)))
            kafka.write(struct.pack(">ihhih", len(body) + 10, 1, 4, 1, -1) + body)
            self.assertGreater(size := int.from_bytes(kafka.read(4), "big"), 15 * MIB)
        for kafka in clients:
            with contextlib.suppress(Refused):
                whole += bool(kafka.read(size))
        # One reply may pass the bound. The broker has closed the other connections.
        self.assertLessEqual(whole, 3)

    @slow
    def test_compaction_of_more_keys_than_16_mib_hold(self):
        broker, count = self.start(), 1_000_000
        broker.topic("state", configs={"segment.bytes": 16 * MIB})
        producer = broker.producer({"linger.ms": 20, "queue.buffering.max.messages": count, "delivery.report.only.error": True})
        for value in (b"old", b"new"):
            for n in range(count):
                producer.produce("state", value, str(n))
            self.assertEqual(producer.flush(DEADLINE_S), 0)
        # These records close the last segment with the keys.
        for _ in range(20):
            producer.produce("state", bytes(900_000), "filling")
        self.assertEqual(producer.flush(DEADLINE_S), 0)
        broker.topic("state", configs={"cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0})

        def first():
            return broker.admin("POST", "topics/state/search", {"limit": 1})["messages"]

        until("the end of the old values", lambda: [one["offset"] for one in first()] == [count])
