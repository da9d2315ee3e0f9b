"""A right is a standing condition: each kind of flow against each way to lose a right, on three secured brokers."""

import contextlib
import json
import os
import re
import subprocess
import time
import unittest

import flows
import pika
from flows import ACL, DELETED, DENY, EXPIRED, GROUP, PERMISSION, ROLE, TOPIC_PERMISSION, FedQueue, Scene
from lib.api import GUEST, Refused
from lib.cluster import LISTENERS, PASSWORD, Single, Standalone
from lib.program import binary
from lib.wait import eventually, until
from lib.wire.stomp import read_frame
from talks import Stomp
from test_entrances import AUTHORIZER, provider, sources_by_path, variants

SETTINGS = {
    "sasl.enabled.mechanisms": "SCRAM-SHA-512,OAUTHBEARER",
    "sasl.oauthbearer.clock.skew.seconds": 0,
    "millrace.oauthbearer.groups.claim": "groups",
    "millrace.amqp.address.v1": "true",
    "millrace.mqtt.state.topic.partitions": 1,
}
CAUSE = r"refused for user|has lost|no administrator|is deleted|expired|user_id|AUTHORIZATION_FAILED|_AUTHENTICATION|the connection is closed"
# The lives of a token. A longer one is tried if the token has expired before all flows ran.
TOKEN_SECONDS = (8, 24, 72)
# The calls by which code begins to act for a user, or follows its rights.
CALLS = r"\b(Revocation|MandateGuard)::(?:new|default)\(|security\s*\.(changes|author|importer|mandate|log_in_as)\("
WITHOUT_ROW = {
    "vhost/src/revocation.rs changes": "the fronts' Revocation",
    "front/mqtt/src/sessions/will.rs author": "a will: test_entrances_later.Wills",
    "front/mqtt/src/sessions/will.rs log_in_as": "a will: test_entrances_later.Wills",
    "front/amqp10 Source::Management": "each request is checked",
}
EVERYTHING = dict.fromkeys(("configure", "write", "read"), ".*")
FED = {"x-queue-type": "quorum", "x-source-topic": "t"}


class Secured(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Standalone(3, listeners=(*LISTENERS, "MQTTS", "STOMPS")).secured()
        cls.cluster.settings |= provider().settings | SETTINGS
        cls.enterClassContext(cls.cluster)
        for broker in cls.cluster.brokers:
            broker.ports |= {name: broker.ports[f"{name}S"] for name in ("MQTT", "STOMP")}
        cls.cluster.add_user("app", ["s"])
        # librdkafka looks for its group's coordinator, although it joins no group.
        cls.cluster.admin("POST", "acls", [{"principal": "User:*", "acl": {"resource": "group", "name": "unused", "operation": "describe"}}])

    def scene(self, **options):
        return self.enterContext(contextlib.closing(Scene(self.cluster, **options)))

    def start(self, scene, way, seconds):
        """FLOW is a pattern for the names of the rows. A flow that needs no token starts before the token's life does."""
        rows = [row for row in flows.rows() if way not in row.lacks and re.search(os.environ.get("FLOW", ""), row.__name__)]
        running = [row(scene) for row in rows if row.__name__.endswith("Console")]
        if way in (GROUP, EXPIRED):
            scene.secret, scene.is_token = provider().token(scene.user, seconds=seconds, groups=[scene.name]), True
        scene.way, scene.administrator_token = way, provider().token(f"{scene.user}-clerk", "tag:administrator", seconds=seconds, groups=[])
        self.ends = time.time() + seconds - 2
        self.witness = scene.client(Stomp).log_in(scene.user, scene.secret)
        running += [row(scene) for row in rows if not row.__name__.endswith("Console")]
        body = scene.feed()
        for flow in running:
            flow.await_passage(body)
        return running

    def check(self, way, take):
        for seconds in TOKEN_SECONDS if way == EXPIRED else [3600]:
            scene, self.ends = self.scene(is_by_group=way == GROUP), float("inf")
            try:
                running = self.start(scene, way, seconds)
                break
            except Exception:
                if time.time() < self.ends or seconds == TOKEN_SECONDS[-1]:
                    raise
        take(scene)
        for flow in running if way == EXPIRED else []:
            flow.await_expiry()
        body = scene.feed()
        for flow in running:
            with self.subTest(type(flow).__name__):
                if way in flow.stops_by:
                    self.assertRegex(flow.await_stop(body), CAUSE)
                else:
                    flow.await_passage(body)

    def test_acl(self):
        self.check(ACL, lambda scene: self.cluster.admin("DELETE", "acls", [{"principal": f"User:{user}", "acl": scene.allow} for user in scene.tags]))

    def test_deny(self):
        self.check(DENY, lambda scene: self.cluster.admin("POST", "acls", [{"principal": f"User:{user}", "acl": scene.allow | {"is_deny": True}} for user in scene.tags]))

    def test_permission(self):
        self.check(PERMISSION, lambda scene: [scene.manage("PUT", f"permissions/%2F/{user}", dict.fromkeys(EVERYTHING, "^$")) for user in scene.tags])

    def test_topic_permission(self):
        self.check(TOPIC_PERMISSION, lambda scene: scene.manage("PUT", f"topic-permissions/%2F/{scene.user}", {"exchange": "amq.topic", "write": "^$", "read": "^$"}))

    def test_role(self):
        def take(scene):
            scene.tags = {user: [] for user in scene.tags}
            scene.grant()

        self.check(ROLE, take)

    def test_group(self):
        self.check(GROUP, lambda scene: self.cluster.admin("DELETE", "acls", scene.group_acls))

    def test_deleted_user(self):
        self.check(DELETED, lambda scene: [scene.manage("DELETE", f"users/{user}") for user in scene.tags])

    def test_expired_token(self):
        self.check(EXPIRED, lambda _: self.assertIn(b"expired", read_frame(self.witness.input).body))

    def stopped_feed(self, take):
        scene = self.scene()
        feed = FedQueue(scene)
        take(scene)
        body = scene.feed()
        return scene, feed, body, feed.await_stop(body)

    def test_a_fed_queue_goes_on_where_it_stopped_when_the_right_returns(self):
        scene, feed, body, status = self.stopped_feed(lambda scene: self.cluster.admin("DELETE", "acls", [{"principal": f"User:{scene.user}", "acl": scene.allow}]))
        self.assertEqual(status, f"its author '{scene.user}' has lost the right Read on topic '{scene.name}'")
        feed.declare()
        self.assertEqual(feed.denial(), status)
        self.assertIn("The queue is not fed, because its author", scene.console(f"queue?name={feed.name}"))
        scene.grant()
        feed.await_passage(body)
        self.assertNotIn("not fed", scene.console(f"queue?name={feed.name}"))

    def test_a_replay_to_every_origin_needs_no_right_to_a_later_queue(self):
        scene, job = self.scene(), flows.Job(None)
        scene.names, letters, origin = "^[^z]", scene.queue("letters"), f"{scene.name}.origin"
        # The streams of other tests are queues too.
        scene.acls = [scene.allow | {"name": "s"}]
        scene.grant()
        scene.channel.queue_declare(origin, durable=True, arguments={"x-message-ttl": 0, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": letters})
        channel = scene.channel.connection.channel()
        for _ in range(flows.LETTERS):
            channel.basic_publish("", origin, b"x")
        until("the letters", lambda: channel.queue_declare(letters, passive=True).method.message_count == flows.LETTERS)
        job.start_in_console(scene, f"kind=queue&name={letters}")
        job.watch(scene, letters, "?vhost=%2F")
        channel.queue_declare("z", durable=True)
        scene.resources.callback(channel.queue_delete, "z")
        # Any change of rights makes the job check its mandate again.
        scene.keys = "^.*"
        scene.grant()
        job.await_passage(b"")
        scene.names = "letters$"
        scene.grant()
        self.assertIn("every queue", job.await_stop(b""))

    def test_a_new_user_of_the_same_name_gets_a_fed_queue_only_by_declaring_it(self):
        scene, feed, body, status = self.stopped_feed(lambda scene: self.cluster.admin("DELETE", f"users/{scene.user}"))
        scene.grant()
        self.assertEqual(feed.denial(), status)
        feed.declare()
        feed.await_passage(body)

    def test_a_declaration_takes_no_fed_queue_from_a_declarer_that_has_the_right(self):
        scene = self.scene()
        feed = FedQueue(scene)
        feed.declare_by(scene.channel)
        self.cluster.admin("DELETE", f"users/{scene.user}")
        self.assertIn("is deleted", feed.await_stop(scene.feed()))

    def test_each_route_deletes_all_of_a_user(self):
        routes = {
            "admin": lambda name: self.cluster.admin("DELETE", f"users/{name}"),
            "management": lambda name: self.cluster.running().http("MANAGEMENT", "DELETE", f"/api/users/{name}"),
            "bulk": lambda name: self.cluster.running().http("MANAGEMENT", "POST", "/api/users/bulk-delete", {"users": [name]}),
        }
        grants = {"acls": [{"resource": "topic", "name": "t", "operation": "read"}], "permissions": {"/": EVERYTHING}, "quotas": {"producer_byte_rate": 1024}}
        for name, delete in routes.items():
            with self.subTest(name):
                self.cluster.admin("PUT", f"users/by-{name}", {"password": PASSWORD, "grants": grants})
                delete(f"by-{name}")
                # A name that has an ACL or a quota is shown as a user.
                with self.assertRaisesRegex(Refused, r"^\(404"):
                    self.cluster.admin("GET", f"users/by-{name}")


class CutOff(unittest.TestCase):
    def test_a_job_waits_while_its_broker_would_miss_a_revocation(self):
        cluster = Standalone(2, {"share.coordinator.state.topic.replication.factor": 1}).secured()
        cluster.settings["controller.quorum.voters"] = f"1@{cluster.brokers[1].address('PEER')}"
        self.enterContext(cluster)
        cluster.add_user("app", ["s"])
        scene = Scene(cluster)
        # Broker 0 gets the job, its state and its queues.
        cluster.admin("POST", "brokers/1/drain")
        job = flows.JobOfAdminApi(scene)
        job.await_passage(b"")
        with cluster.killed(1):
            until("the pause", lambda: "the rights of the job's author are unknown" in cluster.brokers[0].log.read_text())
        eventually(job.status)
        job.await_passage(b"")


class WithoutAuthorizer(unittest.TestCase):
    def start(self, settings=None):
        self.broker = self.enterContext(contextlib.closing(Single(settings)))

    def declare(self, user, secret):
        channel = self.broker.channel(credentials=pika.PlainCredentials(user, secret))
        with channel.connection:
            channel.queue_declare("q", durable=True, arguments=FED)

    def denial(self):
        return self.broker.admin("GET", "vhosts/%2F/queues/q").get("feed_denial")

    def await_fed(self, count):
        self.broker.produce("t", [b"x"])
        until("the record", lambda: self.broker.admin("GET", "vhosts/%2F/queues/q")["ready"] == count)

    def put_user(self, name, acls=(), read=".*"):
        self.broker.admin("PUT", f"users/{name}", {"password": PASSWORD, "grants": {"acls": acls, "permissions": {"/": EVERYTHING | {"read": read}}}})

    def start_feed_of_ann(self):
        self.start()
        self.broker.topic("t")
        self.put_user("ann")
        self.declare("ann", PASSWORD)
        self.await_fed(1)

    def restart(self, settings):
        self.broker.settings = settings
        self.broker.cluster.configure(self.broker)
        self.broker.restart(is_killed=False)

    def test_a_fed_queue_follows_the_permission_for_its_topic_also_if_the_definitions_file_lists_it(self):
        self.start_feed_of_ann()
        self.put_user("ann", read="^q$")
        file = self.broker.folder / "definitions.json"
        file.write_text(json.dumps({"queues": [{"vhost": "/", "name": "q", "durable": True, "auto_delete": False, "arguments": FED}]}))
        self.restart({"millrace.definitions.file": file})
        until("the import", lambda: re.search(r"definitions loaded.*imported=1", self.broker.log.read_text()))
        self.assertIn("has lost the right Read on topic 't'", self.denial())
        self.assertEqual(self.broker.admin("GET", "health")["queues_not_fed"]["first"], [{"vhost": "/", "name": "q"}])
        with self.assertRaisesRegex(Refused, "not healthy: queues not fed"):
            self.broker.millrace("cluster", "health")
        self.broker.produce("t", [b"x"])
        until("the stop", lambda: "the queue is not fed" in self.broker.log.read_text())
        self.declare("guest", "guest")
        self.await_fed(3)
        self.assertEqual(self.broker.admin("GET", "health")["queues_not_fed"]["count"], 0)

    def test_a_fed_queue_follows_each_switch_of_the_authorizer(self):
        self.start_feed_of_ann()
        authorizer = AUTHORIZER | {"super.users": "User:ANONYMOUS"}
        self.restart(authorizer | {"millrace.authorizer.exempt.listeners": "AMQP"})
        self.await_fed(2)
        self.restart(authorizer)
        self.assertIn("has lost the right Read", self.denial())
        self.put_user("bob", [{"resource": "topic", "name": "t", "operation": "read"}], read="^q$")
        self.declare("bob", PASSWORD)
        self.await_fed(3)
        self.restart({})
        self.assertIn("'bob' has lost the right Read", self.denial())
        self.put_user("bob")
        self.await_fed(4)

    def test_a_stored_user_inherits_no_fed_queue_from_a_deleted_user_of_the_file(self):
        self.start()
        self.declare("guest", "guest")
        self.put_user("guest")
        self.assertIsNone(self.denial())
        self.broker.admin("DELETE", "users/guest")
        self.put_user("guest")
        self.assertEqual(self.denial(), "its author 'guest' is deleted")

    def test_a_user_that_leaves_the_file_is_deleted(self):
        self.start()
        file = self.broker.folder / "users"
        line = subprocess.check_output([binary(), "amqp-user", "ann"], input=PASSWORD, text=True)
        file.write_text(line)
        self.restart({"millrace.amqp.users.file": file})
        self.broker.topic("t")
        self.broker.http("MANAGEMENT", "PUT", "/api/permissions/%2F/ann", EVERYTHING | {"write": "^q$"}, GUEST)
        self.declare("ann", PASSWORD)
        self.await_fed(1)
        until("the report", lambda: "the users file is recorded" in self.broker.log.read_text())
        connection = self.broker.channel(credentials=pika.PlainCredentials("ann", PASSWORD)).connection
        file.write_text("")
        with self.assertRaisesRegex(pika.exceptions.ConnectionClosedByBroker, "deleted"):
            until("the close", lambda: connection.process_data_events(0.1))
        self.assertNotIn("ann", [granted["user"] for granted in self.broker.http("MANAGEMENT", "GET", "/api/permissions", None, GUEST)])

        file.write_text(line)
        until("the login", lambda: self.broker.channel(credentials=pika.PlainCredentials("ann", PASSWORD)), despite=(pika.exceptions.AMQPError,)).connection.close()
        self.assertEqual(self.denial(), "its author 'ann' is deleted")
        self.declare("ann", PASSWORD)
        self.await_fed(2)

    def test_the_scopes_of_a_token_go_on_feeding_its_queue(self):
        self.start(provider().settings | {"sasl.oauthbearer.clock.skew.seconds": 0})
        self.broker.topic("t")
        tokens = []

        def declare_by_new_token():
            tokens.append(provider().token("device", "configure:%2F/q", "read:%2F/t", seconds=4))
            self.declare("device", tokens[-1])
            return True

        def has_expired():
            try:
                self.declare("device", tokens[-1])
            except pika.exceptions.AMQPError as error:
                return "ACCESS_REFUSED" in repr(error)

        until("the declaration", declare_by_new_token, despite=(pika.exceptions.AMQPError,))
        until("the expiry", has_expired)
        # A change of rights makes the feed check its mandate again.
        self.put_user("ann")
        self.await_fed(1)

    def test_a_user_of_the_file_that_is_stored_loses_its_unstated_rights(self):
        self.start()
        channel = self.broker.channel()
        channel.queue_declare("q", durable=True)
        self.broker.admin("PUT", "users/guest", {"password": "guest", "grants": {}})
        with self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "refused for user"):
            channel.basic_get("q")

    def test_no_password_is_stored_under_an_unknown_component(self):
        self.start()
        for component in "SHOVEL", "shovels", "federation_upstream":
            with self.subTest(component), self.assertRaisesRegex(Refused, f"400.*component {component} not found"):
                self.broker.http("MANAGEMENT", "PUT", f"/api/parameters/{component}/%2F/p", {"value": {"uri": "amqp://u:hunter@far"}}, GUEST)
        parameters = [{"vhost": "/", "component": "other", "name": name, "value": {"uri": f"amqp://{user}@far"}} for name, user in {"kept": "u", "refused": "u:hunter"}.items()]
        outcome = self.broker.http("MANAGEMENT", "POST", "/api/definitions", {"parameters": parameters}, GUEST)
        self.assertEqual([skipped["name"] for skipped in outcome["skipped"]], ["refused"])
        self.assertEqual([parameter["name"] for parameter in self.broker.http("MANAGEMENT", "GET", "/api/parameters", None, GUEST)], ["kept"])
        self.assertNotIn("hunter", json.dumps(outcome) + self.broker.log.read_text())


class Table(unittest.TestCase):
    def test_every_kind_of_flow_has_a_row(self):
        kinds = {f"{path} {''.join(call)}" for path, text in sources_by_path("").items() for call in re.findall(CALLS, text)}
        for crate, enum, path in ("front/mqtt", "Source", "subscriptions.rs"), ("front/amqp10", "Source", "link.rs"), ("shovel", "Origin", "parameter/shovel.rs"):
            kinds |= {f"{crate} {variant}" for variant in variants(enum, f"{crate}/src/{path}")}
        self.assertEqual(kinds, {kind for row in flows.rows() for kind in row.kinds} | {*WITHOUT_ROW})

    def test_every_way_has_a_test(self):
        self.assertEqual([way for way in flows.WAYS if not hasattr(Secured, f"test_{way}")], [])
