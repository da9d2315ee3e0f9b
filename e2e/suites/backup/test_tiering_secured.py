"""A cluster with TLS, logins and ACLs loses a disk while its store is away, and is then restored."""

import contextlib
import shutil

import pika
from confluent_kafka import KafkaError
from lib.api import Refused, login
from lib.case import BACKUP, Case
from lib.cluster import PASSWORD
from lib.tiers import PROMPT, TIERED, Topic, numbers, value, values
from lib.wait import DEADLINE_S, until

OWN = "millrace.object.store."
STREAM = {"x-queue-type": "stream", "x-tiering": True, "x-tiering-local-ms": 1}
ABORTED = 900


def channel_of(cluster, user="app"):
    return cluster.channel(credentials=pika.PlainCredentials(user, PASSWORD))


def append_to_stream(cluster, first, end):
    channel = cluster.channel()
    with channel.connection:
        channel.queue_declare("events", durable=True, arguments=STREAM)
        for body in values(first, end):
            channel.basic_publish("", "events", body, pika.BasicProperties(delivery_mode=2))


def read_stream(cluster, count, user="app"):
    channel = channel_of(cluster, user)
    with channel.connection:
        channel.basic_qos(prefetch_count=count)
        deliveries = channel.consume("events", arguments={"x-stream-offset": "first"}, inactivity_timeout=DEADLINE_S)
        return numbers([next(deliveries)[2] for _ in range(count)])


def send(producer, first, end):
    for number in range(first, end):
        producer.produce("orders", value(number), partition=0)
    assert producer.flush(DEADLINE_S) == 0


def abort_and_commit(producer, first, end):
    producer.begin_transaction()
    send(producer, ABORTED, ABORTED + 3)
    producer.abort_transaction(DEADLINE_S)
    producer.begin_transaction()
    send(producer, first, end)
    producer.commit_transaction(DEADLINE_S)


def await_empty_disks(cluster):
    def is_empty(file):
        with contextlib.suppress(FileNotFoundError):
            return file.stat().st_size < len(value(0))
        return True

    topics = [Topic(cluster, name) for name in ("orders", "events")]
    until("the local deletion", lambda: all(is_empty(file) for topic in topics for broker in cluster.brokers for file in topic.segments(broker)))


class Secured(Case):
    def secured(self, settings):
        return super().secured(settings | PROMPT | BACKUP)

    def check_contents(self, cluster, count, aborted):
        self.assertEqual(Topic(cluster, "orders").read(), list(range(count)))
        self.assertEqual(len(cluster.read("orders", isolation="read_uncommitted")), count + aborted)
        self.assertEqual(read_stream(cluster, 40), list(range(40)))

    def check_denials(self, cluster):
        """`other` is an editor, and has every right for the topics that begin with its name."""
        for name in ("orders", "events"):
            with Topic(cluster, name).consumer(0, {"sasl.username": "other"}) as consumer:
                (record,) = until("the denial", lambda consumer=consumer: (got := consumer.poll(0.1)) is not None and [got])
                self.assertEqual(record.error() and record.error().code(), KafkaError.TOPIC_AUTHORIZATION_FAILED)
        with self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "403"):
            read_stream(cluster, 1, "other")
        for arguments in ({"x-queue-type": "stream", "x-topic": "orders"}, {"x-queue-type": "quorum", "x-source-topic": "orders"}):
            channel = channel_of(cluster, "other")
            with channel.connection, self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "403"):
                channel.queue_declare("other.view", durable=True, arguments=arguments)
        for user in ("other", "app"):
            for kind, name in (("topic", "orders"), ("queue", "events")):
                with self.assertRaises(Refused) as refused:
                    cluster.running().http("ADMIN", "PUT", "/v1/restores/copy", {"kind": kind, "name": name, "as": "other.copy"}, login(user, PASSWORD))
                self.assertEqual(refused.exception.args[0], 403)
        self.assertEqual(cluster.admin("GET", "restores"), [])

    def test_a_disk_is_lost_while_the_store_is_away_and_the_cluster_is_restored(self):
        store = self.remote()
        cluster = self.secured(store.settings(OWN))
        cluster.add_user("app", ["orders", "events"])
        cluster.add_user("other", ["other"], ["editor"])
        store.proxy.rates = {"unavailable": 0.02, "cut_body": 0.02, "lose_answer": 0.02}
        topic = Topic(cluster, "orders").create(TIERED)
        producer = cluster.producer({"transactional.id": "shop", "transaction.timeout.ms": 900_000})
        producer.init_transactions(DEADLINE_S)
        abort_and_commit(producer, 0, 20)
        append_to_stream(cluster, 0, 20)
        await_empty_disks(cluster)

        store.proxy.is_away = True
        append_to_stream(cluster, 20, 30)
        producer.begin_transaction()
        send(producer, 20, 30)
        lost = topic.leader()
        lost.kill()
        shutil.rmtree(lost.data)
        send(producer, 30, 40)
        producer.commit_transaction(DEADLINE_S)
        lost.start()
        # The new disk leads before it has seen the store.
        until("the new replica", lambda: len(topic.state()["isr"]) == 3)
        topic.move([lost.node, *(broker.node for broker in cluster.brokers if broker is not lost)])
        abort_and_commit(producer, 40, 60)
        append_to_stream(cluster, 30, 40)

        store.proxy.is_away = False
        await_empty_disks(cluster)
        self.check_contents(cluster, 60, 6)
        self.check_denials(cluster)

        producer.begin_transaction()
        send(producer, ABORTED, ABORTED + 3)
        cluster.await_point()
        cluster.kill()
        restored = self.secured(store.settings(OWN) | store.settings("millrace.restore.") | {"millrace.restore.brokers": 3})
        producer = restored.producer({"transactional.id": "shop"})
        producer.init_transactions(DEADLINE_S)
        abort_and_commit(producer, 60, 70)
        until("the last commit", lambda: len(restored.values("orders")) >= 70)
        self.check_contents(restored, 70, 12)
        self.check_denials(restored)
        tiering = restored.await_status("own slabs", lambda status: not status["tiering"]["inherited_partitions"])["tiering"]
        self.assertEqual(tiering["partitions"], 2)
