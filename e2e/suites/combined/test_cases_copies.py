"""Headers that an application has copied from another record, names that are used again, and subjects of other teams."""

import base64
import struct

import pika
from cases import Case
from confluent_kafka import Consumer
from lib.api import Refused
from lib.clients import event, send
from lib.wait import until
from lib.wire.pipelined import Kafka, array, code, string
from test_limits_cluster import CappedMembers, paused
from test_limits_security import AUTHORIZER, SASL, log_in

ALL = {"/": dict.fromkeys(("configure", "write", "read"), ".*")}


class Headers(Case):
    def with_ledger(self):
        broker = self.start()
        broker.topic("orders")
        broker.admin("PUT", "contracts/orders", {"consumers": [{"name": "g", "accepts": [1], "group": {"id": "g", "from": "orders", "inbox": "orders.g"}}]})
        broker.admin("PATCH", "groups/g/settings", {"start_from": "earliest"})
        return broker

    def test_edited_headers_beside_a_copied_envelope_count_for_ledgers_and_amqp_consumers(self):
        broker = self.with_ledger()
        channel = broker.channel()
        channel.queue_declare("in", durable=True, arguments={"x-queue-type": "stream"})
        channel.queue_declare("out", durable=True, arguments={"x-queue-type": "quorum", "x-source-topic": "orders", "x-source-offset": "first"})
        headers = {"ce_specversion": "1.0", "ce_id": "order", "ce_source": "shop", "ce_type": "paid", "ce_schemaversion": "1"}
        headers |= {"ce_subject": "order", "ce_time": "2026-07-31T12:00:00Z", "count": 3, "draft": "yes"}
        channel.basic_publish("", "in", b"{}", pika.BasicProperties(headers=headers, content_type="application/json"))
        copied = dict(until("the record", lambda: broker.read("in"))[0].headers())
        del copied["draft"]
        for line in ("first", "second", "first", "last"):
            send(broker.producer(), "orders", b"{}", headers=copied | {"ce_id": line})

        def ids():
            return [dict(one.headers())["ce_id"] for one in broker.read("orders.g")]

        until("the last event", lambda: len(ids()) == 3)
        self.assertEqual(ids(), [b"first", b"second", b"last"])
        properties = until("a message", lambda: channel.basic_get("out")[1])
        self.assertEqual([properties.headers.get(name) for name in ("ce_id", "count", "draft")], ["first", 3, None])
        self.assertEqual(properties.content_type, "application/json")

    def test_a_dead_letter_with_the_headers_of_an_earlier_failure_gets_no_receipt(self):
        broker = self.with_ledger()
        broker.admin("PUT", "groups/g/failures", {"topics": ["orders.g"], "topic_prefix": "g", "dead_letter_topic": "g.dlq", "max_attempts": 1, "max_held_records": 9})
        spring = {"kafka_dlt-original-topic": "up", "kafka_dlt-original-partition": bytes(4), "kafka_dlt-original-offset": bytes(8)}
        predicted = {"__dlq.errors.topic": "orders.g", "__dlq.errors.partition": "0", "__dlq.errors.offset": "1", "__dlq.errors.group": "g", "__dlq.errors.delivery.count": "3"}
        member = Consumer(broker.kafka | {"group.id": "g", "enable.auto.commit": False, "auto.offset.reset": "earliest"})
        self.addCleanup(member.close)
        member.subscribe(["orders.g", "g.inbox"])
        for number, headers in enumerate((spring, predicted, {})):
            send(broker.producer(), "orders", event(number), headers=headers)
            (record,) = until("the event", lambda: (got := member.poll(0.1)) is not None and not got.error() and [got])
            if headers:
                report = {"__connect.errors.topic": "orders.g", "__connect.errors.partition": "0", "__connect.errors.offset": str(record.offset())}
                send(broker.producer(), "g.failed", record.value(), headers=[*(record.headers() or []), *report.items()])
            member.commit(record, asynchronous=False)

        def recorded():
            return [one.key() for one in broker.read("ledger.g.1") if b"effect-recorded" in one.value()]

        until("the receipt of the last event", lambda: b"g@1:shop:2" in recorded())
        self.assertEqual(recorded(), [b"g@1:shop:2"])


class Names(CappedMembers):
    def test_a_paused_broker_closes_the_connections_of_a_user_that_was_deleted_and_created_again(self):
        brokers = self.cluster(SASL)
        for behind, other in zip(brokers, brokers[1:] + brokers[:1], strict=True):
            other.admin("PUT", "users/ann", {"password": "secret", "grants": {"permissions": ALL}})
            channel, kafka = behind.channel(credentials=pika.PlainCredentials("ann", "secret")), self.enterContext(Kafka(behind))
            self.assertEqual(log_in(kafka), 0)
            with paused(behind):
                until("the deletion", lambda other=other: self.passes(other, "DELETE", None))
                other.admin("PUT", "users/ann", {"password": "another", "grants": {"permissions": ALL}})
            until("the new user", lambda behind=behind: behind.is_ready() and self.logs_in(behind, "another"))
            with self.assertRaises(pika.exceptions.AMQPConnectionError):
                until("the close", lambda channel=channel: channel.connection.process_data_events(0.1))
            with self.assertRaises(Refused):
                kafka.call(3, 1, array([]))

    def passes(self, broker, verb, body):
        try:
            broker.admin(verb, "users/ann", body)
        except Refused as refusal:
            return refusal.args[0] == 404
        return True

    def logs_in(self, broker, password):
        try:
            broker.channel(credentials=pika.PlainCredentials("ann", password)).connection.close()
        except pika.exceptions.AMQPConnectionError:
            return False
        return True


class Subjects(Case):
    def test_a_check_needs_the_right_to_describe_its_subject(self):
        broker = self.start(SASL | AUTHORIZER)
        check = {"x-schema-check": "payload", "x-schema-subject": "pay-value"}
        own = [{"resource": "topic", "name": "own", "operation": "all"}]

        def declare(verb, name, arguments):
            try:
                getattr(broker.channel(credentials=pika.PlainCredentials("ann", "secret")), verb)(name, durable=True, arguments=arguments)
            except pika.exceptions.ChannelClosedByBroker as closed:
                return closed.reply_code
            return 0

        def policy():
            body = {"pattern": "^none$", "definition": {name[2:]: value for name, value in check.items()}}
            try:
                broker.http("MANAGEMENT", "PUT", "/api/policies/%2F/p", body, {"Authorization": "Basic " + base64.b64encode(b"ann:secret").decode()})
            except Refused as refusal:
                return refusal.args[0]
            return 0

        def outcomes():
            kafka = self.enterContext(Kafka(broker))
            self.assertEqual(log_in(kafka), 0)
            configs = array([string("millrace.schema.subject") + string("pay-value")])
            created = kafka.call(19, 2, array([string("own") + struct.pack(">ih", 1, 1) + array([]) + configs]) + struct.pack(">ib", 10_000, 0))
            altered = kafka.call(33, 0, array([b"\2" + string("own") + configs]) + b"\0")
            amqp = [declare("queue_declare", "q", check), declare("exchange_declare", "x", check), declare("queue_declare", "pay", {"x-schema-check": "payload"})]
            return [*amqp, policy(), code(created, 13), code(altered, 8)]

        for acls, expected in ((own, [403, 403, 403, 401, 29, 29]), ([*own, {"resource": "topic", "name": "pay", "operation": "describe"}], [0] * 6)):
            broker.admin("PUT", "users/ann", {"password": "secret", "grants": {"tags": ["policymaker"], "permissions": ALL, "acls": acls}})
            self.assertEqual(outcomes(), expected)
