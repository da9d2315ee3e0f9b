"""Retention of a topic in which a group has parked a record."""

import unittest

from cases import PROMPT, metric
from confluent_kafka import Consumer
from lib.clients import send
from lib.cluster import Single
from lib.wait import until

WAITING = r'millrace_share_retention_waiting_partitions\{group="g"\}'


class Retention(unittest.TestCase):
    def test_a_gauge_names_the_group_while_retention_waits_for_its_dead_letters(self):
        broker = Single(PROMPT | {"auto.create.topics.enable": "false"})
        self.addCleanup(broker.close)
        broker.topic("orders")
        policy = {"topics": ["orders"], "topic_prefix": "g", "dead_letter_topic": "g.dlq", "max_attempts": 1, "max_held_records": 9}
        policy |= {"ordered": True, "park": {"max_keys": 9, "dead_letter_at_limit": False}}
        broker.admin("PATCH", "groups/g/settings", {"start_from": "earliest"})
        broker.admin("PUT", "groups/g/failures", policy)
        send(broker.producer(), "orders", b"parked", key=b"k")
        member = Consumer(broker.kafka | {"group.id": "g", "enable.auto.commit": False, "auto.offset.reset": "earliest"})
        self.addCleanup(member.close)
        member.subscribe(["g.inbox"])
        (record,) = until("the record", lambda: (got := member.poll(0.1)) is not None and not got.error() and [got])
        send(broker.producer(), "g.failed", b"parked", key=b"k", headers=[*record.headers(), ("millrace-source", "g.inbox:0:0")])
        member.commit(record, asynchronous=False)
        until("the parked key", lambda: broker.admin("GET", "parked/g")["keys"] == 1)

        broker.admin("DELETE", "topics/g.dlq")
        broker.topic("orders", configs={"retention.ms": 1, "segment.ms": 1})
        until("the gauge", lambda: metric(broker, WAITING) == 1)
        self.assertEqual([one.value() for one in broker.read("orders")], [b"parked"])

        broker.admin("PUT", "groups/g/failures", policy)
        until("the end of the wait", lambda: not metric(broker, WAITING) and not broker.read("orders"))
        self.assertEqual([one.value() for one in broker.read("g.dlq")], [b"parked"])

    def test_the_unread_records_of_a_parked_key_become_dead_letters_in_a_group_at_its_limit(self):
        broker = Single(PROMPT)
        self.addCleanup(broker.close)
        broker.topic("orders")
        policy = {"topics": ["orders"], "topic_prefix": "g", "dead_letter_topic": "g.dlq", "max_attempts": 1, "max_held_records": 9}
        broker.admin("PATCH", "groups/g/settings", {"start_from": "earliest"})
        broker.admin("PUT", "groups/g/failures", policy | {"ordered": True, "park": {"max_keys": 1, "dead_letter_at_limit": False}})
        producer, values = broker.producer({"linger.ms": 20}), [str(n).encode() for n in range(5000)]
        send(producer, "orders", values[0], key=b"k")
        member = Consumer(broker.kafka | {"group.id": "g", "enable.auto.commit": False, "auto.offset.reset": "earliest"})
        self.addCleanup(member.close)
        member.subscribe(["g.inbox"])
        (record,) = until("the record", lambda: (got := member.poll(0.1)) is not None and not got.error() and [got])
        send(producer, "g.failed", values[0], key=b"k", headers=[*record.headers(), ("millrace-source", "g.inbox:0:0")])
        member.commit(record, asynchronous=False)
        until("the parked key", lambda: broker.admin("GET", "parked/g")["keys"] == 1)
        for n, value in enumerate(values[1:], 1):
            producer.produce("orders", value, key=b"other" if n % 50 else b"k")
        self.assertEqual(producer.flush(60), 0)

        broker.topic("orders", configs={"retention.ms": 1, "segment.ms": 1})
        until("the deletion", lambda: not broker.read("orders"))
        self.assertEqual([one.value() for one in broker.read("g.dlq")], values[::50])
        self.assertEqual(broker.admin("GET", "parked/g")["keys"], 1)
