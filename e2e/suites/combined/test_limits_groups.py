"""The limits of consumer groups and share groups, under the memory cap."""

import struct
from concurrent.futures import ThreadPoolExecutor

from capped import KIB, MIB, Capped
from confluent_kafka import Consumer, KafkaException, TopicPartition
from lib.clients import send
from lib.wait import DEADLINE_S, until
from lib.wire.pipelined import Kafka, array, code, compact_array, compact_string, member_id, string

COORDINATOR_NOT_AVAILABLE, INVALID_GROUP_ID, INVALID_SESSION_TIMEOUT, GROUP_MAX_SIZE_REACHED = 15, 24, 26, 81
INVALID_REGULAR_EXPRESSION, SHARE_SESSION_LIMIT_REACHED = 128, 133
# No member times out while a test fills the broker.
PATIENT = {f"group.{kind}.{bound}session.timeout.ms": 3_600_000 for kind in ("consumer", "share") for bound in ("", "max.")}


def join(kafka, members, topics=(), pattern=""):
    """Takes group ids with member ids, and returns the error codes."""
    rest = struct.pack(">ibbi", 0, 0, 0, 60_000) + compact_array(map(compact_string, topics)) + compact_string(pattern) + b"\0\1\0"
    return [code(answer, 5) for answer in kafka.calls(68, 1, (b"\0" + compact_string(group) + compact_string(member) + rest for group, member in members))]


def join_share(kafka, members, topic):
    rest = struct.pack(">ib", 0, 0) + compact_array([compact_string(topic)]) + b"\0"
    return [code(answer, 5) for answer in kafka.calls(76, 1, (b"\0" + compact_string(group) + compact_string(member) + rest for group, member in members))]


def share_fetch(kafka, group, member, topic_id=bytes(16), partitions=()):
    """Opens a session, which lasts as long as the connection."""
    topics = [topic_id + compact_array(struct.pack(">ibb", n, 1, 0) for n in partitions) + b"\0"] if partitions else []
    bounds = struct.pack(">6i", 0, 0, 0, MIB, 1, 1)
    return kafka.call(78, 1, b"\0" + compact_string(group) + compact_string(member_id(member)) + bounds + compact_array(topics) + b"\1\0")


class Groups(Capped):
    def connect(self, broker):
        kafka = self.enterContext(Kafka(broker))
        kafka.await_coordinator()
        return kafka

    def test_2_mib_of_ids_in_a_group(self):
        kafka, group = self.connect(self.start(PATIENT)), "g" * 2000
        # Each member counts with 16 bytes more than the two ids.
        count = 2 * MIB // (len(group) + 36 + 16)
        codes = join(kafka, ((group, f"{n:036}") for n in range(count + 1)), ["orders"])
        self.assertEqual((set(codes[:-1]), codes[-1]), ({0}, GROUP_MAX_SIZE_REACHED))

    def test_8_mib_of_subscriptions_on_a_broker(self):
        kafka = self.connect(self.start(PATIENT))
        topics = [f"{n:0128}" for n in range(256)]
        codes = join(kafka, ((f"g{n}", "m") for n in range(257)), topics)
        self.assertEqual((set(codes[:128]), codes[-1]), ({0}, COORDINATOR_NOT_AVAILABLE))

    def test_8_mib_of_metadata_of_classic_members(self):
        kafka = self.connect(self.start())
        rest = struct.pack(">i", 1_800_000) + string("") + string("any") + array([string("any") + struct.pack(">i", 64 * KIB) + bytes(64 * KIB)])
        codes = [code(kafka.call(11, 0, string(f"g{n}") + rest), 0) for n in range(129)]
        self.assertEqual((set(codes[:120]), codes[-1]), ({0}, COORDINATOR_NOT_AVAILABLE))

    def test_1_mib_of_a_compiled_subscription_in_each_of_256_patterns(self):
        kafka = self.connect(self.start(PATIENT))
        count = next(n for n in range(1, 100) if join(kafka, [("search", "m")], pattern=rf"\pL{{{n + 1}}}000") != [0])
        for n in range(256):
            self.assertEqual(join(kafka, [("g", f"m{n}")], pattern=rf"\pL{{{count}}}{n:03}"), [0])
        self.assertEqual(join(kafka, [("other", "m")], pattern=rf"\pL{{{count + 1}}}000"), [INVALID_REGULAR_EXPRESSION])

    def test_256_unicode_classes_of_a_subscription(self):
        kafka = self.connect(self.start())
        # The class of spaces is small when it is compiled.
        codes = [join(kafka, [("g", "m")], pattern=r"\p{Zs}" * count) for count in (256, 257)]
        self.assertEqual(codes, [[0], [INVALID_REGULAR_EXPRESSION]])

    def refuse_8_of_the_longest(self, *parts):
        broker = self.start()
        clients = [self.connect(broker) for _ in range(8)]
        for part in parts:
            pattern = "(?i)" + part * (32_763 // len(part.encode()))
            with ThreadPoolExecutor(len(clients)) as pool:
                codes = list(pool.map(lambda kafka, pattern=pattern: join(kafka, [("g", "m")], pattern=pattern), clients))
            self.assertEqual(codes, [[INVALID_REGULAR_EXPRESSION]] * len(clients))

    def test_8_of_the_longest_subscriptions_at_once(self):
        self.refuse_8_of_the_longest(r"\PL", "(a{1000}){1000}")

    def test_8_subscriptions_of_case_folded_classes_at_once(self):
        self.refuse_8_of_the_longest("[A-\uffff]")

    def test_200_members_of_a_share_group(self):
        codes = join_share(self.connect(self.start(PATIENT)), (("g", member_id(n)) for n in range(201)), "orders")
        self.assertEqual(codes, [0] * 200 + [GROUP_MAX_SIZE_REACHED])

    def test_512_bytes_of_a_share_groups_id(self):
        kafka = self.connect(self.start())
        self.assertEqual([code(share_fetch(kafka, "g" * size, 0), 5) for size in (512, 513)], [0, INVALID_GROUP_ID])

    def test_1000_unknown_partitions_in_a_share_session(self):
        kafka = self.connect(self.start())
        codes = [code(share_fetch(kafka, "g", 0, b"u" * 16, range(count)), 5) for count in (1000, 1001)]
        self.assertEqual(codes, [0, SHARE_SESSION_LIMIT_REACHED])

    def test_2000_share_sessions(self):
        broker = self.start()
        codes = [code(share_fetch(self.enterContext(Kafka(broker)), f"{n:0512}", n), 5) for n in range(2001)]
        self.assertEqual(codes, [0] * 2000 + [SHARE_SESSION_LIMIT_REACHED])

    def test_1000000_partitions_in_share_sessions(self):
        broker = self.start()
        codes = [code(share_fetch(self.enterContext(Kafka(broker)), "g", n, b"u" * 16, range(1000 if n < 1000 else 1)), 5) for n in range(1001)]
        self.assertEqual(codes, [0] * 1000 + [SHARE_SESSION_LIMIT_REACHED])

    def test_8192_share_partitions(self):
        broker = self.start(PATIENT)
        kafka = self.connect(broker)
        broker.admin("PUT", "topics/orders", {"partitions": 512})
        topic_id, refusal = kafka.topic_id("orders"), b"limit of 8192 share partitions"
        for n in range(16):
            until("the member", lambda n=n: join_share(kafka, [(f"g{n}", member_id(n))], "orders") == [0])
            answer = share_fetch(self.enterContext(Kafka(broker)), f"g{n}", n, topic_id, range(512))
            self.assertEqual((code(answer, 5), refusal in answer), (0, False))
        self.assertEqual(join_share(kafka, [("last", member_id(0))], "orders"), [0])
        self.assertIn(refusal, share_fetch(kafka, "last", 0, topic_id, [0]))

    def test_32768_records_of_a_batch_beyond_4000_locks(self):
        broker, most = self.start(PATIENT), 4000 + 32_768
        kafka = self.connect(broker)
        for count in (most, most + 1):
            broker.topic(name := f"n{count}")
            broker.configure_group(name, {"share.auto.offset.reset": "earliest", "share.partition.max.record.locks": "4000"})
            # A full batch ends the wait.
            producer = broker.producer({"batch.num.messages": count, "linger.ms": 100_000})
            producer.list_topics(name)
            for _ in range(count):
                producer.produce(name, b"", partition=0)
            self.assertEqual(producer.flush(DEADLINE_S), 0)
            until("the member", lambda name=name: join_share(kafka, [(name, member_id(0))], name) == [0])

            def fetched(name=name):
                answer = share_fetch(kafka, name, 0, kafka.topic_id(name), [0])
                return len(answer) > KIB and answer

            # The answer ends with the acquired range: its first and last offset, and its count of deliveries.
            self.assertEqual(struct.unpack(">qqh", until("the records", fetched)[-23:-5]), (0, most - 1, 1))

    def test_63_batches_without_a_record_count_as_no_lag(self):
        def has_lag(offset, lag):
            return [(one["committed"], one["lag_records"]) for one in broker.admin("GET", "groups/g")["partitions"]] == [(offset, lag)]

        def abort():
            producer.begin_transaction()
            send(producer, "orders", b"")
            producer.abort_transaction()

        broker = self.start({"millrace.lag.interval.ms": 50})
        broker.topic("orders")
        producer = broker.producer({"transactional.id": "writer", "retry.backoff.ms": 5})
        producer.init_transactions()
        for _ in range(32):
            abort()
        # Each transaction is a batch and a marker.
        for offset, lag in ((0, 64), (1, 0)):
            consumer = Consumer(broker.kafka | {"group.id": "g"})
            consumer.commit(offsets=[TopicPartition("orders", 0, offset)], asynchronous=False)
            consumer.close()
            until(f"a lag of {lag}", lambda offset=offset, lag=lag: has_lag(offset, lag))

    def test_the_bounds_of_a_groups_settings(self):
        broker = self.start()
        bounds = {"consumer.session.timeout.ms": 60_000, "consumer.heartbeat.interval.ms": 15_000, "consumer.assignment.interval.ms": 15_000}
        bounds |= {key.replace("consumer", "share"): most for key, most in bounds.items()}
        bounds |= {"share.delivery.count.limit": 10, "share.partition.max.record.locks": 4000, "share.record.lock.duration.ms": 60_000}
        for key, most in bounds.items():
            broker.configure_group("g", {key: str(most)})
            with self.assertRaisesRegex(KafkaException, "INVALID_CONFIG"):
                broker.configure_group("g", {key: str(most + 1)})

    def test_30_minutes_of_a_classic_members_session(self):
        kafka, protocols = self.connect(self.start()), string("") + string("any") + array([string("any") + bytes(4)])
        codes = [code(kafka.call(11, 0, string(f"g{ms}") + struct.pack(">i", ms) + protocols), 0) for ms in (1_800_000, 1_800_001)]
        self.assertEqual(codes, [0, INVALID_SESSION_TIMEOUT])
