"""A cluster with TLS, logins and ACLs loses a disk while its store is away, and is then restored."""

import base64
import contextlib
import http.client
import json
import os
import shutil
import ssl
import subprocess

import pika
from brokers import LISTENERS, Broker, Cluster, Refused
from case import BACKUP, Case
from confluent_kafka import KafkaError
from tiers import PROMPT, TIERED, Topic, numbers, value, values
from waiting import DEADLINE_S, until

PASSWORD = "the-password-of-the-tests"
OWN = "millrace.object.store."
EVERYTHING = {"/": {"configure": ".*", "write": ".*", "read": ".*"}}
STREAM = {"x-queue-type": "stream", "x-tiering": True, "x-tiering-local-ms": 1}
ABORTED = 900


def certificate(folder, name, *options):
    new = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={name}"]
    subprocess.run([*new, "-keyout", f"{name}.key", "-out", f"{name}.pem", *options], cwd=folder, capture_output=True, check=True)


class SecuredBroker(Broker):
    def http(self, listener, method, path, body=None, user="admin"):
        login = base64.b64encode(f"{user}:{PASSWORD}".encode()).decode()
        headers = {"Content-Type": "application/json", "Authorization": f"Basic {login}"}
        with contextlib.closing(http.client.HTTPSConnection("127.0.0.1", self.ports[listener], timeout=DEADLINE_S, context=self.tls)) as connection:
            connection.request(method, path, None if body is None else json.dumps(body), headers)
            answer = connection.getresponse()
            text = answer.read()
        if answer.status >= 400:
            raise Refused(answer.status, text.decode(errors="replace"))
        return json.loads(text) if text and "json" in answer.getheader("Content-Type", "") else text


class SecuredCluster(Cluster):
    """Three brokers without an open listener. The Kafka clients log in as `app`."""

    def __init__(self, settings):
        super().__init__(3, settings | PROMPT | BACKUP)
        folder = self.folder
        names = f"subjectAltName=IP:127.0.0.1,URI:urn:millrace:{self.settings['cluster.id']}:broker"
        certificate(folder, "ca", "-addext", "keyUsage=critical,keyCertSign")
        certificate(folder, "broker", "-CA", "ca.pem", "-CAkey", "ca.key", "-addext", names, "-addext", "basicConstraints=CA:FALSE")
        (folder / "users").write_bytes(subprocess.check_output([os.environ["MILLRACE"], "amqp-user", "admin"], input=PASSWORD.encode()))
        self.settings |= {
            "listener.security.protocol.map": ",".join(f"{name}:{'SASL_SSL' if name == 'KAFKA' else 'SSL'}" for name in LISTENERS),
            "ssl.keystore.location": folder / "broker.pem",
            "millrace.ssl.key.location": folder / "broker.key",
            "ssl.truststore.location": folder / "ca.pem",
            "sasl.enabled.mechanisms": "SCRAM-SHA-512",
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "millrace.amqp.users.file": folder / "users",
            "millrace.amqp.guest.loopback": "false",
            "min.insync.replicas": 2,
        }
        self.tls = ssl.create_default_context(cafile=folder / "ca.pem")
        self.brokers = [SecuredBroker(broker.node, folder) for broker in self.brokers]
        for broker in self.brokers:
            broker.tls = self.tls
        self.kafka |= {
            "bootstrap.servers": ",".join(f"127.0.0.1:{broker.ports['KAFKA']}" for broker in self.brokers),
            "security.protocol": "SASL_SSL",
            "ssl.ca.location": str(folder / "ca.pem"),
            "sasl.mechanisms": "SCRAM-SHA-512",
            "sasl.username": "app",
            "sasl.password": PASSWORD,
        }

    def add_user(self, name, prefixes, tags=()):
        """The user may do everything with the topics of these prefixes, and with all queues, groups and transactions."""
        acls = [{"resource": "topic", "name": prefix, "is_prefix": True, "operation": "all"} for prefix in prefixes]
        # A client that may not describe a topic would never send a fetch.
        acls += [{"resource": "topic", "name": "*", "operation": "describe"}]
        acls += [{"resource": kind, "name": "*", "operation": "all"} for kind in ("group", "transactional_id")]
        self.admin("PUT", f"users/{name}", {"password": PASSWORD, "grants": {"acls": acls, "permissions": EVERYTHING, "tags": tags}})
        for broker in self.brokers:
            until(f"{name} on broker {broker.node}", lambda broker=broker: name in json.dumps(broker.http("ADMIN", "GET", "/v1/users")))

    def channel(self, node=None, user="app"):
        return super().channel(node, credentials=pika.PlainCredentials(user, PASSWORD), ssl_options=pika.SSLOptions(self.tls, "127.0.0.1"))

    def append_to_stream(self, first, end):
        channel = self.channel()
        with channel.connection:
            channel.queue_declare("events", durable=True, arguments=STREAM)
            for body in values(first, end):
                channel.basic_publish("", "events", body, pika.BasicProperties(delivery_mode=2))

    def read_stream(self, count, user="app"):
        channel = self.channel(user=user)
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
        cluster = SecuredCluster(settings)
        self.addCleanup(cluster.close)
        self.addCleanup(self.show_after_failure, cluster)
        cluster.start()
        return cluster

    def check_contents(self, cluster, count, aborted):
        self.assertEqual(Topic(cluster, "orders").read(), list(range(count)))
        self.assertEqual(len(cluster.read("orders", isolation="read_uncommitted")), count + aborted)
        self.assertEqual(cluster.read_stream(40), list(range(40)))

    def check_denials(self, cluster):
        """`other` is an editor, and has every right for the topics that begin with its name."""
        for name in ("orders", "events"):
            with Topic(cluster, name).consumer(0, {"sasl.username": "other"}) as consumer:
                (record,) = until("the denial", lambda consumer=consumer: (got := consumer.poll(0.1)) is not None and [got])
                self.assertEqual(record.error() and record.error().code(), KafkaError.TOPIC_AUTHORIZATION_FAILED)
        with self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "403"):
            cluster.read_stream(1, "other")
        for arguments in ({"x-queue-type": "stream", "x-topic": "orders"}, {"x-queue-type": "quorum", "x-source-topic": "orders"}):
            channel = cluster.channel(user="other")
            with channel.connection, self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "403"):
                channel.queue_declare("other.view", durable=True, arguments=arguments)
        for user in ("other", "app"):
            for kind, name in (("topic", "orders"), ("queue", "events")):
                with self.assertRaises(Refused) as refused:
                    cluster.running().http("ADMIN", "PUT", "/v1/restores/copy", {"kind": kind, "name": name, "as": "other.copy"}, user)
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
        cluster.append_to_stream(0, 20)
        await_empty_disks(cluster)

        store.proxy.is_away = True
        cluster.append_to_stream(20, 30)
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
        cluster.append_to_stream(30, 40)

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
