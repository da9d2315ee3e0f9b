"""The limits of producers, transactions, partitions and other Kafka clients, under the memory cap."""

import contextlib
import hashlib
import itertools
import os
import struct
import time

from capped import MIB, Capped, fresh, slow
from cases import metric
from kafka.record.default_records import DefaultRecordBatchBuilder
from lib.clients import send
from lib.cluster import Single
from lib.wait import DEADLINE_S, until
from lib.wire.pipelined import Kafka, array, batch, code, compact_array, compact_string, string, varint

DAY_MS = 86_400_000
INVALID_REQUEST, POLICY_VIOLATION, INVALID_TRANSACTION_TIMEOUT, KAFKA_STORAGE_ERROR = 42, 44, 50, 56
THROTTLING_QUOTA_EXCEEDED, TELEMETRY_TOO_LARGE = 89, 118


def initialize(kafka, names):
    """Returns error codes with producer ids and epochs."""
    return [struct.unpack_from(">hqh", answer, 4) for answer in kafka.calls(22, 0, (string(name) + struct.pack(">i", 900_000) for name in names))]


def delayed(ahead_ms, size):
    """A batch of one record that counts with `size` bytes while it waits, 32 of them for its header. A large batch has 74 bytes more."""
    builder, now_ms = DefaultRecordBatchBuilder(2, 0, False, -1, -1, -1, 2 * MIB), time.time_ns() // 10**6
    builder.append(0, now_ms, None, bytes(size - 32), [("millrace-deliver-at", str(now_ms + ahead_ms).encode())])
    return None, bytes(builder.build())


class Producers(Capped):
    def test_16384_idempotent_producers_of_a_partition(self):
        broker = self.start()
        broker.topic("orders")
        kafka = self.enterContext(Kafka(broker))

        def stored_anew(ids):
            """The answer to a remembered batch has the offset of its first copy, which equals the producer's id."""
            answers = kafka.produce("orders", ((None, batch(n)) for n in ids))
            self.assertEqual({error for error, _ in answers}, {0})
            return sum(offset != n for n, (_, offset) in zip(ids, answers, strict=True))

        self.assertEqual([stored_anew(range(16_384)) for _ in range(2)], [0, 0])
        self.assertEqual(metric(broker, "millrace_partitions_producers_evicted_total"), 0)
        self.assertEqual(stored_anew([16_384]), 0)
        self.assertEqual(metric(broker, "millrace_partitions_producers_evicted_total"), 4096)
        self.assertEqual(stored_anew(range(16_385 - 12_288, 16_385)), 0)
        self.assertEqual(stored_anew([0]), 1)

    def test_8192_open_transactions_of_a_partition(self):
        broker = self.start()
        broker.topic("orders")
        kafka, names = self.enterContext(Kafka(broker)), [f"writer-{n}" for n in range(8193)]
        kafka.await_coordinator(is_transactional=True)
        producers = list(zip(names, initialize(kafka, names), strict=True))
        partitions = array([string("orders") + array([bytes(4)])])
        added = kafka.calls(24, 0, (string(name) + struct.pack(">qh", *ids[1:]) + partitions for name, ids in producers))
        self.assertEqual({code(answer, -2) for answer in added}, {0})
        codes = [error for error, _ in kafka.produce("orders", ((name, batch(*ids[1:], is_transactional=True)) for name, ids in producers))]
        self.assertEqual((set(codes[:-1]), codes[-1]), ({0}, KAFKA_STORAGE_ERROR))

    def test_16_mib_of_transactional_ids(self):
        kafka = self.enterContext(Kafka(self.start()))
        kafka.await_coordinator(is_transactional=True)
        # The names share no part, so that they cannot be packed.
        names = [hashlib.shake_128(str(n).encode()).hexdigest(1024) for n in range(10_000)]
        codes = [error for error, _, _ in initialize(kafka, names)]
        self.assertEqual(set(codes), {0, POLICY_VIOLATION})
        self.assertTrue(12 * MIB < codes.count(0) * 2048 <= 16 * MIB, codes.count(0))

    def test_a_list_of_one_transaction_for_each_256_bytes_of_a_share(self):
        settings = {"transaction.state.log.num.partitions": 1, "millrace.transaction.bytes": 16 * MIB // 50}
        kafka, count = self.enterContext(Kafka(self.start(settings))), 16 * MIB // 50 // 256
        kafka.await_coordinator(is_transactional=True)
        for numbers, listed in ((range(count), 0), ([count], POLICY_VIOLATION)):
            self.assertEqual({error for error, _, _ in initialize(kafka, (f"writer-{n}" for n in numbers))}, {0})
            self.assertEqual(code(kafka.call(66, 0, b"\0\1\1\0"), 5), listed)

    def test_64_mib_of_an_inflated_batch(self):
        broker = self.start()
        for codec in ("gzip", "lz4", "snappy", "zstd"):
            broker.topic(name := fresh(), configs={"max.message.bytes": 4 * MIB})
            producer = broker.producer({"compression.type": codec, "message.max.bytes": 65 * MIB})
            # The framing of this record has 13 bytes.
            send(producer, name, bytes(64 * MIB - 13))
            with self.refused("INVALID_RECORD|MSG_SIZE_TOO_LARGE"):
                send(producer, name, bytes(64 * MIB - 12))

    def test_versions_of_1000000_keys(self):
        broker = self.start()
        broker.topic("state", configs={"cleanup.policy": "compact", "millrace.key.version.header": "v"})
        errors = []
        producer = broker.producer({"linger.ms": 20, "queue.buffering.max.messages": 1_000_000, "delivery.report.only.error": True})
        for n in range(1_000_000):
            producer.produce("state", b"", str(n), headers={"v": "1"}, on_delivery=lambda error, _: errors.append(error))
        self.assertEqual((producer.flush(DEADLINE_S), errors), (0, []))
        send(broker.producer(), "state", b"", key="0", headers={"v": "2"})
        with self.refused("INVALID_RECORD"):
            send(broker.producer(), "state", b"", key="further", headers={"v": "1"})

    def test_32_mib_of_described_producers(self):
        broker = self.start()
        broker.topic("orders")
        kafka = self.enterContext(Kafka(broker))
        kafka.produce("orders", ((None, batch(n)) for n in range(16_384)))
        for repeats, is_cut in ((8, False), (10_000, True)):
            answer = kafka.call(61, 0, b"\0" + compact_array([compact_string("orders") + compact_array([bytes(4)] * repeats) + b"\0"]) + b"\0")
            self.assertEqual(struct.pack(">ih", 0, INVALID_REQUEST) in answer[-200:] and answer[-4] == 1, is_cut)
            self.assertLess(len(answer), 34 * MIB)

    def test_16384_client_instances_and_1_mib_of_their_metrics(self):
        def subscribe(numbers):
            return list(kafka.calls(71, 0, (b"\0" + (n + 2).to_bytes(16, "big") + b"\0" for n in numbers)))

        kafka = self.enterContext(Kafka(self.start()))
        answers = subscribe(range(16_384))
        # A remembered instance must wait for its interval.
        self.assertEqual([code(answer, 5) for answer in subscribe([0, 16_384, 0])], [THROTTLING_QUOTA_EXCEEDED, 0, 0])
        for n, size, expected in ((10, MIB, 0), (11, MIB + 1, TELEMETRY_TOO_LARGE)):
            push = b"\0" + (n + 2).to_bytes(16, "big") + answers[n][23:27] + b"\0\0" + varint(size + 1) + bytes(size) + b"\0"
            self.assertEqual(code(kafka.call(72, 0, push), 5), expected)

    def test_15_minutes_of_a_transaction(self):
        kafka = self.enterContext(Kafka(self.start()))
        kafka.await_coordinator(is_transactional=True)
        codes = [code(kafka.call(22, 0, string("writer") + struct.pack(">i", ms)), 4) for ms in (900_000, 900_001)]
        self.assertEqual(codes, [0, INVALID_TRANSACTION_TIMEOUT])

    def test_55_mib_of_a_fetch(self):
        broker = self.start()
        broker.topic("orders")
        producer = broker.producer()
        for _ in range(60):
            send(producer, "orders", bytes(990_000))
        request = struct.pack(">iiiib", -1, 0, 0, 100 * MIB, 0) + array([string("orders") + array([struct.pack(">iqi", 0, 0, 100 * MIB)])])
        self.assertTrue(MIB < len(self.enterContext(Kafka(broker)).call(1, 4, request)) <= 55 * MIB)

    def test_an_eighth_of_the_memory_for_a_large_inflated_batch(self):
        self.check_inflation(self.start(), 63 * MIB, 65 * MIB)

    def test_16_times_the_size_of_a_large_inflated_batch_without_the_cap(self):
        self.check_inflation(self.enterContext(contextlib.closing(Single())), 80 * MIB, 81 * MIB)

    def check_inflation(self, broker, accepted, refused):
        broker.topic("orders", configs={"max.message.bytes": 6 * MIB})
        producer = broker.producer({"compression.type": "zstd", "message.max.bytes": 90 * MIB})
        # Only the random part takes room in the batch.
        send(producer, "orders", os.urandom(5 * MIB).ljust(accepted, b"\0"))
        with self.refused("INVALID_RECORD|MSG_SIZE_TOO_LARGE"):
            send(producer, "orders", os.urandom(5 * MIB).ljust(refused, b"\0"))

    def test_1000_fetch_sessions(self):
        broker = self.start()
        broker.admin("PUT", "topics/orders", {"partitions": 100})
        partitions = array(struct.pack(">iqqi", n, 0, -1, MIB) for n in range(100))
        request = struct.pack(">iiiibii", -1, 0, 0, MIB, 0, 0, 0) + array([string("orders") + partitions]) + array([])
        has_session = [self.enterContext(Kafka(broker)).call(1, 7, request)[6:10] != bytes(4) for _ in range(1001)]
        self.assertEqual((set(has_session[:-1]), has_session[-1]), ({True}, False))

    def test_7_days_of_a_delayed_record_and_365_with_the_highest_setting(self):
        broker = self.start()
        kafka = self.enterContext(Kafka(broker))
        for days, configs in ((7, {}), (365, {"millrace.delivery.at.max.ms": 365 * DAY_MS})):
            broker.topic(name := fresh(), configs=configs)
            # The broker reads its clock later than the test does.
            answers = kafka.produce(name, [delayed(days * DAY_MS + beyond_ms, 32) for beyond_ms in (0, int(DEADLINE_S * 1000))])
            self.assertEqual([bool(error) for error, _ in answers], [False, True])

    @slow
    def test_4_gib_of_delayed_records(self):
        def codes(*batches):
            return [error for error, _ in self.enterContext(Kafka(broker)).produce("orders", batches)]

        broker = self.start()
        broker.topic("orders")
        size, count = MIB // 2, 8191
        self.assertEqual(set(codes(*itertools.repeat(delayed(7 * DAY_MS, size), count))), {0})
        # A due record is delivered from behind all others, and gives its room back.
        self.assertEqual(codes(delayed(10_000, size - 74)), [0])
        (due,) = until("the due record", lambda: broker.read("orders", start=count))
        self.assertEqual(dict(due.headers())["millrace-held-offset"], str(count).encode())
        past, last = (delayed(7 * DAY_MS, size - 74 + more) for more in (1, 0))
        self.assertEqual(count * size + len(last[1]), 4096 * MIB)
        self.assertEqual(codes(past, last), [KAFKA_STORAGE_ERROR, 0])
        broker.restart(is_killed=True)
        self.assertEqual(codes(delayed(7 * DAY_MS, 32)), [KAFKA_STORAGE_ERROR])

    def test_1_mib_of_an_uncompressed_delayed_batch(self):
        broker = self.start()
        broker.topic("orders")
        producer = broker.producer({"compression.type": "zstd", "message.max.bytes": 2 * MIB})
        header = {"millrace-deliver-at": str(time.time_ns() // 10**6 + DAY_MS)}
        send(producer, "orders", bytes(1_048_588 - 74 - 32), headers=header)
        with self.refused("INVALID_RECORD|MSG_SIZE_TOO_LARGE"):
            send(producer, "orders", bytes(1_048_588 - 74 - 31), headers=header)

    def test_1_hour_by_which_a_timestamp_is_ahead(self):
        broker = self.start()
        broker.topic("orders")
        latest_ms = time.time_ns() // 10**6 + 3_600_000
        send(broker.producer(), "orders", b"", timestamp=latest_ms)
        with self.refused("INVALID_TIMESTAMP"):
            send(broker.producer(), "orders", b"", timestamp=latest_ms + int(DEADLINE_S * 1000))
