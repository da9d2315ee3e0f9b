"""The limits of failed records and of parking, under the memory cap."""

import pika
from capped import KIB, MIB, Capped, peak, slow
from confluent_kafka import Consumer
from lib.clients import send
from lib.wait import until

POLICY = {"topics": ["orders"], "topic_prefix": "g", "dead_letter_topic": "g.dlq", "max_attempts": 1, "max_held_records": 10_000}


def parked(broker):
    return broker.admin("GET", "parked/g")


class Groups(Capped):
    def with_policy(self, **fields):
        broker = self.start()
        broker.topic("orders")
        broker.admin("PATCH", "groups/g/settings", {"start_from": "earliest"})
        broker.admin("PUT", "groups/g/failures", POLICY | fields)
        return broker

    def with_parking(self, max_keys, dead_letter_at_limit, **fields):
        self.broker = self.with_policy(ordered=True, park={"max_keys": max_keys, "dead_letter_at_limit": dead_letter_at_limit}, **fields)
        self.producer = self.broker.producer({"linger.ms": 5})
        self.member = Consumer(self.broker.kafka | {"group.id": "g", "enable.auto.commit": False, "auto.offset.reset": "earliest", "fetch.wait.max.ms": 10})
        self.addCleanup(self.member.close)
        self.member.subscribe(["g.inbox"])
        return self.broker

    def produce(self, keys):
        for key in keys:
            self.producer.produce("orders", b"", key=str(key))
        until("the acknowledgements", lambda: self.producer.flush(1) == 0)

    def fail_next(self, count, error="e" * 512):
        """Reports the next records of the inbox as failed. Returns their keys."""
        keys = []
        while len(keys) < count:
            for record in until("a record", lambda: self.member.consume(count - len(keys), 0.1)):
                headers = [*record.headers(), ("millrace-source", f"g.inbox:0:{record.offset()}"), ("millrace-error", error)]
                self.producer.produce("g.failed", b"", key=record.key(), headers=headers)
                keys.append(record.key().decode())
            until("the acknowledgements", lambda: self.producer.flush(1) == 0)
            self.member.commit(asynchronous=False)
        return keys

    def letters(self):
        return [letter.key().decode() for letter in self.broker.read("g.dlq")]

    def test_512_bytes_of_the_error_in_an_ordered_group(self):
        broker = self.with_parking(9, False)
        for size in (512, 513):
            self.produce([size])
            self.fail_next(1, "~" * size)
        until("the parked keys", lambda: parked(broker)["keys"] == 2)
        self.assertEqual([key["error"] for key in parked(broker)["oldest"]], ["~" * 512] * 2)

    def test_1000_parked_keys_stop_a_partition_and_100_are_listed(self):
        broker = self.with_parking(1000, False)
        for keys in (range(999), [999]):
            self.produce(keys)
            self.fail_next(len(keys))
            until("the parked keys", lambda keys=keys: parked(broker)["keys"] == keys[-1] + 1)
        self.assertEqual([key["offset"] for key in parked(broker)["oldest"]], list(range(100)))
        self.produce(["further"])
        # A partition that had taken the further record would deliver it before the released one.
        broker.millrace("group", "release", "g", "--key", "0")
        self.assertEqual(self.fail_next(2), ["0", "further"])

    def test_a_failure_beyond_1000_parked_keys_becomes_a_dead_letter(self):
        broker = self.with_parking(1000, True)
        self.produce(range(1001))
        self.fail_next(1001)
        self.assertEqual(until("the dead letter", self.letters), ["1000"])
        self.assertEqual(parked(broker)["keys"], 1000)

    def hold(self, count, dead_letter_at_limit):
        """Parks the key `oldest` with one record, and another key with the others."""
        broker = self.with_parking(9, dead_letter_at_limit, max_held_records=count)
        self.produce(["oldest", "other"])
        self.fail_next(2)
        for first in range(2, count - 1, 50_000):
            self.produce(["other"] * min(50_000, count - 1 - first))
        until("the parked records", lambda: parked(broker)["records"] == count - 1)
        self.assertEqual(self.letters(), [])
        self.produce(["other", "further"])
        return broker

    def stop_at(self, count):
        broker = self.hold(count, False)
        until("the last record", lambda: parked(broker)["records"] == count)
        self.assertEqual(broker.admin("GET", "groups/g/failures")["counts"]["held"], count)
        print(f"peak {peak(broker) // MIB} MiB ... ", end="", flush=True)
        broker.restart(is_killed=True)
        until("the loaded state", lambda: (broker.admin("GET", "groups/g/failures")["counts"] or {}).get("held") == count)
        self.assertEqual(len(broker.read("g.inbox")), 2)
        broker.millrace("group", "discard", "g", "--key", "oldest")
        until("the further record", lambda: broker.read("g.inbox")[-1].key() == b"further")

    def test_10000_held_records_stop_a_partition(self):
        self.stop_at(10_000)

    @slow
    def test_1000000_held_records_stop_a_partition(self):
        self.stop_at(1_000_000)

    def test_10000_held_records_discard_the_oldest_key(self):
        self.hold(10_000, True)
        self.assertEqual(self.fail_next(1), ["further"])
        self.assertEqual(until("the dead letter", self.letters)[0], "oldest")

    def test_64_mib_of_a_failed_record(self):
        def counts():
            found = broker.admin("GET", "groups/g/failures")["counts"]
            return found and (found["dead_letters"]["records"], found["reports"])

        broker = self.with_policy()
        producer = broker.producer({"message.max.bytes": 70 * MIB})
        # The second report fits 64 MiB, but not with the headers of a dead letter.
        for size in (64 * MIB - KIB, 64 * MIB - 110):
            source = {"millrace-source": f"orders:0:{send(producer, 'orders', b'')}"}
            send(producer, "g.failed", bytes(size), headers=source)
            until("the dead letter", lambda: (counts() or [0])[0])
        until("the refusal", lambda: "failed records cannot be moved" in broker.log.read_text())
        self.assertEqual(counts(), (1, 1))
        print(f"peak {peak(broker) // MIB} MiB ... ", end="", flush=True)
        broker.config.write_text(broker.config.read_text() + f"millrace.peer.frame.bytes={130 * MIB}\n")
        broker.restart(is_killed=False)
        until("the second dead letter", lambda: counts() == (2, 0))

    def test_200_topics_1000_attempts_and_365_days_of_a_policy(self):
        def put(topics=200, attempts=1000, delay_ms=365 * 86_400_000):
            broker.admin("PUT", "groups/g/failures", POLICY | {"topics": [f"t{n}" for n in range(topics)], "max_attempts": attempts, "tiers_ms": [delay_ms]})

        broker = self.start()
        for n in range(201):
            broker.topic(f"t{n}")
        put()
        for cause, larger in (("200 topics", {"topics": 201}), ("1000 attempts", {"attempts": 1001}), ("365 days", {"delay_ms": 365 * 86_400_000 + 1})):
            with self.refused(cause):
                put(**larger)


class Queues(Capped):
    def setUp(self):
        super().setUp()
        self.broker = self.start()
        self.channel = self.broker.channel()
        self.channel.queue_declare("q", durable=True, arguments={"x-queue-type": "quorum", "x-group-key": "routing-key", "x-max-parked": 10_000})
        self.channel.queue_bind("q", "amq.fanout")

    def is_taken(self, key):
        try:
            self.channel.basic_publish("amq.fanout", key, b"")
        except pika.exceptions.NackError:
            return False
        return True

    def park(self, keys, messages):
        """Publishes a message for each key, and rejects each delivery until so many messages are parked."""
        channel = self.channel.connection.channel()
        for key in keys:
            channel.basic_publish("amq.fanout", key, b"")
        channel.basic_consume("q", lambda _, delivery, *__: channel.basic_reject(delivery.delivery_tag, requeue=False))
        until("the parked messages", lambda: channel.connection.process_data_events(0.1) or self.parked()["messages"] == messages)
        channel.close()

    def parked(self):
        return self.broker.admin("GET", "vhosts/%2F/queues/q/parked")

    def test_10000_parked_messages(self):
        self.park(["a"] * 9999, 9999)
        self.assertTrue(self.is_taken("a"))
        self.park([], 10_000)
        self.assertEqual([self.is_taken("a"), self.is_taken("b")], [False, True])

    def test_10000_parked_keys_of_which_100_are_listed(self):
        self.park([f"{n:0255}" for n in range(9999)], 9999)
        self.assertTrue(self.is_taken("last"))
        self.park([], 10_000)
        self.assertFalse(self.is_taken("further"))
        self.assertEqual(len(self.parked()["longest"]), 100)
