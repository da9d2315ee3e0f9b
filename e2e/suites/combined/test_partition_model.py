"""One partition under random transactions, compaction, deletion, delayed records and restarts, against a model.

Every kind of reader must see what the model says. SEEDS="4 5" runs other seeds.
"""

import os
import random
import time
import unittest
from dataclasses import dataclass

from cases import PROMPT
from confluent_kafka import ShareConsumer
from lib.clients import send
from lib.cluster import Single
from lib.wait import DEADLINE_S, until

ROUNDS, STEPS, KEYS = 4, 25, 5
COMPACTED = {"cleanup.policy": "compact,delete", "min.cleanable.dirty.ratio": 0.01, "delete.retention.ms": 100}
UNCACHED = {"millrace.log.tail.bytes": 1, "millrace.kafka.sendfile": "false"}
# Large enough for sendfile and read-ahead.
LARGE_BYTES = 200_000


@dataclass
class Written:
    serial: int
    offset: int
    key: str
    is_tombstone: bool
    state: str


class Partition:
    """Applies each step to the broker and to the model."""

    def __init__(self, broker, seed, is_compacted):
        self.broker, self.random, self.is_compacted = broker, random.Random(seed), is_compacted
        broker.topic("t", configs={"segment.ms": 100} | (COMPACTED if is_compacted else {}))
        self.plain = broker.producer()
        self.transactional = [broker.producer({"transactional.id": name}) for name in "ab"]
        for producer in self.transactional:
            producer.init_transactions(DEADLINE_S)
        self.log, self.open, self.start, self.readers = [], {}, 0, 0
        # The serial numbers that one reader has missed. No later reader may see them.
        self.compacted = set()

    def write(self, producer, state, key=None, headers=()):
        serial, is_tombstone = len(self.log), key is None and self.random.random() < 0.15
        key = key or f"k{self.random.randrange(KEYS)}"
        value = None if is_tombstone else b"x" * self.random.choice([1, 1, 1, LARGE_BYTES])
        offset = send(producer, "t", value, key=key, headers=[("serial", str(serial)), *headers])
        self.log.append(Written(serial, offset, key, is_tombstone, state))
        return self.log[-1]

    def step(self):
        action = self.random.choices(["write", "transact", "end", "delay", "trim", "restart"], [6, 10, 5, 2, 0.5, 0.3])[0]
        producer = self.random.choice(self.transactional)
        if action == "transact":
            if producer not in self.open:
                producer.begin_transaction()
            self.open.setdefault(producer, []).append(self.write(producer, "open"))
        elif action == "end" and producer in self.open:
            self.end(producer)
        elif action == "delay" and not self.is_compacted:
            self.write(self.plain, "delayed", headers=[("millrace-deliver-at", str(int(time.time() * 1000) + 300))])
        elif action == "trim" and self.log:
            self.settle()
            self.start = max(self.start, self.random.choice(self.log[: len(self.log) // 2 + 1]).offset)
            self.broker.millrace("topic", "trim", "t", "--before", str(self.start))
        elif action == "restart":
            self.broker.restart(is_killed=self.random.random() < 0.5)
        else:
            self.write(self.plain, "committed")

    def end(self, producer):
        state = self.random.choice(["committed", "aborted"])
        (producer.commit_transaction if state == "committed" else producer.abort_transaction)(DEADLINE_S)
        for written in self.open.pop(producer):
            written.state = state

    def await_delayed(self):
        """A delayed record is appended again. The model learns its new offset."""
        for written in (one for one in self.log if one.state == "delayed"):
            found = until("a delayed record", lambda serial=written.serial: dict(self.fetch("read_uncommitted")).get(serial, -1) + 1)
            assert found - 1 >= written.offset
            written.offset, written.state = found - 1, "committed"

    def settle(self):
        """Ends the transactions, and returns a last record that every reader must reach."""
        for producer in list(self.open):
            self.end(producer)
        self.await_delayed()
        last = self.write(self.plain, "committed", key=f"last-{len(self.log)}")
        until("the markers", lambda: last.serial in dict(self.fetch()))
        return last

    def fetch(self, isolation="read_committed", **start):
        return [(int(dict(one.headers())["serial"]), one.offset()) for one in self.broker.read("t", isolation=isolation, **start)]

    def consume(self, last, declared, consumed):
        channel, seen, queue = self.broker.channel(), [], self.name()
        channel.queue_declare(queue, durable=True, arguments=declared)
        channel.basic_qos(prefetch_count=1000)
        for method, properties, _ in channel.consume(queue, arguments=consumed, inactivity_timeout=DEADLINE_S):
            assert method, f"{declared} stops after {seen}"
            seen.append((int(properties.headers["serial"]), properties.headers["x-stream-offset"]))
            if seen[-1][0] == last.serial:
                break
        channel.queue_delete(queue)
        channel.connection.close()
        return seen

    def share(self, last):
        group, seen = self.name(), []
        self.broker.configure_group(group, {"share.auto.offset.reset": "earliest", "share.isolation.level": "read_committed"})
        with ShareConsumer(self.broker.kafka | {"group.id": group}) as member:
            member.subscribe(["t"])

            def has_last():
                seen.extend((int(dict(one.headers())["serial"]), one.offset()) for one in member.poll(0.05))
                return seen and seen[-1][0] == last.serial

            until("the last record in a share group", has_last)
        return seen

    def browse(self):
        lines = self.broker.millrace("topic", "consume", "t", "--format", r"%o %h\n").splitlines()
        return [(int(line.split("serial=")[1].split(",")[0]), int(line.split()[0])) for line in lines]

    def name(self):
        self.readers += 1
        return f"reader-{self.readers}"

    def judge(self, reader, seen, states=("committed",), start=0, end=1 << 62):
        kept = sorted((one for one in self.log if one.offset >= self.start), key=lambda one: one.offset)
        allowed = [one for one in kept if one.state in states and start <= one.offset < end and one.serial not in self.compacted]
        serials = {serial for serial, _ in seen}
        expected = [(one.serial, one.offset) for one in allowed if one.serial in serials]
        assert seen == expected, f"{reader} has seen {sorted(set(seen) - set(expected))} or another order: {seen}"
        newest = {one.key: one for one in kept if one.state == "committed"}
        for missed in (one for one in allowed if one.serial not in serials):
            is_replaced = missed.state == "committed" and newest[missed.key] is not missed
            is_deleted = missed.is_tombstone and not any(one.key == missed.key and one.serial in serials for one in allowed if one.offset < missed.offset)
            assert self.is_compacted and (is_replaced or is_deleted or missed.state == "aborted"), f"{reader} has missed {missed}"
            self.compacted.add(missed.serial)

    def check_during_transactions(self):
        """A marker is written after the producer's answer, so the last stable offset may be lower than the model's."""
        self.await_delayed()
        self.judge("read_uncommitted", self.fetch("read_uncommitted"), states=("committed", "aborted", "open"))
        seen, first_open = self.fetch(), min((records[0].offset for records in self.open.values()), default=1 << 62)
        self.judge("read_committed", seen, end=min(first_open, seen[-1][1] + 1 if seen else 0))

    def check(self):
        last = self.settle()
        middle = self.random.randint(self.start, last.offset)
        readers = {
            "a consumer": lambda: (self.fetch(), 0),
            "a consumer from the middle": lambda: (self.fetch(start=middle), middle),
            "a stream": lambda: (self.consume(last, {"x-queue-type": "stream", "x-topic": "t"}, {"x-stream-offset": "first"}), 0),
            "a fed queue": lambda: (self.consume(last, {"x-queue-type": "quorum", "x-source-topic": "t", "x-source-offset": "first"}, {}), 0),
            "a share group": lambda: (self.share(last), 0),
            "the browser": lambda: (self.browse(), 0),
        }
        for reader in self.random.sample(sorted(readers), len(readers)):
            seen, start = readers[reader]()
            self.judge(reader, seen, start=start)

    def compact(self):
        """Writes until compaction has removed every aborted record, and has then had time to remove the markers."""

        def is_clean():
            self.write(self.plain, "committed", key="tick")
            self.judge("a consumer during compaction", self.fetch())
            return all(self.log[serial].state != "aborted" for serial, _ in self.fetch("read_uncommitted"))

        until("compaction", is_clean)
        for _ in range(3):
            tick = self.write(self.plain, "committed", key="tick")
            until("another compaction", lambda tick=tick: is_clean() and tick.serial in self.compacted)


class Model(unittest.TestCase):
    def run_seeds(self, is_compacted, settings):
        for seed in map(int, os.environ.get("SEEDS", "1 2").split()):
            with self.subTest(seed=seed):
                broker = Single(PROMPT | settings)
                self.addCleanup(broker.close)
                partition = Partition(broker, seed, is_compacted)
                for _ in range(ROUNDS):
                    for _ in range(STEPS):
                        partition.step()
                    partition.check_during_transactions()
                    partition.check()
                if is_compacted:
                    partition.compact()
                    partition.check()
                self.assertEqual(bool(partition.compacted), is_compacted)

    def test_compacted_with_caches(self):
        self.run_seeds(True, {})

    def test_compacted_without_caches(self):
        self.run_seeds(True, UNCACHED)

    def test_delayed_with_caches(self):
        self.run_seeds(False, {})

    def test_delayed_without_caches(self):
        self.run_seeds(False, UNCACHED)
