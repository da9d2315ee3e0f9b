"""Every kind of reader reaches records that are only in the store."""

import itertools
import time

from confluent_kafka import ShareConsumer, TopicPartition
from lib.tiers import TIERED, Tiering, Topic, numbers, value, values
from lib.wait import DEADLINE_S, until
from lib.wire import kafka as wire

MINUTE_MS = 60_000


def send(topic, number, **fields):
    producer, errors = topic.cluster.producer(), []
    producer.produce(topic.name, value(number), partition=0, on_delivery=lambda error, _: errors.append(error), **fields)
    assert producer.flush(DEADLINE_S) == 0 and errors == [None], errors


def deliveries(cluster, queue, count, arguments=None):
    channel, bodies = cluster.channel(), []
    with channel.connection:
        channel.basic_qos(prefetch_count=20)
        for method, _, body in itertools.islice(channel.consume(queue, arguments=arguments, inactivity_timeout=DEADLINE_S), count):
            assert method, f"{queue} delivers nothing after {len(bodies)} messages"
            bodies.append(body)
            channel.basic_ack(method.delivery_tag)
    return numbers(bodies)


class Readers(Tiering):
    def setUp(self):
        """Record N is 100 - N minutes old. The records below 90 are only in the store, in three slabs or more."""
        self.cluster = self.tiering(self.folder())
        self.topic = Topic(self.cluster).create(TIERED)
        self.first_ms = time.time_ns() // 1_000_000 - 100 * MINUTE_MS
        for first in (0, 30, 60):
            self.write(first, first + 30)
            self.topic.await_tiered()
        self.topic.configure({"local.retention.ms": -2})
        self.restart(self.cluster)
        self.write(90, 100)

    def write(self, first, end):
        producer = self.cluster.producer({"batch.num.messages": 7, "linger.ms": 20})
        for number in range(first, end):
            producer.produce(self.topic.name, value(number), b"key-%d" % number, 0, timestamp=self.time_ms(number))
        self.assertEqual(producer.flush(DEADLINE_S), 0)

    def time_ms(self, number):
        return self.first_ms + number * MINUTE_MS

    def test_a_search_by_time(self):
        with self.topic.consumer(100) as consumer:
            for number in (45, 0, 29, 30, 89, 90, 99):
                (found,) = consumer.offsets_for_times([TopicPartition(self.topic.name, 0, self.time_ms(number) - 1)], DEADLINE_S)
                self.assertEqual(found.offset, number)
        self.assertEqual(self.topic.offset(self.time_ms(100)), -1)

    def test_the_greatest_timestamp(self):
        self.topic.configure(TIERED)
        self.topic.await_tiered()
        self.topic.configure({"local.retention.ms": -2})
        send(self.topic, 100, timestamp=self.time_ms(3))
        self.assertEqual(self.topic.offset(wire.MAX_TIMESTAMP), 99)

    def test_a_stream_over_the_topic(self):
        self.cluster.admin("PUT", "vhosts/%2F/queues/stream", {"kind": "stream", "arguments": {"x-topic": self.topic.name}})
        for start, first in ((45, 45), ("first", 0)):
            self.assertEqual(deliveries(self.cluster, "stream", 100 - first, {"x-stream-offset": start}), list(range(first, 100)))
        (first,) = deliveries(self.cluster, "stream", 1, {"x-stream-offset": "3630s"})
        self.assertIn(first, range(40, 50))

    def test_a_fed_queue(self):
        self.cluster.admin("PUT", "vhosts/%2F/queues/fed", {"kind": "quorum", "arguments": {"x-source-topic": self.topic.name, "x-source-offset": "first"}})
        self.assertEqual(deliveries(self.cluster, "fed", 100), list(range(100)))

    def test_a_share_group(self):
        self.cluster.admin("PATCH", "groups/shared/settings", {"start_from": "earliest"})
        seen = []
        with ShareConsumer(self.cluster.kafka | {"group.id": "shared"}) as member:
            member.subscribe([self.topic.name])
            until("all records", lambda: seen.extend(record.value() for record in member.poll(0.1)) or len(seen) >= 100)
        self.assertEqual(sorted(numbers(seen)), list(range(100)))

    def test_the_search_of_the_command_line(self):
        def offsets(*words):
            return list(map(int, self.cluster.millrace("topic", "consume", self.topic.name, "--format", r"%o\n", *words).split()))

        self.assertEqual(offsets("--key", "key-45"), [45])
        self.assertEqual(offsets("--from", "last", "-n", 20), list(range(80, 100)))
        self.assertEqual(offsets(), list(range(100)))

    def test_lag_in_seconds(self):
        with self.topic.consumer(100, {"group.id": "late"}) as consumer:
            consumer.commit(offsets=[TopicPartition(self.topic.name, 0, 40)], asynchronous=False)
        (place,) = until("the lag", lambda: [one for one in self.cluster.answer("groups/late")["partitions"] if one["lag_seconds"] is not None])
        self.assertEqual((place["start"], place["lag_records"], place["lost_records"]), (0, 60, 0))
        self.assertIn(round(place["lag_seconds"] / 60), range(59, 70))


class Hidden(Tiering):
    def test_a_delayed_record_comes_once_and_a_waiting_one_stays_hidden(self):
        def delayed(number, delay_s):
            send(topic, number, headers={"millrace-deliver-at": str(int((time.time() + delay_s) * 1000))})

        topic = Topic(self.tiering(self.folder())).create(TIERED)
        delayed(0, 2)
        until("the release", lambda: topic.read() == [0])
        topic.write(1, 10)
        waiting = topic.await_tiered()
        delayed(999, 3600)
        topic.write(10, 20)
        # A topic that is written later shows that the broker has deleted what it may.
        witness = Topic(topic.cluster, "witness").create(TIERED)
        witness.write(0, 1)
        witness.await_tiered()
        self.restart(topic.cluster)
        self.assertEqual(topic.offset(wire.EARLIEST_LOCAL), waiting)
        self.assertEqual(topic.read(), list(range(20)))

    def test_a_stream_with_its_own_topic_is_tiered(self):
        cluster = self.tiering(self.folder())
        cluster.publish("events", values(0, 20), "stream")
        topic = Topic(cluster)
        topic.configure(TIERED)
        topic.await_tiered()
        self.assertEqual(deliveries(cluster, "events", 20, {"x-stream-offset": "first"}), list(range(20)))

    def test_a_transaction_that_is_aborted_after_a_restart_stays_hidden(self):
        topic = Topic(self.tiering(self.folder())).create(TIERED)
        producer = topic.cluster.producer({"transactional.id": "long", "transaction.timeout.ms": 900_000})
        producer.init_transactions(DEADLINE_S)
        topic.write(0, 10)
        topic.await_tiered()
        producer.begin_transaction()
        for turn in range(3):
            producer.produce(topic.name, value(900 + turn), partition=0)
            self.assertEqual(producer.flush(DEADLINE_S), 0)
            topic.write(10 + 10 * turn, 20 + 10 * turn)
        self.restart(topic.cluster)
        producer.abort_transaction(DEADLINE_S)
        until("the abort", lambda: len(topic.read()) == 40)
        topic.await_tiered()
        self.assertEqual(topic.read(), list(range(40)))
        self.assertEqual(len(topic.cluster.read(topic.name, isolation="read_uncommitted")), 43)
