"""What outlives a request keeps to the rights: wills, lasting sessions, retained messages, shared subscriptions and open connections."""

import contextlib
import unittest

import pika
from lib.api import GUEST, Refused
from plugin_entrances import INTO_S, SESSION, SHARE, SHARED_FILTER
from talks import Amqp10, Mqtt, Stomp, queue_of
from test_entrances import DENIED, Scene, plugin_broker, provider

EVERYTHING = dict.fromkeys(("configure", "write", "read"), ".*")
LASTING = {"clean": False, "session_expiry": 300}
AS_GUEST = {"user": "guest", "password": "guest"}


class Later(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = plugin_broker(True)
        cls.addClassCleanup(cls.broker.close)

    def setUp(self):
        self.scene = Scene(self.broker, True)
        self.scene.bind_to_topics()
        self.client_id, self.topic, self.queue, self.stream = (self.scene.names[letter] for letter in "CMQS")

    def client(self, kind, **options):
        return self.enterContext(contextlib.closing(kind(self.broker, **options)))

    def mqtt(self, client_id=None, **options):
        return self.client(Mqtt).log_in(client_id or self.client_id, **options)

    def guest(self, **options):
        return self.mqtt(f"guest-{self.client_id}", **AS_GUEST, **options)

    def deny(self, *right):
        self.scene.grant(None, denied=right)

    def denied(self):
        return self.assertRaisesRegex(Refused, DENIED)

    def retained(self, topic_filter, **login):
        """The payloads by topic. Retained messages come before live ones."""
        client = self.mqtt(f"reader-{self.client_id}", **(login or AS_GUEST)).subscribe(topic_filter, 0).subscribe(f"{self.topic}/end", 0)
        client.publish(f"{self.topic}/end", b"end")
        return {message.topic: message.payload for message in client.until(b"end")}

    def vhost(self, name):
        self.broker.http("MANAGEMENT", "PUT", f"/api/vhosts/{name}", {}, GUEST)
        self.broker.http("MANAGEMENT", "PUT", f"/api/permissions/{name}/guest", EVERYTHING, GUEST)
        return {"user": f"{name}:guest", "password": "guest"}


class Wills(Later):
    def delayed(self, topic=None, **login):
        """A client that has gone, and whose will waits for the end of its session."""
        client = self.mqtt(will={"topic": topic or self.topic, "retain": True, "properties": {"will_delay": 300}}, **LASTING, **login)
        client.leave(0x04)
        return client

    def check_sent(self, client):
        self.mqtt(**AS_GUEST)
        client.await_will(self.queue)
        self.assertEqual(self.retained(self.topic), {self.topic: b"gone"})

    def check_refused(self, client):
        self.mqtt(**AS_GUEST)
        with self.denied():
            client.await_will(self.queue)
        self.assertEqual(self.retained(self.topic) | self.retained(self.stream), {})

    def test_a_delayed_will_is_sent_with_its_rights(self):
        self.check_sent(self.delayed())

    def test_a_delayed_will_has_lost_its_topic_permission(self):
        client = self.delayed()
        self.deny("key", "write", "M")
        self.check_refused(client)

    def test_a_delayed_will_has_lost_its_virtual_host(self):
        client = self.delayed()
        self.deny("vhost", "enter", "/")
        self.check_refused(client)

    def test_a_new_user_of_the_same_name_does_not_inherit_a_will(self):
        client = self.delayed()
        self.broker.admin("DELETE", "users/ann")
        self.scene.grant(None)
        self.check_refused(client)

    def test_the_deletion_of_a_user_closes_its_connection_without_the_will(self):
        client = self.mqtt(will={"topic": self.topic, "retain": True})
        self.broker.admin("DELETE", "users/ann")
        with self.denied():
            client.read()
        self.check_refused(client)

    def test_the_scopes_of_a_token_send_a_will(self):
        self.check_sent(self.delayed(token=provider().token("device", f"write:%2F/amq.topic/{self.topic}")))

    def test_the_scopes_of_a_token_do_not_cover_a_will(self):
        self.check_refused(self.delayed(token=provider().token("device", "write:%2F/amq.topic/other")))

    def test_a_stored_user_with_a_token_has_lost_its_virtual_host(self):
        client = self.delayed(token=provider().token("ann"))
        self.deny("vhost", "enter", "/")
        self.check_refused(client)

    def test_a_stored_user_with_a_token_has_lost_its_topic_permission(self):
        client = self.delayed(token=provider().token("ann"))
        self.deny("key", "write", "M")
        self.check_refused(client)

    def test_a_stored_user_with_a_token_is_deleted(self):
        client = self.delayed(token=provider().token("ann"))
        self.broker.admin("DELETE", "users/ann")
        self.check_refused(client)

    def renewed(self, key):
        client = self.mqtt(will={"topic": self.topic, "retain": True}, token=provider().token("device", f"write:%2F/amq.topic/{self.topic}"))
        client.renew(provider().token("device", f"write:%2F/amq.topic/{key}"))
        client.leave(0x04)
        return client

    def test_a_renewed_token_keeps_the_will(self):
        self.check_sent(self.renewed("*"))

    def test_a_renewed_token_without_the_scope_ends_the_will(self):
        self.renewed("other")
        # A CONNECT is answered after the wills of its session.
        self.mqtt(**AS_GUEST)
        self.assertEqual(self.retained(self.topic), {})

    def test_the_will_of_a_token_has_lost_the_acl_of_its_user(self):
        self.deny("key", "write", "S")
        client = self.delayed(self.stream, token=provider().token("ann", f"write:%2F/amq.topic/{self.stream}"))
        self.deny("topic", "write", "S")
        self.check_refused(client)

    def test_the_will_of_a_token_needs_the_acl_of_a_stream_that_is_bound_later(self):
        client = self.delayed(token=provider().token("device", "write:%2F/amq.topic/*"))
        self.scene.management("POST", f"/api/bindings/%2F/e/amq.topic/q/{self.stream}", {"routing_key": self.topic})
        self.check_refused(client)


class Sessions(Later):
    def leave_a_message(self, topic_filter=None):
        self.mqtt(**AS_GUEST, **LASTING).subscribe(topic_filter or self.topic).leave()
        self.guest().publish(self.topic, b"kept")

    def check_kept(self):
        self.assertEqual(self.client(Mqtt).resume(self.client_id, **AS_GUEST).payloads(1), [b"kept"])

    def test_another_user_with_the_rights_resumes_a_session(self):
        self.leave_a_message()
        self.assertEqual(self.client(Mqtt).resume(self.client_id).payloads(1), [b"kept"])

    def test_a_refused_user_leaves_the_session_and_its_messages(self):
        self.leave_a_message()
        for right in ("amqp", "any", SESSION), ("amqp", "read", "amq.topic"), ("key", "read", "M"):
            self.deny(*right)
            with self.subTest(right), self.denied():
                self.mqtt(**LASTING)
        self.deny("amqp", "configure", SESSION)
        with self.denied():
            self.mqtt()
        self.check_kept()

    def test_a_refused_user_leaves_the_messages_of_a_shared_subscription(self):
        self.leave_a_message(self.scene.named(SHARED_FILTER))
        self.deny("amqp", "read", SHARE)
        with self.denied():
            self.mqtt(**LASTING)
        self.check_kept()

    def test_a_user_without_a_right_to_the_queue_does_not_end_the_owners_connection(self):
        owner = self.mqtt(**AS_GUEST, **LASTING).subscribe(self.topic)
        self.deny("amqp", "any", SESSION)
        for options in LASTING, {}:
            with self.denied():
                self.mqtt(**options)
            owner.ping()

    def test_a_session_is_not_resumed_from_another_virtual_host(self):
        self.leave_a_message()
        self.assertFalse(self.mqtt(**self.vhost("far"), **LASTING).connack.session_present)
        self.check_kept()

    def test_a_revocation_ends_the_connection_and_keeps_the_unacknowledged_message(self):
        client = self.mqtt(**LASTING).subscribe(self.topic)
        self.guest().publish(self.topic, b"kept")
        client.receive()
        self.deny("key", "read", "M")
        with self.denied():
            client.read()
        self.check_kept()

    def test_a_revoked_member_leaves_its_message_to_the_group(self):
        shared = self.scene.named(SHARED_FILTER)
        revoked = self.mqtt().subscribe(shared)
        other = self.guest()
        other.publish(self.topic, b"kept")
        revoked.receive()
        other.subscribe(shared)
        self.deny("amqp", "read", SHARE)
        with self.denied():
            revoked.read()
        self.assertEqual(other.payloads(1), [b"kept"])

    def declare(self, name, arguments):
        channel = self.broker.channel(credentials=pika.PlainCredentials("ann", "secret"))
        self.addCleanup(channel.connection.close)
        channel.queue_declare(self.scene.named(name), durable=True, arguments={"x-queue-type": "quorum"} | self.scene.named(arguments))
        return channel

    def import_session(self):
        self.declare(SESSION, {}).queue_bind(self.scene.named(SESSION), "amq.topic", self.topic)
        self.guest().publish(self.topic, b"kept")

    def test_an_imported_session_is_resumed(self):
        self.import_session()
        self.check_kept()

    def test_the_bindings_of_an_imported_session_need_topic_permissions(self):
        self.import_session()
        self.deny("key", "read", "M")
        with self.denied():
            self.mqtt(**LASTING)
        self.check_kept()

    def test_a_fed_queue_with_the_name_of_a_subscription_needs_the_acl_of_its_topic(self):
        for name in SESSION, SHARE:
            self.declare(name, {"x-source-topic": "{T}", "x-source-offset": "first"})
        self.deny("topic", "read", "T")
        with self.denied():
            self.mqtt(**LASTING)
        with self.denied():
            self.mqtt("member").subscribe(self.scene.named(SHARED_FILTER))


class Retained(Later):
    def test_a_refused_publish_neither_stores_nor_deletes(self):
        self.mqtt().publish(self.stream, b"first", retain=True)
        for right in ("amqp", "write", "amq.topic"), ("key", "write", "S"), *INTO_S:
            self.deny(*right)
            for payload in b"second", b"":
                with self.subTest(right), self.denied():
                    self.mqtt().publish(self.stream, payload, retain=True)
        self.assertEqual(self.retained(self.stream), {self.stream: b"first"})

    def test_a_topic_permission_bounds_what_a_filter_finds(self):
        topic, own, guest = self.topic, f"{self.topic}/reader-{self.client_id}", self.guest()
        for name in f"{own}/state", f"{topic}/other/state":
            guest.publish(name, retain=True)
        permission = {"exchange": "amq.topic", "write": ".*", "read": rf"^{topic}\.({{client_id}}\..*|end)$"}
        self.broker.http("MANAGEMENT", "PUT", "/api/topic-permissions/%2F/ann", permission, GUEST)
        self.assertEqual(list(self.retained(f"{own}/#", user="ann")), [f"{own}/state"])
        for topic_filter in "#", f"{topic}/#", f"{topic}/+/state", f"{topic}/other/state", f"$share/g/{topic}/#", own.replace("/", ".") + ".x":
            with self.subTest(topic_filter), self.denied():
                self.retained(topic_filter, user="ann")

    def test_a_virtual_host_has_only_its_own(self):
        self.guest().publish(self.topic, retain=True)
        self.assertEqual(self.retained("#", **self.vhost("other")), {})

    def test_a_new_virtual_host_of_the_same_name_inherits_nothing(self):
        login = self.vhost("tenant")
        client = self.mqtt(**login, **LASTING).subscribe(self.scene.named(SHARED_FILTER))
        client.publish("secret", retain=True)
        client.leave()
        self.broker.http("MANAGEMENT", "DELETE", "/api/vhosts/tenant", None, GUEST)
        self.vhost("tenant")
        with self.subTest("retained messages"):
            self.assertEqual(self.retained("#", **login), {})
        with self.subTest("sessions"):
            self.assertFalse(self.mqtt(**login, **LASTING).connack.session_present)


class Connections(Later):
    def test_the_deletion_of_a_user_closes_its_connections(self):
        clients = [self.client(Amqp10).log_in()]
        for is_websocket in False, True:
            clients += [self.client(Mqtt, is_websocket=is_websocket).log_in(str(is_websocket)), self.client(Stomp, is_websocket=is_websocket).log_in()]
        self.broker.admin("DELETE", "users/ann")
        for client in clients:
            with self.subTest(client), self.assertRaisesRegex(Refused, "ann.* is deleted"):
                client.sync()
                client.sync()

    def test_a_publisher_cannot_name_another_user(self):
        amqp10, stomp = self.client(Amqp10).log_in(), self.client(Stomp).log_in()
        amqp10.target(f"/queues/{self.queue}")
        amqp10.transfer(user_id=b"ann")
        stomp.frame("SEND", f"/amq/queue/{self.queue}", user_id="ann")
        with self.assertRaisesRegex(Refused, "user_id"):
            amqp10.transfer(user_id=b"guest")
        with self.assertRaisesRegex(Refused, "user_id"):
            stomp.frame("SEND", f"/amq/queue/{self.queue}", user_id="guest")

    def test_a_refused_transaction_sends_nothing(self):
        client = self.client(Stomp).log_in()
        client.frame("BEGIN", transaction="t")
        for topic in self.topic, self.stream:
            client.frame("SEND", f"/topic/{topic}", transaction="t")
        self.deny("topic", "write", "S")
        with self.denied():
            client.frame("COMMIT", transaction="t")
        channel = self.broker.channel()
        with channel.connection:
            channel.basic_publish("", self.queue, b"last")
            self.assertEqual(channel.basic_get(self.queue)[2], b"last")

    def test_the_queue_of_the_subscribers_with_qos_0_is_closed_to_users(self):
        """It gets the messages of all their filters."""
        subscriber = self.guest().subscribe(self.topic, 0)
        queue = queue_of(self.broker, "amq.mqtt-fan-out-")["name"]
        attempts = {
            "basic.get": lambda: self.scene.amqp("basic_get", (queue,), {}),
            "queue.unbind": lambda: self.scene.amqp("queue_unbind", (queue, "amq.topic", self.topic), {}),
            "queue.delete": lambda: self.scene.amqp("queue_delete", (queue,), {}),
            "attach": lambda: self.client(Amqp10).log_in().source(f"/queues/{queue}"),
            "DELETE": lambda: self.client(Amqp10).log_in().manage("DELETE", f"/queues/{queue}"),
            "SUBSCRIBE": lambda: self.client(Stomp).log_in().frame("SUBSCRIBE", f"/amq/queue/{queue}", id="0"),
            "get": lambda: self.scene.management("POST", f"/api/queues/%2F/{queue}/get", {"count": 1, "ackmode": "ack_requeue_true", "encoding": "auto"}),
        }
        for name, attempt in attempts.items():
            with self.subTest(name), self.assertRaisesRegex(Refused, "exclusive"):
                attempt()
        subscriber.publish(self.topic, b"still")
        self.assertEqual(subscriber.payloads(1), [b"still"])
