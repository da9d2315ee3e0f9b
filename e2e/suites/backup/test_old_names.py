"""A topic or a queue that is restored under its old name serves its application as before."""

import contextlib
import json

import pika
from confluent_kafka import Consumer, TopicPartition
from lib.api import GUEST
from lib.case import Case
from lib.wait import DEADLINE_S, until

BODIES = [b"%d" % number for number in range(10)]
PERSISTENT = pika.BasicProperties(delivery_mode=2)
KINDS = ("classic", "quorum")


def restore(cluster, kind, name, new_name=None):
    return json.loads(cluster.millrace("restore", kind, name, "--as", new_name or name, "--backup", "friday", "-o", "json"))


def committed(cluster, group, topic):
    with contextlib.closing(Consumer(cluster.kafka | {"group.id": group})) as consumer:
        found = consumer.committed([TopicPartition(topic, partition) for partition in range(2)], timeout=DEADLINE_S)
    return [of.offset if of.offset >= 0 else None for of in found]


class OldNames(Case):
    def setUp(self):
        self.broker = self.backed_up(self.folder())
        self.channel = self.broker.channel()
        self.addCleanup(self.channel.connection.close)

    def fill(self, name, arguments):
        self.channel.queue_declare(name, durable=True, arguments=arguments)
        for body in BODIES:
            self.channel.basic_publish("", name, body, PERSISTENT)

    def delete_after_backup(self, *queues):
        self.broker.millrace("backup", "create", "friday", "--wait")
        for name in queues:
            self.channel.queue_delete(name)

    def policy(self, kind, definition):
        self.broker.running().http("MANAGEMENT", "PUT", f"/api/{kind}/%2F/jobs", {"pattern": "^(classic|quorum)$", "definition": definition}, GUEST)

    def test_a_queue_is_declared_as_before_and_obeys_its_limit_and_a_policy(self):
        limits = {"x-message-ttl": 3_600_000, "x-max-length": len(BODIES), "x-overflow": "reject-publish"}
        declared = {kind: {"x-queue-type": kind} | limits for kind in KINDS} | {"stream": {"x-queue-type": "stream", "x-max-age": "1h"}}
        for name, arguments in declared.items():
            self.fill(name, arguments)
            self.channel.queue_bind(name, "amq.direct", "key")
        self.broker.publish("dead", [])
        self.delete_after_backup(*declared)
        self.policy("policies", {"dead-letter-exchange": "", "dead-letter-routing-key": "dead"})

        for name, arguments in declared.items():
            left_out = restore(self.broker, "queue", name)["left_out"]
            self.channel.queue_declare(name, durable=True, arguments=arguments)
            self.assertIn("the binding to exchange 'amq.direct' with key 'key'", left_out)
            self.assertEqual("x-max-age" in left_out, name == "stream")
        for kind in KINDS:

            def is_refused(kind=kind):
                with contextlib.suppress(pika.exceptions.NackError):
                    self.channel.basic_publish("", kind, b"new", PERSISTENT)
                    return False
                return True

            until("the length limit", is_refused)
            self.channel.basic_reject(self.channel.basic_get(kind)[0].delivery_tag, requeue=False)
            self.assertEqual(until("the dead letter", lambda: self.broker.drain("dead")), BODIES[:1])

    def test_a_limit_drops_no_restored_message_and_applies_once_the_queue_is_within_it(self):
        for kind in KINDS:
            self.fill(kind, {"x-queue-type": kind})
        self.delete_after_backup(*KINDS)
        self.policy("operator-policies", {"max-length": 2})

        for kind in KINDS:
            self.assertRegex(restore(self.broker, "queue", kind)["left_out"][0], "x-overflow")
            self.assertEqual(self.broker.drain(kind), BODIES)
        until("the end of the protection", lambda: not any(job["left_out"] for job in self.broker.admin("GET", "restores")))
        for kind in KINDS:

            def drops_its_head(kind=kind):
                for body in BODIES:
                    with contextlib.suppress(pika.exceptions.NackError):
                        self.channel.basic_publish("", kind, body, PERSISTENT)
                return self.broker.drain(kind) == BODIES[-2:]

            until("the limit", drops_its_head)

    def test_groups_get_their_offsets_back_only_under_the_old_name(self):
        cluster = self.broker
        cluster.topic("orders", 2)
        cluster.produce("orders", BODIES, partition=1)
        for group, offset in (("billing", 6), ("ahead", 99)):
            with contextlib.closing(Consumer(cluster.kafka | {"group.id": group})) as consumer:
                consumer.commit(offsets=[TopicPartition("orders", 1, offset)], asynchronous=False)
        cluster.millrace("backup", "create", "friday", "--wait")
        cluster.admin("DELETE", "topics/orders")

        self.assertNotIn("groups", restore(cluster, "topic", "orders", "copy"))
        self.assertEqual(committed(cluster, "billing", "copy"), [None, None])
        answer = cluster.millrace("restore", "topic", "orders", "--as", "orders", "--backup", "friday")
        self.assertEqual([committed(cluster, group, "orders") for group in ("billing", "ahead")], [[None, 6], [None, len(BODIES)]])
        self.assertIn("with the offsets of 2 groups", answer)
