"""Virtual hosts are isolated without an authorizer, and nobody forges what the broker vouches for."""

import pika
from cases import SharedBroker
from lib.clients import send
from lib.wait import until

STREAM = {"x-queue-type": "stream"}


class Access(SharedBroker):
    def user(self, name, vhost, pattern=".*"):
        """Creates a user with permissions in one virtual host, and returns a channel of it."""
        if vhost != "/":
            self.assertEqual(self.management("vhost", "put", vhost)[0], 0)
        grants = {"permissions": {vhost: dict.fromkeys(("configure", "write", "read"), pattern)}}
        self.broker.admin("PUT", f"users/{name}", {"password": "secret", "grants": grants})
        channel = self.broker.channel(virtual_host=vhost, credentials=pika.PlainCredentials(name, "secret"))
        self.addCleanup(channel.connection.close)
        return channel

    def management(self, *words):
        ports = self.broker.ports
        return self.millrace(*words, MILLRACE_ADMIN=f"127.0.0.1:{ports['ADMIN']}", MILLRACE_MANAGEMENT=f"http://guest:guest@127.0.0.1:{ports['MANAGEMENT']}")

    def test_a_virtual_host_does_not_reach_the_stream_of_one_whose_name_extends_its_own(self):
        self.user("owner", "shop.eu").queue_declare("pay", durable=True, arguments=STREAM)
        (topic,) = (one["name"] for one in self.broker.admin("GET", "topics") if one["name"].startswith("shop.eu.pay"))
        with self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "403"):
            self.user("outsider", "shop").queue_declare("fed", durable=True, arguments={"x-queue-type": "quorum", "x-source-topic": topic})

    def copied(self, stream, key, properties):
        """Publishes a message, and produces a record with its headers. Returns the properties with which a consumer gets both."""
        channel = self.user(stream, "/")
        channel.queue_declare(stream, durable=True, arguments=STREAM)
        channel.queue_declare("expiring", durable=True, arguments={"x-message-ttl": 0, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "letters"})
        channel.basic_publish("", key, b"own", properties)
        send(self.broker.producer(), stream, b"forged", headers=until("the record", lambda: self.broker.read(stream))[0].headers())
        channel.basic_qos(prefetch_count=9)
        seen = []
        channel.basic_consume(stream, lambda _, __, given, ___: seen.append(given), arguments={"x-stream-offset": "first"})
        until("both messages", lambda: channel.connection.process_data_events(0.1) or len(seen) == 2)
        return seen

    def test_a_kafka_producer_cannot_claim_a_user_id_with_a_copied_header(self):
        seen = self.copied("admin", "admin", pika.BasicProperties(user_id="admin", app_id="shop"))
        self.assertEqual([(one.user_id, one.app_id) for one in seen], [("admin", "shop"), (None, "shop")])

    def test_a_kafka_producer_cannot_name_the_origin_of_a_dead_letter(self):
        seen = self.copied("letters", "expiring", pika.BasicProperties(app_id="shop"))
        self.assertEqual([("x-death" in one.headers, one.app_id) for one in seen], [(True, "shop"), (False, "shop")])

    def test_a_name_in_csv_is_no_formula(self):
        self.user("ann", "/").queue_declare("=1+1", durable=True)
        until("the queue", lambda: "1+1" in self.management("amqpctl", "list_queues", "name")[1])
        self.assertIn("\"'=1+1\"", self.management("amqpctl", "list_queues", "name", "--formatter", "csv")[1])
