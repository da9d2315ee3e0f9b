"""Transactions beside compaction, share groups and a bound on memory; dead-letter topics; the brokers' own topics."""

import itertools
import os
import socket
import struct
import time
import unittest

from cases import Case, SharedBroker, metric
from confluent_kafka import ShareConsumer
from lib.api import Refused
from lib.clients import send
from lib.wait import DEADLINE_S, until

FETCH, FIND_COORDINATOR, INIT_PRODUCER_ID, ADD_PARTITIONS_TO_TXN, END_TXN = 1, 10, 22, 24, 26


def text(value):
    return struct.pack(">h", len(value)) + value.encode()


def call(broker, key, version, body):
    """Returns the answer without its header."""
    with socket.create_connection(("127.0.0.1", broker.ports["KAFKA"]), DEADLINE_S) as connection, connection.makefile("rb") as reader:
        request = struct.pack(">hhih", key, version, 1, -1) + body
        connection.sendall(struct.pack(">i", len(request)) + request)
        return reader.read(struct.unpack(">i", reader.read(4))[0])[4:]


def aborted_transactions(broker, topic):
    """The length of the list that a committed fetch from the start gets."""
    request = struct.pack(">iiiibi", -1, 0, 0, 1 << 20, 1, 1) + text(topic) + struct.pack(">iiqi", 1, 0, 0, 1 << 20)
    error, _, _, count = struct.unpack_from(">hqqi", call(broker, FETCH, 4, request), 16 + len(text(topic)))
    assert error == 0, error
    return max(count, 0)


class Topics(SharedBroker):
    def transactional(self, name):
        producer = self.broker.producer({"transactional.id": name})
        producer.init_transactions(DEADLINE_S)
        return producer

    def test_an_aborted_record_stays_hidden_after_compaction_has_removed_its_marker(self):
        self.broker.topic("state", configs={"cleanup.policy": "compact", "segment.ms": 100, "min.cleanable.dirty.ratio": 0.01, "delete.retention.ms": 1000})
        producer, plain = self.transactional("state"), self.broker.producer()
        for key, value, end in ("balance", b"committed", producer.commit_transaction), ("balance", b"aborted", producer.abort_transaction), ("other", b"x", producer.commit_transaction):
            producer.begin_transaction()
            send(producer, "state", value, key=key)
            end(DEADLINE_S)

        def is_marker_gone():
            send(plain, "state", b"", key="tick")
            is_gone = aborted_transactions(self.broker, "state") == 0
            self.assertEqual([record.value() for record in self.broker.read("state") if record.key() == b"balance"], [b"committed"])
            return is_gone

        until("the removal of the marker", is_marker_gone)

    def test_a_new_share_group_starts_at_the_end_despite_an_open_transaction(self):
        self.broker.topic("shared")
        producer, plain = self.transactional("shared"), self.broker.producer()
        producer.begin_transaction()
        self.assertEqual([send(one, "shared", b"old") for one in (producer, plain, plain)], [0, 1, 2])
        member = ShareConsumer(self.broker.kafka | {"group.id": "shared"})
        self.addCleanup(member.close)
        member.subscribe(["shared"])
        records = until("a record", lambda: send(plain, "shared", b"new") and list(member.poll(0.1)))
        self.assertGreaterEqual(records[0].offset(), 3)

    def test_the_dead_letter_topics_of_spring_count_by_their_name(self):
        # The last topic counts under each rule, so its metric shows that the others have been looked at.
        names = ["pay-dlt", "pay.DLT", "pay.dlq"]
        for name in names:
            self.broker.topic(name)
            send(self.broker.producer(), name, b"failed")

        def letters(name):
            return metric(self.broker, f'millrace_dead_letter_topic_records_total{{[^}}]*topic="{name}"')

        until("the metric", lambda: letters("pay.dlq"))
        with self.subTest("metric"):
            self.assertEqual([letters(name) for name in names], [1, 1, 1])
        with self.subTest("list"):
            listed = self.broker.millrace("dlq", "list")
            self.assertEqual([name for name in names if name in listed], names)


class OwnBroker(Case):
    def test_the_admin_api_does_not_create_the_topic_of_transactions(self):
        with self.assertRaisesRegex(Refused, "the brokers create __transaction_state"):
            self.start().topic("__transaction_state")

    def coordinator(self):
        """One partition with its share of the default for 512 MiB. Returns the broker, and a function that takes an id."""
        broker = self.start({"transaction.state.log.num.partitions": 1, "millrace.transaction.bytes": (16 << 20) // 50})

        def take(name):
            return struct.unpack_from(">h", call(broker, INIT_PRODUCER_ID, 0, text(name) + struct.pack(">i", 60_000)), 4)[0]

        until("the coordinator", lambda: call(broker, FIND_COORDINATOR, 1, text("first") + b"\1") and take("first") == 0)
        return broker, take

    def test_a_week_of_the_ids_of_a_flink_job_pushes_out_no_other_id(self):
        broker, take = self.coordinator()
        idle = broker.producer({"transactional.id": "idle"})
        idle.init_transactions(DEADLINE_S)
        # Eight subtasks take a new id at a checkpoint every 10 seconds. This partition gets a fiftieth of them.
        for number, (checkpoint, subtask) in enumerate(itertools.product(range(0, 7 * 8640, 50), range(8))):
            self.assertEqual(take(f"orders-sink-{subtask}-{checkpoint}"), 0, f"the error code after {number} ids")
        broker.topic("orders")
        idle.begin_transaction()
        send(idle, "orders", b"kept")
        idle.commit_transaction(DEADLINE_S)
        self.assertEqual(metric(broker, "millrace_transaction_ids_evicted_total"), 0)

    @unittest.skipUnless(os.environ.get("SLOW"), "waits for 15 minutes; set SLOW=1")
    def test_an_id_that_is_idle_for_15_minutes_outlasts_a_day_of_the_ids_of_another_job(self):
        broker, take = self.coordinator()
        broker.topic("orders")
        idle = broker.producer({"transactional.id": "idle"})
        idle.init_transactions(DEADLINE_S)
        # Flink's checkpoint holds the id, the producer id and the epoch. A restored job repeats its last commit with them.
        checkpoint = text("stopped") + call(broker, INIT_PRODUCER_ID, 0, text("stopped") + struct.pack(">i", 60_000))[6:16]

        def commit():
            return struct.unpack_from(">h", call(broker, END_TXN, 0, checkpoint + b"\1"), 4)[0]

        added = call(broker, ADD_PARTITIONS_TO_TXN, 0, checkpoint + struct.pack(">i", 1) + text("orders") + struct.pack(">ii", 1, 0))
        self.assertEqual((added[-2:], commit()), (b"\0\0", 0))
        until("a repeated commit", lambda: commit() == 0)
        # The age is the input: a full coordinator may expire an id that has been idle for 15 minutes.
        time.sleep(15 * 60 + 10)
        codes = {take(f"orders-sink-{subtask}-{number}") for number, subtask in itertools.product(range(0, 8640, 50), range(8))}
        with self.subTest("the restored job"):
            self.assertEqual(commit(), 0)
        with self.subTest("the idle producer"):
            idle.begin_transaction()
            send(idle, "orders", b"kept")
            idle.commit_transaction(DEADLINE_S)
        with self.subTest("the other job"):
            self.assertEqual(codes, {0})

    def test_a_full_memory_of_ids_shows_in_metrics_and_does_not_flood_the_log(self):
        broker, take = self.coordinator()
        codes = (take(f"{number:x}-".ljust(2000, chr(97 + number % 26))) for number in range(2000))
        self.assertEqual(len(list(itertools.islice(filter(None, codes), 200))), 200)
        with self.subTest("log"):
            self.assertLess(broker.log.read_text().count("WARN"), 100)
        with self.subTest("metrics"):
            self.assertEqual(metric(broker, "millrace_transaction_requests_refused_total"), 200)
            until("the gauge", lambda: metric(broker, "millrace_transaction_memory_bytes") > 0.8 * metric(broker, "millrace_transaction_memory_limit_bytes"))
