"""Retention of a topic in which a group has parked a record."""

import unittest

from broker import PROMPT, Broker, send, until
from cases import metric
from confluent_kafka import Consumer

WAITING = r'millrace_share_retention_waiting_partitions\{group="g"\}'


class Retention(unittest.TestCase):
    def test_a_gauge_names_the_group_while_retention_waits_for_its_dead_letters(self):
        broker = Broker(PROMPT | {"auto.create.topics.enable": "false"})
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
        broker.topic("orders", {"retention.ms": 1, "segment.ms": 1})
        until("the gauge", lambda: metric(broker, WAITING) == 1)
        self.assertEqual([one.value() for one in broker.read("orders")], [b"parked"])

        broker.admin("PUT", "groups/g/failures", policy)
        until("the end of the wait", lambda: not metric(broker, WAITING) and not broker.read("orders"))
        self.assertEqual([one.value() for one in broker.read("g.dlq")], [b"parked"])
