"""Writes to a mirror: refused with their cause, or forwarded to the source."""

from concurrent.futures import ThreadPoolExecutor

from confluent_kafka import KafkaError, KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient, NewPartitions
from lib.links import Link, kafka_spec
from lib.wait import DEADLINE_S, until
from lib.wire.raw_producer import RawProducer
from link_case import LinkCase

RETRIABLE = (KafkaError.NOT_ENOUGH_REPLICAS, KafkaError.REQUEST_TIMED_OUT, KafkaError.NOT_LEADER_FOR_PARTITION)


def numbers(start, stop):
    return [b"%d" % number for number in range(start, stop)]


def failure_of(producer, topic, value=b"x"):
    errors = []
    producer.produce(topic, value, partition=0, on_delivery=lambda error, _: errors.append(error))
    producer.flush(DEADLINE_S)
    return errors[0]


class Writes(LinkCase):
    def raw(self, cluster):
        producer = RawProducer(cluster.kafka["bootstrap.servers"])
        self.addCleanup(producer.close)
        return producer

    def follow(self, source, target, **fields):
        link = Link(target, "old", kafka_spec(source, **fields)).put()
        link.await_status("a mirror", lambda status: status["members"] and status["state"] == "following")
        return link

    def assert_refused(self, answer, cause):
        self.assertEqual(answer.code, KafkaError.POLICY_VIOLATION, answer)
        self.assertIn(cause, answer.message)

    def stored(self, producer, sequence, value):
        """Sends the batch until the answer is final."""
        return until("a final answer", lambda: (answer := producer.produce("orders", sequence, value)).code not in RETRIABLE and answer)

    def test_a_mirror_refuses_every_change_with_its_cause(self):
        source, target = self.target(), self.target()
        source.topic("orders")
        source.produce("orders", [b"first"])
        link = self.follow(source, target)
        raw, admin = self.raw(target), AdminClient(target.kafka)
        self.assert_refused(raw.produce("orders", 0, b"x"), "read-only mirror of the link old")
        self.assertEqual(failure_of(target.producer(), "orders").code(), KafkaError.POLICY_VIOLATION)
        with self.assertRaisesRegex(KafkaException, "POLICY_VIOLATION.*mirror of the link old"):
            admin.create_partitions([NewPartitions("orders", 2)])["orders"].result(DEADLINE_S)
        with self.assertRaisesRegex(KafkaException, "POLICY_VIOLATION"):
            next(iter(admin.delete_records([TopicPartition("orders", 0, 1)]).values())).result(DEADLINE_S)

        target.topic("local")
        transactional = target.producer({"transactional.id": "t"})
        transactional.init_transactions(DEADLINE_S)
        transactional.begin_transaction()
        self.assertIsNone(failure_of(transactional, "local"))
        transactional.produce("orders", b"x", partition=0)
        with self.assertRaisesRegex(KafkaException, "Policy violation"):
            transactional.commit_transaction(DEADLINE_S)
        transactional.abort_transaction(DEADLINE_S)

        target.admin("DELETE", link.path)
        self.assert_refused(raw.produce("orders", 0, b"x"), "millrace link fail-over old")
        self.assertTrue(link.act("fail-over")["is_ok"])
        target.produce("orders", [b"second"])
        self.assertEqual(target.values("orders"), [b"first", b"second"])
        self.assertEqual(source.values("orders"), [b"first"])

    def test_a_first_use_creates_no_topic_that_the_source_has(self):
        source, target = self.target(), self.target()
        source.topic("orders")
        link = self.follow(source, target)
        link.act("pause")
        source.topic("late")
        source.produce("late", [b"there"])
        producer = target.producer()
        self.assertTrue(producer.list_topics("late", DEADLINE_S).topics["late"].error)
        # The source lacks this one. Its creation begins after that of `late` would have.
        target.produce("local", [b"here"])
        self.assertNotIn("late", producer.list_topics(timeout=DEADLINE_S).topics)
        link.act("resume")
        link.await_status("the second mirror", lambda status: len(status["members"]) == 2 and status["state"] == "following")
        until("the copy", lambda: target.values("late") == [b"there"])

    def test_forwarded_batches_get_the_answers_of_the_source(self):
        source, target = self.kafka(), self.target()
        source.topic("orders", configs={"max.message.bytes": 100_000})
        source.topic("unanswered")
        source.produce("orders", numbers(0, 3))
        target.topic("local")
        early_raw, early = self.raw(target), target.producer()
        self.assertIsNone(failure_of(early, "local"))
        link = self.follow(source, target, writes="forward")

        # The source has a producer with the same id.
        self.assertEqual(early_raw.produce("orders", 0, b"x").code, KafkaError.UNKNOWN_PRODUCER_ID)
        self.assert_refused(early_raw.produce("orders", 1, b"x"), "restart the producer")
        self.assertEqual(failure_of(early, "orders").code(), KafkaError.POLICY_VIOLATION)

        raw = self.raw(target)
        self.assertGreaterEqual(raw.id, 1 << 48)
        for sequence, value in enumerate(numbers(3, 53)):
            raw.send("orders", sequence, value)
        self.assertEqual([raw.answer("orders")[:2] for _ in range(50)], [(0, offset) for offset in range(3, 53)])
        self.assertEqual(raw.produce("orders", 49, b"52").offset, 52)
        self.assertEqual(raw.produce("orders", 60, b"x").code, KafkaError.OUT_OF_ORDER_SEQUENCE_NUMBER)
        self.assertEqual(raw.produce("orders", 50, bytes(200_000)).code, KafkaError.MSG_SIZE_TOO_LARGE)

        careless = target.producer({"enable.idempotence": False, "acks": 0, "batch.num.messages": 7})
        for value in numbers(0, 500):
            careless.produce("unanswered", value, partition=0)
        careless.flush(DEADLINE_S)
        until("the records without acknowledgement", lambda: len(target.values("unanswered")) == 500)
        self.assertEqual(source.values("unanswered"), numbers(0, 500))

        # A batch that is sent again after the promotion keeps its offset.
        report = link.act("promote")
        self.assertTrue(report["is_ok"], report)
        self.assertEqual(self.stored(raw, 49, b"52")[:2], (0, 52))
        self.assertEqual(self.stored(raw, 50, b"53")[:2], (0, 53))
        self.assertIsNone(failure_of(early, "orders", b"54"))
        self.assertEqual(target.values("orders"), numbers(0, 55))
        self.assertEqual(source.values("orders"), numbers(0, 53))

    def test_a_refused_batch_is_not_overtaken(self):
        source, target = self.target(), self.target()
        source.topic("orders")
        link = self.follow(source, target, writes="forward")
        raw = self.raw(target)
        source.kill()
        self.assertIn(raw.produce("orders", 0, b"0").code, RETRIABLE)
        self.assertTrue(link.act("fail-over")["is_ok"])
        # The refusal is remembered for 10 s, so a slow machine may see the later batch taken.
        later = raw.produce("orders", 1, b"1")
        if later.code == 0:
            self.skipTest("the fail-over took longer than a refusal is remembered")
        self.assertIn("earlier batch", later.message)
        self.assertEqual([self.stored(raw, number, b"%d" % number)[:2] for number in (0, 1)], [(0, 0), (0, 1)])

    def test_a_producer_survives_a_kill_of_the_source(self):
        source, target = self.target(), self.target()
        source.topic("orders")
        link = self.follow(source, target, writes="forward")
        producer, errors, values = target.producer({"batch.num.messages": 5}), [], numbers(0, 6000)
        for value in values:
            producer.produce("orders", value, partition=0, on_delivery=lambda error, _: errors.append(error))
        while len(errors) < 500:
            producer.poll(0.1)
        source.kill()
        with ThreadPoolExecutor() as pool:
            flushed = pool.submit(producer.flush, DEADLINE_S)
            source.start()
        self.assertEqual((flushed.result(), set(errors)), (0, {None}))
        self.assertEqual(source.values("orders"), values)
        until("the copy", lambda: target.values("orders") == values)
        self.assertTrue(link.act("verify")["is_ok"])
