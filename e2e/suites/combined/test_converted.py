"""Installations of Strimzi and RabbitMQ keep their retention, replicas, passwords and rights through `millrace convert` and `millrace local`."""

import json
import os
import ssl
import subprocess
import urllib.request
from base64 import b64encode

import pika
from cases import Case
from confluent_kafka import Consumer, KafkaError, Producer
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic
from lib.api import Refused
from lib.clients import send
from lib.cluster import start
from lib.wait import DEADLINE_S, until
from pika.exceptions import ChannelClosedByBroker, ProbableAccessDeniedError, ProbableAuthenticationError

PASSWORD = "from-the-old-cluster"
HOUR_MS = 3_600_000

STRIMZI = """
apiVersion: kafka.strimzi.io/v1beta2
kind: Kafka
metadata: {name: harbor}
spec:
  kafka:
    listeners:
      - {name: clients, port: 9093, type: internal, tls: true, authentication: {type: scram-sha-512}}
    authorization: {type: simple}
    config: {log.retention.hours: 720, default.replication.factor: 2}
  entityOperator:
    userOperator: {secretPrefix: login-}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaNodePool
metadata: {name: brokers, labels: {strimzi.io/cluster: harbor}}
spec: {replicas: 3, roles: [broker], storage: {type: persistent-claim, size: 2Gi}}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaNodePool
metadata: {name: controllers, labels: {strimzi.io/cluster: harbor}}
spec: {replicas: 1, roles: [controller], storage: {type: ephemeral}}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaTopic
metadata: {name: ships.arrivals, labels: {strimzi.io/cluster: harbor}}
spec: {partitions: 1, replicas: 3, config: {retention.ms: -1, min.insync.replicas: 2}}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaTopic
metadata: {name: ships.fees, labels: {strimzi.io/cluster: harbor}}
spec: {partitions: 1}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaUser
metadata: {name: pilot, labels: {strimzi.io/cluster: harbor}}
spec:
  authentication: {type: scram-sha-512}
  authorization:
    type: simple
    acls:
      - {resource: {type: topic, name: ships., patternType: prefix}, operations: [Read, Write]}
      - {resource: {type: topic, name: ships.fees}, operations: [Write], type: deny}
      - {resource: {type: group, name: pilots}, operations: [Read]}
"""

OPEN_STRIMZI = """
apiVersion: kafka.strimzi.io/v1beta2
kind: Kafka
metadata: {name: quay}
spec:
  kafka:
    replicas: 1
    storage: {type: ephemeral}
    listeners:
      - {name: plain, port: 9092, type: internal, tls: false}
      - {name: clients, port: 9093, type: internal, tls: true, authentication: {type: scram-sha-512}}
  entityOperator:
    userOperator: {secretPrefix: login-}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaUser
metadata: {name: pilot, labels: {strimzi.io/cluster: quay}}
spec:
  authentication: {type: scram-sha-512}
  authorization:
    type: simple
    acls:
      - {resource: {type: topic, name: ships}, operations: [Read]}
"""

RABBITMQ = """
apiVersion: rabbitmq.com/v1beta1
kind: RabbitmqCluster
metadata: {name: depot}
spec:
  replicas: 3
  rabbitmq:
    additionalConfig: default_vhost = yard
---
apiVersion: rabbitmq.com/v1beta1
kind: Queue
metadata: {name: parcels}
spec:
  name: parcels
  vhost: yard
  type: quorum
  durable: true
  arguments: {x-message-ttl: 86400000}
  rabbitmqClusterReference: {name: depot}
---
apiVersion: rabbitmq.com/v1beta1
kind: Queue
metadata: {name: wages}
spec: {name: wages, vhost: yard, type: quorum, durable: true, rabbitmqClusterReference: {name: depot}}
---
apiVersion: rabbitmq.com/v1beta1
kind: User
metadata: {name: driver}
spec: {importCredentialsSecret: {name: login-courier}, rabbitmqClusterReference: {name: depot}}
---
apiVersion: rabbitmq.com/v1beta1
kind: Permission
metadata: {name: driver}
spec:
  userReference: {name: driver}
  vhost: yard
  permissions: {write: '^amq\\.default$', read: ^parcels$}
  rabbitmqClusterReference: {name: depot}
"""


def secret(name, user):
    return json.dumps({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": {"username": user, "password": PASSWORD}})


class Converted(Case):
    def serve(self, installation, secrets):
        """`secrets` has the user of each Secret. They go to both commands, because they stay in Kubernetes during a move."""
        old, login = self.write("old.yaml", installation), self.write("login.yaml", "\n---\n".join(secret(*each) for each in secrets.items()))
        command = [os.environ["MILLRACE"], "convert", "--strict", "-f", old, "-f", login]
        converted = subprocess.run(command, capture_output=True, text=True, timeout=DEADLINE_S, check=False)
        self.assertEqual(converted.returncode, 0, converted.stderr)
        self.assertNotIn(PASSWORD, converted.stdout + converted.stderr)
        new = self.write("new.yaml", converted.stdout)
        code, output = self.millrace("check", "-f", new)
        self.assertEqual(code, 0, output)

        local = start(os.environ["MILLRACE"], self.folder / "data", "-f", new, "-f", login)
        self.addCleanup(local.stop)
        data, self.offset, self.addresses = local.data, local.offset, local.addresses()
        self.ca = str(data / "tls/ca.crt")
        self.admin_password = (data / "users/admin/password").read_text()

    def kafka(self, user, password=PASSWORD):
        return {
            "bootstrap.servers": self.addresses["kafka"],
            "security.protocol": "SASL_SSL",
            "ssl.ca.location": self.ca,
            "sasl.mechanisms": "SCRAM-SHA-512",
            "sasl.username": user,
            "sasl.password": password,
            "log_level": 0,
        }

    def amqp(self, user, password=PASSWORD, vhost="yard", has_tls=False):
        tls = pika.SSLOptions(ssl.create_default_context(cafile=self.ca)) if has_tls else None
        port = (5672 if has_tls else 5772) + self.offset
        return pika.BlockingConnection(pika.ConnectionParameters("localhost", port, vhost, pika.PlainCredentials(user, password), ssl_options=tls))

    def queue(self, name):
        login = b64encode(f"admin:{self.admin_password}".encode()).decode()
        request = urllib.request.Request(f"https://localhost:{15672 + self.offset}/api/queues/yard/{name}", headers={"Authorization": f"Basic {login}"})
        with urllib.request.urlopen(request, timeout=DEADLINE_S, context=ssl.create_default_context(cafile=self.ca)) as response:
            return json.load(response)

    def test_a_strimzi_installation(self):
        self.serve(STRIMZI, {"login-pilot": "pilot"})
        admin = AdminClient(self.kafka("admin", self.admin_password))
        admin.create_topics([NewTopic("later")])["later"].result(DEADLINE_S)
        # Without a setting of its own a topic has Kafka's min.insync.replicas of 1.
        for topic, expected in {"ships.arrivals": (3, -1, 2), "ships.fees": (2, 720 * HOUR_MS, 1), "later": (2, 720 * HOUR_MS, 1)}.items():
            with self.subTest(topic):
                found = until("the topic", lambda topic=topic: admin.list_topics(timeout=DEADLINE_S).topics.get(topic))
                resource = ConfigResource("topic", topic)
                until("its configs", lambda resource=resource: admin.describe_configs([resource])[resource].exception(DEADLINE_S) is None)
                configs = admin.describe_configs([resource])[resource].result(DEADLINE_S)
                self.assertEqual((len(found.partitions[0].replicas), int(configs["retention.ms"].value), int(configs["min.insync.replicas"].value)), expected)
        self.assertEqual(len(admin.list_topics(timeout=DEADLINE_S).brokers), 3)

        producer = Producer(self.kafka("pilot"))
        send(producer, "ships.arrivals", b"ferry")
        consumer = Consumer(self.kafka("pilot") | {"group.id": "pilots", "auto.offset.reset": "earliest"})
        self.addCleanup(consumer.close)
        consumer.subscribe(["ships.arrivals"])
        record = until("a record", lambda: (got := consumer.poll(0.1)) is not None and not got.error() and [got])[0]
        self.assertEqual(record.value(), b"ferry")
        # One topic has a rule that denies, and the other has no rule.
        for topic in "ships.fees", "later":
            with self.subTest(topic), self.assertRaisesRegex(Refused, "(?i)authorization.failed"):
                send(producer, topic, b"ferry")

        errors = []
        stranger = Producer(self.kafka("pilot", "another") | {"error_cb": lambda error: errors.append(error.code())})
        until("the refusal of another password", lambda: stranger.poll(0.1) is not None and KafkaError._AUTHENTICATION in errors)

    def test_a_strimzi_installation_without_authorization_keeps_its_plain_listener(self):
        self.serve(OPEN_STRIMZI, {"login-pilot": "pilot"})
        self.assertEqual(self.addresses["kafka_plain"], f"localhost:{9092 + self.offset}")
        send(Producer({"bootstrap.servers": self.addresses["kafka_plain"]}), "ships", b"ferry")
        # Its ACL allows only reading, and nothing has checked it.
        send(Producer(self.kafka("pilot")), "ships", b"ferry")

    def test_a_rabbitmq_installation(self):
        self.serve(RABBITMQ, {"login-courier": "courier", "depot-default-user": "default_user_1"})
        self.assertNotIn("kafka_plain", self.addresses)
        with self.assertRaisesRegex(Refused, "(?i)authorization.failed"):
            send(Producer(self.kafka("courier")), "parcels", b"box")
        self.amqp("default_user_1", has_tls=True).close()
        queue = until("three replicas", lambda: len((found := self.queue("parcels"))["members"]) == 3 and found)
        self.assertEqual((queue["type"], queue["durable"], queue["arguments"]["x-message-ttl"]), ("quorum", True, 24 * HOUR_MS))

        with self.amqp("courier") as connection:
            channel = connection.channel()
            channel.confirm_delivery()
            channel.basic_publish("", "parcels", b"box")
            self.assertEqual(next(channel.consume("parcels", auto_ack=True, inactivity_timeout=DEADLINE_S))[2], b"box")
            with self.assertRaisesRegex(ChannelClosedByBroker, "ACCESS_REFUSED"):
                connection.channel().basic_get("wages")
            with self.assertRaisesRegex(ChannelClosedByBroker, "ACCESS_REFUSED"):
                connection.channel().queue_delete("parcels")

        with self.assertRaises(ProbableAccessDeniedError):
            self.amqp("courier", vhost="/")
        for user, password in ("courier", "another"), ("guest", "guest"):
            with self.subTest(user), self.assertRaises(ProbableAuthenticationError):
                self.amqp(user, password)
