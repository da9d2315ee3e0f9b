"""A mirror equals its source after kills on either side, with transactions, compaction and every codec."""

import contextlib
import itertools
import random
import threading

import batches
from confluent_kafka import KafkaException
from lib.links import Link, kafka_spec
from lib.wait import DEADLINE_S, IS_SLOW, until
from link_case import LinkCase

KILLS = 100 if IS_SLOW else 4
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
PARTITIONS = 3
MANY = 5000 if IS_SLOW else 300
COMPACTED = {"cleanup.policy": "compact", "segment.ms": 500, "min.cleanable.dirty.ratio": 0.01}
CLEANER = {"log.cleaner.backoff.ms": 200, "log.cleaner.dedupe.buffer.size": 8 << 20}


class Writer(threading.Thread):
    """Writes transactions of one codec to both topics, and aborts every third. It begins anew after a failure."""

    def __init__(self, source, codec):
        super().__init__(daemon=True)
        self.settings = {"transactional.id": codec, "compression.type": codec, "linger.ms": 5}
        self.source, self.dice, self.ending, self.rounds = source, random.Random(codec), threading.Event(), 0

    def run(self):
        while not self.ending.is_set():
            with contextlib.suppress(KafkaException):
                self.write(self.open())

    def open(self):
        """Ends the transaction of the producer before."""
        producer = self.source.producer(self.settings)
        producer.init_transactions(DEADLINE_S)
        return producer

    def write(self, producer):
        while not self.ending.wait(0.2):
            producer.begin_transaction()
            for topic, _ in itertools.product(("events", "table"), range(20)):
                key = self.dice.randrange(60)
                value = None if self.dice.random() < 0.1 else f"{self.rounds} ".encode() * 50
                producer.produce(topic, value, str(key), partition=key % PARTITIONS, headers={"round": str(self.rounds)})
            producer.flush(DEADLINE_S)
            self.rounds += 1
            (producer.commit_transaction if self.rounds % 3 else producer.abort_transaction)(DEADLINE_S)

    def end(self):
        self.ending.set()
        self.join(3 * DEADLINE_S)


def table(server, partition):
    """The newest committed record of each key that is not deleted."""
    newest = {record[1]: record for record in batches.seen(server, "table", partition)}
    return {key: record for key, record in newest.items() if record[2] is not None}


class Fidelity(LinkCase):
    def test_both_sides_are_equal_after_kills(self):
        source = self.kafka(CLEANER)
        source.topic("events", PARTITIONS)
        source.topic("table", PARTITIONS, COMPACTED)
        target = self.target(3, {"min.insync.replicas": 2, "log.cleaner.backoff.ms": 200})
        link = Link(target, "old", kafka_spec(source)).put()
        writers = [Writer(source, codec) for codec in CODECS]
        for writer in writers:
            writer.start()
            self.addCleanup(writer.end)

        def await_traffic():
            end = batches.span(source, "events")[1]
            until("new records in the mirror", lambda: batches.span(target, "events")[1] > end + 50)

        dice = random.Random(1)
        for kill in range(KILLS):
            await_traffic()
            if kill % 2:
                source.kill()
                source.start()
                continue
            leader = dice.choice(target.answer(f"topics/{dice.choice(('events', 'table'))}")["partitions"])["leader"]
            victim = target.brokers[leader or 0]
            victim.kill()
            if kill % 4:
                await_traffic()
            victim.start()
        await_traffic()
        until("an abort of each writer", lambda: all(writer.rounds > 3 for writer in writers))
        self.assert_verified(link)
        for writer in writers:
            writer.end()
            writer.open()
        for topic, partition in itertools.product(("events", "table"), range(PARTITIONS)):
            batches.await_copy(source, target, topic, partition)
        self.assert_verified(link)
        self.assert_equal_for_clients(source, target)
        for broker in target.brokers:
            with self.subTest(leader=broker.node):
                self.lead(target, broker.node)
                self.assertEqual(batches.stored(target, "events"), batches.stored(source, "events"))
                self.assertEqual(batches.seen(target, "events"), batches.seen(source, "events"))

    def test_many_partitions_are_copied_and_go_on_after_a_restart_of_the_source(self):
        source, target = self.target(), self.target()
        source.topic("wide", MANY)
        link = Link(target, "old", kafka_spec(source)).put()
        for written in (1, 2):
            producer = source.producer({"linger.ms": 50})
            for partition in range(MANY):
                producer.produce("wide", b"one", partition=partition)
            self.assertEqual(producer.flush(DEADLINE_S), 0)
            link.await_status("the copy", lambda status, written=written: status["copied"] == written * MANY)
            source.kill()
            source.start()
        self.assert_verified(link)

    def assert_verified(self, link):
        def compared():
            report = link.act("verify")
            # A leader may still be changing.
            return all(finding["reason"] not in ("NoLeader", "Unverified") for finding in report["findings"]["first"]) and report

        report = until("a comparison", compared)
        self.assertEqual((report["is_ok"], report["findings"]["first"]), (True, []))

    def assert_equal_for_clients(self, source, target):
        codecs = set()
        for partition in range(PARTITIONS):
            stored = batches.stored(target, "events", partition)
            self.assertEqual(stored, batches.stored(source, "events", partition))
            codecs |= {batches.codec(batch) for batch in stored}
            committed = batches.seen(target, "events", partition)
            self.assertEqual(committed, batches.seen(source, "events", partition))
            written = len(batches.seen(target, "events", partition, "read_uncommitted"))
            self.assertLess(len(committed), written)
            self.assertEqual(table(target, partition), table(source, partition))
        self.assertEqual(len(codecs), len(CODECS))
        for side in (source, target):
            until("a compaction", lambda side=side: len(side.read("table", 0, "read_uncommitted")) < len(side.read("events", 0, "read_uncommitted")) / 2)

    def lead(self, target, node):
        def state():
            return target.answer("topics/events")["partitions"][0]

        replicas = [node, *(other.node for other in target.brokers if other.node != node)]
        until("all replicas in sync", lambda: len(state()["isr"]) == len(replicas))
        target.admin("POST", "partitions/moves", {"moves": [{"topic": "events", "partition": 0, "replicas": replicas}]})
        until("the move", lambda: state()["replicas"] == replicas)
        target.admin("POST", "partitions/elections", {"topic": "events"})
        until("the election", lambda: state()["leader"] == node)
